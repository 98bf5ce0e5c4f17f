// A simulator run as steps, and the nodes' state at each step.
'use strict';

/// A moment is {events, t}: how many events have happened, and the time in microseconds.
const compareMoments = (a, b) => a.events - b.events || a.t - b.t;

class Recording {
  constructor() {
    this.frames = new Map(run.nodes.map(id => [id, []]));
    for (const [count, t, id, role, term, start, last, durable, commit, applied, cutFrom, terms] of run.frames) {
      if (!this.frames.has(id)) this.frames.set(id, []);
      const before = this.frames.get(id).at(-1);
      this.frames.get(id).push({events: count, t, id, role: run.roles[role], term, start, last, durable, commit, applied, cutFrom,
                                terms: terms ?? before?.terms ?? [], before});
    }
    this.faults = run.faults.map(([count, t, words]) => ({events: count, t, words}));
    this.findSteps();
  }

  /// A step is an event that the diagram shows, or a change of a node.
  findSteps() {
    const all = [...visible.map(i => ({events: i + 1, t: events[i].t, event: i})), ...[...this.frames.values()].flat()];
    this.steps = all.filter(step => step.events > 0 || !run.leftOut).sort(compareMoments)
        .filter((step, i, sorted) => i === 0 || compareMoments(sorted[i - 1], step) !== 0);
    const stepOfEvent = i => this.stepAt({events: i + 1, t: events[i].t});
    this.flights = messages.filter(m => shown[m.topic] && m.sent >= 0).flatMap(m => {
      const ends = [...m.heard.map(i => [stepOfEvent(i), 1]), ...m.lost.map(i => [stepOfEvent(i), 0.7])];
      return (ends.length ? ends : [[this.steps.length, 0.5]]).map(([end, reach]) => ({m, begin: stepOfEvent(m.sent), end, reach}));
    });
  }

  /// Returns the number of the last step that is not after a moment.
  stepAt(moment) {
    return Math.max(0, countBefore(this.steps, step => compareMoments(step, moment) <= 0) - 1);
  }

  static latest(list, moment) {
    return list[countBefore(list, each => compareMoments(each, moment) <= 0) - 1];
  }

  nodesAt(step) {
    const empty = {role: 'down', term: 0, start: 0, last: 0, durable: 0, commit: 0, applied: 0, cutFrom: [], terms: []};
    return [...this.frames].map(([id, frames]) => Recording.latest(frames, step) ?? {...empty, id});
  }

  faultsAt(step) {
    return Recording.latest(this.faults, step)?.words ?? [];
  }

  /// Returns the messages on their way at a position, which may lie between two steps.
  messagesAt(position) {
    const letters = {heartbeats: 'H', entries: 'E', votes: 'V', snapshots: 'S', forwards: 'F', others: '?'};
    const reply = /^(I would|I do|appended|refused|installed|have|forwarded) /; // See messages/message_words.cpp.
    return this.flights.filter(({begin, end}) => begin <= position && position <= end).map(({m, begin, end, reach}) => ({
      from: m.from, to: m.to, term: m.term, letter: letters[m.topic], isReply: reply.test(m.words),
      progress: reach * (0.08 + 0.84 * (position - begin) / Math.max(1, end - begin)),
    }));
  }

  /// Returns whether a step is a fault, a start, a crash, a new leader or the loss of entries.
  isTurn(step) {
    return [STRIKES, STARTS, CRASHES, RISES, BREAKS].includes(events[step.event]?.kind)
        || this.changesAt(step).some(frame => Recording.losesEntries(frame));
  }

  changesAt(step) {
    return this.nodesAt(step).filter(frame => frame.before && compareMoments(frame, step) === 0);
  }

  static losesEntries({last, terms, before}) {
    return last < before.last || (terms !== before.terms && terms.findLast(([first]) => first <= before.last)?.[1] !== before.terms.at(-1)?.[1]);
  }

  /// Returns one line about a step.
  inWords(step) {
    const event = events[step.event], message = messages[event?.message], parts = [];
    if (message) {
      const {from, to, words} = message;
      parts.push(event.kind === SENDS ? `node ${from} sends to ${to}: ${words}`
               : event.kind === HEARS ? `node ${to} receives from ${from}: ${words}` : `lost between ${from} and ${to}: ${words}`);
    } else if (event) {
      parts.push(describe(event)[0].replace(' for good', ''));
    }
    for (const frame of this.changesAt(step)) {
      const {before} = frame, grown = (name, words) => frame[name] > before[name] && `${words} up to ${frame[name]}`;
      const changes = [(frame.role !== before.role || frame.term !== before.term) && `${frame.role} in term ${frame.term}`,
                       Recording.losesEntries(frame) && 'entries are overwritten or lost', grown('last', 'appended'),
                       grown('durable', 'durable'), grown('commit', 'committed'), grown('applied', 'applied'),
                       grown('start', 'snapshot')].filter(Boolean);
      if (changes.length) parts.push(`node ${frame.id}: ${changes.join(', ')}`);
    }
    return parts.join(' \u00b7 ');
  }
}
