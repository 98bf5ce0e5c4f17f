// Counts visits with the cluster mode of ioredis or node-redis and its default settings, until SIGTERM.
//
//   node cluster_node.js ioredis|node-redis PORT
"use strict";

const assert = require("node:assert/strict");

const add = "return redis.call('incr', KEYS[1])";

const clients = {
  async ioredis(port) {
    const cluster = new (require("ioredis").Cluster)([{ host: "127.0.0.1", port }]);
    cluster.defineCommand("add", { numberOfKeys: 1, lua: add });
    return {
      cluster,
      ways: [
        (key) => cluster.incr(key),
        (key) => cluster.add(key),
        async (key) => (await cluster.multi().get(key).incr(key).exec())[1][1],
      ],
      close: () => cluster.quit(),
    };
  },
  async "node-redis"(port) {
    const cluster = require("redis").createCluster({ rootNodes: [{ url: `redis://127.0.0.1:${port}` }] });
    await cluster.connect();
    return {
      cluster,
      ways: [(key) => cluster.incr(key), (key) => cluster.eval(add, { keys: [key] })],
      close: () => cluster.close(),
    };
  },
};

async function main([name, port]) {
  const { cluster, ways, close } = await clients[name](Number(port));
  // On a busy machine ioredis gives up a refresh of its slots after a second, and tries again. Commands must not fail.
  cluster.on("error", console.error);
  await cluster.set(`${name}:greeting`, "hello");
  assert.equal(await cluster.get(`${name}:greeting`), "hello");

  let closing = false;
  process.once("SIGTERM", () => (closing = true));
  console.log("open");
  const pages = Array.from({ length: 30 }, (_, i) => `${name}:page:${i}`);
  let rounds = 0;
  while (!closing) {
    const counts = await Promise.all(pages.map(ways[rounds++ % ways.length]));
    assert.deepEqual(counts, Array(pages.length).fill(rounds));
  }
  await close();
  console.log(`${rounds * pages.length} visits counted`);
}

main(process.argv.slice(2));
