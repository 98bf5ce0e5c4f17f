// The run of `troupe play`, as far as the page has it. app/cli/play describes the requests and makes the frames.
'use strict';

class PlayRun {
  /// `onLoading` gets a share from 0 to 1 while a scenario is being replayed, and then null.
  /// `exported` has the lessons and runs of a page without a server. Otherwise it is null.
  constructor(token, exported, onLoading) {
    Object.assign(this, {token, exported, onLoading, run: 0, frames: [], kept: [], lessons: exported?.lessons});
  }

  static timeInWords(nanoseconds) {
    return (nanoseconds / 1e6).toFixed(1) + ' ms';
  }

  static actionInWords(line) {
    return line.replace(/message \d+/, 'a message');
  }

  /// Sends a request, and returns the reply once the run is loaded. Throws if it is refused.
  async ask(words) {
    const reply = await this.exchange(words);
    for (let {progress} = reply; progress !== undefined; {progress} = await this.exchange('show')) this.onLoading(progress);
    this.onLoading(null);
    if (reply.error) throw new Error(reply.error);
    return reply;
  }

  /// Loads a lesson by its number. It is a recording unless the program can run it.
  async open(lesson, hasBug) {
    if (!this.exported) await this.ask(`open ${lesson}${hasBug ? ' bug' : ''}`); // Also for a recording, so that the student's run is kept.
    if (!this.exported && (!hasBug || this.lessons[lesson].hasLiveBug)) return;
    this.take({...this.exported?.runs[lesson][Number(hasBug)] ?? await this.post('recording ' + lesson), lesson, run: 0});
  }

  /// Nobody can act in a recording, and it does not go on behind its end.
  get isRecording() {
    return this.run === 0;
  }

  async post(words) {
    const response = await fetch('play?' + encodeURIComponent(`${this.run} ${this.frames.length} ${words}`),
                                 {method: 'POST', headers: {Authorization: 'Bearer ' + this.token}})
        .catch(() => { throw new Error('troupe play does not reply. Start it again, and open its address.'); });
    if (!response.ok) throw new Error(await response.text());
    return response.json();
  }

  async exchange(words) {
    return this.take(await this.post(words));
  }

  take({frames, ...reply}) {
    if (reply.run !== this.run || this.isRecording) Object.assign(this, {frames: [], captions: [], notes: [], entries: {}, outdatedNote: null});
    Object.assign(this, reply);
    for (const frame of frames) this.add({...frame});
    return reply;
  }

  add(frame) {
    const before = this.frames.at(-1), index = this.frames.length;
    frame.state = {...before?.state};
    for (const [key, fields] of Object.entries(frame.changes ?? {})) frame.state[key] = {...frame.state[key], ...fields};
    Object.assign(this.entries, frame.entries);
    if (frame.note) this.notes.push(index);
    const newest = before?.state.network.flights.at(-1)?.[0] ?? 0;
    frame.sendsNews = frame.state.network.flights.some(flight => flight[0] > newest && !/heartbeat|success/.test(flight.at(-1)));
    frame.noteAt = frame.note ? index : before?.noteAt;
    const action = frame.line ? ['\u25b8 ' + PlayRun.actionInWords(frame.line)] : [];
    for (const words of [...action, ...frame.captions ?? []]) this.captions.push({index, t: frame.t, words});
    this.frames.push(frame);
  }

  /// Returns the nodes, the cut links, the messages, the requests and the harm of a frame. `outside` has the nodes that could be added.
  worldAt(index) {
    const {network, harm, ...byId} = this.frames[index].state;
    const all = Object.entries(byId).map(([id, node]) => ({...node, id: Number(id)}));
    return {nodes: all.filter(node => !node.isOut), outside: all.filter(node => node.isOut), cuts: network.cuts, harm,
            requests: network.requests.map(([node, words, result]) => ({node, words, result: result || 'waits\u2026'})),
            flights: network.flights.map(([id, from, to, term, sent, arrives, words]) => ({id, from, to, term, sent, arrives, words}))};
  }
}
