// `troupe play`, as a student uses it.
'use strict';
const assert = require('node:assert/strict');
const {execFileSync, spawn, spawnSync} = require('node:child_process');
const {once} = require('node:events');
const fs = require('node:fs');
const http = require('node:http');
const path = require('node:path');
const {test} = require('node:test');
const {HOSTILE, checkSizes, defer, openPage, saveScreenshot, scratchDirectory, shows, showsNode, troupe} = require('./browser');

async function serve(t, ...flags) {
  const child = spawn(troupe, ['play', '--no-browser', ...flags], {cwd: scratchDirectory(t), stdio: ['ignore', 'pipe', 'inherit']});
  const ended = once(child, 'exit');
  defer(t, async () => {
    child.kill();
    assert.deepEqual(await ended, [0, null]);
  });
  return String(await once(child.stdout, 'data')).match(/http:\S+/)[0];
}

const settles = page => page.waitForFunction(() => document.body.ariaBusy === 'false');

async function openPlay(t, ...flags) {
  const page = await openPage(t, await serve(t, ...flags));
  await settles(page);
  return page;
}

async function press(page, name) {
  await page.getByRole('button', {name, exact: true}).click();
  await settles(page);
}

async function atNode(page, id, action) {
  await page.click(`.node[data-node="${id}"] .name`);
  await press(page, action);
}

async function openLesson(page, name) {
  await page.selectOption('#lesson', name);
  await settles(page);
}

/// Steps until the text of an element matches. Unlike playing, that does not depend on the machine's speed.
async function stepUntil(page, pattern, selector = '#event-list') {
  await page.focus('#step-on');
  for (let steps = 0; !pattern.test(await page.innerText(selector)); ++steps) {
    assert.ok(steps < 300, `${pattern} is not in: ${await page.innerText(selector)}`);
    await page.keyboard.press('ArrowRight');
    await settles(page);
  }
}

function requireReplay(t, text) {
  const file = path.join(scratchDirectory(t), 'run.scenario');
  fs.writeFileSync(file, text);
  assert.match(String(execFileSync(troupe, ['sim', '--scenario', file], {cwd: path.dirname(file)})), new RegExp(text.match(/trace=\w+/)[0]));
}

async function saved(page) {
  const [download] = await Promise.all([page.waitForEvent('download'), press(page, 'Save the run')]);
  return fs.readFileSync(await download.path(), 'utf8');
}

const logOf = async (page, id) => (await page.locator(`#log-table tr[data-node="${id}"] .entry`).allInnerTexts()).join(' ');

/// What each bug leads to.
const HARM = {
  'figure-8-overwritten': /A lost write/, 'fast-backup': /The cost/, durable: /Two leaders/, 'stale-read': /A stale read/,
  'old-reply': /A lost write/, 'late-append': /A lost write/, 'forgotten-term': /A lost write/, 'forgotten-log': /A lost write/,
  'term-in-a-reply': /The cost/, 'resent-vote': /The cost/, 'equal-timeouts': /The cost/, 'cleared-vote': /Two leaders/,
};

/// Presses play at each note, up to the end. Returns the notes at which the story or the logs leave the window.
const playToEnd = page => page.evaluate(async () => {
  const cutOff = [];
  for (scrollTo(0, 0); ; $('play').click()) {
    while (document.body.ariaBusy === 'true' || $('play').ariaPressed === 'true') await new Promise(requestAnimationFrame);
    if (['note', 'newest', 'log-table'].some(id => $(id).getBoundingClientRect().bottom > innerHeight)) cutOff.push(location.hash);
    if (!$('hint').textContent.startsWith('Press play')) return cutOff;
  }
});

/// A lesson's own `expect` lines check its events. One that fails shows as an alarm.
async function playAll(page, count, atEnd) {
  const names = await page.locator('#lesson option').evaluateAll(all => all.map(each => each.value));
  assert.equal(names.length, count);
  await page.selectOption('#speed', 'very fast');
  for (const name of names)
    for (const hasBug of HARM[name] ? [false, true] : [false]) {
      await (hasBug ? page.keyboard.press('b') : page.selectOption('#lesson', name));
      assert.deepEqual(await playToEnd(page), []);
      const shown = await page.evaluate(() => ({
        ...Object.fromEntries(['silent', 'story', 'harm', 'event-list', 'code'].map(id => [id, $(id).textContent])),
        hasSwitch: !$('bug').hidden, marksLoss: Boolean(document.querySelector('.entry.lost'))}));
      assert.deepEqual([shown.silent, shown.hasSwitch, shown.marksLoss], ['', name in HARM, /lost/.test(shown.harm)], name);
      assert.doesNotMatch(shown['event-list'], /\w_\w|::|\b(?!ms)[a-z]+[A-Z]/, name);
      assert.match(hasBug ? shown.story : shown.harm, hasBug ? HARM[name] : /^$/, name);
      if (hasBug) assert.match(shown.code, /(TROUPE_MUTANT\(\w+\)).*\1 is true/, name);
      else await atEnd?.();
      await saveScreenshot(page, `lesson-${name}${hasBug ? '-bug' : ''}-${page.viewportSize().width}`);
    }
}

test('Every lesson plays both ways on a laptop, and hands over', async t => {
  const page = await openPlay(t);
  await page.setViewportSize({width: 1366, height: 657});
  await playAll(page, 20, async () => requireReplay(t, await saved(page)));
});

const exportTo = (directory, ...flags) => spawnSync(troupe, ['play', '--export', directory, ...flags], {encoding: 'utf8'});

test('Exported lessons play both ways from a file on a phone, and each note has an address', async t => {
  const directory = path.join(scratchDirectory(t), 'new/lessons'), url = `file://${directory}/index.html`;
  assert.equal(exportTo(directory).stderr, '');
  const page = await openPage(t, url + '#stale-read/bug/4', {viewport: {width: 390, height: 664}});
  await shows(page, '#requests', /get k0 → s1/);
  assert.match(await page.textContent('.client'), /get k0s1/);
  await shows(page, '#log-table', /k0=s1.*k0=s2/s);
  await page.keyboard.press('PageUp');
  await page.waitForURL(url + '#stale-read/bug/3');
  assert.equal(await page.isVisible('#harm'), false);
  await stepUntil(page, /A stale read/);
  await page.goto(url + '#members/2');
  await page.waitForSelector('.entry[data-label="C"]');
  await page.goto(url + '#nothing');
  await shows(page, '#silent', /There is no lesson "nothing"/);
  await page.goto(url);
  await page.waitForURL(url + '#election/1');
  await shows(page, '#hint', /Press play to go on/);
  await playAll(page, 19);
});

test('A teacher\'s scenario exports as text, and an export replaces no file', async t => {
  const directory = scratchDirectory(t), file = path.join(directory, HOSTILE + '.scenario'), index = path.join(directory, 'index.html');
  for (const claim of ['"stops" 2 times', '"Node 2 stops", "Node 1 stops"']) {
    fs.writeFileSync(file, `then crash 1, 2, 3\nthen expect event ${claim}\n`);
    const {status, stderr} = exportTo(directory, '--scenario', file);
    assert.deepEqual([status, /line 2.*that has happened/.test(stderr), fs.existsSync(index)], [1, true, false]);
  }
  const note = '</script><!--<script>' + HOSTILE;
  fs.writeFileSync(file, `nodes 1\n# ${note}\nthen wait\n`);
  assert.equal(exportTo(directory, '--scenario', file).status, 0);
  const html = fs.readFileSync(index, 'utf8');
  assert.ok(!html.includes(directory));
  assert.equal(exportTo(directory).status, 2);
  assert.ok(fs.readFileSync(index, 'utf8') === html);
  assert.match(exportTo(file).stderr, /cannot create/);
  const server = http.createServer((_, response) => response.end(html)).listen(0, '127.0.0.1');
  defer(t, () => server.close());
  await once(server, 'listening');
  const page = await openPage(t, `http://127.0.0.1:${server.address().port}/course/#${encodeURIComponent(HOSTILE)}/1`);
  await settles(page);
  assert.deepEqual([await page.innerText('#note'), await page.textContent('#silent')], [note, '']);
  assert.equal(await page.locator('img, marquee').count(), 0);
});

test('Keys work in the menu and on a button, refusals are explained, and one click splits', async t => {
  const page = await openPlay(t);
  await openLesson(page, 'replication');
  await page.press('#lesson', 'ArrowRight');
  await shows(page, '#newest', /Node 1 appends entry 2/);
  await press(page, 'Split the cluster');
  assert.equal(await page.locator('.link.down').count(), 4);
  await press(page, 'Mend all links');
  await atNode(page, 1, 'Stop');
  await atNode(page, 2, 'Fire its timer');
  await stepUntil(page, /Node 3 refuses its pre-vote to node 2: it heard its leader \d+ ms ago/);
  await press(page, 'Start over by hand');
  await page.keyboard.press(' ');
  assert.equal(await page.getAttribute('#play', 'aria-pressed'), 'true');
});

test('Figure 8 by clicks, and the other way after a rewind', async t => {
  const page = await openPlay(t);
  await openLesson(page, 'figure-8-overwritten');
  await page.click('#turn-on');
  await shows(page, '#note', /node 5 could still win/);
  await page.setViewportSize({width: 1200, height: 760});
  await settles(page);
  await saveScreenshot(page, 'play-picture');
  await checkSizes(page, 'play');
  await press(page, 'Start over by hand');
  await atNode(page, 5, 'Stop');
  await page.click('.link[data-link="1-4"] line', {force: true});
  await press(page, 'Cut');
  await atNode(page, 1, 'Fire its timer');
  await stepUntil(page, /does not commit entry 2, though a majority stores it: it is of term 2/);
  assert.equal(await logOf(page, 3), '1 2');
  await shows(page, '#raft-table', /^3\s+4\s+1\s.*ms\s+3\s+2$/m);
  const decisive = await page.inputValue('#position');
  await atNode(page, 1, 'Stop');
  await page.selectOption('#target', 'link 2-3');
  await press(page, 'Cut');
  await stepUntil(page, /^(1[2-9]|[2-9]\d)\d\d\./, '#clock');
  await atNode(page, 5, 'Start');
  await atNode(page, 5, 'Fire its timer');
  await stepUntil(page, /Node 5 sees the higher term 4/);
  await atNode(page, 5, 'Fire its timer');
  await stepUntil(page, /Node 3 deletes its entries from index 2 on/);
  assert.equal(await logOf(page, 3), '1 3');
  requireReplay(t, await saved(page));

  await page.fill('#position', decisive);
  await showsNode(page, 1, /leader in term 4/);
  await atNode(page, 1, 'Send a write');
  await stepUntil(page, /Node 1 commits entries 1 to 3/);
  assert.doesNotMatch(await saved(page), /crash 1/);
});

test('Messages, disks, members and the inside of a node, by mouse and keyboard', async t => {
  const page = await openPlay(t);
  for (const key of ['2', 'Tab', 'Tab', 'Enter']) await page.keyboard.press(key);
  await showsNode(page, 2, /pre-candidate/);
  for (const action of ['Drop', 'Delay by 300 ms']) {
    await page.locator('.message').last().click({force: true});
    await press(page, action);
  }
  assert.equal(await page.locator('.message').count(), 3);
  await stepUntil(page, /Node 2 commits entry 1/);
  await press(page, 'Add a node');
  await stepUntil(page, /voters 1, 2, 3, 4, 5, 6/);
  await atNode(page, 3, 'Hang its disk');
  await press(page, 'Remove');
  await stepUntil(page, /voters 1, 2, 4, 5, 6/);
  await atNode(page, 2, 'Send a write');
  await press(page, 'Look inside');
  await shows(page, '#inside ol', /peer → replicator 6: news of the log/);
  await checkSizes(page, 'play-inside');
  await stepUntil(page, /persister → peer: it is durable.*client → peer: request/s, '#inside ol');
  requireReplay(t, await saved(page));
});

const actionsIn = async page => (await page.locator('#event-list span').allInnerTexts()).filter(words => words.startsWith('\u25b8')).reverse();

async function reload(page) {
  await page.reload();
  await settles(page);
}

test('Whatever replaces a run of your own leaves a way back', async t => {
  const url = await serve(t), page = await openPage(t, url + '#durable');
  const goBack = async index => {
    assert.ok(await page.isVisible('#kept'), 'there is no way back');
    await page.selectOption('#kept', {index});
    await settles(page);
  };
  await settles(page);
  assert.equal(await page.isVisible('#kept'), false);
  await atNode(page, 2, 'Fire its timer');
  await stepUntil(page, /Node 2 commits entry 1/);
  await atNode(page, 3, 'Stop');
  const own = await saved(page);
  const ways = {
    bug: () => page.keyboard.press('b'),
    'bug and back': async () => { for (const key of 'bb') await page.keyboard.press(key); },
    lesson: () => openLesson(page, 'members'),
    'by hand': () => press(page, 'Start over by hand'),
    address: async () => {
      await page.goto(url + '#election/2');
      await shows(page, '#note', /won a majority/);
      await reload(page);
    },
    'an action in the past': async () => {
      await page.fill('#position', '3');
      await atNode(page, 1, 'Hang its disk');
    },
    'second tab': async () => {
      await settles(await openPage(t, url + '#replication'));
      await press(page, 'step \u2192');
      await shows(page, '#silent', /Another tab has changed the run/);
    },
  };
  for (const [name, replace] of Object.entries(ways)) {
    await replace();
    await settles(page);
    await saveScreenshot(page, 'kept-' + name);
    await goBack(1);
    assert.deepEqual([await saved(page), await page.inputValue('#lesson'), page.url()], [own, 'durable', url], name);
    await showsNode(page, 3, /down/);
  }
  await checkSizes(page, 'kept');
  assert.deepEqual((await page.locator('#kept option').allTextContents()).slice(1), ['A mistake: forgetting the vote: 2 actions, the last is stall 1']);
  await goBack(1);
  assert.deepEqual(await actionsIn(page), ['\u25b8 timeout 2', '\u25b8 stall 1']);
  assert.match(await page.textContent('#kept'), /2 actions, the last is crash 3/);
});

test('A note stays marked as outdated after a reload, in a second tab, and in the saved run', async t => {
  const url = await serve(t), page = await openPage(t, url + '#election/2');
  const isMarked = async (tab, where) => {
    await settles(tab);
    assert.match(await tab.innerText('#note'), /^[^:]*(outdated|taken over)[^:]*:(?!.*outdated).*Next it crashes/i, where);
  };
  const turn = async (tab, key) => {
    await tab.keyboard.press(key);
    await settles(tab);
  };
  await settles(page);
  await atNode(page, 2, 'Stop');
  await atNode(page, 3, 'Stop');
  await isMarked(page, 'at once');
  await reload(page);
  await turn(page, 'PageDown');
  await isMarked(page, 'after a reload');
  await saveScreenshot(page, 'outdated');
  await isMarked(await openPage(t, url), 'in a second tab');

  const file = path.join(scratchDirectory(t), 'my-run.scenario'), text = await saved(page);
  requireReplay(t, text);
  fs.writeFileSync(file, text);
  await page.goto(await serve(t, '--scenario', file));
  await settles(page);
  assert.match(await page.innerText('#note'), /^All nodes begin as followers/);
  await turn(page, 'PageDown');
  await isMarked(page, 'in the saved run');
  await atNode(page, 4, 'Stop');
  await isMarked(page, 'after a further change');
  await page.goto(url + '#election/2');
  await shows(page, '#note', /^Node 1 has won/);
});

test('A double click or a held key is one action, and quick steps still count', async t => {
  const page = await openPlay(t);
  const twice = async name => {
    await page.getByRole('button', {name, exact: true}).dblclick({delay: 50});
    await settles(page);
  };
  await openLesson(page, 'replication');
  await page.click('.node[data-node="1"] .name');
  for (const name of ['Send a write', 'Hang its disk', 'Split the cluster', 'Stop']) await twice(name);
  assert.deepEqual((await actionsIn(page)).slice(-4), ['write at 1', 'stall 1', 'split 1', 'crash 1'].map(line => '\u25b8 ' + line));
  await twice('Look inside');
  assert.ok(await page.isVisible('#inside'));
  await openLesson(page, 'free');
  await twice('play \u25b8');
  assert.equal(await page.getAttribute('#play', 'aria-pressed'), 'true');

  await openLesson(page, 'durable');
  await page.dblclick('#bug');
  await settles(page);
  assert.equal(await page.getAttribute('#bug', 'aria-checked'), 'true');
  for (const key of 'bb') await page.keyboard.down(key);
  await settles(page);
  assert.equal(await page.getAttribute('#bug', 'aria-checked'), 'false');
  const stepsBy = async (...clickCounts) => {
    await page.fill('#position', '0');
    for (const clickCount of clickCounts) await page.click('#step-on', {clickCount});
    await settles(page);
    return page.inputValue('#position');
  };
  assert.equal(await stepsBy(2), await stepsBy(1));
  assert.equal(await stepsBy(4), await stepsBy(1, 1, 1));
});

/// The lines of each bug that do the wrong thing.
const FAULTS = {
  'figure-8-overwritten': /^commits = held > peer_.commit;$/, 'fast-backup': /^hint = sent.previous.index;$/, durable: /^put_le.*nobody.*$/,
  'stale-read': /^round = reads_.round\(\);$/, 'old-reply': /^const bool is_of_this_term.*$/, 'late-append': /^plan.truncate_from = .*$/,
  'forgotten-term': /^vote = .*\ndisk = .*$/, 'forgotten-log': /^log.truncate_from.*\ndisk.cut.*$/, 'term-in-a-reply': /^adopts_term = false;$/,
  'resent-vote': /^if \(mine.voted_for != nobody.*$/, 'equal-timeouts': /^const auto jitter.*$/, 'cleared-vote': /^peer_.vote.voted_for = nobody;$/,
};

test('Each bug\'s faulty lines are marked, and not its switch', async t => {
  const url = await serve(t), page = await openPage(t, url);
  for (const name of Object.keys(HARM)) {
    await page.goto(`${url}#${name}/bug`);
    await page.waitForURL(`${url}#${name}/bug/1`);
    assert.match((await page.locator('#code mark').allTextContents()).map(line => line.trim()).join('\n'), FAULTS[name], name);
    await saveScreenshot(page, 'fault-' + name);
  }
});

test('A new address opens its lesson, also if the page draws in between', async t => {
  const page = await openPlay(t), [name] = Object.keys(HARM);
  await page.evaluate(hash => {
    location.hash = hash;
    history.replaceState(null, '', location.pathname); // As a drawing does, before the event of the new address.
  }, `#${name}/bug`);
  await page.waitForURL(`**/#${name}/bug/1`);
});

test('A scenario\'s text stays text, and its limits are named', async t => {
  const file = path.join(scratchDirectory(t), HOSTILE);
  fs.writeFileSync(file, `# ${HOSTILE}\n# </script>${HOSTILE}\nnodes 1\n# ${HOSTILE}\nthen wait\nafter 1h wait\n`);
  const page = await openPlay(t, '--scenario', file);
  assert.equal(await page.innerText('#note'), HOSTILE);
  assert.equal(await page.locator('img, marquee').count(), 0);
  await shows(page, '#silent', /limit: 2 minutes/);
  fs.writeFileSync(file, 'nodes 10\nthen wait\n');
  assert.match(String(spawnSync(troupe, ['play', '--scenario', file]).stderr), /at most 9 nodes/);
});

test('Only the page may act, and any actions replay to the same trace', async t => {
  const url = await serve(t), token = (await (await fetch(url)).text()).match(/id="token">([^<]+)/)[1];
  const headers = {Authorization: 'Bearer ' + token};
  const codeOf = async (target, options) => (await once(http.request(url + target, options).end(), 'response'))[0].resume().statusCode;
  assert.equal(await codeOf('play?0%200%20show', {method: 'POST'}), 403);
  assert.equal(await codeOf('', {headers: {Host: 'other.example'}}), 403);
  assert.equal(await codeOf('play?%zz%', {method: 'POST', headers}), 400);
  let last = {run: 0}, known = 0;
  const ask = async words => {
    const reply = await (await fetch(url + 'play?' + encodeURIComponent(`${last.run} ${known} ${words}`), {method: 'POST', headers})).json();
    known = (reply.run === last.run ? known : 0) + reply.frames.length;
    last = reply;
    return reply.progress === undefined ? reply : ask('show');
  };
  for (let seed = 1; seed <= Number(process.env.TROUPE_SEEDS ?? 4); ++seed) {
    let state = seed;
    const below = count => (state = state * 48271 % 2147483647) % count;
    await ask('open ' + (seed % 2 ? 0 : below(20)));
    for (let i = 0; i < 80; ++i) {
      const [a, b] = [1 + below(7), 1 + below(7)];
      const actions = [`crash ${a}`, 'start all', `timeout ${a}`, `write at ${a}`, `read at ${a}`, `stall ${a}`, 'heal disks', `cut ${a} <-> ${b}`,
                       `heal ${a} <-> all`, `drop ${a} -> all`, `delay all -> ${b} by 300ms`, `add ${a}`, `remove ${a}`, `pause ${a} for 1s`];
      await ask('act ' + actions[below(actions.length)]);
      await ask(i === 40 ? 'rewind 20 0' : below(4) ? 'run ' + (last.now + below(4e8)) : 'step');
      assert.equal(last.ending, '', 'seed ' + seed);
    }
    requireReplay(t, (await ask('save')).saved);
  }
});
