const assert = require("node:assert/strict");
const { spawnSync } = require("node:child_process");
const { test } = require("node:test");
const { pathToFileURL } = require("node:url");
const { PASC, newPage, screenshot } = require("./chromium.js");

test("the first screen of a chart explains the disagreement", async (t) => {
  const file = "target/playground/quorum.html";
  const simulate = (...args) => spawnSync(PASC, ["sim", "servers/paxos/tests/bad/quorum.toml", ...args], { encoding: "utf8" });
  const search = simulate("--seeds", "1000");
  const [, seed] = (search.stdout + search.stderr).match(/FAIL +seed (\d+)/);
  assert.equal(simulate("--seed", seed, "--chart", file).status, 1);
  const page = await newPage(t, { width: 1366, height: 768 });
  await page.goto(pathToFileURL(file).href);

  const onScreen = (selector) =>
    page.locator(selector).evaluateAll((all) => {
      const isVisible = (node) => {
        const { x, y, height } = node.getBoundingClientRect();
        return node.contains(document.elementFromPoint(x + 3, y + height / 2));
      };
      return all.filter(isVisible).map((node) => node.textContent);
    });
  await screenshot(page, "chart");
  assert.deepEqual(await onScreen(".wrong b"), ["Execute", "Execute"]);
  const causes = await onScreen(".message b");
  assert.ok(causes.includes("Accept") && causes.includes("Accepted"), causes.join());

  for (const view of ["Possible influences", "Everything"]) {
    await page.getByRole("radio", { name: view }).check();
    assert.match((await onScreen(".wrong")).join(), /processes disagree/);
    assert.deepEqual(await onScreen(".wrong b"), ["Execute", "Execute"], view);
    assert.ok((await onScreen("th text")).includes("r1"));
  }
  await screenshot(page, "chart-everything");
});
