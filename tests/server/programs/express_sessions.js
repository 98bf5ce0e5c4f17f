// A shop whose visitors have sessions: express with express-session, kept by connect-redis (npm).
//
//   node express_sessions.js PORT                    visitors fill their baskets and leave, each page checked
//   node express_sessions.js PORT through-failures   visitors come until SIGTERM; none that was served may be forgotten
"use strict";

const assert = require("node:assert/strict");
const { once } = require("node:events");
const { resolve } = require("node:path");
const { setTimeout: pause } = require("node:timers/promises");
// The package exports its name only to `import`, which ignores NODE_PATH.
const { RedisStore } = require(resolve(process.env.NODE_PATH, "connect-redis/dist/connect-redis.js"));
const express = require("express");
const session = require("express-session");
const { createClient } = require("redis");

function openShop(client) {
  const shop = express();
  shop.use(session({
    store: new RedisStore({ client, prefix: "shop:", ttl: 600 }),
    resave: false,
    saveUninitialized: false,
    secret: "keyboard cat",
  }));
  shop.post("/basket/:item", (request, response, next) => {
    request.session.basket = [...(request.session.basket ?? []), request.params.item];
    // Unasked, express-session saves when the page is on its way, and the visitor would not hear of an error.
    request.session.save((error) => (error ? next(error) : response.json(request.session.basket)));
  });
  shop.get("/basket", (request, response) => response.json(request.session.basket ?? []));
  shop.delete("/basket", (request, response, next) =>
    request.session.destroy((error) => (error ? next(error) : response.json([]))));
  // An error of the store is a page that says so.
  shop.use((error, request, response, next) =>
    response.headersSent ? next(error) : response.status(503).json({ error: error.message }));
  return shop;
}

// A browser that remembers its cookie.
class Visitor {
  constructor(server) {
    this.address = `http://127.0.0.1:${server.address().port}`;
  }
  async ask(method, path) {
    const response = await fetch(this.address + path, { method, headers: this.cookie ? { cookie: this.cookie } : {} });
    this.cookie = response.headers.get("set-cookie")?.split(";")[0] ?? this.cookie;
    return { status: response.status, page: await response.json() };
  }
  async sees(wanted, method, path) {
    assert.deepEqual(await this.ask(method, path), { status: 200, page: wanted });
  }
}

async function ordinaryDay(server, client) {
  await client.flushAll();
  const visitors = Array.from({ length: 50 }, () => new Visitor(server));
  await Promise.all(visitors.map(async (visitor, number) => {
    await visitor.sees([], "GET", "/basket");
    await visitor.sees(["tea"], "POST", "/basket/tea");
    await visitor.sees(["tea", `cup-${number}`], "POST", `/basket/cup-${number}`);
    await visitor.sees(["tea", `cup-${number}`], "GET", "/basket");
  }));
  const store = new RedisStore({ client, prefix: "shop:" });
  assert.equal(await store.length(), 50);
  assert.equal((await store.all()).length, 50);
  const [key] = await client.keys("shop:*");
  assert.ok((await client.ttl(key)) > 480);
  await visitors[0].sees([], "DELETE", "/basket");
  await visitors[0].sees([], "GET", "/basket");
  assert.equal(await store.length(), 49);
  await store.clear();
  assert.equal(await store.length(), 0);
  console.log("done");
}

async function throughFailures(server) {
  const served = [];
  let turnedAway = 0;
  let closing = false;
  process.once("SIGTERM", () => (closing = true));
  console.log("open");
  while (!closing) {
    const visitor = new Visitor(server);
    const { status, page } = await visitor.ask("POST", "/basket/tea");
    if (status === 200) {
      served.push(visitor);
      continue;
    }
    assert.match(page.error, /^(CLUSTERDOWN|BUSY|UNCERTAIN) |^Socket closed|^(read|write|connect) E/i);
    turnedAway++;
    await pause(20);
  }
  for (const visitor of served) await visitor.sees(["tea"], "GET", "/basket");
  await new Visitor(server).sees(["tea"], "POST", "/basket/tea");
  console.log(`${served.length} visitors served, ${turnedAway} turned away`);
}

async function main([port, mode]) {
  const client = createClient({ url: `redis://127.0.0.1:${port}` });
  client.on("error", (error) => console.error(`the connection is lost: ${error.message}`)); // It comes back by itself.
  await client.connect();
  const server = openShop(client).listen(0, "127.0.0.1");
  server.keepAliveTimeout = 0; // On a busy machine, its end would race with the next request.
  await once(server, "listening");
  await (mode === "through-failures" ? throughFailures(server) : ordinaryDay(server, client));
  server.close();
  server.closeAllConnections();
  await client.close();
}

main(process.argv.slice(2));
