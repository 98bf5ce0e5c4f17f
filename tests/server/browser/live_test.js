// The live view of real nodes.
'use strict';
const assert = require('node:assert/strict');
const {test} = require('node:test');
const {HOSTILE, checkSizes, eventually, openPage, saveScreenshot, shows, showsNode} = require('./browser');
const {Cluster, startProgram} = require('./nodes');

const isWell = page => shows(page, '#problems', /No problems/);
const linksDown = (page, links) => eventually(async () =>
    assert.deepEqual(await page.locator('.link.down').evaluateAll(all => all.map(link => link.dataset.link)), links));

test('A follower\'s page shows the roles, messages, logs and plots of a cluster under load', async t => {
  const cluster = await Cluster.start(t), page = await openPage(t, cluster.url(2));
  await showsNode(page, 1, /leader in term \d+/);
  await showsNode(page, 3, /follower in term \d+/);
  await shows(page, '#member-table', new RegExp(cluster.address('peer', 1)));
  await shows(page, '#plots figure:nth-child(2) output', /^0\/s$/);
  const port = cluster.address('client', 2).split(':')[1];
  const load = startProgram(t, 'redis-benchmark', ['-p', port, '-t', 'set', '-c', '20', '-r', '1000', '-l', '-q']);
  await shows(page, '#plots', /node\s+[1-9][\d.k]*\/s.*entries\s+[1-9][\d.k]*\/s.*latency\s+[\d.]+ m?s/is);
  await eventually(async () => assert.ok(await page.locator('.message').count() > 0));
  await eventually(async () => assert.ok(await page.locator('.entry.appended, .entry.durable').count() > 2)); // Two are the legend.
  await shows(page, '#log-table .entry', /^\d+$/m);
  await shows(page, '#event-list', /Node 1 becomes the leader.*becomes a candidate/s);
  await shows(page, '#event-list', /votes for node 1/);
  for (let poll = 0; poll < 100; ++poll) {
    const {cluster: rows} = await page.evaluate(async () => (await fetch('status')).json());
    const majority = rows.map(row => row.durable).sort((a, b) => a - b)[1];
    const isBehindLeader = row => rows.every(other => other.role !== 'leader' || other.term !== row.terms.at(-1)?.[1] || row.last <= other.last);
    assert.ok(rows.every(row => row.applied <= row.commit && row.commit <= majority && isBehindLeader(row)), JSON.stringify(rows));
  }
  await shows(page, '#plots', /last [2-9]\d s/);
  await checkSizes(page, 'live');
  await load.kill();
  await eventually(async () => {
    const {commit} = JSON.parse((await cluster.troupe('status', '--output', 'json')).stdout);
    assert.deepEqual(await page.locator('#log-table td.figure').allInnerTexts(), Array(12).fill(String(commit)));
  });
});

test('The page names a stopped follower, a lost quorum, and its own node\'s silence', async t => {
  const cluster = await Cluster.start(t), page = await openPage(t, cluster.url(1), {reducedMotion: 'reduce'});
  await isWell(page);
  cluster.nodes[2].child.kill('SIGSTOP');
  await shows(page, '#problems', /node 2 is unreachable.*\n.*start it/);
  await showsNode(page, 2, /unreachable/);
  await cluster.nodes[3].kill();
  await shows(page, '#problems', /no quorum: a leader needs 2 of 3 voters/);
  await linksDown(page, ['1-2', '1-3', '2-1', '3-1']);
  await checkSizes(page, 'no-quorum');
  cluster.nodes[2].child.kill('SIGCONT');
  cluster.startNode(3);
  await isWell(page);

  cluster.nodes[1].child.kill('SIGSTOP');
  await shows(page, '#silent', /Node 1 does not reply.*timed out.*its last reply/s);
  await cluster.nodes[1].kill();
  await shows(page, '#silent', /connection failed/);
  await saveScreenshot(page, 'silent');
  cluster.startNode(1);
  await page.locator('#silent').waitFor({state: 'hidden'});
  await isWell(page);
});

test('The page of a node that dies links to the others', async t => {
  const cluster = await Cluster.start(t), page = await openPage(t, cluster.url(1), {reducedMotion: 'reduce'});
  const links = () => page.locator('#silent a').evaluateAll(all => all.map(link => link.href));
  await isWell(page);
  // Such a log is too wide for a phone, so the page must draw it anew without a reply.
  startProgram(t, 'redis-cli', ['-p', cluster.address('client', 1).split(':')[1], '-r', '40', 'incr', 'n']);
  await eventually(async () => assert.ok(await page.locator('#log-table th.index').count() >= 12));
  const status = await page.evaluate(async () => (await fetch('status')).json());
  await cluster.nodes[3].kill();
  await showsNode(page, 3, /unreachable/);
  await cluster.nodes[1].kill();
  await shows(page, '#silent', /Node 1 does not reply/);
  assert.deepEqual(await links(), [cluster.url(2), cluster.url(3)]);
  await checkSizes(page, 'dead');
  await page.getByRole('link', {name: 'node 2'}).click();
  await shows(page, '#subtitle', /as node 2 sees it/);

  // Other hosts' addresses are put into a real reply. No link is followed.
  const dieAfter = async (second, third) => {
    Object.assign(status.cluster[1], second);
    Object.assign(status.cluster[2], third);
    await page.route('**/status', route => route.fulfill({json: status}));
    await shows(page, '#subtitle', /as node 1 sees it/);
    await page.locator('#silent').waitFor({state: 'hidden'});
    await page.route('**/status', route => route.abort());
    await shows(page, '#silent', /does not reply/);
  };
  await dieAfter({address: 'two.example:7100', http_address: '0.0.0.0:7200'}, {address: 'three.example:7100', http_address: '127.0.0.1:7200'});
  assert.deepEqual(await links(), ['http://two.example:7200/']);
  await shows(page, '#silent', /node 3 at http:\/\/127.0.0.1:7200, only on three.example/);
  await dieAfter({http_address: null}, {http_address: HOSTILE});
  await shows(page, '#silent', /No other node's page is known. Run troupe status/);
});

test('A frozen leader is never drawn beside its successor, and the election can be read afterwards', async t => {
  const cluster = await Cluster.start(t), page = await openPage(t, cluster.url(2), {reducedMotion: 'reduce'});
  await showsNode(page, 1, /leader/);
  cluster.nodes[1].child.kill('SIGSTOP');
  const rows = await eventually(async () => {
    const {cluster: all} = await page.evaluate(async () => (await fetch('status')).json());
    assert.ok(all.slice(1).some(row => row.role === 'leader'));
    return all;
  });
  assert.notEqual(rows[0].role, 'leader');
  await shows(page, '#event-list', /Node ([23]) becomes the leader.*Node \1 (reaches its election timeout|has lost its link)/s);
  cluster.nodes[1].child.kill('SIGCONT');
});

test('The page names a full disk, a slow disk, a wrong clock and a one-way partition', async t => {
  const cluster = await Cluster.start(t), page = await openPage(t, cluster.url(1), {reducedMotion: 'reduce'});
  cluster.keepWriting();

  let repair = cluster.breakDisk(2, 'full');
  await shows(page, '#problems', /the disk of node 2 is full\n.*free some space/);
  repair();
  await isWell(page);

  repair = cluster.breakDisk(3, 'slow', '300');
  await shows(page, '#problems', /the disk of node 3 is slow: a sync takes \d+ m?s/);
  await saveScreenshot(page, 'slow-disk');
  repair();
  await isWell(page);

  cluster.setClock(2, '+600');
  await shows(page, '#problems', /the clock of node 2 is 10 min ahead/);
  cluster.setClock(2, '+0');
  await isWell(page);

  cluster.closeRelay();
  await shows(page, '#problems', /one-way partition: node 1 cannot reach node 3.*but node 3 reaches node 1/);
  await linksDown(page, ['1-3', '2-3']);
  await page.emulateMedia({colorScheme: 'dark'});
  await saveScreenshot(page, 'one-way');
  await cluster.openRelay();
  await isWell(page);
  await linksDown(page, []);
});

test('The page works behind a password, and names from outside stay text', async t => {
  const cluster = await Cluster.start(t, 'a long password for a test');
  const page = await openPage(t, cluster.url(1).replace('//', '//default:a long password for a test@'), {reducedMotion: 'reduce'});
  await isWell(page);

  // Nodes refuse such names, so they are put into a real reply on its way.
  const status = JSON.parse((await cluster.troupe('status', '--output', 'json')).stdout);
  for (const row of status.cluster) row.address = row.release = row.role = HOSTILE;
  status.problems = [{code: HOSTILE, node: 2, text: HOSTILE.repeat(9), remedy: HOSTILE}];
  await page.route('**/status', route => route.fulfill({json: {...status, traffic: {commands: 0}}}));
  const staysText = selector => eventually(async () => {
    assert.ok((await page.textContent(selector)).includes(HOSTILE), selector);
    assert.equal(await page.locator('img, marquee').count(), 0);
  });
  for (const selector of ['#problems', '#member-table', '#cluster']) await staysText(selector);
  await checkSizes(page, 'hostile');
  await page.route('**/status', route => route.fulfill({status: 503, body: HOSTILE}));
  await staysText('#silent');
});

test('The page of a sharded cluster shows its groups, and names one without a leader', async t => {
  const cluster = await Cluster.start(t, undefined, ['--sharded']);
  const page = await openPage(t, cluster.url(1), {reducedMotion: 'reduce'});
  await shows(page, '#group-table', /2\s+2, 3, 1\s+2\s+85\s+85\s+86-170/);
  await cluster.troupe('shard', 'move', '0', '2');
  await shows(page, '#group-table', /86\s+86\s+0,86-170/);
  const load = cluster.keepWriting();
  await shows(page, '#plots', /entries\s+[1-9][\d.k]*\/s.*latency\s+[\d.]+ m?s/is);
  await shows(page, '#group-table', /\s1\s+[\d.]+ (B|KiB)\s+[1-9][\d.]*\s+0\s+[\d.]+ m?s/);
  await load.kill();
  await checkSizes(page, 'sharded');
  await Promise.all([cluster.nodes[2].kill(), cluster.nodes[3].kill()]);
  await shows(page, '#problems', /group 2 has no leader/);
  await shows(page, '#moves', /256 of 256 shards are down/);
});
