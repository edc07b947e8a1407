// What the playground does with a visitor's own program: tests, invariants, `debug`, CSV and links.
const assert = require("node:assert/strict");
const { randomBytes } = require("node:crypto");
const { test } = require("node:test");
const { gzipSync } = require("node:zlib");
const { SCREENS, openPlayground } = require("./playground.js");

const MARKUP = "<img src=x onerror=alert(1)> é😀";
const PROGRAM = `message Clear { reason: text }
message Pay { cents: int, note: text = "" }
state { total: int = 0 }
on Clear(_) { total = 0 }
on Pay(m) {
    debug(m.note)
    total += m.cents
    reply Pay { cents: total, note: m.note }
}
invariant "no debt ${MARKUP}" { total >= 0 }
test "starts empty" { assert total == 0 }
test "adds ${MARKUP}" {
    send Pay { cents: 2, note: "tea" } from "ann"
    assert total == 30 + 3
}`;
const CSV = `Day;Cents;Note\nMon;5;"two;\nlines"\nTue;-7;${MARKUP}\nWed;1;tea`;
const LINK = { main: "a.pasc", files: { "a.pasc": PROGRAM }, trace: "", message: "", after: 1, repairs: true };

for (const screen of SCREENS) test(`a visitor's program on a ${screen} screen`, (t) => testOwnProgram(t, screen));

async function testOwnProgram(t, screen) {
  const { page, base, complaints, questions, texts, text, click, flip, read, write, change, navigate, openExample, assertFits } = await openPlayground(t, screen);
  const share = () => click("#share").then(() => page.inputValue("#link"));
  const follow = (link) => navigate(() => page.goto(link));
  const load = (link) => page.goto("about:blank").then(() => page.goto(link));
  const linkTo = (changes) => `${base}#share=${gzipSync(JSON.stringify({ ...LINK, ...changes })).toString("base64url")}`;

  await t.test("the manual's CSV runs on the opening page", async () => {
    await text("#rows");
    await write("inputs", "day,by\nMonday,2\nTuesday,40\n");
    assert.deepEqual(await texts("td.hardened"), ["Count { total: 2 } to file", "Count { total: 42 } to file"]);
    assert.ok(await page.isHidden("#tests"));
  });

  await t.test("a failed test comes first, with its line, values and `debug`", async () => {
    await write("program", PROGRAM.replace("30 + 3", "2"));
    assert.equal(await text("#problems"), "");
    assert.equal(await text("#test-summary"), "2 passed, 0 failed");
    await write("program", PROGRAM);
    assert.equal(await text("#test-summary"), "1 passed, 1 failed");
    assert.match(await text("#test-list"), /^failed at line 14 adds .*m\.note = "tea".*33.*ok starts empty$/s);
  });

  await t.test("CSV is read as the chosen message, and a bad row is marked", async () => {
    await write("inputs", `${CSV}\nThu;many;tea`);
    assert.match(await text("#input-problem"), /`reason`/);
    await page.selectOption("#message", "Pay");
    assert.match(await text("#input-problem"), /^Line 6: .*many/);
    await assertFits("bad-csv");
    await write("inputs", CSV);
    assert.equal((await texts("#rows th"))[0], '1Pay { cents: 5, note: "two;\\nlines" } from file');
  });

  await t.test("each input shows its `debug` once, and the first broken invariant shows the state", async () => {
    for (const mode of ["plain", "hardened"]) {
      assert.equal((await texts(`.${mode} .debug`)).length, 3);
      assert.equal(await text(`#${mode}-verdict`), "An invariant fails after input 2.");
      assert.deepEqual(await texts(`.${mode} .invariant`), [`the invariant "no debt ${MARKUP}" does not hold\n   | total = -2`]);
    }
    await flip("A", 8);
    assert.match(await text("#hardened-verdict"), /^Repaired at input 2/);
    await flip("A", 8);
  });

  await t.test("a link gives the same results in a new page, and its text stays text", async () => {
    const results = await text("#rows :is(th, .output)");
    await load(await share());
    assert.deepEqual([await read("program"), await read("inputs")], [PROGRAM, CSV]);
    assert.equal(await text("#rows :is(th, .output)"), results);
    for (const part of ["#test-list", ".debug", ".invariant", ".output"]) assert.ok((await text(part)).includes(MARKUP), part);
    assert.equal(await page.locator("img[src=x]").count(), 0);
    assert.equal(await share(), page.url());
    await assertFits("shared");
  });

  await t.test("a link replaces no edit, even of the same file, and cannot set the page's own text", async () => {
    await change("program", /^/, "// edited link\n");
    await follow(`${base}#start`);
    await change("program", /^/, "// edited lesson\n");
    await follow(linkTo({ main: "start/counter.pasc", files: { "start/counter.pasc": `\r\n\r\n${MARKUP}` }, root: "", task: "forged" }));
    assert.ok((await text("#problems")).includes(MARKUP));
    assert.doesNotMatch(await text("#guide"), /forged/);
    await openExample({ label: "Shared link 1" });
    assert.match(await read("program"), /edited link/);
    await follow(`${base}#start`);
    assert.match(await read("program"), /edited lesson/);
  });

  await t.test("a damaged or oversized link gets an error, and the page still works", async () => {
    const good = linkTo({});
    const changed = good.slice(0, -50) + (good.at(-50) === "A" ? "B" : "A") + good.slice(-49);
    const malformed = [{ main: "b.pasc" }, { files: null }, { trace: 1 }, { trace: "\ud800" }, { after: "1" }].map(linkTo);
    const cases = {
      damaged: [good.slice(0, -4), changed, `${good}%`, `${base}#share=`, ...malformed],
      "too large": ["a".repeat(300_000), randomBytes(30_000).toString("hex")].map((trace) => linkTo({ trace })),
    };
    for (const [problem, links] of Object.entries(cases)) {
      for (const link of links) {
        await follow(link);
        assert.ok((await text("#notice")).startsWith(`This link is ${problem}`), link);
        assert.match(await read("program"), /edited lesson/);
      }
    }
    await load(changed);
    assert.match(await text("#notice, #hardened-verdict"), /damaged.*\nAn invariant fails after input 2/);
    assert.match(await read("program"), /edited lesson/);
    await assertFits("damaged-link");
  });

  await t.test("a program that is too large gets no link", async () => {
    await write("program", `// ${randomBytes(30_000).toString("hex")}`);
    await click("#share");
    assert.match(await page.innerText("#notice > :first-child"), /too large to share/);
  });

  await t.test("a link includes the modules from other folders", async () => {
    await openExample("pbft");
    const results = await text("#rows");
    await follow(await share());
    assert.equal(await text("#problems"), "");
    assert.equal(await text("#rows"), results);
  });

  assert.deepEqual([complaints, questions.asked], [[], []]);
}
