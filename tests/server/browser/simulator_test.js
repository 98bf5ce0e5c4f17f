// The pages that `troupe sim --out` writes.
'use strict';
const assert = require('node:assert/strict');
const {spawnSync} = require('node:child_process');
const fs = require('node:fs');
const path = require('node:path');
const {test} = require('node:test');
const {pathToFileURL} = require('node:url');
const {HOSTILE, checkSizes, eventually, openPage, repository, scratchDirectory, shows, showsNode, troupe} = require('./browser');

const scenario = name => path.join(repository, 'stage/scenarios', name + '.scenario');

function simulate(directory, code, ...flags) {
  const result = spawnSync(troupe, ['sim', ...flags], {cwd: directory, encoding: 'utf8'});
  assert.equal(result.status, code, result.stdout + result.stderr);
  return result;
}

function openRun(t, code, ...flags) {
  const {stdout} = simulate(scratchDirectory(t), code, ...flags, '--out', scratchDirectory(t));
  return openPage(t, pathToFileURL(stdout.match(/^diagram +(.*) \(open it in a browser\)$/m)[1]).href);
}

/// Presses a button until the run ends. Returns what the page shows at each stop.
function walk(page, button) {
  return page.evaluate(id => {
    const all = (selector, within = document) => [...within.querySelectorAll(selector)];
    const stops = [];
    do {
      const rows = all('#log-table tbody tr');
      stops.push({
        position: document.getElementById('position').value,
        nodes: all('.node').map(node => node.getAttribute('aria-label')),
        logs: rows.map(row => all('.entry', row).map(entry => entry.textContent).join(' ')),
        states: rows.map(row => all('.entry', row).map(entry => entry.classList[1]).join(' ')),
        figures: rows.map(row => all('.figure', row).map(cell => Number(cell.textContent) || 0)),
        down: all('.link.down').map(link => link.dataset.link),
        messages: all('.message').length,
        caption: document.getElementById('caption').textContent,
      });
      document.getElementById(id).click();
    } while (document.getElementById('position').value !== stops.at(-1).position);
    return stops;
  }, button);
}

test('Figure 8 (d): an entry on a majority is not committed, and is overwritten', async t => {
  const page = await openRun(t, 0, '--scenario', scenario('figure-8-overwritten'));
  const stops = await walk(page, 'step-on');
  assert.deepEqual(stops[0].logs, ['1 2', '1 2', '1', '1', '1 3']);
  const onMajority = stops.findIndex(stop => stop.states[2] === 'durable durable');
  assert.deepEqual(stops[onMajority].logs, ['1 2', '1 2', '1 2', '1', '1 3']);
  assert.equal(stops[onMajority - 1].states[2], 'durable appended');
  assert.equal(stops[onMajority].nodes[0], 'node 1: leader in term 4');
  assert.match(stops[onMajority].nodes[4], /down/);
  assert.ok(stops[onMajority].down.includes('2-3') && !stops[onMajority].down.includes('1-3'));
  const overwritten = stops.findIndex(stop => stop.logs.join() === '1 2,1 3,1 3,1 3,1 3');
  assert.ok(overwritten > onMajority);
  assert.match(stops[overwritten].nodes[4], /leader/);
  assert.doesNotMatch(stops.slice(0, overwritten).flatMap(stop => stop.states).join(), /committed|applied/);
  assert.deepEqual(stops.at(-1).states, Array(5).fill('applied applied applied applied'));
  for (const role of ['pre-candidate', 'candidate']) assert.ok(stops.some(stop => stop.nodes[0].includes(': ' + role)), role);
  assert.ok(stops.some(stop => stop.messages > 1));

  assert.deepEqual((await walk(page, 'step-back')).reverse().slice(-stops.length), stops);
  const turns = (await walk(page, 'turn-on')).map(stop => stop.caption);
  assert.equal(turns.filter(caption => caption.includes('overwritten')).length, 3);
  await page.fill('#position', stops[onMajority + 1].position);
  await checkSizes(page, 'figure-8');
});

test('Figure 8 (e): an entry of the leader\'s term commits the older one', async t => {
  const stops = await walk(await openRun(t, 0, '--scenario', scenario('figure-8-committed')), 'step-on');
  const committed = stops.find(stop => stop.figures[0][2] > 0);
  assert.deepEqual(committed.logs, ['1 2 4', '1 2 4', '1 2 4', '1', '1 3']);
  assert.equal(committed.figures[0][2], 3);
  assert.ok(!stops.some(stop => stop.nodes[4].includes('leader')));
  assert.ok(!stops.some(stop => stop.logs[4].startsWith('1 3') && /^\S+ (committed|applied)/.test(stop.states[4])));
});

test('The player runs forwards and backwards, and follows the diagram', async t => {
  const page = await openRun(t, 0, '--scenario', scenario('figure-8-committed'));
  const reaches = position => eventually(async () => assert.equal(await page.inputValue('#position'), position));
  await page.selectOption('#speed', 'very fast');
  await page.focus('#scroller');
  await page.keyboard.press('Space');
  await reaches(await page.getAttribute('#position', 'max'));
  await showsNode(page, 1, /down/);
  await page.click('#rewind');
  await reaches('0');
  await page.click('#leaders button');
  await showsNode(page, 1, /leader in term 4/);
  await shows(page, '#faults', /crash 5; isolate 4/);
  const [clock, steps] = [await page.innerText('#clock'), Number(await page.getAttribute('#position', 'max'))];
  await page.click('#filters button:text-is("votes")');
  assert.ok(Number(await page.getAttribute('#position', 'max')) < steps);
  assert.equal(await page.innerText('#clock'), clock);
});

test('A run with drawn faults shows logs whose indices are in order at every turn', async t => {
  const page = await openRun(t, 0, '--seed', '1', '--hours', '10s');
  const stops = await walk(page, 'turn-on');
  assert.ok(stops.length > 10 && stops.at(-1).figures.some(([, , , applied]) => applied > 20));
  for (const [last, durable, commit, applied] of stops.flatMap(stop => stop.figures))
    assert.ok(last >= durable && last >= commit && commit >= applied);
  await checkSizes(page, 'seed');
});

test('A failed scenario opens at its violation, and its name stays text', async t => {
  const file = path.join(scratchDirectory(t), HOSTILE + '.scenario');
  fs.writeFileSync(file, 'nodes 3\nthen expect leader within 5s\nthen expect no leader\n');
  const page = await openRun(t, 1, '--scenario', file);
  await shows(page, '#broken', /believes to lead/);
  assert.equal(await page.inputValue('#position'), await page.getAttribute('#position', 'max'));
  for (const selector of ['h1', '#broken', '#caption']) assert.ok((await page.innerText(selector)).includes(HOSTILE), selector);
  assert.equal(await page.locator('img, marquee').count(), 0);
  await checkSizes(page, 'violation');
});

test('--out writes one page for many passing seeds, and changes no run. Without it nothing is written', t => {
  for (const [page, ...flags] of [['troupe-sim-4.html', '--hours', '2s'], ['figure-7-4.html', '--scenario', scenario('figure-7')]]) {
    const directory = scratchDirectory(t), common = [...flags, '--seed', '4', '--seeds', '3', '--quiet'];
    const {stdout} = simulate(directory, 0, ...common);
    assert.deepEqual(fs.readdirSync(directory), []);
    assert.equal(simulate(directory, 0, ...common, '--out', '.').stdout, stdout);
    assert.deepEqual(fs.readdirSync(directory), [page]);
    fs.rmSync(path.join(directory, page));
    fs.mkdirSync(path.join(directory, page));
    assert.match(simulate(directory, 1, ...common, '--out', '.').stderr, /cannot write .*html: Is a directory/);
  }
});

test('The page of a long passing run has its first minute', async t => {
  const page = await openRun(t, 0, '--seed', '4', '--hours', '70s', '--faults', 'none', '--knobs', 'plain');
  await shows(page, 'h1', /seed 4: the first minute/);
  await page.fill('#position', await page.getAttribute('#position', 'max'));
  await shows(page, '#clock', /^59\s\d\d\d/);
});

test('A double click on a control is one action', async t => {
  const page = await openRun(t, 0, '--scenario', scenario('figure-8-overwritten')), filter = page.locator('#filters button').first();
  const [position, pressed] = [Number(await page.inputValue('#position')), await filter.getAttribute('aria-pressed')];
  await page.dblclick('#step-on');
  assert.equal(Number(await page.inputValue('#position')), position + 1);
  await filter.dblclick();
  assert.notEqual(await filter.getAttribute('aria-pressed'), pressed);
  await page.getByText('Settings of the run').dblclick();
  assert.ok(await page.isVisible('#heading'));
});
