// Headless Chromium for the tests of this folder, which `.ci/browser` runs.
const { execFileSync } = require("node:child_process");
const { chromium } = require("playwright-core");

exports.PASC = process.env.PASC ?? "target/release/pasc";

/** Only the limit on the whole run ends a wait, so a slow machine fails no test. */
exports.newPage = async (test, viewport) => {
  const executablePath = process.env.CHROMIUM ?? execFileSync("which", ["chromium"], { encoding: "utf8" }).trim();
  const browser = await chromium.launch({ executablePath, timeout: 0 });
  test.after(() => browser.close());
  const page = await (await browser.newContext({ viewport })).newPage();
  page.setDefaultTimeout(0);
  return page;
};

exports.screenshot = (page, name) => page.screenshot({ path: `target/screenshots/${name}.png`, fullPage: true });
