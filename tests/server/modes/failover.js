// Counts with a library's default settings. Errors are allowed, but a lost increment ends the program.
//
//   node failover.js LIBRARY PORT...
"use strict";
const assert = require("node:assert/strict");
const { setTimeout: pause } = require("node:timers/promises");

const [library, ...ports] = process.argv.slice(2);
const nodes = ports.map((port) => ({ host: "127.0.0.1", port: Number(port) }));
const report = (error) => console.error(error.message);

const connect = {
  glide: async () => require("@valkey/valkey-glide").GlideClusterClient.createClient({ addresses: nodes }),
  ioredis: async () => new (require("ioredis").Cluster)(nodes).on("error", report),
  "ioredis-sentinel": async () => new (require("ioredis"))({ name: "mymaster", sentinels: nodes }).on("error", report),
};

async function main() {
  let redis;
  while (!(redis = await connect[library]().catch(report))) await pause(200);
  for (let last = 0; ; await pause(20)) {
    const count = await redis.incr(library).catch(report);
    assert.ok(count === undefined || count > last, "an increment is lost");
    last = count ?? last;
  }
}

main();
