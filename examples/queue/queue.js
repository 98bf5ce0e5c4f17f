// A BullMQ queue that loses no job when a node dies. It adds and works off jobs until Ctrl-C, and then checks them.
//
//   node queue.js 7001 7002 7003
"use strict";

const { setTimeout: pause } = require("node:timers/promises");
const { Queue, Worker } = require("bullmq");

async function main(ports) {
  if (ports.length === 0) throw new Error("usage: node queue.js PORT...");
  // In Sentinel mode, the client finds another node when its own dies.
  const connection = { name: "mymaster", sentinels: ports.map((port) => ({ host: "127.0.0.1", port: Number(port) })) };
  const name = `example-${process.pid}-${Date.now()}`;
  const report = (error) => console.error(`retrying after: ${error.message}`);
  const queue = new Queue(name, { connection }).on("error", report);
  // A job that was on its way to the worker when the node died counts as stalled, and is handed out again.
  const patience = { lockDuration: 5000, stalledInterval: 2000, maxStalledCount: 100 };
  const worker = new Worker(name, () => pause(5), { connection, concurrency: 4, ...patience }).on("error", report);

  let stopping = false;
  for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => (stopping = true));
  let added = 0;
  while (!stopping) {
    // The id makes a retry harmless: BullMQ adds no second job with the same one.
    await queue.add("job", {}, { jobId: `job-${added + 1}` }).then(() => added++, report);
    if (added % 200 === 0) console.log(`${added} added, ${await queue.getCompletedCount().catch(() => "?")} done`);
    await pause(2);
  }
  while ((await queue.getJobCountByTypes("waiting", "active")) > 0) await pause(50);
  const lost = Math.max(0, added - (await queue.getCompletedCount()));
  console.log(`${added} jobs added, ${lost} lost`);
  await worker.close();
  await queue.obliterate();
  await queue.close();
  process.exitCode = lost === 0 ? 0 : 1;
}

main(process.argv.slice(2));
