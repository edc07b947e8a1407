// Three socket.io servers each use their own node. `fetchSockets` waits for as many answers as there are subscribers.

const assert = require("node:assert/strict");
const { once } = require("node:events");
const { createServer } = require("node:http");
const { setTimeout: sleep } = require("node:timers/promises");
const { createAdapter } = require("@socket.io/redis-adapter");
const Redis = require("ioredis");
const { Server } = require("socket.io");
const { io } = require("socket.io-client");

async function start(port) {
  const http = createServer().listen(0, "127.0.0.1");
  await once(http, "listening");
  const server = new Server(http, { adapter: createAdapter(new Redis(port, "127.0.0.1"), new Redis(port, "127.0.0.1")) });
  const client = io(`http://127.0.0.1:${http.address().port}`);
  await new Promise((resolve) => client.on("connect", resolve));
  return { server, id: client.id };
}

async function main() {
  const all = await Promise.all(process.argv.slice(2).map(Number).map(start));
  await sleep(1000);
  for (let round = 0; round < 300; round += 1) {
    const sockets = await all[round % all.length].server.fetchSockets();
    assert.deepEqual(sockets.map(({ id }) => id).sort(), all.map(({ id }) => id).sort());
  }
  process.exit(0);
}

main();
