// Types the commands of docs/start/first-cluster.md into one shell, on other ports, and compares what they print.
'use strict';
const assert = require('node:assert/strict');
const {spawn} = require('node:child_process');
const fs = require('node:fs');
const path = require('node:path');
const readline = require('node:readline');
const {test} = require('node:test');
const {defer, openPage, repository, saveScreenshot, scratchDirectory, shows, showsNode, troupe} = require('./browser');
const {PORTS, freePorts} = require('./nodes');

/// Returns a function that runs a command in one bash, and returns its exit code and output.
function startShell(t) {
  const shell = spawn('bash', [], {cwd: scratchDirectory(t), detached: true, stdio: ['pipe', 'pipe', 'inherit'],
                                   env: {...process.env, PATH: path.dirname(troupe) + ':' + process.env.PATH}});
  defer(t, () => process.kill(-shell.pid, 'SIGKILL')); // The shell's group has the nodes too.
  const lines = readline.createInterface({input: shell.stdout})[Symbol.asyncIterator]();
  shell.stdin.write('redis-cli() { command redis-cli --no-raw "$@"; }\n'); // It prints as at a terminal.
  return async command => {
    shell.stdin.write(`{ ${command}\n} </dev/null 2>&1; echo "exit code $?"\n`);
    for (let output = ''; ;) {
      const {value: line, done} = await lines.next();
      assert.ok(!done, 'the shell ended at: ' + command);
      const end = line.match(/^exit code (\d+)$/);
      if (end) return {code: Number(end[1]), output};
      output += line + '\n';
    }
  };
}

test('The tutorial\'s commands work, and the page shows what it describes', async t => {
  const written = fs.readFileSync(path.join(repository, 'docs/start/first-cluster.md'), 'utf8'), port = /\b7[012]0\d\b/g;
  const named = [...new Set(written.match(port))], free = await freePorts(PORTS.tutorial, named.length);
  const text = written.replace(port, each => free[named.indexOf(each)]);
  const steps = [...text.matchAll(/^```console\n(.*?)^```/gms)].flatMap(block => block[1].split(/^\$ /m).slice(1));
  const page = await openPage(t, 'about:blank', {reducedMotion: 'reduce'}), type = startShell(t);
  const hasNewLeader = async () => {
    await shows(page, '#problems', /node 1 is unreachable/);
    await page.locator('.node.leader:not([data-node="1"])').waitFor();
  };
  // What the page shows after a command, in the tutorial's order.
  const sights = [
    [/--wait/, async () => {
      await page.goto(text.match(/Open <(.*?)>/)[1]);
      await page.locator('.node.leader').waitFor();
    }],
    [/incr visits/, hasNewLeader],
    [/--wait/, () => showsNode(page, 1, /follower/)],
    [/incr visits/, hasNewLeader],
    [/get greeting/, async () => {
      await showsNode(page, 4, /follower/);
      await saveScreenshot(page, 'four-nodes');
    }],
    [/^kill .*; wait$/, () => shows(page, '#silent', /Node 2 does not reply/)],
  ];
  for (const step of steps) {
    const [command, ...expected] = step.trimEnd().split('\n'), {code, output} = await type(command);
    const mayFail = command.startsWith('troupe transfer') && /leads already/.test(output);
    assert.equal(code, command.startsWith('kill -9') ? 137 : mayFail ? 1 : 0, command + '\n' + output);
    for (const line of expected)
      assert.match(output, new RegExp(`^${line.replace(/[.()]/g, '\\$&').replaceAll('\\.\\.\\.', '.*')}$`, 'm'), command + '\n' + output);
    if (sights[0]?.[0].test(command)) await sights.shift()[1]();
  }
  assert.equal(sights.length, 0);
});
