const assert = require("node:assert/strict");
const { spawn } = require("node:child_process");
const { once } = require("node:events");
const fs = require("node:fs");
const http = require("node:http");
const os = require("node:os");
const { test } = require("node:test");
const { setTimeout } = require("node:timers/promises");
const { PASC, newPage } = require("./chromium.js");

const ID = "9223372036854775783";
const TOKEN = "secret-token-of-ann-0123456789";

async function site() {
  const server = http.createServer((_, response) => response.end("<title>Shop</title>")).listen(0, "127.0.0.1").unref();
  await once(server, "listening");
  const { port } = server.address();
  return { server, port, origin: `http://127.0.0.1:${port}` };
}

test("a page of an allowed origin gets a 19-digit id back, and other pages change nothing", async (t) => {
  const [allowed, other, service, node] = await Promise.all([site(), site(), site(), site()]);
  await Promise.all([service, node].map(({ server }) => once(server.close(), "close")));
  const folder = fs.mkdtempSync(`${os.tmpdir()}/pasc-`);
  const program = "message Echo { id: int, calls: int = 0 }\nstate { calls: int = 0 }\non Echo(m) { calls += 1; reply Echo { id: m.id, calls } }\n";
  fs.writeFileSync(`${folder}/echo.pasc`, program);
  fs.writeFileSync(`${folder}/tokens`, `ann ${TOKEN}\n`);
  const places = [`--data=${folder}/data`, `--port=${service.port}`, "--id=1", `--members=127.0.0.1:${node.port}`];
  const pasc = spawn(PASC, ["serve", `${folder}/echo.pasc`, ...places, "--new-state", `--token-file=${folder}/tokens`, `--allow-origin=${allowed.origin}`]);
  t.after(async () => {
    if (pasc.kill()) await once(pasc, "exit");
    fs.rmSync(folder, { recursive: true });
  });
  while (!(await fetch(`${node.origin}/ready`).catch(() => ({}))).ok) {
    assert.equal(pasc.exitCode, null);
    await setTimeout(100);
  }

  const page = await newPage(t);
  const headers = { Authorization: `Bearer ${TOKEN}`, "Content-Type": "application/json", "Pasc-Integers": "string" };
  const callFrom = async ({ origin }) => {
    await page.goto(origin);
    const request = [`${service.origin}/Echo`, { method: "POST", headers, body: JSON.stringify({ id: ID }) }];
    return page.evaluate(async (request) => (await fetch(...request)).json(), request);
  };
  await assert.rejects(callFrom(other), /Failed to fetch/);
  assert.deepEqual((await callFrom(allowed)).body, { id: ID, calls: "1" });
});
