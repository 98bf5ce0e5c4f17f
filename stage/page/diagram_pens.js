'use strict';
// ---- Colours ---------------------------------------------------------------------------------------------------

const dark = matchMedia('(prefers-color-scheme: dark)');
let ink = {};
function readColours() {
  const style = getComputedStyle(document.documentElement);
  for (const name of ['paper', 'ink', 'faint', 'rule', 'panel', 'alarm', 'accent', 'gone'])
    ink[name] = style.getPropertyValue('--' + name).trim();
}
/// A term's colour: a band, a leader or a line. Red is kept for what is wrong.
function colour(term, use) {
  if (!term) return use === 'band' ? ink.rule : ink.faint;
  const hue = termHue(term);
  const [s, l] = dark.matches ? {band: [34, 30], leader: [62, 56], line: [68, 68]}[use]
                              : {band: [62, 83], leader: [62, 47], line: [68, 34]}[use];
  return `hsl(${hue} ${s}% ${l}%)`;
}
const styleOf = {
  heartbeats: {width: 1, dash: [], alpha: 0.55}, entries: {width: 1.6, dash: [], alpha: 1},
  votes: {width: 1.6, dash: [6, 3], alpha: 1}, snapshots: {width: 3.2, dash: [], alpha: 1},
  forwards: {width: 1.6, dash: [2, 3], alpha: 1}, others: {width: 1.2, dash: [], alpha: 1},
};

// ---- Pens ------------------------------------------------------------------------------------------------------

const PLAIN = '12px system-ui, sans-serif', SMALL = '11px system-ui, sans-serif',
      BOLD = 'bold 12px system-ui, sans-serif', TIMES = '12px ui-monospace, monospace';
const scroller = $('scroller');
const canvas = scroller.querySelector('canvas');
const c = canvas.getContext('2d');
const map = $('map'), mc = map.getContext('2d');
let hits = []; // What is painted, for pointing: {i, x1, y1, x2, y2}.
let labels = []; // Where words are already.

function size() {
  const ratio = devicePixelRatio || 1;
  view.width = scroller.clientWidth;
  view.height = scroller.clientHeight;
  c.font = TIMES;
  GUTTER = 44 + c.measureText(ms(lastTime).split('.')[0] + '.000').width;
  view.lane = Math.max(LEAST_LANE, (view.width - GUTTER - 8) / Math.max(1, shares));
  $('tall').style.width = Math.max(1, GUTTER + shares * view.lane) + 'px';
  for (const [it, context, w, h] of [[canvas, c, view.width, view.height], [map, mc, 62, view.height]]) {
    it.width = w * ratio;
    it.height = h * ratio;
    it.style.width = w + 'px';
    it.style.height = h + 'px';
    context.setTransform(ratio, 0, 0, ratio, 0, 0);
  }
}

function line(context, x1, y1, x2, y2) {
  context.beginPath();
  context.moveTo(x1, y1);
  context.lineTo(x2, y2);
  context.stroke();
}

function arrowHead(x1, y1, x2, y2, length) {
  const angle = Math.atan2(y2 - y1, x2 - x1);
  c.beginPath();
  c.moveTo(x2, y2);
  c.lineTo(x2 - length * Math.cos(angle - 0.38), y2 - length * Math.sin(angle - 0.38));
  c.lineTo(x2 - length * Math.cos(angle + 0.38), y2 - length * Math.sin(angle + 0.38));
  c.closePath();
  c.fill();
}

function cross(at, level, arm) {
  c.setLineDash([]);
  c.strokeStyle = ink.alarm;
  c.lineWidth = 2;
  line(c, at - arm, level - arm, at + arm, level + arm);
  line(c, at - arm, level + arm, at + arm, level - arm);
}

const widths = new Map();
function widthOf(words) {
  const key = c.font + words;
  if (!widths.has(key)) {
    if (widths.size > 20000) widths.clear();
    widths.set(key, c.measureText(words).width);
  }
  return widths.get(key);
}
function cut(words, room) {
  if (widthOf(words) <= room) return words;
  let n = Math.max(1, Math.floor(words.length * room / widthOf(words)) - 1);
  while (n > 1 && widthOf(words.slice(0, n) + '\u2026') > room) --n;
  return words.slice(0, n) + '\u2026';
}
const isTaken = box => labels.some(o => box.l < o.r && box.r > o.l && box.t < o.b && box.b > o.t);
/// Puts words where none are yet, or where they must be; says whether it did.
function label(words, left, level, hue, must) {
  const box = {l: left - 2, r: left + widthOf(words) + 2, t: level - 7, b: level + 7};
  if (!must && isTaken(box)) return false;
  labels.push(box);
  write(words, left, level, hue);
  return true;
}
/// Words that can be read over a line.
function write(words, left, level, hue) {
  c.setLineDash([]);
  c.globalAlpha = 1;
  c.lineJoin = 'round';
  c.lineWidth = 3;
  c.strokeStyle = ink.paper;
  c.strokeText(words, left, level);
  c.fillStyle = hue;
  c.fillText(words, left, level);
}
