// What a student can do to a node, a link or a message. Each action is a line of a scenario.
'use strict';

class ActionPanel {
  /// `play` has `run`, `pause`, `act` and `lookInside`.
  constructor(play) {
    this.play = play;
    this.key = '';
    $('target').addEventListener('focus', () => play.pause());
    $('target').addEventListener('change', () => this.choose($('target').value));
    $('actions').addEventListener('click', ({target: {dataset: {line}}}) => {
      $('actions').focus();
      if (line !== undefined) line ? play.act(line) : play.lookInside(Number(this.key.split(' ')[1]));
    });
    // A message moves on before the button is released.
    $('cluster').addEventListener('pointerdown', e => {
      const {node, link, message} = e.target.closest('.node, .link, .message')?.dataset ?? {};
      if (message) play.pause();
      this.choose(node ? 'node ' + node : link ? 'link ' + link.split('-').sort().join('-') : 'message ' + message);
    });
    document.addEventListener('keydown', e => {
      if (!/^[1-9]$/.test(e.key) || e.ctrlKey || e.metaKey || e.altKey) return;
      e.preventDefault();
      this.choose('node ' + e.key);
      $('actions').focus();
    });
  }

  static ofNode({id, role, hangs, isLeaving, canRun}) {
    const isUp = role !== 'down';
    return [isUp ? ['Stop', 'crash ' + id] : ['Start', 'start ' + id], ['Fire its timer', 'timeout ' + id, !canRun],
            ['Send a write', 'write at ' + id, !isUp], ['Send a read', 'read at ' + id, !isUp],
            hangs ? ['Release its disk', 'heal disks ' + id] : ['Hang its disk', 'stall ' + id],
            isLeaving ? ['Keep', 'add ' + id] : ['Remove', 'remove ' + id], ['Look inside', '']];
  }

  /// Returns [key, name, [[label, line, isDisabled], ...]] for all that can be chosen.
  static targetsIn({nodes, cuts, flights}) {
    const pairs = nodes.flatMap(({id: a}) => nodes.filter(({id}) => id > a).map(({id}) => [a, id]));
    return [['', 'Click a node, a link or a message', []],
            ...nodes.map(node => ['node ' + node.id, 'node ' + node.id, ActionPanel.ofNode(node)]),
            ...pairs.map(([a, b]) => [`link ${a}-${b}`, `link ${a} \u2194 ${b}`, [
              cuts.includes(`${a}-${b}`) || cuts.includes(`${b}-${a}`) ? ['Mend', `heal ${a} <-> ${b}`] : ['Cut', `cut ${a} <-> ${b}`]]]),
            ...flights.map(({id, from, to, term, words}) => ['message ' + id, `${from} \u2192 ${to}, term ${term}, ${words}`,
              [['Drop', 'drop message ' + id], ['Delay by 300 ms', `delay message ${id} by 300ms`]]])];
  }

  choose(key) {
    this.key = key;
    if (this.world) this.show(this.world);
  }

  // Buttons are changed in place, so that they keep the focus.
  show(world) {
    this.world = world;
    const targets = ActionPanel.targetsIn(world), [key, , actions] = targets.find(([each]) => each === this.key) ?? targets[0];
    refresh($('target'), targets.map(([value, name]) => new Option(name, value)));
    $('target').value = key;
    const row = $('actions');
    while (row.children.length > actions.length) row.lastChild.remove();
    actions.forEach(([label, line, isDisabled], i) => {
      const button = row.children[i] ?? row.appendChild(element('button'));
      refresh(button, [new Text(label)]);
      button.dataset.line = button.title = line;
      button.disabled = Boolean(isDisabled || (line && this.play.run.isRecording));
    });
  }
}
