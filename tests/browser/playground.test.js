const assert = require("node:assert/strict");
const { execFileSync } = require("node:child_process");
const { test } = require("node:test");
const esbuild = require("esbuild");
const { PASC, newPage, screenshot } = require("./chromium.js");

test("the playground", async (t) => {
  const server = await esbuild.context({});
  t.after(() => server.dispose());
  const { port } = await server.serve({ host: "127.0.0.1", port: 0, servedir: "target/playground/site" });
  const origin = `http://127.0.0.1:${port}/`;
  const page = await newPage(t, { width: 1440, height: 850 });
  const complaints = [];
  page.on("pageerror", (error) => complaints.push(error.message));
  page.on("console", (message) => message.type() === "error" && complaints.push(message.text()));
  page.on("request", (request) => request.url().startsWith(origin) || complaints.push(request.url()));

  const idle = () => page.waitForSelector("body[aria-busy=false]");
  const texts = (selector) => idle().then(() => page.locator(selector).allTextContents());
  const text = async (selector) => (await texts(selector)).join("\n");
  const write = async (file, content) => {
    await page.selectOption("#file", `counter/${file}`);
    await page.locator(".cm-content").press("ControlOrMeta+a");
    await page.keyboard.insertText(content);
  };
  const line = (note) => `${JSON.stringify({ from: "ann", type: "Note", body: { note } })}\n`;
  const program = (body) => `message Note { note: text }\nstate { last: text = "" }\non Note(m) { ${body} }`;
  await page.goto(origin);

  const names = await texts("#example option");
  assert.ok(names.length >= 13);
  for (const name of names) {
    await t.test(`${name} sends what \`pasc run\` sends`, async () => {
      await page.selectOption("#example", name);
      const args = ["run", `examples/${name}/${name}.pasc`, "--trace", `examples/${name}/trace.jsonl`];
      const expected = execFileSync(PASC, args, { encoding: "utf8", stdio: "pipe" }).trimEnd();
      assert.equal(await text("#problems"), "");
      assert.equal(await text("#plain li"), expected);
      assert.equal(await text("#hardened li"), expected);
    });
  }

  await t.test("a flip in either copy misleads only the plain run", async () => {
    await page.selectOption("#example", "counter");
    const correct = await texts("#hardened .output");
    for (const copy of "AB") {
      await page.getByTitle(new RegExp(`copy ${copy}.* bit 4$`)).click();
      assert.match((await texts("#plain li.wrong"))[0], /"total": 23/);
      assert.match(await text("#hardened li.repair"), new RegExp(`repaired copy ${copy}`));
      assert.deepEqual(await texts("#hardened .output"), correct);
    }
    await screenshot(page, "playground-wide");
    await page.setViewportSize({ width: 390, height: 800 });
    await page.uncheck("#repairs");
    assert.match(await text("#hardened p"), /Trapped at input 3/);
    assert.deepEqual(await texts("#hardened .output"), correct.slice(0, 2));
    assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 390);
    await screenshot(page, "playground-narrow");
    await page.setViewportSize({ width: 1440, height: 850 });
  });

  await t.test("every word of a map is repaired, whatever it does to the plain run", async () => {
    await page.check("#repairs");
    await page.locator("summary", { hasText: "accounts" }).click();
    const bits = page.getByTitle(/copy A.* bit 20$/);
    await bits.nth(5).waitFor();
    for (const bit of await bits.all()) {
      await bit.click();
      assert.match(await text("#hardened p"), /^Repaired/);
    }
    await page.check("#shows-bytecode");
    assert.match(await page.innerText("#bytecode"), /Increment/);
    await page.emulateMedia({ colorScheme: "dark" });
    await screenshot(page, "playground-bytecode");
  });

  await t.test("mistakes are shown where they are", async () => {
    await write("counter.pasc", `// 😀\n${program("last = nonsense")}`);
    assert.equal(await text(".cm-lintRange-error"), "nonsense");
    assert.match(await text("#problems"), /counter\.pasc:4:/);
    await write("counter.pasc", program(`last = ${"(".repeat(5000)}`));
    assert.match(await text("#problems"), /^error\[/);
    await write("counter.pasc", program("last = m.note; reply m"));
    assert.match(await text("#problems"), /trace\.jsonl:1: .*Increment/);
  });

  await t.test("text stays text, also in a long trace", async () => {
    const markup = "<img src=x onerror=alert(1)></li>";
    await write("trace.jsonl", line(markup).repeat(1000));
    assert.equal((await texts("#plain li")).filter((it) => it.includes(markup)).length, 1000);
    assert.ok((await text("summary")).includes(markup));
    assert.equal(await page.locator("img[src=x]").count(), 0);
  });

  await t.test("an endless handler can be stopped, and ends by itself", async () => {
    await write("counter.pasc", program("while m.note != last {}"));
    await page.getByText("Running…").waitFor();
    await page.click("#stop");
    assert.equal(await text("#status"), "Stopped.");
    await write("trace.jsonl", line("once"));
    assert.match(await text("#hardened li.error, #problems"), /runtime error.*instructions|Stopped after/);
  });

  assert.deepEqual(complaints, []);
});
