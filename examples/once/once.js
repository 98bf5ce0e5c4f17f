// Counts exactly once with ioredis, whichever node dies: node once.js COUNT HOST:PORT...
"use strict";

const { randomBytes } = require("node:crypto");
const { setTimeout: sleep } = require("node:timers/promises");
const Redis = require("ioredis");

// Has one command in flight, so await each write, or use several sessions.
class Session {
  constructor(addresses) {
    const options = { commandTimeout: 2000, maxRetriesPerRequest: 0, enableReadyCheck: false };
    this.nodes = addresses.map((address) => new Redis(`redis://${address}`, options).on("error", () => {}));
    this.end = 0;
  }

  async write(...command) {
    if (this.end - Date.now() < 300_000) // A new session, while the old one has five minutes left.
      Object.assign(this, { id: randomBytes(16), end: Date.now() + 600_000, number: 0 });
    const request = [this.id, this.end, ++this.number, ...command];
    for (const giveUp = performance.now() + 60_000; ; await sleep(50)) {
      try {
        return await this.nodes[0].call("TROUPE.ONCE", ...request);
      } catch (cause) {
        if (cause.name === "ReplyError" && !/^(UNCERTAIN|CLUSTERDOWN|BUSY|LOADING) /.test(cause.message)) throw cause;
        if (performance.now() > giveUp) throw new Error("no node replies; the command may have run", { cause });
        this.nodes.push(this.nodes.shift()); // The same request goes to the next node.
      }
    }
  }

  close() {
    for (const node of this.nodes) node.disconnect();
  }
}

async function main([count, ...addresses]) {
  if (!(count > 0) || addresses.length === 0) throw new Error("usage: node once.js COUNT HOST:PORT...");
  const session = new Session(addresses);
  for (let i = 0; i < Number(count); ++i) console.log(await session.write("INCR", "counted by ioredis"));
  session.close();
}

main(process.argv.slice(2));
