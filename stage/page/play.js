// `troupe play`. It shows a moment of the recording. At the recording's end, that is the running world.
'use strict';

class Play {
  static NANOSECONDS = 1e4; // Of virtual time, for each real millisecond and unit of speed.

  constructor(token, exported) {
    this.run = new PlayRun(token, exported, share => {
      Object.assign($('loading'), {hidden: share === null, value: share ?? 0});
      if (share !== null) $('hint').textContent = 'Replaying the run up to here\u2026';
    });
    this.map = new ClusterMap($('cluster'));
    this.logs = new LogTable($('log-table'), [['commit', 'commit'], ['values', 'values']]);
    this.actions = new ActionPanel(this);
    Object.assign(this, {index: 0, time: 0, direction: 0, inside: null, queue: Promise.resolve(), waiting: 0});
  }

  start() {
    bindControls(this, true);
    for (const [id, words, title] of [['turn-back', '\u21e4 note', 'Previous note (Page Up)'], ['turn-on', 'note \u21e5', 'Next note (Page Down)']])
      Object.assign($(id), {textContent: words, title});
    $('lesson').addEventListener('change', ({target: {selectedIndex}}) => this.open(() => this.loadLesson(selectedIndex, false)));
    $('bug').addEventListener('click', () => this.open(() => this.loadLesson(this.run.lesson, !this.run.hasBug)));
    document.addEventListener('keydown', e => {
      if (e.key.toLowerCase() !== 'b' || e.ctrlKey || e.metaKey || e.altKey || $('bug').hidden) return;
      e.preventDefault();
      $('bug').click();
    });
    $('kept').addEventListener('change', ({target: {value}}) => this.open(() => this.run.ask('back ' + value)));
    $('split').addEventListener('click', () => this.split());
    $('mend').addEventListener('click', () => this.act('heal network'));
    $('by-hand').addEventListener('click', () => this.open(() => this.run.ask('rewind 0 0')));
    $('add-node').addEventListener('click', () => this.act('add ' + this.run.worldAt(this.index).outside[0].id));
    $('save').addEventListener('click', () => this.enqueue(() => this.save()));
    addEventListener('resize', () => this.enqueue(() => {}));
    addEventListener('hashchange', ({newURL}) => this.openAddress(new URL(newURL))); // A drawing may have reset `location`.
    this.openAddress(location);
  }

  get lesson() {
    return this.run.lessons[this.run.lesson];
  }

  get end() {
    return this.run.frames.length - 1;
  }

  get isAtEnd() {
    return this.index === this.end && this.time === this.run.now;
  }

  /// Runs one piece of work after the other, and then draws.
  enqueue(work) {
    document.body.ariaBusy = ++this.waiting > 0;
    this.queue = this.queue.then(work).then(() => this.run.ending, failure => {
      this.pause();
      if (this.index > this.end || (this.end >= 0 && this.drawnRun !== this.run.run)) this.moveTo(this.end);
      return failure.message;
    }).then(trouble => {
      $('silent').hidden = !trouble;
      $('silent').lastChild.textContent = trouble;
      if (this.end >= 0) this.draw();
      document.body.ariaBusy = --this.waiting > 0;
    });
    return this.queue;
  }

  /// `load` replaces the run. The page then goes to a note, counted from 1, or to the end of the student's own run.
  open(load, note = 1) {
    this.pause();
    this.enqueue(async () => {
      await load();
      this.inside = this.lesson.inside;
      this.moveTo(this.run.isOwn ? this.end : this.run.notes[note - 1] ?? this.run.notes[0] ?? 0);
    });
  }

  async loadLesson(number, wantsBug) {
    await this.run.open(number, wantsBug && Boolean(this.run.lessons[number].bug));
    this.addressedRun = this.run.run;
  }

  /// An address is #LESSON, then /bug or nothing, then /NOTE or nothing. Without one, a server shows its present run.
  openAddress({hash}) {
    const [name, ...rest] = hash.slice(1).split('/'), {run} = this;
    const find = () => run.lessons.findIndex(each => encodeURIComponent(each.name) === name);
    this.open(async () => {
      if (!run.exported) await run.ask('show');
      if (find() >= 0 || run.exported) await this.loadLesson(Math.max(0, find()), rest[0] === 'bug');
    }, Number(rest.at(-1)));
    if (name) this.enqueue(() => {
      if (find() < 0) throw new Error(`There is no lesson "${name}". Choose one above.`);
    });
  }

  /// A run that the student has changed has no address, so loading the page again keeps it.
  showAddress() {
    const {hasBug, isOwn, notes, run} = this.run, note = countBefore(notes, index => index <= this.index);
    const hash = run === this.addressedRun && !isOwn ? '#' + [encodeURIComponent(this.lesson.name), hasBug && 'bug', note].filter(Boolean).join('/') : '';
    if (hash !== location.hash) history.replaceState(null, '', location.href.split('#')[0] + hash);
  }

  /// An action in the past drops what came later. The program keeps that if it has the student's own actions.
  act(line) {
    this.enqueue(async () => {
      if (!this.isAtEnd) await this.run.ask(`rewind ${this.run.frames[this.index].lines} ${this.time}`);
      await this.run.ask('act ' + line).finally(() => this.moveTo(this.end));
    });
  }

  split() {
    const rank = node => node.role === 'leader' ? node.term : 0;
    const nodes = this.run.worldAt(this.index).nodes.sort((a, b) => rank(b) - rank(a));
    this.act('split ' + nodes.slice(0, Math.max(1, (nodes.length - 1) >> 1)).map(node => node.id).join(', '));
  }

  lookInside(id) {
    this.enqueue(() => { this.inside = this.inside === id ? null : id; }).then(() => $('inside').scrollIntoView({block: 'nearest'}));
  }

  async save() {
    const href = URL.createObjectURL(new Blob([(await this.run.ask('save')).saved]));
    Object.assign(element('a'), {href, download: 'my-run.scenario'}).click();
    URL.revokeObjectURL(href);
  }

  // ---- Time ----------------------------------------------------------------------------------------------------------

  moveTo(index) {
    this.index = Math.max(0, Math.min(this.end, index));
    this.time = this.index >= this.end ? this.run.now : this.run.frames[this.index].t;
  }

  pause() {
    this.toggle(this.direction);
  }

  toggle(direction) {
    this.direction = direction === this.direction ? 0 : direction;
    $('play').setAttribute('aria-pressed', this.direction > 0);
    $('play').textContent = this.direction > 0 ? 'pause' : 'play \u25b8';
    $('rewind').setAttribute('aria-pressed', this.direction < 0);
    if (!this.isAnimated) this.animate();
  }

  async animate() {
    this.isAnimated = true;
    for (let since = performance.now(); this.direction !== 0; await new Promise(requestAnimationFrame)) {
      const now = performance.now(), span = Math.min(100, now - since) * Play.NANOSECONDS * $('speed').value;
      const haste = this.run.frames[this.index]?.state.network.flights.length ? 1 : 4; // While only timers run.
      since = now;
      await this.enqueue(() => this.direction && this.advance(Math.round(this.direction * haste * span)));
    }
    this.isAnimated = false;
  }

  /// Playing forwards stops at each note.
  async advance(span) {
    const {run} = this, time = Math.max(0, this.time + span);
    const note = this.direction > 0 ? run.frames.findIndex((frame, i) => i > this.index && frame.note && frame.t <= time) : -1;
    if (note < 0 && time > run.now && !run.isRecording) await run.ask('run ' + time);
    this.time = Math.min(time, run.now);
    this.index = countBefore(run.frames, frame => frame.t <= this.time) - 1;
    if (note >= 0) this.moveTo(note);
    if (note >= 0 || (this.direction < 0 ? time === 0 : (run.ending || run.isRecording) && this.isAtEnd)) this.pause();
  }

  /// Goes to the next frame that `isWanted`. With `runsOn`, the world may run for that, but not for long.
  seek(direction, isWanted, runsOn) {
    this.pause();
    this.enqueue(async () => {
      let index = this.index;
      for (let requests = 0; ;) {
        if (index + direction > this.end && runsOn && requests++ < 20) await this.run.ask('step');
        const frame = this.run.frames[index += direction];
        if (!frame || isWanted(frame)) break;
      }
      this.moveTo(index);
    });
  }

  step(direction) {
    this.seek(direction, frame => frame.note || frame.line || frame.captions || frame.sendsNews
                                  || frame.mail?.some(([id]) => id === this.inside), !this.run.isRecording);
  }

  turn(direction) {
    this.seek(direction, frame => frame.note);
  }

  jump(index) {
    this.pause();
    this.enqueue(() => this.moveTo(index));
  }

  // ---- Drawing -------------------------------------------------------------------------------------------------------

  draw() {
    const {run, time} = this, world = run.worldAt(this.index), {nodes, harm} = world;
    const newest = Math.max(...nodes.map(node => node.role === 'leader' ? node.term : 0));
    const troubleOf = node => node.id === harm?.node ? harm.label
        : node.hangs ? 'disk hangs' : node.isLeaving ? 'leaving' : node.role === 'leader' && node.term < newest ? 'deposed, unaware' : '';
    this.map.show(nodes.map(node => ({...node, trouble: troubleOf(node), timer: Math.max(0, node.timesOutAt - time) / this.lesson.longestTimeout})),
                  (from, to) => ({isDown: world.cuts.includes(`${from}-${to}`)}));
    this.map.showClient(world.requests[0]);
    this.map.showMessages(world.flights.map(one => ({
      ...one, isReply: one.words.includes(' reply:'), progress: 0.08 + 0.84 * (time - one.sent) / Math.max(1, one.arrives - one.sent),
      letter: one.words.includes('heartbeat') ? 'H' : {R: 'V', A: 'E', I: 'S'}[one.words[0]] ?? one.words[0]})));
    this.logs.show(nodes.map(node => ({commit: null, applied: null, ...node, isGone: node.role === 'down'})),
                   {labels: run.entries, lost: harm});
    this.drawTable(nodes, nodes.find(node => node.role === 'leader' && node.term === newest));
    this.actions.show(world);
    InsideView.show(nodes.find(node => node.id === this.inside), run.frames, this.index);
    StoryView.show(this, world);
    this.showAddress();
    this.drawnRun = run.run;
    $('lesson-tools').hidden = run.isRecording;
    $('split').disabled = nodes.length < 2;
    $('mend').disabled = !world.cuts.length;
    Object.assign($('add-node'), {disabled: !world.outside.length, title: world.outside.length ? '' : 'This run has no spare node'});
    Object.assign($('position'), {max: this.end, value: this.index, ariaValueText: PlayRun.timeInWords(time)});
    $('clock').textContent = PlayRun.timeInWords(time);
  }

  drawTable(nodes, leader) {
    const columns = {
      term: node => node.term,
      votedFor: node => node.votedFor || null,
      votes: node => node.votes?.join(', '),
      timer: node => node.timesOutAt && Math.max(0, Math.round((node.timesOutAt - this.time) / 1e6)) + ' ms',
      nextIndex: node => leader?.followers?.[node.id]?.[0],
      matchIndex: node => leader?.followers?.[node.id]?.[1],
    };
    refresh($('raft-table'), [
      element('thead', '', element('tr', '', ...['node', ...Object.keys(columns)].map(name => element('th', '', name)))),
      element('tbody', '', ...nodes.map(node => element('tr', '', element('th', '', node.id),
          ...Object.values(columns).map(read => element('td', '', read(node) ?? '\u2013'))))),
    ]);
  }
}
