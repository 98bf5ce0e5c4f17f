// Three real nodes on loopback, whose disks, clocks and links a test can break.
'use strict';
const assert = require('node:assert/strict');
const {execFile, spawn} = require('node:child_process');
const {once} = require('node:events');
const fs = require('node:fs');
const net = require('node:net');
const path = require('node:path');
const {promisify} = require('node:util');
const {defer, diskShim, eventually, scratchDirectory, troupe} = require('./browser');

const IDS = [1, 2, 3];

/// Each test file has its own ports. Other suites use none below 7,000, and Chromium refuses several below 6,700.
const PORTS = {live: 6700, tutorial: 6850}, PORTS_PER_FILE = 150;

/// Returns free ports of the range that begins at `first`, one of `PORTS`.
async function freePorts(first, count) {
  const ports = [], offset = Math.floor(Math.random() * PORTS_PER_FILE);
  for (let i = 0; i < PORTS_PER_FILE && ports.length < count; ++i) {
    const port = first + (offset + i) % PORTS_PER_FILE, probe = net.createServer().listen(port, '127.0.0.1');
    if (await once(probe, 'listening').then(() => true, () => false)) ports.push(port);
    await new Promise(resolve => probe.close(resolve));
  }
  assert.equal(ports.length, count, 'too few ports are free');
  return ports;
}

/// Starts a program that is killed after the test.
function startProgram(t, program, flags, options) {
  const child = spawn(program, flags, {stdio: 'ignore', ...options}), ended = once(child, 'exit');
  const kill = () => { child.kill('SIGKILL'); return ended; };
  defer(t, kill);
  return {child, kill};
}

class Cluster {
  /// Returns a founded cluster that node 1 leads. The others dial node 3 through a relay.
  static async start(t, password, flags = []) {
    const cluster = new Cluster(t, await freePorts(PORTS.live, 10), password);
    cluster.flags = flags;
    await cluster.openRelay();
    for (const id of IDS) {
      cluster.setClock(id, '+0');
      cluster.startNode(id);
    }
    await eventually(() => cluster.troupe('status', '--wait'));
    await cluster.lead(1);
    return cluster;
  }

  constructor(t, ports, password) {
    this.t = t;
    this.directory = scratchDirectory(t);
    this.address = (kind, id) => '127.0.0.1:' + ports[['client', 'peer', 'http', 'relay'].indexOf(kind) * 3 + id - 1];
    this.environment = {...process.env, ...password && {TROUPE_REQUIREPASS: password}};
    this.nodes = {};
  }

  startNode(id) {
    const peers = IDS.map(each => `${each}=${each === 3 ? this.address('relay', 1) : this.address('peer', each)}`);
    this.nodes[id] = startProgram(this.t, troupe, [
      'node', '--id', id, '--peers', peers.join(), '--listen', this.address('peer', id), '--client', this.address('client', id),
      '--http', this.address('http', id), '--data', path.join(this.directory, 'node-' + id), '--election-timeout', '3s..4s',
      '--segment-size', '2MiB', ...this.flags,
    ], {env: {
      ...this.environment, LD_PRELOAD: diskShim + ' /usr/$LIB/faketime/libfaketimeMT.so.1',
      DISK_FAULTS: path.join(this.directory, 'disk-' + id), FAKETIME_TIMESTAMP_FILE: path.join(this.directory, 'clock-' + id),
      FAKETIME_CACHE_DURATION: 1, FAKETIME_DONT_FAKE_MONOTONIC: 1,
    }});
  }

  url(id) {
    return `http://${this.address('http', id)}/`;
  }

  troupe(...flags) {
    return promisify(execFile)(troupe, [...flags, '--at', this.address('client', 1)], {env: this.environment});
  }

  lead(id) {
    return eventually(async () => {
      if (JSON.parse((await this.troupe('status', '--output', 'json')).stdout).leader !== id) await this.troupe('transfer', '--to', id);
    });
  }

  /// Keeps writing at node 1, whatever it replies, until the test ends.
  keepWriting() {
    const port = this.address('client', 1).split(':')[1];
    return startProgram(this.t, 'redis-cli', ['-p', port, '-r', '-1', '-i', '0.05', 'incr', 'count']);
  }

  /// `fault` is a word of tests/server/process/disk_shim.cpp. Returns a function that ends the fault.
  breakDisk(id, fault, content = '') {
    const file = path.join(this.directory, `disk-${id}.${fault}`);
    fs.writeFileSync(file, content);
    return () => fs.rmSync(file);
  }

  /// `offset` is as libfaketime takes it: "+1h".
  setClock(id, offset) {
    fs.writeFileSync(path.join(this.directory, 'next'), offset + '\n');
    fs.renameSync(path.join(this.directory, 'next'), path.join(this.directory, 'clock-' + id));
  }

  async openRelay() {
    const port = kind => Number(this.address(kind, kind === 'peer' ? 3 : 1).split(':')[1]), sockets = new Set();
    const relay = net.createServer({noDelay: true}, caller => {
      const callee = net.connect({port: port('peer'), host: '127.0.0.1', noDelay: true});
      for (const [one, other] of [[caller, callee], [callee, caller]]) {
        sockets.add(one);
        one.on('error', () => {}).on('close', () => other.destroy()).pipe(other);
      }
    }).listen(port('relay'), '127.0.0.1');
    this.closeRelay = () => {
      relay.close();
      for (const socket of sockets) socket.destroy();
    };
    defer(this.t, this.closeRelay);
    await once(relay, 'listening');
  }
}

module.exports = {Cluster, PORTS, freePorts, startProgram};
