// A shop that sells numbered tickets under a lock (npm: redlock), and limits each buyer (npm: rate-limiter-flexible).
// It sells until SIGTERM. No lock may have two holders, and no buyer may get more or less than the limit.
//
//   node ticket_shop.js PORT
"use strict";

const assert = require("node:assert/strict");
const Redis = require("ioredis");
const { RateLimiterRedis } = require("rate-limiter-flexible");
const Redlock = require("redlock");

const limit = 5;
let closing = false;
let holders = 0;
let sold = 0;
let buyers = 0;

async function sell(redis, redlock) {
  const lock = await redlock.lock("till", 600000);
  assert.equal(++holders, 1, "the lock has two holders");
  const number = Number(await redis.get("last ticket")) + 1;
  await lock.extend(600000);
  await redis.set("last ticket", number);
  assert.equal(number, ++sold);
  holders--;
  await lock.unlock();
}

async function serveBuyers(port) {
  const redis = new Redis(port, "127.0.0.1");
  const redlock = new Redlock([redis], { retryCount: -1, retryDelay: 5, retryJitter: 4 });
  redlock.on("clientError", assert.ifError);
  const limiter = new RateLimiterRedis({ storeClient: redis, points: limit, duration: 3600 });
  while (!closing) {
    const buyer = `buyer ${buyers++}`;
    const tries = await Promise.allSettled(Array.from({ length: 2 * limit }, () => limiter.consume(buyer)));
    for (const each of tries) assert.ok(!(each.reason instanceof Error), each.reason);
    assert.equal(tries.filter((each) => each.status === "fulfilled").length, limit);
    assert.equal((await limiter.get(buyer)).consumedPoints, 2 * limit);
    await sell(redis, redlock);
  }
  redis.disconnect();
}

async function main([port]) {
  process.once("SIGTERM", () => (closing = true));
  console.log("open");
  await Promise.all([1, 2, 3].map(() => serveBuyers(Number(port))));
  console.log(`${sold} tickets sold`);
}

main(process.argv.slice(2));
