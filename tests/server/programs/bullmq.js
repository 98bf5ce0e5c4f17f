// A mail service that queues its work with BullMQ (npm: bullmq). It sends until SIGTERM; every mail must go out once.
//
//   node bullmq.js PORT [cluster]
"use strict";

const assert = require("node:assert/strict");
const { setTimeout: pause } = require("node:timers/promises");
const { FlowProducer, Queue, QueueEvents, Worker } = require("bullmq");
const { Cluster } = require("ioredis");

async function main([port, mode]) {
  const address = { host: "127.0.0.1", port: Number(port) };
  const cluster = mode === "cluster" ? new Cluster([address], { slotsRefreshTimeout: 60000 }) : null;
  const options = cluster ? { connection: cluster, prefix: "{bull}" } : { connection: address };
  const sent = new Map();
  const deliver = async (job) => {
    if (job.name === "bounces" && job.attemptsMade === 0) throw new Error("try again");
    await job.updateProgress(50);
    sent.set(job.data.number, (sent.get(job.data.number) ?? 0) + 1);
    return job.name === "digest" ? Object.values(await job.getChildrenValues()).length : job.data.number;
  };
  const queue = new Queue("mail", options);
  const events = new QueueEvents("mail", options);
  const flows = new FlowProducer(options);
  const workers = [1, 2].map(() => new Worker("mail", deliver, { ...options, concurrency: 4, lockDuration: 600000 }));
  const parts = [...workers, flows, events, queue];
  for (const each of parts) each.on("error", assert.ifError);
  await events.waitUntilReady();

  let closing = false;
  process.once("SIGTERM", () => (closing = true));
  console.log("open");
  let mails = 0;
  const mail = (name, opts = {}) => ({ name, queueName: "mail", data: { number: mails++ }, opts });
  while (!closing) {
    await queue.addBulk([
      mail("plain", { removeOnComplete: true }),
      mail("urgent", { priority: 1 }),
      mail("later", { delay: 20 }),
      mail("bounces", { attempts: 2, backoff: 10 }),
    ]);
    const digest = await flows.add({ ...mail("digest"), children: [mail("part"), mail("part")] });
    assert.equal(await digest.job.waitUntilFinished(events), 2);
  }
  while ((await queue.getJobCountByTypes("waiting", "active", "delayed", "prioritized")) > 0) await pause(20);
  for (let number = 0; number < mails; number++) assert.equal(sent.get(number), 1, `mail ${number}`);
  assert.deepEqual(await queue.getJobCounts("completed", "failed"), { completed: (mails / 7) * 6, failed: 0 });
  for (const each of parts) await each.close();
  cluster?.disconnect();
  console.log(`${mails} mails sent`);
}

main(process.argv.slice(2));
