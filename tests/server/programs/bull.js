// An image service that queues its work with Bull (npm: bull). It works until SIGTERM; every image must be done once.
// Bull's scripts publish its global events, and those must arrive once, too.
//
//   node bull.js PORT
"use strict";

const assert = require("node:assert/strict");
const { setTimeout: pause } = require("node:timers/promises");
const Queue = require("bull");

async function main([port]) {
  const options = { redis: { host: "127.0.0.1", port: Number(port) }, settings: { lockDuration: 600000 } };
  const [producer, worker] = [1, 2].map(() => new Queue("images", options).on("error", assert.ifError));
  const done = [];
  const announced = [];
  producer.on("global:completed", (_, result) => announced.push(JSON.parse(result)));
  worker.process(4, async (job) => {
    if (job.opts.attempts > 1 && job.attemptsMade === 0) throw new Error("try again");
    await job.progress(50);
    done.push(job.data.number);
    return job.data.number;
  });
  while ((await producer.client.pubsub("numsub", "bull:images:completed"))[1] === 0) await pause(5);

  let closing = false;
  process.once("SIGTERM", () => (closing = true));
  console.log("open");
  let images = 0;
  const image = (opts) => ({ data: { number: images++ }, opts });
  while (!closing) {
    const kinds = [{}, { priority: 1 }, { delay: 20 }, { attempts: 2, backoff: 10 }, { lifo: true }];
    const jobs = await producer.addBulk(kinds.map(image));
    assert.equal(await jobs[0].finished(), jobs[0].data.number);
  }
  while (announced.length < images) await pause(20);
  const all = Array.from({ length: images }, (_, number) => number);
  for (const numbers of [done, announced]) assert.deepEqual(numbers.sort((a, b) => a - b), all);
  assert.deepEqual([await producer.count(), await producer.getCompletedCount()], [0, images]);
  for (const each of [worker, producer]) await each.close();
  console.log(`${images} images done`);
}

main(process.argv.slice(2));
