const assert = require("node:assert/strict");
const fs = require("node:fs");
const { test } = require("node:test");
const esbuild = require("esbuild");
const { newPage, screenshot } = require("./chromium.js");

/** Runs in the browser. Follows every link within the site. */
async function crawl(origin) {
  const links = new Map([[`${origin}toc.html`, origin]]);
  const pages = new Map();
  const broken = [];
  for (const [link, source] of links) {
    const [url, anchor] = link.split("#");
    if (!pages.has(url)) {
      const response = await fetch(url);
      const page = new DOMParser().parseFromString(url.endsWith(".html") ? await response.text() : "", "text/html");
      pages.set(url, response.ok && page);
      for (const element of page.querySelectorAll("[href], [src]")) {
        const { href } = new URL(element.getAttribute("href") ?? element.getAttribute("src"), url);
        if (href.startsWith(origin)) links.set(href, url);
      }
    }
    if (!pages.get(url) || (anchor && !pages.get(url).getElementById(decodeURI(anchor)))) broken.push(`${source}: ${link}`);
  }
  return { count: pages.size, broken };
}

test("the site", async (t) => {
  const server = await esbuild.context({});
  t.after(() => server.dispose());
  const { port } = await server.serve({ host: "127.0.0.1", port: 0, servedir: "target/site/html" });
  const origin = `http://127.0.0.1:${port}/`;
  const page = await newPage(t, { width: 1440, height: 850 });
  const complaints = [];
  page.on("pageerror", (error) => complaints.push(error.message));
  page.on("request", (request) => request.url().startsWith(origin) || complaints.push(request.url()));
  await page.goto(origin);

  await t.test("has four parts", async () => {
    assert.deepEqual(await page.locator(".part-title").allTextContents(), ["Learning", "Operating", "Reference", "How it works"]);
  });

  await t.test("has no broken link, anchor or image", async () => {
    const { count, broken } = await page.evaluate(crawl, origin);
    assert.deepEqual(broken, []);
    assert.ok(count > 120, `only ${count} files`);
  });

  await t.test("finds a section by its words", async () => {
    await page.goto(`${origin}?search=reliable+mailboxes`);
    assert.match(await page.locator("#mdbook-searchresults a").first().getAttribute("href"), /http\.html.*#reliable-mailboxes/);
  });

  await t.test("highlights pasc code, and keeps its text and the marks of a search", async () => {
    const path = "examples/spending/spending.pasc";
    await page.goto(`${origin}${path}.html?highlight=totals`);
    const block = page.locator("code.language-pasc");
    assert.equal(await block.textContent(), fs.readFileSync(path, "utf8"));
    const expected = { keyword: ["message", "invariant", "expect"], title: ["Payment"], number: ["30d"], string: ['"report"'] };
    for (const [kind, words] of Object.entries(expected)) {
      const found = await block.locator(`.hljs-${kind}`).allTextContents();
      for (const word of words) assert.ok(found.includes(word), `${word} is not a ${kind}`);
    }
    const colour = (locator) => locator.first().evaluate((node) => getComputedStyle(node).color);
    assert.notEqual(await colour(block.locator(".hljs-keyword")), await colour(block));
    assert.ok(await block.locator("mark").count());
    await screenshot(page, "site-highlighting");
  });

  for (const [name, width] of Object.entries({ wide: 1440, narrow: 390 })) {
    await t.test(`fits a ${name} screen`, async () => {
      await page.setViewportSize({ width, height: 850 });
      for (const path of ["index", "CHANGELOG", "docs/how-it-works/performance"]) {
        await page.goto(`${origin}${path}.html`);
        assert.ok(await page.locator("main").evaluate((main) => main.scrollWidth <= main.clientWidth), path);
        await screenshot(page, `site-${path.split("/").pop()}-${name}`);
      }
    });
  }

  await t.test("leads to a playground that runs", async () => {
    await page.goto(origin);
    await page.getByRole("link", { name: "Open the playground" }).click();
    await page.waitForSelector("body[aria-busy=false]");
    assert.match(await page.locator("body").innerText(), /Count/);
  });

  assert.deepEqual(complaints, []);
});
