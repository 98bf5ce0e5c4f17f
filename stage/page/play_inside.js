// Draws one node's actors, and the messages that they have taken from their mailboxes.
'use strict';

class InsideView {
  static MOST_MESSAGES = 40;

  /// Returns the node's last messages up to a frame, newest first.
  static mailOf(id, frames, index) {
    const mail = [];
    for (let i = index; i >= Math.max(0, index - 2000) && mail.length < InsideView.MOST_MESSAGES; --i)
      for (const [owner, from, to, type] of [...frames[i].mail ?? []].reverse())
        if (owner === id) mail.push({t: frames[i].t, from, to, type});
    return mail;
  }

  /// `node` is undefined if none is open.
  static show(node, frames, index) {
    const section = $('inside');
    section.hidden = !node;
    if (!node) return;
    const mail = InsideView.mailOf(node.id, frames, index), present = mail.filter(({t}) => t === mail[0].t);
    refresh(section.querySelector('h2'), [new Text(`Inside node ${node.id}: ` + (node.role === 'down' ? 'no actor runs' : 'actors and their mailboxes'))]);
    InsideView.draw(section.querySelector('svg'), Object.keys(node.followers ?? {}), node.role === 'down' ? [] : present);
    refresh(section.querySelector('ol'), mail.map(one => {
      const item = eventItem(PlayRun.timeInWords(one.t), `${one.from === one.to ? 'timer' : one.from} \u2192 ${one.to}: ${one.type}`);
      item.classList.toggle('present', present.includes(one));
      return item;
    }));
  }

  static draw(svg, followers, present) {
    const half = Math.max(85, 24 * followers.length);
    svg.setAttribute('viewBox', `-300 ${-half} 600 ${2 * half}`);
    const others = [['network, clients', -240, -62], ['persister', -240, 0], ['applier', -240, 62],
                    ...followers.map((id, i) => ['replicator ' + id, 240, 48 * (i - (followers.length - 1) / 2)])];
    const boxOf = name => /^(peer|persister|applier|replicator)/.test(name) ? name : others[0][0];
    const box = ([name, left, level]) => shape('g', {transform: `translate(${left} ${level})`},
        shape('rect', {x: -55, y: -16, width: 110, height: 32, rx: 6}), shape('text', {}, name));
    const arrow = (from, to, start, end, level, shift) => {
      const last = present.find(one => boxOf(one.from) === from && boxOf(one.to) === to), back = Math.sign(start - end) * 6;
      return shape('g', {class: last ? 'present' : ''},
          shape('path', {d: `M${start} ${level + shift} H${end} m${back} -3 l${-back} 3 l${back} 3`}),
          shape('text', {class: 'label', x: (start + end) / 2, y: level + 3 * shift}, last?.type ?? ''));
    };
    const sending = others.filter(([name]) => present.some(one => one.from === name && one.to.startsWith('node')))
        .map(([name, x, level]) => shape('text', {class: 'label', x, y: level + 23}, 'sends to node ' + name.split(' ')[1]));
    refresh(svg, [...sending, shape('rect', {x: -40, y: 2 - half, width: 80, height: 2 * half - 4, rx: 6}), shape('text', {}, 'peer'), ...others.map(box),
                  ...others.flatMap(([name, left, level]) => {
                    const near = Math.sign(left) * 42, far = Math.sign(left) * 183;
                    return [arrow(name, 'peer', far, near, level, 5), arrow('peer', name, near, far, level, -5)];
                  })]);
  }
}
