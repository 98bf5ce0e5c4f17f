'use strict';
const embedded = JSON.parse($('events').textContent);
const isLive = embedded === null;
const run = embedded ?? {kinds: [], nodes: [], events: [], messages: [], lives: [], terms: [], leaderships: []};

// ---- What there is ---------------------------------------------------------------------------------------------

const kindOf = name => run.kinds.indexOf(name);
const SENDS = kindOf('sends'), HEARS = kindOf('hears'), LOSES = kindOf('loses'), STARTS = kindOf('starts'),
      CRASHES = kindOf('crashes'), RISES = kindOf('rises'), COMMITS = kindOf('commits'), APPLIES = kindOf('applies'),
      LOGS = kindOf('logs'), WRITES = kindOf('writes'), ASKS = kindOf('asks'), TELLS = kindOf('tells'), STRIKES = kindOf('strikes'),
      BREAKS = kindOf('breaks');

const events = run.events.map(([t, kind, node, other, term, words, message]) =>
    ({t, kind, node, other, term, words, message}));
const messages = run.messages.map(([topic, from, to, term, words, sent, heard, lost]) =>
    ({topic: run.topics[topic], from, to, term, words, sent, heard, lost}));
const lives = run.lives.map(([node, begin, end]) => ({node, begin, end}));
const terms = run.terms.map(([node, at, term]) => ({node, at: Math.max(at, 0), term}));
const leaderships = run.leaderships.map(([node, term, rise, sign, t]) => ({node, term, rise, sign, t}));

// Lanes, from left to right: clients, nodes, what befalls all. 0 is nobody.
const CLIENTS = 'clients', WORLD = 'faults';
const lanes = [];
if (events.some(e => e.kind === ASKS || e.kind === TELLS)) lanes.push(CLIENTS);
lanes.push(...run.nodes);
if (events.some(e => e.kind === STRIKES || (e.message < 0 && e.node === 0))) lanes.push(WORLD);
const laneAt = new Map(lanes.map((lane, i) => [lane, i]));

// What can be hidden, and what belongs to it.
const filters = [
  ['heartbeats', 'heartbeats', false], ['entries', 'entries', true], ['votes', 'votes', true],
  ['snapshots', 'snapshots', true], ['forwards', 'forwards', true], ['others', 'other messages', true],
  ['clients', 'clients', true], ['commits', 'commits', true], ['applies', 'applies', true], ['writes', 'writes', true],
];
const shown = Object.fromEntries(filters.map(([name, , on]) => [name, on]));
function filterOf(e) {
  if (e.message >= 0) return messages[e.message].topic;
  switch (e.kind) {
    case ASKS: case TELLS: return 'clients';
    case COMMITS: return 'commits';
    case APPLIES: return 'applies';
    case LOGS: case WRITES: return 'writes';
    default: return '';
  }
}
for (const e of events) e.filter = filterOf(e);
const lastTime = events.length ? events[events.length - 1].t : 0;
const isShown = e => e.filter === '' || shown[e.filter];

// ---- Words -----------------------------------------------------------------------------------------------------

function ms(microseconds) {
  const [whole, part] = (microseconds / 1000).toFixed(3).split('.');
  const digits = part.replace(/0+$/, '');
  return whole.replace(/\B(?=(\d{3})+$)/g, '\u202f') + (digits ? '.' + digits : '');
}
const later = (end, sent) => {
  const span = end.t - sent.t;
  return span === 0 ? 'at once' : '+' + ms(span) + ' ms';
};
const verbs = {
  [STARTS]: 'starts', [CRASHES]: 'crashes', [RISES]: 'leads', [COMMITS]: 'commits', [APPLIES]: 'applies',
  [LOGS]: 'logs', [WRITES]: 'writes', [ASKS]: 'client asks', [TELLS]: 'client is told', [STRIKES]: 'fault', [BREAKS]: 'BROKEN',
};
/// A verb before words that may begin with it already.
function phrase(verb, words) {
  if (words === '') return verb;
  return words.toLowerCase().startsWith(verb.toLowerCase()) ? words : verb + ': ' + words;
}
function eventWords(e) {
  if (e.kind === RISES) return phrase('leads term ' + e.term, e.words);
  return phrase(verbs[e.kind], e.words);
}
const place = e => e.node === 0 ? 'all' : 'node ' + e.node + (e.other ? ' and node ' + e.other : '');

/// A headline, and what else there is to say.
function describe(e) {
  if (e.message < 0) {
    const rest = [ms(e.t) + ' ms' + (e.term ? ', term ' + e.term : '')];
    return [place(e) + ': ' + eventWords(e), rest.join('\n')];
  }
  const m = messages[e.message], sent = events[m.sent];
  const rest = [m.words, 'term ' + m.term + ' \u00b7 ' + m.topic];
  rest.push(sent ? 'sent at ' + ms(sent.t) + ' ms' : 'sent before what is drawn');
  const end = (verb, i) => verb + ' at ' + ms(events[i].t) + ' ms' + (sent ? ' (' + later(events[i], sent) + ')' : '')
      + (events[i].words ? ': ' + events[i].words : '');
  for (const i of m.heard) rest.push(end('heard', i));
  for (const i of m.lost) rest.push(end('lost', i));
  if (!m.heard.length && !m.lost.length) rest.push('still on its way at the end');
  return [m.from + ' \u2192 ' + m.to, rest.join('\n')];
}

// ---- Places ----------------------------------------------------------------------------------------------------

const HEAD = 34, LEAST_LANE = 84, MOST_HEIGHT = 12e6;
let GUTTER = 96; // For the times, at the left.
const view = {byOrder: true, row: 20, perMs: 0.5, width: 0, height: 0, total: 0, top: 0, left: 0, lane: 100};
let y = new Float64Array(events.length);
let visible = []; // Numbers of the events that are shown.
let chosen = -1, pointed = -1, matches = new Set();

// Clients and faults need less room than nodes.
const share = lane => lane === CLIENTS ? 0.8 : lane === WORLD ? 0.6 : 1;
const shares = lanes.reduce((sum, lane) => sum + share(lane), 0);
const middles = new Map();
lanes.reduce((left, lane) => { middles.set(lane, left + share(lane) / 2); return left + share(lane); }, 0);
const x = lane => GUTTER + (middles.get(lane) ?? 0) * view.lane;
const laneOf = e => e.node === 0 ? WORLD : e.node;

/// Gives each event its height on the page. Row by row: things that happen to different nodes at one instant may share
/// a row, and so may what a node says to its left and to its right; a message is heard below the row in which it was
/// sent.
function layOut() {
  visible = [];
  y = new Float64Array(events.length);
  let at = 0, row = null;
  const isRight = message => laneAt.get(message.to) > laneAt.get(message.from);
  /// Whether an event says what has been said in its row, to the other side.
  const isOtherSide = (said, e) => {
    if (e.kind !== SENDS || said.length !== 1) return false;
    const [before, now] = [said[0], messages[e.message]];
    return before && before.words === now.words && isRight(before) !== isRight(now);
  };
  const isAlone = e => e.kind === STRIKES || e.kind === BREAKS;
  const fits = (e, on) => {
    if (!row || row.t !== e.t || row.closed || isAlone(e)) return false;
    if (e.kind === HEARS && row.sent.has(e.message)) return false;
    return e.kind === LOSES || on.every(lane => !row.used.has(lane) || isOtherSide(row.used.get(lane), e));
  };
  events.forEach((e, i) => {
    const seen = isShown(e);
    if (seen) visible.push(i);
    if (!view.byOrder) {
      y[i] = e.t / 1000 * view.perMs;
      return;
    }
    if (seen) {
      const on = e.kind === ASKS || e.kind === TELLS ? [CLIENTS, e.node] : [laneOf(e)];
      if (!fits(e, on)) {
        const gap = row ? Math.max(0, e.t - row.t) / 1000 : 0;
        if (row) at += view.row * (1 + 0.6 * Math.min(3.5, Math.log10(1 + gap)));
        row = {t: e.t, used: new Map(), sent: new Set(), closed: isAlone(e)};
      }
      if (e.kind !== LOSES)
        for (const lane of on)
          row.used.set(lane, [...(row.used.get(lane) || []), e.kind === SENDS ? messages[e.message] : null]);
      if (e.kind === SENDS) row.sent.add(e.message);
    }
    y[i] = at;
  });
  const last = events.length ? y[events.length - 1] : 0;
  view.total = HEAD + 30 + last + 140;
  $('tall').style.height = view.total + 'px';
}
const screenY = i => HEAD + 30 + y[i] - view.top;

/// The first visible event not above a place on the page.
const firstBelow = place => countBefore(visible, i => y[i] < place);

/// Changes the layout, and keeps in place what is chosen or in the middle.
function relay(change) {
  view.top = scroller.scrollTop;
  const middle = view.top + view.height / 2 - HEAD - 30;
  let anchor = chosen >= 0 && isShown(events[chosen]) && Math.abs(y[chosen] - middle) < view.height / 2 ? chosen
             : visible[Math.min(firstBelow(middle), visible.length - 1)];
  const before = anchor === undefined ? 0 : screenY(anchor);
  change();
  layOut();
  if (anchor !== undefined) scroller.scrollTop = HEAD + 30 + y[anchor] - before;
  paint();
}
