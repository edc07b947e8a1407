// The playground keeps a visitor's work, and shows what matters about a run on CSV.
const assert = require("node:assert/strict");
const { test } = require("node:test");
const { openPlayground } = require("./playground.js");

const PROGRAM = `use std.decimal
message Other { note: text }
message Pay { amount: Decimal }
message Total { amount: Decimal }
state { total: Decimal = 0 }
on Other(_) {}
on Pay(m) {
    assert m.amount >= 0
    total += m.amount
}
on end { send "report", Total { amount: total } }`;

const csv = (amounts) => ["day;amount", ...amounts.map((amount) => `Mon;${amount}`)].join("\n");
const ones = (count) => Array(count).fill(1);

/** The playground with the program above, which reads these amounts. */
async function paying(t, amounts) {
  const playground = await openPlayground(t, "wide");
  const { page, text, write } = playground;
  await text("#rows");
  await write("program", PROGRAM);
  await write("inputs", csv(amounts));
  await text("#rows");
  await page.selectOption("#message", "Pay");
  return playground;
}

test("work survives a reload, a visit to another page, and another tab", async (t) => {
  const { page, base, questions, text, read, click } = await paying(t, ["0,10", "2"]);
  const other = await page.context().newPage();
  const leaveAndReturn = () => page.goto("about:blank").then(() => page.goBack());
  const editElsewhere = async () => {
    await other.goto(base);
    await other.locator("#program .cm-line", { hasText: "use std.decimal" }).waitFor();
    await other.locator("#program .cm-content").pressSequentially("// other tab");
    await page.reload();
  };
  for (const leave of [() => page.reload(), leaveAndReturn, editElsewhere]) {
    await leave();
    assert.deepEqual([await read("program"), await read("inputs")], [PROGRAM, csv(["0,10", "2"])]);
    assert.match(await text(".report .hardened"), /2\.1/);
  }
  assert.deepEqual(questions.asked, []);
  await click("#reset");
  await page.reload();
  assert.match(await read("program"), /Increment/);
});

test("work that the browser cannot keep gets a warning", async (t) => {
  const { page, text, write } = await openPlayground(t, "wide");
  await page.evaluate(() => {
    Storage.prototype.setItem = () => {
      throw new DOMException("full", "QuotaExceededError");
    };
  });
  await text("#rows");
  await write("program", PROGRAM);
  assert.match(await text("#notice"), /cannot keep your changes/);
});

test("the report comes first, and a failure is in view, however many rows there are", async (t) => {
  const { page, text, write } = await paying(t, ones(1));
  for (const count of [300, 5001]) {
    await write("inputs", csv(ones(count)));
    assert.equal(await text("#rows tr:first-child .hardened"), `Total { amount: "${count}" } to report`);
  }
  for (const [row, count] of [[31, 60], [5002, 5003]]) {
    await write("inputs", csv(ones(count).with(row - 1, -1)));
    assert.equal(await text("#hardened-verdict"), `Failed at input ${row}, which ends the run.`);
    assert.equal(await text("tr:has(.error) b"), `${row}`);
    const [shown, all] = await Promise.all(["tr:has(.error)", "#runs"].map((part) => page.locator(part).boundingBox()));
    assert.ok(shown.y >= all.y && shown.y + shown.height <= all.y + all.height);
  }
});

test("a bad value gets only its own error, and no button replaces work without asking", async (t) => {
  const { page, questions, texts, read, click } = await paying(t, ["abc"]);
  const [problem, ...advice] = await texts("#input-problem p");
  assert.match(problem, /^Line 2: .*`abc`/);
  assert.deepEqual([advice, await page.getAttribute("#generate", "class")], [[], ""]);
  questions.answer = "dismiss";
  for (const button of ["#generate", "#solve", "#reset"]) await click(button);
  assert.deepEqual(questions.asked.map((text) => text.split("?")[0]), ["Replace your inputs", ...Array(2).fill("Replace your program and your inputs")]);
  assert.deepEqual([await read("program"), await read("inputs")], [PROGRAM, csv(["abc"])]);
});

test("the option that an error names can be given, and is shared", async (t) => {
  const { page, text, write, click } = await paying(t, [1]);
  for (const [amount, options, total] of [["1,250", "--decimal-mark point", "1250"], ["0,10 €", "--symbol €", "0.1"]]) {
    await page.fill("#options", "");
    await write("inputs", csv([amount]));
    assert.ok((await text("#input-problem")).includes(options.split(" ")[0]));
    await page.fill("#options", "--no-such");
    assert.match(await text("#input-problem"), /^Options: .*--no-such/);
    await page.fill("#options", options);
    assert.ok((await text(".report .hardened")).includes(total));
  }
  await click("#share");
  const link = await page.inputValue("#link");
  await page.goto("about:blank").then(() => page.goto(link));
  assert.match(await text(".report .hardened"), /0\.1/);
});

test("a link has the flipped bit", async (t) => {
  const { page, text, click, flip } = await openPlayground(t, "wide");
  await flip("B", 7);
  const results = await text("#runs");
  assert.match(results, /flips here.*repaired copy B/s);
  await click("#share");
  const link = await page.inputValue("#link");
  await page.goto("about:blank").then(() => page.goto(link));
  assert.equal(await text("#runs"), results);
  assert.match(await page.getAttribute("[aria-pressed=true]", "title"), /^copy B.* bit 7$/);
});

test("the lesson on conditions takes no answer that ignores the balance", async (t) => {
  const { page, base, text, change, click, navigate } = await openPlayground(t, "wide");
  await navigate(() => page.goto(`${base}#conditions`));
  for (const limit of ["> 30", "> 45", "> 60", ">= balance", "> balance"]) {
    await click("#reset");
    await change("program", "on Withdraw(m) {", `on Withdraw(m) when m.amount ${limit} { reply Refused { reason: "no" } }\n$&`);
    assert.equal((await text("#conclusion")) !== "", limit === "> balance", limit);
  }
});

test("without the examples, the page says so and the lessons work", async (t) => {
  const { page, text } = await openPlayground(t, "wide");
  for (const fail of [(route) => route.abort(), (route) => route.fulfill({ status: 404, body: "Not found" })]) {
    await page.route("**/examples.json", fail);
    await page.reload();
    assert.match(await text("#notice, #hardened-verdict"), /examples could not be loaded.*\nSent 2 /);
  }
});
