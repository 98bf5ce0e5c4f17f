'use strict';
// ---- Choosing --------------------------------------------------------------------------------------------------

function say(element, [headline, rest]) {
  const head = document.createElement('b');
  head.textContent = headline;
  element.replaceChildren(head, rest);
}

/// The player follows what the reader does in the diagram.
const diagramListener = {onChoice() {}, onFilter() {}};

function choose(i, bring) {
  mark(i, bring);
  if (i >= 0) diagramListener.onChoice(i);
}

function mark(i, bring) {
  view.top = scroller.scrollTop;
  chosen = i;
  if (i < 0) $('chosen').textContent = 'Nothing is chosen.';
  else say($('chosen'), describe(events[i]));
  if (i >= 0 && bring) {
    const level = screenY(i);
    if (bring === 'low') scroller.scrollTop = HEAD + 30 + y[i] - view.height * 0.72;
    else if (level < HEAD + 40 || level > view.height - 60) scroller.scrollTop = HEAD + 30 + y[i] - view.height / 2;
  }
  repaint();
}

function step(by) {
  if (!visible.length) return;
  let k = chosen >= 0 ? firstBelow(y[chosen]) : firstBelow(view.top);
  if (chosen >= 0) {
    while (k < visible.length && visible[k] < chosen) ++k;
    if (visible[k] === chosen || by < 0) k += by;
  }
  choose(visible[Math.max(0, Math.min(visible.length - 1, k))], 'near');
}

function hit(px, py) {
  let best = -1, least = 9;
  for (const h of hits) {
    const dx = h.x2 - h.x1, dy = h.y2 - h.y1, square = dx * dx + dy * dy;
    const share = square ? Math.max(0, Math.min(1, ((px - h.x1) * dx + (py - h.y1) * dy) / square)) : 0;
    const away = Math.hypot(px - h.x1 - share * dx, py - h.y1 - share * dy) - (square ? 0 : 5);
    if (away < least) { least = away; best = h.i; }
  }
  return best;
}

canvas.addEventListener('mousemove', e => {
  const i = e.offsetY < HEAD ? -1 : hit(e.offsetX + view.left, e.offsetY);
  const tip = $('tip');
  tip.hidden = i < 0;
  canvas.style.cursor = i < 0 ? '' : 'pointer';
  if (i >= 0) {
    say(tip, describe(events[i]));
    const right = e.offsetX + 18 + tip.offsetWidth > view.width, low = e.offsetY + 18 + tip.offsetHeight > view.height;
    tip.style.left = Math.max(0, right ? e.offsetX - 12 - tip.offsetWidth : e.offsetX + 18) + 'px';
    tip.style.top = Math.max(0, low ? e.offsetY - 12 - tip.offsetHeight : e.offsetY + 18) + 'px';
  }
  if (i !== pointed) { pointed = i; repaint(); }
});
canvas.addEventListener('mouseleave', () => { $('tip').hidden = true; pointed = -1; repaint(); });
canvas.addEventListener('click', e => choose(e.offsetY < HEAD ? -1 : hit(e.offsetX + view.left, e.offsetY)));
scroller.addEventListener('scroll', repaint);

function mapTo(e) {
  scroller.scrollTop = e.offsetY / view.height * Math.max(view.total, view.height) - view.height / 2;
}
map.addEventListener('pointerdown', e => { map.setPointerCapture(e.pointerId); mapTo(e); });
map.addEventListener('pointermove', e => { if (e.buttons) mapTo(e); });

// ---- Tools -----------------------------------------------------------------------------------------------------

const counts = {};
for (const e of events) if (e.filter && e.kind !== HEARS && e.kind !== LOSES) counts[e.filter] = (counts[e.filter] || 0) + 1;
const filterButtons = {};
for (const [name, words] of filters) {
  if (!counts[name]) continue;
  const button = document.createElement('button');
  button.type = 'button';
  button.textContent = words;
  button.title = counts[name] + ' of them';
  button.setAttribute('aria-pressed', shown[name]);
  button.addEventListener('click', () => toggle(name));
  $('filters').append(button);
  filterButtons[name] = button;
}
function toggle(name) {
  if (!filterButtons[name]) return;
  relay(() => { shown[name] = !shown[name]; });
  filterButtons[name].setAttribute('aria-pressed', shown[name]);
  find();
  diagramListener.onFilter();
}

function setOrder(byOrder) {
  relay(() => { view.byOrder = byOrder; });
  $('by-order').setAttribute('aria-pressed', byOrder);
  $('by-scale').setAttribute('aria-pressed', !byOrder);
}
$('by-order').addEventListener('click', () => setOrder(true));
$('by-scale').addEventListener('click', () => setOrder(false));

function zoom(factor) {
  relay(() => {
    if (view.byOrder) view.row = Math.max(2, Math.min(60, view.row * factor));
    else view.perMs = Math.max(0.001, Math.min(1000, view.perMs * factor,
                                               MOST_HEIGHT / Math.max(1, lastTime / 1000)));
  });
}
$('closer').addEventListener('click', () => zoom(1.4));
$('farther').addEventListener('click', () => zoom(1 / 1.4));
scroller.addEventListener('wheel', e => {
  if (!e.ctrlKey) return;
  e.preventDefault();
  zoom(e.deltaY < 0 ? 1.15 : 1 / 1.15);
}, {passive: false});

function find() {
  const wanted = $('find').value.trim().toLowerCase();
  matches = new Set();
  if (wanted)
    for (const i of visible) {
      const e = events[i];
      if (e.kind === HEARS || (e.kind === LOSES && messages[e.message].sent >= 0)) continue;
      const words = e.message >= 0 ? messages[e.message].words : eventWords(e);
      if (words.toLowerCase().includes(wanted)) matches.add(i);
    }
  $('found').textContent = wanted ? matches.size + ' found' : '';
  repaint();
}
$('find').addEventListener('input', find);
$('find').addEventListener('keydown', e => {
  if (e.key === 'Escape') { $('find').value = ''; find(); scroller.focus(); }
  if (e.key !== 'Enter' || !matches.size) return;
  const all = [...matches], next = e.shiftKey ? all.reverse().find(i => i < chosen) : all.find(i => i > chosen);
  choose(next === undefined ? all[0] : next, 'near');
});

function showBroken() {
  if (run.violation >= 0) choose(run.violation, 'low');
}

function pressKey(e) {
  if (e.target.closest('input, select') || e.ctrlKey || e.metaKey || e.altKey) return;
  const keys = {
    ArrowDown: () => step(1), ArrowUp: () => step(-1), j: () => step(1), k: () => step(-1), b: showBroken,
    h: () => toggle('heartbeats'), t: () => setOrder(!view.byOrder), Escape: () => choose(-1),
    '+': () => zoom(1.4), '=': () => zoom(1.4), '-': () => zoom(1 / 1.4), '/': () => $('find').focus(),
    Home: () => { scroller.scrollTop = 0; }, End: () => { scroller.scrollTop = view.total; },
  };
  if (!keys[e.key] || (e.target.closest('#leaders') && e.key.startsWith('Arrow'))) return;
  e.preventDefault();
  keys[e.key]();
}

// ---- Words around the picture ------------------------------------------------------------------------------------

function fillIn() {
  document.title = run.title;
  document.querySelector('h1').textContent = run.title;
  $('subtitle').textContent = run.leftOut ? run.leftOut + ' earlier events are left out' : '';
  $('heading').textContent = run.heading.join('\n');
  if (run.violation >= 0) {
    const e = events[run.violation];
    $('broken').hidden = false;
    $('broken').querySelector('b').textContent = 'Broken at ' + ms(e.t) + ' ms';
    $('broken').querySelector('span').textContent = e.words;
    $('broken').querySelector('button').addEventListener('click', showBroken);
  }
  fillLegend();
}

function fillLegend() {
  $('leaders').replaceChildren(...leaderships.map(led => {
    const button = document.createElement('button'), swatch = document.createElement('span');
    button.type = 'button';
    swatch.className = 'swatch';
    swatch.style.background = colour(led.term, 'leader');
    button.append(swatch, 'term ' + led.term + ': node ' + led.node + ', ' + ms(led.t) + ' ms');
    button.disabled = led.rise < 0;
    button.addEventListener('click', () => choose(led.rise, 'near'));
    return button;
  }));
  if (!leaderships.length) $('leaders').textContent = 'Nobody led.';
  const ratio = devicePixelRatio || 1;
  const entry = (words, draw) => {
    const dt = document.createElement('dt'), dd = document.createElement('dd'), box = document.createElement('canvas');
    box.width = 54 * ratio;
    box.height = 22 * ratio;
    box.style.width = '54px';
    box.style.height = '22px';
    const on = box.getContext('2d');
    on.scale(ratio, ratio);
    draw(on);
    dt.append(box);
    dd.textContent = words;
    return [dt, dd];
  };
  const bar = (on, width, hue) => { on.fillStyle = hue; on.fillRect(27 - width / 2, 0, width, 22); };
  const stroke = topic => on => {
    on.strokeStyle = ink.ink;
    on.lineWidth = styleOf[topic].width;
    on.globalAlpha = styleOf[topic].alpha;
    on.setLineDash(styleOf[topic].dash);
    line(on, 3, 8, 51, 14);
  };
  const signOf = kind => on => sign(kind, 27, 11, 1, on);
  const has = kind => events.some(e => e.kind === kind);
  const entries = [
    entry('a node lives; the colour is its term', on => bar(on, NARROW, colour(1, 'band'))),
    entry('it leads, until its last word as leader', on => bar(on, WIDE, colour(1, 'leader'))),
  ];
  const topicWords = {heartbeats: 'heartbeat', entries: 'entries, or their answer', votes: 'vote, or pre-vote',
                      snapshots: 'snapshot', forwards: 'forwarded command', others: 'other message'};
  for (const topic of run.topics) if (counts[topic]) entries.push(entry(topicWords[topic], stroke(topic)));
  if (has(LOSES)) entries.push(entry('the message is lost', on => {
    on.strokeStyle = ink.alarm;
    on.lineWidth = 2;
    line(on, 22, 6, 32, 16);
    line(on, 22, 16, 32, 6);
  }));
  for (const [kind, words] of [[STARTS, 'a life begins'], [CRASHES, 'it ends'], [RISES, 'becomes leader'],
                               [WRITES, 'a write is durable'], [COMMITS, 'first to commit'], [APPLIES, 'applies'],
                               [STRIKES, 'a fault, or its end'], [BREAKS, 'a promise is broken']])
    if (has(kind)) entries.push(entry(words, signOf(kind)));
  $('signs').replaceChildren(...entries.flat());
}

function startDiagram() {
  document.addEventListener('keydown', pressKey);
  readColours();
  fillIn();
  size();
  layOut();
  setOrder(true);
  if (run.violation >= 0) showBroken();
  else choose(-1);
  scroller.focus({preventScroll: true});
  new ResizeObserver(() => { size(); paint(); }).observe(scroller);
  dark.addEventListener('change', () => { readColours(); fillLegend(); repaint(); });
}
