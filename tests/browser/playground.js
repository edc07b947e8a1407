// Opens the playground, and operates it as a visitor does.
const assert = require("node:assert/strict");
const esbuild = require("esbuild");
const { newPage, screenshot } = require("./chromium.js");

const SCREENS = { narrow: { width: 390, height: 800 }, wide: { width: 1440, height: 850 } };

exports.SCREENS = Object.keys(SCREENS);

exports.openPlayground = async (t, screen) => {
  const server = await esbuild.context({});
  t.after(() => server.dispose());
  // The page is below the server's root, as in the manual, so an absolute URL would fail.
  const { port } = await server.serve({ host: "127.0.0.1", port: 0, servedir: "target" });
  const base = `http://127.0.0.1:${port}/playground/site/`;
  const page = await newPage(t, SCREENS[screen]);
  const complaints = [];
  page.on("pageerror", (error) => complaints.push(error.message));
  page.on("console", (message) => message.type() === "error" && complaints.push(message.text()));
  page.on("request", (request) => request.url().startsWith(base) || complaints.push(request.url()));

  // A test can set `answer` to refuse the page's questions.
  const questions = { asked: [], answer: "accept" };
  page.on("dialog", (dialog) => {
    questions.asked.push(dialog.message() || dialog.type());
    return dialog[questions.answer]();
  });

  const idle = () => page.waitForSelector("body[aria-busy=false]");
  const texts = (selector) => idle().then(() => page.locator(selector).allTextContents());
  const text = async (selector) => (await texts(selector)).join("\n");
  const json = (selector) => idle().then(() => page.locator(selector).evaluateAll((all) => all.map((it) => it.title).join("\n")));
  const click = (selector) => idle().then(() => page.click(selector));
  const flip = (copy, bit) => click(`[title^="copy ${copy}"][title$=" bit ${bit}"]`);
  const read = (pane) => text(`#${pane} .cm-line`);
  const write = async (pane, content) => {
    await page.locator(`#${pane} .cm-content`).press("ControlOrMeta+a");
    await page.evaluate((content) => {
      const clipboardData = new DataTransfer();
      clipboardData.setData("text/plain", content);
      document.activeElement.dispatchEvent(new ClipboardEvent("paste", { clipboardData }));
    }, content);
  };
  const change = async (pane, from, to) => write(pane, (await read(pane)).replace(from, to));
  const navigate = async (action) => {
    await page.evaluate(() => void (window.opened = new Promise((resolve) => addEventListener("hashchange", () => resolve()))));
    await action();
    await page.evaluate(() => window.opened);
  };
  const openExample = (name) => navigate(() => page.selectOption("#example", name));
  const assertFits = async (name) => {
    await idle();
    await screenshot(page, `playground-${name}-${screen}`);
    assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), SCREENS[screen].width);
  };
  await page.goto(base);
  return { page, base, complaints, questions, texts, text, json, click, flip, read, write, change, navigate, openExample, assertFits };
};
