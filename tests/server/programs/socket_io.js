// A chat on two Socket.IO servers, joined by their Redis adapter (npm: socket.io, @socket.io/redis-adapter).
// It chats until SIGTERM. The guests of both servers must get every line once and in order.
//
//   node socket_io.js PORT
"use strict";

const assert = require("node:assert/strict");
const { once } = require("node:events");
const { createServer } = require("node:http");
const { setTimeout: pause } = require("node:timers/promises");
const { createAdapter, createShardedAdapter } = require("@socket.io/redis-adapter");
const { createClient } = require("redis");
const { Server } = require("socket.io");
const { io: connect } = require("socket.io-client");

const patience = 600000;

async function startServer(port, adapterOf) {
  const connections = [1, 2].map(() => createClient({ socket: { host: "127.0.0.1", port } }).on("error", assert.ifError));
  for (const each of connections) await each.connect();
  const http = createServer().listen(0, "127.0.0.1");
  await once(http, "listening");
  const io = new Server(http, { adapter: adapterOf(...connections), pingTimeout: patience });
  io.on("connection", (socket) => socket.join("lobby"));
  const guest = connect(`http://127.0.0.1:${http.address().port}`, { transports: ["websocket"] });
  const server = { io, guest, connections, lines: 0 };
  guest.on("line", (number) => assert.equal(number, server.lines++));
  guest.on("there?", (answer) => answer(server.lines));
  await once(guest, "connect");
  await connections[1].ping(); // The adapter does not report when it has subscribed.
  return server;
}

async function chat(port, adapterOf, isClosing, onOpen) {
  const servers = [await startServer(port, adapterOf), await startServer(port, adapterOf)];
  onOpen();
  let lines = 0;
  for (let turn = 0; !isClosing(); turn++) {
    const { io } = servers[turn % 2];
    for (let i = 0; i < 20; i++) io.to("lobby").emit("line", lines++);
    while (servers.some((each) => each.lines < lines)) await pause(1);
    // The adapter counts the servers with PUBSUB, and waits for the answers of all.
    assert.deepEqual(await io.timeout(patience).emitWithAck("there?"), [lines, lines]);
  }
  for (const { io, guest, connections } of servers) {
    guest.close();
    await io.close();
    for (const each of connections) await each.close();
  }
  return lines;
}

async function main([port]) {
  let closing = false;
  let waiting = 2;
  process.once("SIGTERM", () => (closing = true));
  const onOpen = () => --waiting === 0 && console.log("open");
  const sharded = (...connections) => createShardedAdapter(...connections, { subscriptionMode: "static" });
  const lines = await Promise.all([createAdapter, sharded].map((each) => chat(Number(port), each, () => closing, onOpen)));
  console.log(`${lines[0]} lines sent, and ${lines[1]} on sharded channels`);
  process.exit(0); // The adapter leaves its timeouts running.
}

main(process.argv.slice(2));
