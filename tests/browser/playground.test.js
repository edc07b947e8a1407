const assert = require("node:assert/strict");
const { execFileSync } = require("node:child_process");
const fs = require("node:fs");
const { test } = require("node:test");
const { PASC } = require("./chromium.js");
const { SCREENS, openPlayground } = require("./playground.js");

const COUNTER = fs.readFileSync("docs/first/counter.pasc", "utf8");

const line = (type, body) => `${JSON.stringify({ from: "ann", type, body })}\n`;
const program = (body) => `message Note { note: text }\nstate { last: text = "" }\non Note(m) { ${body} }`;

for (const screen of SCREENS) test(`the playground on a ${screen} screen`, (t) => testPlayground(t, screen));

async function testPlayground(t, screen) {
  const { page, complaints, texts, text, click, flip, read, write, change, navigate, openExample, assertFits } = await openPlayground(t, screen);

  await t.test("it opens on the counter, with the inputs beside or below it", async () => {
    assert.equal(await read("program"), COUNTER);
    assert.deepEqual(await texts("#rows th"), ["1Increment { by: 2 } from ann", "2Increment { by: 3 } from ann"]);
    const [left, right] = await Promise.all(["#program", "#inputs"].map((it) => page.locator(it).boundingBox()));
    assert.ok(screen === "wide" ? left.y === right.y && left.x + left.width <= right.x : left.y + left.height <= right.y);
    assert.ok((await texts("#program .tok-keyword")).includes("reply"));
    await assertFits("opening");
  });

  // For each lesson: what its task asks for, the hardened run's result for each input, and the plain run's wrong fields.
  const lessons = {
    start: {
      act: () => click(".suggested"),
      results: [/^Count { total: 2 } to ann$/, /^repaired copy A.*total: 5 /],
      wrong: ["total: 1029"],
    },
    handlers: {
      act: () => change("program", '"Hello', '"Welcome'),
      results: [/"Welcome, Ann"/, /"Welcome, Bob"/],
    },
    state: {
      act: () => change("inputs", /$/, line("Increment", { by: 5 })),
      results: [/total: 2 /, /total: 5 /, /total: 10 /],
    },
    conditions: {
      act: () => change("program", "on Withdraw(m) {", 'on Withdraw(m) when m.amount > balance { reply Refused { reason: "no" } }\n$&'),
      results: [/left: 40 /, /^Refused/, /^Refused/, /left: 0 /],
    },
    errors: {
      act: () => change("program", "-= m.amount", "$&\nassert balance >= 0"),
      results: [/left: 40 /, /^Refused/, /^runtime error/, /^stopped$/],
    },
    report: {
      act: () => change("program", /$/, '\non end { for item, cents in totals { send "report", Total { item, cents } } }'),
      results: [/"tea", cents: 550 .*"cake", cents: 400 /, /^–$/, /^–$/, /^–$/],
    },
    flip: {
      act: () => click(".suggested"),
      results: [/cost: 5 /, /^trap/, /^stopped$/],
      wrong: ["cost: 138", "cost: 207"],
    },
    repair: {
      act: () => click(".suggested").then(() => click("#repairs")),
      results: [/cost: 5 /, /^repaired copy B.*cost: 10 /, /cost: 15 /],
      wrong: ["cost: 138", "cost: 207"],
    },
  };
  assert.equal((await texts("#lessons a")).length, Object.keys(lessons).length);
  for (const [id, { act, results, wrong = [] }] of Object.entries(lessons)) {
    await t.test(`the lesson "${id}" is solved by following its task, and by "Show me"`, async () => {
      if (id !== "start") {
        assert.equal((await texts(`#conclusion a[href="#${id}"]`)).length, 1);
        await navigate(() => click("#conclusion a"));
      }
      const assertSolvedBy = async (action) => {
        assert.equal(await text("#conclusion"), "");
        await action();
        const cells = await texts("td.hardened");
        assert.equal(cells.length, results.length);
        results.forEach((pattern, index) => assert.match(cells[index], pattern));
        assert.deepEqual(await texts("td.plain mark"), wrong);
        assert.equal(await text("#problems, td.hardened mark"), "");
        assert.notEqual(await text("#conclusion"), "");
      };
      await assertSolvedBy(act);
      await click("#reset");
      await assertSolvedBy(() => click("#solve"));
      await assertFits(id);
    });
  }

  await t.test("a pasted program gets advice, and inputs that fit it", async () => {
    await write("program", COUNTER);
    assert.match(await text("#input-problem"), /^Line 1: .*no message `Order`.*Generate inputs/);
    assert.match(await text("#inputs .cm-lintRange-error"), /Order/);
    await assertFits("pasted");
    await click("#generate");
    assert.deepEqual(await texts("td.plain"), ["Count { total: 2 } to ann", "Count { total: 5 } to ann"]);
    assert.equal(await text("#input-problem"), "");
    await write("program", "message Alone {}");
    assert.match(await text("#input-problem"), /handles no messages/);
  });

  await t.test("the lowest bit of a large number is marked, and so are missing and unexpected messages", async () => {
    await write("program", COUNTER.replace("= 0", "= 9000000000000000000"));
    await flip("A", 0);
    await click("#run");
    assert.deepEqual(await texts("mark"), ["total: 9000000000000000006"]);
    await write("program", COUNTER.replace("(m)", "(m) when total != 3"));
    await flip("A", 0);
    assert.deepEqual(await texts(".plain :is(.unhandled, .missing)"), ["no handler matches", "not sent: Count { total: 5 } to ann"]);
    await change("program", "!= 3", "!= 2");
    await flip("A", 0);
    assert.equal(await text(".plain .wrong"), "unexpected: Count { total: 6 } to ann");
  });

  await t.test("every word of a map is repaired, whatever it does to the plain run", async () => {
    await openExample("counter");
    await click("#reset");
    await click("summary:has-text('accounts')");
    const bits = page.getByTitle(/copy A.* bit 20$/);
    await bits.nth(5).waitFor();
    for (const bit of await bits.all()) {
      await bit.click();
      assert.match(await text("#hardened-verdict"), /^Repaired/);
    }
    await page.check("#shows-bytecode");
    assert.match(await page.innerText("#bytecode"), /Increment/);
    await page.emulateMedia({ colorScheme: "dark" });
    await assertFits("bytecode");
  });

  await t.test("mistakes are shown where they are", async () => {
    await write("program", `// 😀\n${program("last = nonsense")}`);
    assert.equal(await text(".cm-lintRange-error"), "nonsense");
    assert.match(await text("#problems"), /counter\.pasc:4:/);
    await write("program", program(`last = ${"(".repeat(5000)}`));
    assert.match(await text("#problems"), /^error\[/);
    await write("program", program("last = m.note; reply m"));
    await write("inputs", `${line("Note", { note: "" })}\nnonsense`);
    assert.match(await text("#input-problem"), /^Line 3: /);
  });

  await t.test("text stays text, also in a long trace", async () => {
    const markup = "<img src=x onerror=alert(1)></td>";
    await write("inputs", line("<img src=x>", {}));
    assert.match(await text("#input-problem"), /<img src=x>/);
    await write("inputs", line("Note", { note: markup }).repeat(1000));
    assert.equal((await texts("#rows :is(th, td)")).filter((it) => it.includes(markup)).length, 3000);
    assert.ok((await text("summary")).includes(markup));
    assert.equal(await page.locator("img[src=x]").count(), 0);
  });

  await t.test("an endless handler can be stopped, and ends by itself", async () => {
    await write("program", program("while m.note != last {}"));
    await page.locator("#status", { hasText: "Running…" }).waitFor();
    await page.click("#stop");
    assert.equal(await text("#rows"), "Stopped.");
    await write("inputs", line("Note", { note: "once" }));
    assert.match(await text("#rows"), /runtime error.*instructions|Stopped after/);
  });

  assert.deepEqual(complaints, []);
}

test("the playground's examples", async (t) => {
  const { complaints, texts, text, json, click, openExample } = await openPlayground(t, "wide");
  const names = await texts("#example option:enabled");
  assert.ok(names.length >= 13);
  for (const name of names) {
    await t.test(`${name} sends what \`pasc run\` sends, and accepts generated inputs`, async () => {
      await openExample(name);
      const folder = [`examples/${name}`, `servers/${name}`].find((folder) => fs.existsSync(folder));
      const args = ["run", `${folder}/${name}.pasc`, "--trace", `${folder}/trace.jsonl`];
      const expected = execFileSync(PASC, args, { encoding: "utf8", stdio: "pipe" }).trimEnd();
      assert.equal(await text("#problems, #test-list .failed"), "");
      for (const mode of ["plain", "hardened"]) {
        const [others, report] = await Promise.all([":not(.report)", ".report"].map((row) => json(`tr${row} .${mode} p:not(.unhandled)`)));
        assert.equal(`${others}\n${report}`.trim(), expected);
      }
      await click("#generate");
      assert.match(await text("#hardened-verdict"), /^(Sent|An invariant|Failed)/);
      assert.doesNotMatch(await text("td .error"), /^refused/m);
    });
  }

  assert.deepEqual(complaints, []);
});
