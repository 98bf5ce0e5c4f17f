// A weather page that remembers forecasts with keyv and its Redis adapter (npm: keyv, @keyv/redis).
//
//   node keyv.js PORT                    its ordinary day, each result checked
//   node keyv.js PORT through-failures   keeps forecasts until SIGTERM; none that was kept may be lost
"use strict";

const assert = require("node:assert/strict");
const { setTimeout: pause } = require("node:timers/promises");
const { Keyv } = require("keyv");
const { default: KeyvRedis } = require("@keyv/redis");

async function ordinaryDay(forecasts, url) {
  await forecasts.clear();
  const paris = { sky: "clear", degrees: [12, 21], wind: null };
  assert.equal(await forecasts.set("paris", paris), true);
  assert.deepEqual(await forecasts.get("paris"), paris);
  assert.equal(await forecasts.get("oslo"), undefined);
  assert.equal(await forecasts.has("paris"), true);
  assert.equal(await forecasts.delete("paris"), true);
  assert.equal(await forecasts.delete("paris"), false);

  await forecasts.setMany([{ key: "oslo", value: "snow" }, { key: "rome", value: "sun" }]);
  assert.deepEqual(await forecasts.get(["oslo", "none", "rome"]), ["snow", undefined, "sun"]);

  await forecasts.set("next hour", "rain", 100);
  for (const deadline = Date.now() + 10000; await forecasts.has("next hour"); await pause(10))
    assert.ok(Date.now() < deadline, "the forecast has not expired");

  const others = openStore(url, "tides");
  await others.set("oslo", "low");
  for (let hour = 0; hour < 1200; hour += 100)
    await Promise.all(Array.from({ length: 100 }, (_, minute) => forecasts.set(`hour ${hour + minute}`, minute)));
  const found = new Set();
  for await (const [key] of forecasts.iterator()) found.add(key);
  assert.equal(found.size, 1202);
  await forecasts.clear();
  assert.equal(await forecasts.get("oslo"), undefined);
  assert.equal(await others.get("oslo"), "low");
  await others.disconnect();
  console.log("done");
}

async function keepForecasts(forecasts) {
  const kept = [];
  let failed = 0;
  let closing = false;
  let error;
  forecasts.on("error", (reported) => (error = reported));
  process.once("SIGTERM", () => (closing = true));
  console.log("open");
  while (!closing) {
    const hour = `hour ${kept.length + failed}`;
    error = undefined;
    if (await forecasts.set(hour, { sky: "clear" })) {
      kept.push(hour);
    } else {
      assert.match(error.message, /^(CLUSTERDOWN|BUSY|UNCERTAIN) |^Socket closed|^(read|write|connect) E/i);
      failed++;
      await pause(20);
    }
  }
  for (const hour of kept) assert.deepEqual(await forecasts.get(hour), { sky: "clear" }, `${hour} is lost`);
  assert.equal(await forecasts.set("last", "fog"), true);
  console.log(`${kept.length} forecasts kept, ${failed} failed`);
}

function openStore(url, namespace) {
  // A failed `set` answers `false`, and its error goes to the listeners.
  const store = new KeyvRedis(url, { namespace, throwOnErrors: true });
  const keyv = new Keyv({ store, namespace });
  keyv.on("error", (error) => console.error(`the store says: ${error.message}`));
  return keyv;
}

async function main([port, mode]) {
  const url = `redis://127.0.0.1:${port}`;
  const forecasts = openStore(url, "forecasts");
  await (mode === "through-failures" ? keepForecasts(forecasts) : ordinaryDay(forecasts, url));
  await forecasts.disconnect();
}

main(process.argv.slice(2));
