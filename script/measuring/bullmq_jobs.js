// node bullmq_jobs.js PORT JOBS: adds so many empty jobs while a worker does them, and prints the jobs a second.
"use strict";

const { Queue, Worker } = require("bullmq");

async function main([port, jobs]) {
  const connection = { host: "127.0.0.1", port };
  const queue = new Queue("compare", { connection, defaultJobOptions: { removeOnComplete: true } });
  const worker = new Worker("compare", async () => {}, { connection, concurrency: 64 });
  await Promise.all([queue.waitUntilReady(), worker.waitUntilReady()]);
  let [added, done] = [0, 0];
  const finished = new Promise((resolve) => worker.on("completed", () => ++done === jobs && resolve()));
  const add = async () => {
    while (added++ < jobs) await queue.add("job", {});
  };
  const began = performance.now();
  await Promise.all([finished, ...Array.from({ length: 64 }, add)]);
  console.log((1000 * jobs) / (performance.now() - began));
  await Promise.all([worker.close(), queue.close()]);
}

main(process.argv.slice(2).map(Number));
