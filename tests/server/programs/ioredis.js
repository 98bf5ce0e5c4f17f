// A mail service's queue with ioredis (npm: ioredis).
//
//   node ioredis.js PORT                    its ordinary day, each result checked
//   node ioredis.js PORT through-failures   accepts mails until SIGTERM; none that was accepted may be lost
"use strict";

const assert = require("node:assert/strict");
const { setTimeout: pause } = require("node:timers/promises");
const Redis = require("ioredis");

async function dataTypes(redis) {
  assert.equal(await redis.set("subject", "hello"), "OK");
  assert.equal(await redis.set("subject", "bye", "EX", 100, "NX"), null);
  assert.equal(await redis.getset("subject", "hello again"), "hello");
  assert.deepEqual(await redis.mget("subject", "none"), ["hello again", null]);
  assert.deepEqual(await redis.getBuffer("subject"), Buffer.from("hello again"));
  assert.equal(await redis.lpush("outbox", "a", "b", "c"), 3);
  assert.equal(await redis.rpoplpush("outbox", "sending"), "a");
  assert.deepEqual(await redis.lrange("outbox", 0, -1), ["c", "b"]);
  assert.equal(await redis.hset("mail:1", { to: "ann", size: 120 }), 2);
  assert.deepEqual(await redis.hgetall("mail:1"), { to: "ann", size: "120" });
  assert.equal(await redis.sadd("blocked", "eve", "mallory"), 2);
  assert.equal(await redis.srem("blocked", "eve"), 1);
  assert.deepEqual(await redis.smembers("blocked"), ["mallory"]);
  assert.equal(await redis.zadd("later", 20, "b", 10, "a"), 2);
  assert.deepEqual(await redis.zrangebyscore("later", "-inf", 15, "WITHSCORES"), ["a", "10"]);
  assert.deepEqual(await redis.zpopmin("later"), ["a", "10"]);
  const id = await redis.xadd("bounces", "*", "to", "bob");
  assert.deepEqual(await redis.xread("COUNT", 10, "STREAMS", "bounces", "0"), [["bounces", [[id, ["to", "bob"]]]]]);
  assert.equal(await redis.pfadd("senders", "ann", "bob"), 1);
  assert.equal(await redis.geoadd("offices", 2.35, 48.85, "paris"), 1);
  assert.equal(await redis.geodist("offices", "paris", "paris"), "0.0000");
  await assert.rejects(redis.incr("outbox"), { name: "ReplyError", message: /^WRONGTYPE / });
}

async function transactions(redis) {
  assert.deepEqual(await redis.multi().set("sent", 1).incr("sent").lpop("sent").exec().then((replies) =>
    replies.map(([error, reply]) => (error ? error.message.split(" ")[0] : reply))), ["OK", 2, "WRONGTYPE"]);
  const another = redis.duplicate();
  await another.watch("sent");
  await redis.set("sent", 7);
  assert.equal(await another.multi().set("sent", 0).exec(), null);
  assert.equal(await redis.get("sent"), "7");
  another.disconnect();
}

async function pipelinesAndScans(redis) {
  const pipeline = redis.pipeline();
  for (let number = 0; number < 3000; number++) pipeline.set(`mail:${number}:body`, "x".repeat(100));
  const replies = await pipeline.exec();
  assert.ok(replies.every(([error, reply]) => error === null && reply === "OK"));
  const found = new Set();
  for await (const keys of redis.scanStream({ match: "mail:*:body", count: 400 })) keys.forEach((key) => found.add(key));
  assert.equal(found.size, 3000);
  await redis.zadd("sizes", ...Array.from({ length: 500 }, (_, number) => [number, `mail:${number}`]).flat());
  const members = new Set();
  for await (const pairs of redis.zscanStream("sizes")) pairs.forEach((text, at) => at % 2 || members.add(text));
  assert.equal(members.size, 500);
}

async function expiry(redis) {
  await redis.set("code", "1234", "PX", 100);
  await redis.setex("session", 1000, "ann");
  assert.ok((await redis.pttl("session")) > 990000);
  for (const deadline = Date.now() + 10000; await redis.exists("code"); await pause(10))
    assert.ok(Date.now() < deadline, "the code is still valid");
}

async function waiting(redis) {
  const postman = redis.duplicate();
  const next = postman.blmove("posted", "carried", "LEFT", "RIGHT", 30);
  await redis.rpush("posted", "a letter");
  assert.equal(await next, "a letter");
  assert.equal(await postman.brpop("posted", 0.05), null);
  const mail = postman.xread("BLOCK", 30000, "STREAMS", "arrivals", "0");
  const id = await redis.xadd("arrivals", "*", "from", "ann");
  assert.deepEqual(await mail, [["arrivals", [[id, ["from", "ann"]]]]]);
  postman.disconnect();
}

async function reconnects(redis) {
  // In its own database, also when the connection is another one.
  const archive = redis.duplicate({ db: 5, connectionName: "archive" });
  await archive.set("year", 1999);
  const back = new Promise((resolve) => archive.once("ready", resolve));
  archive.disconnect(true);
  await back;
  assert.deepEqual([await archive.get("year"), await archive.client("GETNAME")], ["1999", "archive"]);
  assert.equal(await redis.exists("year"), 0);
  archive.disconnect();
}

async function acceptMails(redis) {
  const accepted = [];
  const refused = [];
  let doubtful = 0;
  let closing = false;
  process.once("SIGTERM", () => (closing = true));
  console.log("open");
  while (!closing) {
    const mail = `ioredis:${accepted.length + refused.length + doubtful}`;
    try {
      await redis.set(mail, "dear ann");
      accepted.push(mail);
    } catch (error) {
      if (error.name === "ReplyError") assert.match(error.message, /^(CLUSTERDOWN|BUSY|UNCERTAIN) /);
      if (/^(CLUSTERDOWN|BUSY) /.test(error.message)) refused.push(mail);
      else doubtful++;
      await pause(20);
    }
  }
  assert.equal(await redis.set("ioredis:last", "dear bob"), "OK");
  const kept = await Promise.all(accepted.map((mail) => redis.get(mail)));
  assert.ok(kept.every((text) => text === "dear ann"), "mails are lost");
  const there = await Promise.all(refused.map((mail) => redis.exists(mail)));
  assert.ok(there.every((count) => count === 0), "refused mails were accepted");
  console.log(`${accepted.length} mails accepted, ${refused.length} refused, ${doubtful} in doubt`);
}

async function main([port, mode]) {
  // Unasked, ioredis says a command again that was under way when its connection was lost, though it may have been
  // carried out. So such a command fails instead, and the connection comes back all the same.
  const redis = new Redis({ host: "127.0.0.1", port: Number(port), maxRetriesPerRequest: 0 });
  redis.on("error", (error) => console.error(`the connection is lost: ${error.message}`)); // It comes back by itself.
  if (mode === "through-failures") {
    await acceptMails(redis);
  } else {
    await redis.flushall();
    for (const part of [dataTypes, transactions, pipelinesAndScans, expiry, waiting, reconnects]) await part(redis);
    console.log("done");
  }
  await redis.quit();
}

main(process.argv.slice(2));
