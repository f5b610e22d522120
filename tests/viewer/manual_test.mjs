// The site of the manual in a real browser, from the file system: every link, the navigation, and the search.
//
// usage: node manual_test.mjs SITE SCREENSHOT_STEM
// LOCKSTEP_VIEWER_MODULES is as for viewer_test.mjs.
import assert from "node:assert/strict";
import { existsSync, readFileSync, readdirSync } from "node:fs";
import { createRequire } from "node:module";
import { fileURLToPath, pathToFileURL } from "node:url";

const [site, stem] = process.argv.slice(2);
const root = pathToFileURL(site + "/").href;
const { chromium } = createRequire(process.env.LOCKSTEP_VIEWER_MODULES + "/")("playwright-core");
const browser = await chromium.launch({
  executablePath: process.env.LOCKSTEP_CHROMIUM || "/usr/bin/chromium",
  args: ["--no-sandbox", "--disable-dev-shm-usage"],
});
const tab = await browser.newPage({ viewport: { width: 390, height: 800 } });
tab.setDefaultTimeout(120000);
const complaints = [];
tab.on("pageerror", (error) => complaints.push(String(error)));
tab.on("console", (message) => message.type() === "error" && complaints.push(`${tab.url()}: ${message.text()}`));
tab.on("request", (request) => /^(file|data):/.test(request.url()) || complaints.push(`requests ${request.url()}`));

// Every page that can be reached from the first, at a phone's width. Source files and lessons are only looked up.
const pages = new Set([root + "index.html"]);
const navigation = new Set();
const links = new Map();
for (const page of pages) {
  await tab.goto(page);
  const seen = await tab.evaluate(() => {
    const main = document.querySelector("main").cloneNode(true);
    main.querySelectorAll("pre, code").forEach((code) => code.remove());
    return {
      links: [...document.links].map((link) => link.href),
      navigation: [...document.querySelectorAll("nav a")].map((link) => link.href),
      tooWide: document.documentElement.scrollWidth > innerWidth,
      markdown: main.textContent.match(/.*(\]\(|`|\|---|\*\*\w|\n *- \w).*/)?.[0],
    };
  });
  if (seen.tooWide) complaints.push(`${page} is wider than a phone`);
  if (seen.markdown) complaints.push(`${page} shows Markdown: ${seen.markdown}`);
  seen.navigation.forEach((link) => navigation.add(link));
  for (const link of seen.links.filter((link) => link.startsWith("file:"))) {
    links.set(link, page);
    const file = link.split("#")[0];
    if (!/^(source|lessons)\//.test(file.slice(root.length)) && existsSync(fileURLToPath(file))) pages.add(file);
  }
}
for (const [link, page] of links) {
  const [file, anchor] = link.split("#");
  const leads = file.startsWith(root) && existsSync(fileURLToPath(file)) &&
    (!anchor || readFileSync(fileURLToPath(file), "utf8").includes(`id="${decodeURIComponent(anchor)}"`));
  if (!leads) complaints.push(`${page} has the dead link ${link}`);
}
const under = (folder) => readdirSync(`${site}/${folder}`, { withFileTypes: true })
  .flatMap((each) => (each.isDirectory() ? under(`${folder}/${each.name}`) : [`${folder}/${each.name}`]));
const written = under("docs").filter((name) => name.endsWith(".html"));
assert.ok(written.length > 50);
assert.deepEqual(written.filter((name) => !navigation.has(root + name)), [], "pages that the navigation lacks");

for (const [width, height] of [[390, 800], [1300, 900]]) {
  const shoot = (name) => tab.screenshot({ path: `${stem}-${name}-${width}.png` });
  await tab.setViewportSize({ width, height });
  await tab.goto(root + "index.html");
  await shoot("home");
  await tab.click("header >> text=Database");
  await tab.waitForURL(/database/);
  if (width < 900) await tab.click("summary");
  await tab.click(".contents >> text=Locks");
  await tab.waitForURL(/locks/);
  await shoot("page");

  // The search begins in the reader's book.
  await tab.fill("header input[name=q]", "fencing tokens");
  await tab.keyboard.press("Enter");
  await tab.waitForSelector("#results mark");
  await shoot("search");
  const books = async () => new Set((await tab.locator("#results small").allTextContents()).map((s) => s.split(" ")[0]));
  assert.deepEqual(await books(), new Set(["Database"]));
  await tab.selectOption("select", "");
  await tab.fill("#search input", "saga");
  assert.ok((await books()).has("Library"));
  await tab.fill("#search input", "node");
  const titles = await tab.locator("#results a").allTextContents();
  assert.equal(await tab.textContent("#count"), `Sections found: ${titles.length}.`);
  const inTitle = titles.map((title) => /\bnodes?\b/i.test(title));
  assert.ok(titles.length > 100 && inTitle[0] && inTitle.lastIndexOf(true) < inTitle.indexOf(false), "titles come first");
  await tab.locator("#results li").last().scrollIntoViewIfNeeded();
  await tab.waitForSelector("#results li:last-child p");
  await tab.fill("#search input", "qqqzzz <b>: ^~*");
  await tab.fill("#search input", "qqqzzz");
  assert.equal(await tab.locator("#results li").count(), 0);
  await tab.fill("#search input", "idempot");
  assert.ok(await tab.locator("#results li").count());
  await tab.fill("#search input", "dead letters");
  await tab.locator("#results a[href*='using/queues']").first().click();
  await tab.waitForURL(/queues\.html#/);
}

await tab.goto(root + "docs/library/groups.html");
await tab.click("main >> text=include/lockstep_group.h");
await tab.waitForSelector("pre:has-text('lockstep_group_join')");
await tab.click("header >> text=Lessons");
await tab.waitForSelector(".lessons li");
await browser.close();
assert.deepEqual(complaints, []);
console.log(`${pages.size} pages, ${links.size} links`);
