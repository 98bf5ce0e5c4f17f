// A game's scores with node-redis (npm: redis), over RESP3.
//
//   node node_redis.js PORT                    its ordinary day, each result checked
//   node node_redis.js PORT through-failures   notes scores until SIGTERM; none that was noted may be lost
"use strict";

const assert = require("node:assert/strict");
const { setTimeout: pause } = require("node:timers/promises");
const { createClient, ErrorReply, WatchError } = require("redis");

async function dataTypes(client) {
  assert.equal(await client.set("game", "chess"), "OK");
  assert.equal(await client.set("game", "go", { condition: "NX" }), null);
  assert.equal(await client.get("game"), "chess");
  assert.deepEqual(await client.mGet(["game", "none"]), ["chess", null]);
  assert.equal(await client.incrBy("moves", 40), 40);
  assert.equal(await client.rPush("turns", ["ann", "bob", "ann"]), 3);
  assert.equal(await client.lPop("turns"), "ann");
  assert.deepEqual(await client.lRange("turns", 0, -1), ["bob", "ann"]);
  assert.equal(await client.hSet("player:1", { name: "ann", wins: 3 }), 2);
  assert.deepEqual({ ...(await client.hGetAll("player:1")) }, { name: "ann", wins: "3" });
  assert.equal(await client.sAdd("online", ["ann", "bob"]), 2);
  assert.deepEqual((await client.sMembers("online")).sort(), ["ann", "bob"]);
  assert.equal(await client.sIsMember("online", "eve"), 0);
  assert.equal(await client.zAdd("scores", [{ score: 1.5, value: "ann" }, { score: 7, value: "bob" }]), 2);
  assert.equal(await client.zScore("scores", "ann"), 1.5);
  assert.deepEqual(await client.zRangeWithScores("scores", 0, -1, { REV: true }),
                   [{ value: "bob", score: 7 }, { value: "ann", score: 1.5 }]);
  const id = await client.xAdd("events", "*", { who: "ann", what: "castled" });
  const [event] = await client.xRange("events", "-", "+");
  assert.deepEqual([event.id, { ...event.message }], [id, { who: "ann", what: "castled" }]);
  assert.equal(await client.pfAdd("seen", ["ann", "bob"]), 1);
  assert.equal(await client.pfCount("seen"), 2);
  assert.equal(await client.geoAdd("clubs", { longitude: 2.35, latitude: 48.85, member: "paris" }), 1);
  assert.deepEqual(await client.geoSearch("clubs", { longitude: 2, latitude: 49 }, { radius: 100, unit: "km" }), ["paris"]);
  await assert.rejects(client.incr("turns"), ErrorReply);
}

async function transactions(client) {
  assert.deepEqual(await client.multi().set("round", "1").incr("round").get("round").exec(), ["OK", 2, "2"]);
  const another = client.duplicate();
  await another.connect();
  await another.watch("round");
  await client.set("round", "9");
  await assert.rejects(another.multi().set("round", "0").exec(), WatchError);
  assert.equal(await client.get("round"), "9");
  another.destroy();
}

async function pipelinesAndScans(client) {
  // What is said in one go travels as one pipeline.
  const numbers = Array.from({ length: 3000 }, (_, number) => number);
  const replies = await Promise.all(numbers.map((number) => client.set(`match:${number}`, String(number))));
  assert.ok(replies.every((reply) => reply === "OK"));
  const found = new Set();
  for await (const keys of client.scanIterator({ MATCH: "match:*", COUNT: 500 })) keys.forEach((key) => found.add(key));
  assert.equal(found.size, 3000);
  await client.hSet("names", Object.fromEntries(numbers.map((number) => [`player:${number}`, "name"])));
  const fields = new Set();
  for await (const entries of client.hScanIterator("names")) entries.forEach(({ field }) => fields.add(field));
  assert.equal(fields.size, 3000);
}

async function expiry(client) {
  await client.set("clock", "running", { expiration: { type: "PX", value: 100 } });
  await client.setEx("season", 1000, "spring");
  assert.ok((await client.ttl("season")) > 990);
  assert.equal(await client.persist("season"), 1);
  assert.equal(await client.ttl("season"), -1);
  for (const deadline = Date.now() + 10000; await client.exists("clock"); await pause(10))
    assert.ok(Date.now() < deadline, "the clock has not run out");
}

async function waiting(client) {
  const referee = client.duplicate();
  await referee.connect();
  const turn = referee.blPop("moves played", 30);
  await client.rPush("moves played", "e4");
  assert.deepEqual({ ...(await turn) }, { key: "moves played", element: "e4" });
  assert.equal(await referee.bzPopMin("challenges", 0.05), null);
  await referee.close();
}

async function reconnects(client) {
  const back = new Promise((resolve) => client.once("ready", resolve));
  await client.sendCommand(["QUIT"]);
  await back;
  assert.equal(await client.ping(), "PONG");
}

async function noteScores(client) {
  const noted = [];
  const refused = [];
  let doubtful = 0;
  let closing = false;
  process.once("SIGTERM", () => (closing = true));
  console.log("open");
  while (!closing) {
    const score = `node-redis:${noted.length + refused.length + doubtful}`;
    try {
      await client.set(score, "21");
      noted.push(score);
    } catch (error) {
      if (error instanceof ErrorReply) assert.match(error.message, /^(CLUSTERDOWN|BUSY|UNCERTAIN) /);
      if (/^(CLUSTERDOWN|BUSY) /.test(error.message)) refused.push(score);
      else doubtful++;
      await pause(20);
    }
  }
  assert.equal(await client.set("node-redis:last", "22"), "OK");
  const kept = await Promise.all(noted.map((score) => client.get(score)));
  assert.ok(kept.every((points) => points === "21"), "scores are lost");
  const there = await Promise.all(refused.map((score) => client.exists(score)));
  assert.ok(there.every((count) => count === 0), "refused scores were noted");
  console.log(`${noted.length} scores noted, ${refused.length} refused, ${doubtful} in doubt`);
}

async function main([port, mode]) {
  const client = createClient({ url: `redis://127.0.0.1:${port}`, RESP: 3 });
  client.on("error", (error) => console.error(`the connection is lost: ${error.message}`)); // It comes back by itself.
  await client.connect();
  if (mode === "through-failures") {
    await noteScores(client);
  } else {
    await client.flushAll();
    for (const part of [dataTypes, transactions, pipelinesAndScans, expiry, waiting, reconnects]) await part(client);
    console.log("done");
  }
  await client.close();
}

main(process.argv.slice(2));
