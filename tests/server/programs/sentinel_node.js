// Counts in Sentinel mode until SIGTERM. Both libraries retry by themselves, so any error ends the program.
//
//   node sentinel_node.js ioredis|node-redis PORT PORT PORT [PASSWORD]
"use strict";

const assert = require("node:assert/strict");
const { setTimeout: pause } = require("node:timers/promises");

const library = process.argv[2];
const nodes = process.argv.slice(3, 6).map((port) => ({ host: "127.0.0.1", port: Number(port) }));
const password = process.argv[6];

// The test reads standard output, where node-redis would log the errors that it recovers from.
const report = console.log;
console.log = console.error;

async function connect() {
  if (library === "ioredis") {
    const Redis = require("ioredis");
    return new Redis({ name: "mymaster", sentinels: nodes, password, sentinelPassword: password })
      .on("error", console.error);
  }
  const { createSentinel } = require("redis");
  return createSentinel({
    name: "mymaster",
    sentinelRootNodes: nodes,
    nodeClientOptions: { password },
    sentinelClientOptions: { password },
    maxCommandRediscovers: 120, // One a second, for as long as the test waits.
  }).on("error", console.error).connect();
}

async function main() {
  let closing = false;
  process.on("SIGTERM", () => (closing = true));
  const redis = await connect();
  let last = await redis.incr(library);
  report("open");
  while (!closing) {
    const count = await redis.incr(library);
    assert.ok(count > last, "an increment is lost");
    last = count;
    await pause(10);
  }
  report(`counted to ${last}`);
  process.exit(0);
}

main();
