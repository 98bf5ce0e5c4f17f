// Opens pages in Chromium. A test file's arguments are the paths of `troupe` and of the disk shim.
'use strict';
const assert = require('node:assert/strict');
const fs = require('node:fs');
const os = require('node:os');
const path = require('node:path');
const {setTimeout: pause} = require('node:timers/promises');
const {chromium} = require('playwright-core');

const [troupe, diskShim] = [process.env.TROUPE_BIN ?? process.argv[2], process.argv[3]].map(file => file && path.resolve(file));
const repository = path.resolve(__dirname, '../../..');
const PATIENCE_MS = 90e3;

/// Text that makes elements if a page takes it for HTML. It has no slash, so it fits a file name.
const HOSTILE = '"><img src=x onerror=alert(1)><marquee>&amp;';

/// Runs `cleanUp` after the test, before whatever was deferred earlier.
function defer(t, cleanUp) {
  if (!t.deferred) {
    t.deferred = [];
    t.after(async () => { for (const each of t.deferred.reverse()) await each(); });
  }
  t.deferred.push(cleanUp);
}

function scratchDirectory(t) {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'troupe-browser-'));
  defer(t, () => fs.rmSync(directory, {recursive: true, force: true, maxRetries: 5}));
  return directory;
}

/// Repeats `check` until it does not throw, and returns its result.
async function eventually(check) {
  for (const deadline = Date.now() + PATIENCE_MS; ; await pause(100))
    try {
      return await check();
    } catch (failure) {
      if (Date.now() > deadline) throw failure;
    }
}

/// Opens a page. The test fails if a script throws, or if the page requests anything but itself and its data.
async function openPage(t, url, options = {}) {
  const executablePath = process.env.PATH.split(':').map(folder => path.join(folder, 'chromium')).find(fs.existsSync);
  assert.ok(executablePath, 'there is no chromium on PATH: run script/setup');
  const browser = await chromium.launch({executablePath, timeout: PATIENCE_MS, args: ['--disable-gpu', '--disable-quic']});
  const offences = [];
  defer(t, () => browser.close());
  const page = await browser.newPage({viewport: {width: 1440, height: 900}, ...options});
  page.setDefaultTimeout(PATIENCE_MS);
  page.on('pageerror', error => offences.push(error.stack));
  page.on('console', message => /Content Security Policy/.test(message.text()) && offences.push(message.text()));
  page.on('request', request => {
    if (!request.isNavigationRequest() && !/^\/(status|play)$/.test(new URL(request.url()).pathname)) offences.push(request.url());
  });
  t.after(() => assert.deepEqual(offences, []));
  await page.goto(url);
  return page;
}

/// Waits until the visible text of an element matches.
function shows(page, selector, pattern) {
  return eventually(async () => assert.match((await page.locator(selector + ':visible').allInnerTexts()).join('\n'), pattern));
}

/// Waits until a node's box has a label, such as "node 1: leader in term 2".
function showsNode(page, id, pattern) {
  return eventually(async () => assert.match(await page.getAttribute(`.node[data-node="${id}"]`, 'aria-label'), pattern));
}

async function saveScreenshot(page, name) {
  if (process.env.SCREENSHOTS)
    await page.screenshot({path: path.join(process.env.SCREENSHOTS, name + '.png'), fullPage: true});
}

/// Checks at three window sizes that the page does not scroll sideways.
async function checkSizes(page, name) {
  for (const [width, height] of [[390, 844], [1024, 768], [1440, 900]]) {
    await page.setViewportSize({width, height});
    await eventually(async () => assert.deepEqual(await page.evaluate(() =>
        [document.documentElement, document.querySelector('#logs .wide')].map(box => box.scrollWidth - box.clientWidth)), [0, 0]));
    await saveScreenshot(page, `${name}-${width}`);
  }
}

module.exports = {HOSTILE, checkSizes, defer, diskShim, eventually, openPage, repository, saveScreenshot, scratchDirectory, shows,
                  showsNode, troupe};
