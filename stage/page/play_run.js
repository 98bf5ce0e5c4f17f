// The run of `troupe play`, as far as the page has it. app/cli/play describes the requests and makes the frames.
'use strict';

class PlayRun {
  /// `onLoading` gets a share from 0 to 1 while a scenario is being replayed, and then null.
  constructor(token, onLoading) {
    Object.assign(this, {token, onLoading, run: 0, frames: [], captions: []});
  }

  static timeInWords(nanoseconds) {
    return (nanoseconds / 1e6).toFixed(1) + ' ms';
  }

  /// Sends a request, and returns the reply once the run is loaded. Throws if it is refused.
  async ask(words) {
    const reply = await this.exchange(words);
    for (let {progress} = reply; progress !== undefined; {progress} = await this.exchange('show')) this.onLoading(progress);
    this.onLoading(null);
    if (reply.error) throw new Error(reply.error);
    return reply;
  }

  async exchange(words) {
    const response = await fetch('play?' + encodeURIComponent(`${this.run} ${this.frames.length} ${words}`),
                                 {method: 'POST', headers: {Authorization: 'Bearer ' + this.token}})
        .catch(() => { throw new Error('troupe play does not reply. Start it again, and open its address.'); });
    if (!response.ok) throw new Error(await response.text());
    const {frames, ...reply} = await response.json();
    if (reply.run !== this.run) [this.frames, this.captions] = [[], []];
    Object.assign(this, reply);
    for (const frame of frames) this.add(frame);
    return reply;
  }

  add(frame) {
    const before = this.frames.at(-1), index = this.frames.length;
    frame.state = {...before?.state, ...frame.changes};
    const newest = before?.state.network.flights.at(-1)?.[0] ?? 0;
    frame.sendsNews = frame.state.network.flights.some(flight => flight[0] > newest && !/heartbeat|success/.test(flight.at(-1)));
    frame.lastNote = frame.note ?? before?.lastNote;
    for (const words of [...frame.line ? ['\u25b8 ' + frame.line] : [], ...frame.captions ?? []]) this.captions.push({index, t: frame.t, words});
    this.frames.push(frame);
  }

  /// Returns the nodes, the cut links and the messages of a frame. `outside` has the nodes that could be added.
  worldAt(index) {
    const {network, ...byId} = this.frames[index].state;
    const all = Object.entries(byId).map(([id, node]) => ({...node, id: Number(id)}));
    return {nodes: all.filter(node => !node.isOut), outside: all.filter(node => node.isOut), cuts: network.cuts,
            flights: network.flights.map(([id, from, to, term, sent, arrives, words]) => ({id, from, to, term, sent, arrives, words}))};
  }
}
