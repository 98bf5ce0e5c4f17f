// Plays a recording forwards and backwards. Steps take equal time, so that short flights of messages are visible.
'use strict';

/// Makes a double click one action, whichever control has come under the pointer, and a held key too.
/// Further quick clicks count only on a control with the class `repeats`. Keys that move or zoom still repeat.
function ignoreRepeats() {
  const ignore = e => {
    e.preventDefault();
    e.stopPropagation();
  };
  addEventListener('click', e => {
    if (e.detail > 1 && e.target.closest('button, summary, canvas') && !(e.detail > 2 && e.target.closest('.repeats'))) ignore(e);
  }, true);
  addEventListener('keydown', e => {
    if (e.repeat && /^( |Enter|b|h|t)$/i.test(e.key) && !e.target.closest('#find') && !(e.key === 'Enter' && e.target.closest('.repeats'))) ignore(e);
  }, true);
}

/// Connects the toolbar and its keys with the `turn`, `step`, `toggle` and `jump` of a player.
/// With `ownsKeys`, a menu or button with the focus does not get these keys. Enter, Up and Down still work there.
function bindControls(player, ownsKeys) {
  ignoreRepeats();
  const actions = {
    'turn-back': () => player.turn(-1), 'step-back': () => player.step(-1), rewind: () => player.toggle(-1),
    play: () => player.toggle(1), 'step-on': () => player.step(1), 'turn-on': () => player.turn(1),
  };
  for (const [id, action] of Object.entries(actions)) $(id).addEventListener('click', action);
  $('position').addEventListener('input', () => player.jump(Number($('position').value)));
  document.addEventListener('keydown', e => {
    const id = {ArrowLeft: 'step-back', ArrowRight: 'step-on', PageUp: 'turn-back', PageDown: 'turn-on',
                ' ': e.shiftKey ? 'rewind' : 'play'}[e.key];
    const isTaken = !ownsKeys && e.target.closest(e.key === ' ' ? '#find, select, button, summary' : '#find, select');
    if (!id || isTaken || e.ctrlKey || e.metaKey || e.altKey) return;
    e.preventDefault();
    actions[id]();
  });
  if (ownsKeys) document.addEventListener('keyup', e => e.key === ' ' && e.preventDefault()); // Firefox clicks on release.
}

class Player {
  constructor() {
    this.recording = new Recording();
    this.map = new ClusterMap($('cluster'));
    this.logs = new LogTable($('log-table'));
    this.position = 0; // In steps; between two while it plays.
    this.direction = 0;
    this.shownStep = null;
  }

  start() {
    bindControls(this);
    addEventListener('resize', () => this.showStep());
    diagramListener.onChoice = i => this.jump(this.recording.stepAt({events: i + 1, t: events[i].t}));
    diagramListener.onFilter = () => {
      const step = this.shownStep;
      this.recording.findSteps();
      if (step) this.moveTo(this.recording.stepAt(step));
    };
    // A passing run opens when all its nodes have started.
    const first = run.violation >= 0 ? run.violation
                : run.leftOut ? 0 : events.findLastIndex(e => e.t === 0 && e.kind === STARTS);
    this.jump(events[first] ? this.recording.stepAt({events: first + 1, t: events[first].t}) : 0);
  }

  get end() {
    return Math.max(0, this.recording.steps.length - 1);
  }

  setDirection(direction) {
    this.direction = direction;
    $('play').setAttribute('aria-pressed', direction > 0);
    $('rewind').setAttribute('aria-pressed', direction < 0);
    cancelAnimationFrame(this.animation);
    if (direction !== 0) this.advance(performance.now());
  }

  toggle(direction) {
    if (direction === this.direction) return this.jump(Math.floor(this.position));
    if (this.position === (direction > 0 ? this.end : 0)) this.moveTo(direction > 0 ? 0 : this.end);
    this.setDirection(direction);
  }

  advance(since) {
    this.animation = requestAnimationFrame(() => {
      const now = performance.now(), seconds = Math.min(0.25, (now - since) / 1000);
      this.moveTo(this.position + this.direction * seconds * Number($('speed').value));
      if (this.position === (this.direction > 0 ? this.end : 0)) this.setDirection(0);
      else this.advance(now);
    });
  }

  step(direction) {
    this.jump(Math.floor(this.position) + direction);
  }

  turn(direction) {
    let next = Math.floor(this.position) + direction;
    while (next > 0 && next < this.end && !this.recording.isTurn(this.recording.steps[next])) next += direction;
    this.jump(next);
  }

  jump(position) {
    this.setDirection(0);
    this.moveTo(position);
  }

  moveTo(position) {
    this.position = Math.max(0, Math.min(this.end, position));
    $('position').max = this.end;
    $('position').value = Math.floor(this.position);
    const step = this.recording.steps[Math.floor(this.position)];
    if (step && step !== this.shownStep) {
      this.shownStep = step;
      this.showStep();
      mark(step.event ?? visible[countBefore(visible, i => i < step.events) - 1] ?? -1, 'near');
    }
    this.map.showMessages(this.recording.messagesAt(this.position));
  }

  showStep() {
    const step = this.shownStep;
    if (!step) return;
    const nodes = this.recording.nodesAt(step), faults = this.recording.faultsAt(step);
    this.map.show(nodes, (from, to) => ({isDown: nodes.find(node => node.id === to).cutFrom.includes(from)}));
    this.logs.show(nodes.map(node => node.role === 'down' ? {...node, isGone: true, commit: null, applied: null} : node));
    $('faults').title = $('faults').textContent =
        faults.length ? 'Faults: ' + faults.map(words => words.replace(/ for good$/, '')).join('; ') : 'No faults.';
    $('caption').title = $('caption').textContent = this.recording.inWords(step);
    $('clock').textContent = ms(step.t) + ' ms';
    $('position').setAttribute('aria-valuetext', $('clock').textContent);
  }
}
