'use strict';
// ---- Painting --------------------------------------------------------------------------------------------------

function paint() {
  view.top = scroller.scrollTop;
  view.left = scroller.scrollLeft;
  hits = [];
  labels = [];
  c.fillStyle = ink.paper;
  c.fillRect(0, 0, view.width, view.height);
  c.save();
  c.translate(-view.left, 0);
  c.textBaseline = 'middle';
  c.font = PLAIN;
  paintBands();
  paintChosenRow();
  const marks = [];
  const from = firstBelow(view.top - HEAD - 70), until = firstBelow(view.top + view.height);
  for (let k = from; k < until; ++k)
    if (events[visible[k]].message < 0) marks.push(visible[k]);
  const arrows = arrowsInView();
  for (const a of arrows) paintArrow(a);
  for (const i of marks) paintMark(i);
  labelMarks(marks);
  paintTermNames();
  for (const a of arrows) labelArrow(a);
  c.restore();
  paintTimes(from, until);
  paintHead();
  paintMap();
}

function span(begin, end) {
  const from = begin < 0 ? 0 : screenY(begin), to = end < 0 ? view.total - view.top - 60 : screenY(end);
  return [Math.max(HEAD, from), Math.min(view.height, to)];
}

const NARROW = 8, WIDE = 18;

function paintBands() {
  for (const lane of lanes) {
    c.setLineDash(laneAt.get(lane) >= 0 && typeof lane === 'string' ? [1, 4] : [2, 5]);
    c.strokeStyle = ink.faint;
    c.lineWidth = 1;
    line(c, x(lane), HEAD, x(lane), view.height);
  }
  c.setLineDash([]);
  for (const life of lives) {
    const stays = terms.filter(t => t.node === life.node && (life.end < 0 || t.at <= life.end));
    const pieces = [];
    let term = 0, begin = life.begin;
    for (const next of stays) {
      if (life.begin < 0 ? next.at > 0 : next.at > life.begin) {
        pieces.push([term, begin, next.at]);
        begin = next.at;
      }
      term = next.term;
    }
    pieces.push([term, begin, life.end]);
    for (const [of, a, b] of pieces) {
      const [top, bottom] = span(a, b);
      if (bottom <= top) continue;
      c.fillStyle = colour(of, 'band');
      c.fillRect(x(life.node) - NARROW / 2, top, NARROW, bottom - top);
    }
  }
  for (const led of leaderships) {
    if (led.sign < 0) continue;
    const [top, bottom] = span(led.rise, led.sign);
    c.fillStyle = colour(led.term, 'leader');
    if (bottom + 4 > top) c.fillRect(x(led.node) - WIDE / 2, top, WIDE, Math.max(4, bottom - top));
  }
}

function paintTermNames() {
  c.font = BOLD;
  for (const t of terms) {
    const at = screenY(t.at);
    if (at < HEAD - 20 || at > view.height + 20 || !t.term) continue;
    label('t' + t.term, x(t.node) - WIDE / 2 - 5 - widthOf('t' + t.term), at + 1, colour(t.term, 'line'), false);
  }
  c.font = PLAIN;
}

function paintChosenRow() {
  for (const [i, strength] of [[pointed, 0.05], [chosen, 0.12]]) {
    if (i < 0) continue;
    c.globalAlpha = strength;
    c.fillStyle = ink.accent;
    c.fillRect(view.left, screenY(i) - 9, view.width, 18);
    c.globalAlpha = 1;
  }
  if (run.violation >= 0) {
    c.globalAlpha = 0.16;
    c.fillStyle = ink.alarm;
    c.fillRect(view.left, screenY(run.violation) - 13, view.width, 26);
    c.globalAlpha = 1;
  }
}

/// The lines to paint: [message, number of its event, from x, y, to x, y, whether lost].
function arrowsInView() {
  const found = [];
  messages.forEach((m, n) => {
    if (!shown[m.topic]) return;
    const a = x(m.from), b = x(m.to);
    const start = m.sent >= 0 ? screenY(m.sent) : null;
    const add = (i, level, lost, open) => {
      const top = start === null ? level - 14 : start;
      if (Math.max(top, level) < HEAD || Math.min(top, level) > view.height) return;
      const edge = WIDE / 2 * Math.sign(b - a);
      const reach = lost || open ? Math.max(0.5, 1 - 40 / Math.abs(b - a)) : 1;
      const x1 = start === null ? b - (b - a) * 0.3 : a + edge / 2;
      found.push({m, n, i, lost, open, x1, y1: top, x2: reach === 1 ? b - edge / 2 : a + (b - a) * reach, y2: level});
    };
    for (const i of m.heard) add(i, screenY(i), false, false);
    for (const i of m.lost) {
      const least = start === null ? screenY(i) : start + Math.min(9, view.row * 0.45);
      add(i, Math.max(screenY(i), least), true, false);
    }
    if (!m.heard.length && !m.lost.length && m.sent >= 0) add(m.sent, start + 12, false, true);
  });
  return found;
}

const isOf = (i, n) => i >= 0 && events[i].message === n;

function paintArrow({m, n, i, lost, open, x1, y1, x2, y2}) {
  const style = styleOf[m.topic], hue = colour(m.term, 'line');
  const marked = isOf(chosen, n) || isOf(pointed, n);
  const found = matches.size && (matches.has(m.sent) || matches.has(i));
  c.globalAlpha = marked || found ? 1 : style.alpha;
  if (marked || found) {
    c.strokeStyle = ink.accent;
    c.globalAlpha = 0.3;
    c.lineWidth = style.width + 7;
    c.setLineDash([]);
    line(c, x1, y1, x2, y2);
    c.globalAlpha = 1;
  }
  c.strokeStyle = c.fillStyle = hue;
  c.lineWidth = style.width + (marked ? 0.8 : 0);
  c.setLineDash(style.dash);
  line(c, x1, y1, x2, y2);
  c.setLineDash([]);
  if (lost) cross(x2, y2, 5);
  else if (!open) arrowHead(x1, y1, x2, y2, 9);
  c.beginPath();
  c.arc(x1, y1, 2.4, 0, 7);
  c.fill();
  c.globalAlpha = 1;
  hits.push({i: m.sent >= 0 && (lost || open) ? m.sent : i, x1, y1, x2, y2});
}

/// Words lie along their arrow, above it.
function labelArrow({m, x1, y1, x2, y2}) {
  if (view.byOrder && view.row < 13) return;
  const length = Math.hypot(x2 - x1, y2 - y1), room = length - 22;
  if (room < 40) return;
  c.font = SMALL;
  const angle = Math.atan((y2 - y1) / (x2 - x1)), across = Math.cos(angle), down = Math.sin(angle);
  const words = cut(m.words, room), w = widthOf(words), pieces = Math.max(1, Math.ceil(w / 24));
  for (const place of [0.5, 0.64, 0.36]) {
    const middle = x1 + (x2 - x1) * place + 7 * down, level = y1 + (y2 - y1) * place - 7 * across;
    if (level < HEAD || level > view.height || Math.abs(place - 0.5) * length > (room - w) / 2 + 4) continue;
    // A sloping line of words fills no box: piece by piece.
    const boxes = Array.from({length: pieces}, (_, n) => {
      const at = -w / 2 + w * (n + 0.5) / pieces, half = w / pieces / 2 + 2;
      return {l: middle + at * across - half, r: middle + at * across + half,
              t: level + at * down - 6, b: level + at * down + 6};
    });
    if (boxes.some(isTaken)) continue;
    labels.push(...boxes);
    c.save();
    c.translate(middle, level);
    c.rotate(angle);
    write(words, -w / 2, 0, colour(m.term, 'line'));
    c.restore();
    break;
  }
  c.font = PLAIN;
}

function paintMark(i) {
  const e = events[i], level = screenY(i), at = x(laneOf(e));
  if (level < HEAD - 12 || level > view.height + 12) return;
  const marked = i === chosen || i === pointed || matches.has(i);
  hits.push({i, x1: at, y1: level, x2: at, y2: level});
  if (marked) {
    c.globalAlpha = 0.3;
    c.fillStyle = ink.accent;
    c.beginPath();
    c.arc(at, level, 15, 0, 7);
    c.fill();
    c.globalAlpha = 1;
  }
  c.setLineDash([]);
  sign(e.kind, at, level, e.term);
  if (e.kind === ASKS || e.kind === TELLS) {
    const client = x(CLIENTS), edge = WIDE / 2;
    const [x1, x2] = e.kind === ASKS ? [client, at - edge] : [at - edge, client];
    c.strokeStyle = c.fillStyle = ink.faint;
    c.lineWidth = 1.4;
    line(c, x1, level, x2, level);
    arrowHead(x1, level, x2, level, 9);
    hits.push({i, x1, y1: level, x2, y2: level});
  } else if (e.kind === STRIKES && e.node !== 0) {
    c.strokeStyle = ink.alarm;
    c.lineWidth = 1.4;
    c.setLineDash([3, 4]);
    line(c, e.other ? Math.min(at, x(e.other)) : at, level, x(WORLD), level);
    c.setLineDash([]);
    if (e.other) sign(STRIKES, x(e.other), level, 0);
    sign(STRIKES, x(WORLD), level, 0);
    hits.push({i, x1: at, y1: level, x2: x(WORLD), y2: level});
  }
}

/// The sign of an event that is no message.
function sign(kind, at, level, term, on = c) {
  const dot = (radius, fill) => {
    on.beginPath();
    on.arc(at, level, radius, 0, 7);
    on.fillStyle = fill;
    on.fill();
  };
  const path = (points, fill) => {
    on.beginPath();
    points.forEach(([dx, dy], i) => i ? on.lineTo(at + dx, level + dy) : on.moveTo(at + dx, level + dy));
    on.closePath();
    on.fillStyle = fill;
    on.fill();
    on.strokeStyle = ink.paper;
    on.lineWidth = 1;
    on.stroke();
  };
  switch (kind) {
    case STARTS: path([[-8, -5], [8, -5], [0, 8]], ink.ink); break;
    case CRASHES:
      path([[-9, -4], [9, -4], [9, 4], [-9, 4]], ink.alarm);
      break;
    case RISES: path([[-12, 6], [-12, -7], [-5, 0], [0, -9], [5, 0], [12, -7], [12, 6]], colour(term, 'leader')); break;
    case COMMITS: path([[0, -6], [6, 0], [0, 6], [-6, 0]], ink.ink); break;
    case APPLIES: dot(3, ink.ink); break;
    case WRITES: path([[-4, -4], [4, -4], [4, 4], [-4, 4]], ink.faint); break;
    case ASKS: case TELLS: if (on !== c) dot(3, ink.faint); break;
    case STRIKES: path([[2, -9], [-6, 2], [-1, 2], [-3, 9], [6, -3], [1, -3]], ink.alarm); break;
    case BREAKS:
      for (const [size, fill] of [[13, ink.alarm], [7, ink.paper], [4, ink.alarm]]) dot(size, fill);
      break;
  }
}

function labelMarks(marks) {
  // What matters most finds its place first.
  const weight = i => [BREAKS, RISES, CRASHES, STARTS, STRIKES, COMMITS].indexOf(events[i].kind) + 1 || 9;
  for (const i of [...marks].sort((a, b) => weight(a) - weight(b))) {
    const e = events[i], level = screenY(i);
    if (level < HEAD || level > view.height || (view.byOrder && view.row < 11 && weight(i) > 5)) continue;
    const grave = e.kind === BREAKS || e.kind === STRIKES || e.kind === CRASHES;
    c.font = weight(i) <= 3 ? BOLD : PLAIN;
    const hue = grave ? ink.alarm : e.kind === RISES ? colour(e.term, 'line')
              : e.kind === WRITES || e.kind === APPLIES ? ink.faint : ink.ink;
    if (e.kind === ASKS || e.kind === TELLS) {
      const room = Math.abs(x(laneOf(e)) - x(CLIENTS)) - 30;
      const words = cut(e.words, room);
      label(words, (x(laneOf(e)) + x(CLIENTS)) / 2 - widthOf(words) / 2, level - 8, hue, false);
    } else if (e.kind === BREAKS) {
      // Beside the sign, or else below it.
      const words = cut(eventWords(e), view.width - GUTTER), beside = x(laneOf(e)) + 22;
      const left = Math.max(view.left + GUTTER, Math.min(beside, view.left + view.width - widthOf(words) - 8));
      label(words, left, left < beside ? level + 24 : level, hue, true);
    } else {
      const words = cut(eventWords(e), 1.7 * view.lane);
      const right = x(laneOf(e)) + 15, w = widthOf(words);
      const left = right + w > GUTTER + shares * view.lane ? x(laneOf(e)) - 15 - w : right;
      if (e.kind === STRIKES && e.node) // Above or below its line.
        label(words, left, level - 9, hue, false) || label(words, left, level + 9, hue, true);
      else
        label(words, left, level, hue, weight(i) <= 3);
    }
    c.font = PLAIN;
  }
}

function paintTimes(from, until) {
  c.fillStyle = ink.paper;
  c.fillRect(0, HEAD, GUTTER - 14, view.height);
  c.textAlign = 'right';
  c.textBaseline = 'middle';
  c.font = TIMES;
  const point = GUTTER - 26 - c.measureText('.000').width;
  let low = HEAD + 2, before = null;
  const put = (words, level) => {
    c.fillStyle = ink.faint;
    const [whole, part] = words.split('.');
    c.textAlign = 'right';
    c.fillText(whole, point, level);
    c.textAlign = 'left';
    if (part) c.fillText('.' + part, point, level);
    c.strokeStyle = ink.rule;
    c.lineWidth = 1;
    line(c, GUTTER - 21, level, GUTTER - 14, level);
  };
  if (view.byOrder) {
    for (let k = from; k < until; ++k) {
      const e = events[visible[k]], level = screenY(visible[k]);
      if (e.t === before || level < low + 7) continue;
      put(ms(e.t), level);
      before = e.t;
      low = level + 7;
    }
  } else {
    const step = [1e-3, 1e-2, 0.1, 1, 10, 100, 1e3, 1e4, 1e5, 1e6].find(s => s * view.perMs >= 34) || 1e7;
    const first = Math.max(0, Math.floor((view.top - HEAD - 30) / view.perMs / step));
    for (let k = first; ; ++k) {
      const level = HEAD + 30 + k * step * view.perMs - view.top;
      if (level > view.height) break;
      if (level > HEAD + 6) put(ms(k * step * 1000), level);
    }
  }
  c.textAlign = 'left';
}

function paintHead() {
  c.fillStyle = ink.panel;
  c.fillRect(0, 0, view.width, HEAD);
  c.strokeStyle = ink.rule;
  c.lineWidth = 1;
  line(c, 0, HEAD - 0.5, view.width, HEAD - 0.5);
  c.save();
  c.translate(-view.left, 0);
  c.font = BOLD;
  c.fillStyle = ink.ink;
  c.textBaseline = 'middle';
  c.textAlign = 'center';
  for (const lane of lanes) c.fillText(typeof lane === 'string' ? lane : 'node ' + lane, x(lane), HEAD / 2);
  c.restore();
  c.fillStyle = ink.panel;
  c.fillRect(0, 0, GUTTER - 14, HEAD - 1);
  c.fillStyle = ink.faint;
  c.font = PLAIN;
  c.textAlign = 'right';
  c.textBaseline = 'middle';
  c.fillText('ms', GUTTER - 26, HEAD / 2);
  c.textAlign = 'left';
}

/// The whole run, small: who led, who was down, what struck, and where the window is.
function paintMap() {
  const w = 62, h = view.height, scale = h / Math.max(view.total, view.height);
  const at = i => (i < 0 ? 0 : HEAD + 30 + y[i]) * scale;
  const end = i => i < 0 ? Math.min(h, (view.total - 60) * scale) : at(i);
  const lane = (w - 10) / Math.max(1, run.nodes.length), left = node => 5 + run.nodes.indexOf(node) * lane;
  mc.fillStyle = ink.paper;
  mc.fillRect(0, 0, w, h);
  for (const life of lives) {
    mc.fillStyle = ink.rule;
    mc.fillRect(left(life.node) + 1, at(life.begin), Math.max(1, lane - 2), Math.max(1, end(life.end) - at(life.begin)));
  }
  for (const led of leaderships) {
    if (led.sign < 0) continue;
    mc.fillStyle = colour(led.term, 'leader');
    mc.fillRect(left(led.node) + 1, at(led.rise), Math.max(1, lane - 2), Math.max(2, at(led.sign) - at(led.rise)));
  }
  mc.fillStyle = ink.alarm;
  for (const i of graves) mc.fillRect(events[i].node ? left(events[i].node) : 0, at(i), events[i].node ? lane : w, 1.5);
  mc.fillStyle = ink.accent;
  for (const i of matches) mc.fillRect(0, at(i), 5, 2);
  if (run.violation >= 0) {
    mc.fillStyle = ink.alarm;
    mc.fillRect(0, at(run.violation) - 2, w, 4);
  }
  mc.fillStyle = mc.strokeStyle = ink.accent;
  mc.globalAlpha = 0.13;
  mc.fillRect(0, view.top * scale, w, Math.max(4, view.height * scale));
  mc.globalAlpha = 1;
  mc.lineWidth = 1.5;
  mc.strokeRect(0.75, view.top * scale + 0.75, w - 1.5, Math.max(4, view.height * scale) - 1.5);
}
const graves = events.flatMap((e, i) => e.kind === STRIKES || e.kind === CRASHES ? [i] : []);

let waiting = false;
function repaint() {
  if (waiting) return;
  waiting = true;
  requestAnimationFrame(() => { waiting = false; paint(); });
}
