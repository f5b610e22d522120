// The guided course in a real browser at a desktop's and a phone's width, and the search for the lectures' terms.
//
// usage: node paths_test.mjs SITE SCREENSHOT_STEM [EVERY]
// SITE has all lessons. For one term in EVERY (default: 20) the site must find exactly what the program finds.
// LOCKSTEP_VIEWER_MODULES is as for viewer_test.mjs.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync, readdirSync } from "node:fs";
import { createRequire } from "node:module";
import { pathToFileURL } from "node:url";

const [site, stem, every = 20] = process.argv.slice(2);
const { chromium } = createRequire(process.env.LOCKSTEP_VIEWER_MODULES + "/")("playwright-core");
const browser = await chromium.launch({
  executablePath: process.env.LOCKSTEP_CHROMIUM || "/usr/bin/chromium",
  args: ["--no-sandbox", "--disable-dev-shm-usage"],
});
const complaints = [];
const unfolded = (file) => readFileSync(`${process.env.LOCKSTEP_SOURCE}/${file}`, "utf8").replace(/\n +/g, " ");
const values = (text, key) => [...text.matchAll(new RegExp(`^${key}: (.*)$`, "gm"))].map((match) => match[1]);
const paths = readdirSync(process.env.LOCKSTEP_SOURCE + "/scenarios/paths")
  .sort()
  .map((name) => unfolded("scenarios/paths/" + name));

async function openIndex(width, height) {
  const tab = await browser.newPage({ viewport: { width, height } });
  tab.on("pageerror", (error) => complaints.push(String(error)));
  tab.on("console", (message) => message.type() === "error" && complaints.push(message.text()));
  await tab.goto(pathToFileURL(site + "/index.html").href);
  return tab;
}

const fits = (tab) => tab.evaluate(() => document.documentElement.scrollWidth <= innerWidth);

// Every third prediction is wrong.
async function follow(tab, number, shots) {
  const text = paths[number];
  const lessons = values(text, "lesson");
  await tab.locator("#paths a").nth(number).click();
  const step = tab.locator(".step:visible");
  for (const [i, block] of text.trim().split("\n\n").slice(1).entries()) {
    await step.locator("h2", { hasText: `Step ${i + 1} of` }).waitFor();
    assert.equal(await step.locator("legend").textContent(), values(block, "ask")[0]);
    assert.equal(await tab.locator(".outcome:visible, img:visible").count(), 0, "nothing tells the answer");
    if (i === 2) await tab.screenshot({ path: shots + "-question.png" });
    await step.getByText(values(block, i % 3 === 2 ? "wrong" : "right")[0], { exact: true }).click();
    await step.locator("button").click();
    assert.equal(await step.locator(".verdict").textContent(), i % 3 === 2 ? "Wrong." : "Right.");
    assert.equal(await step.locator("label.hit").textContent(), values(block, "right")[0]);
    assert.equal(await step.locator(".lesson").getAttribute("href"), `../lessons/${lessons[i]}.html`);
    assert.ok(await fits(tab));
    if (i === 2) {
      await step.locator("img").scrollIntoViewIfNeeded();
      await step.locator("img[src]").evaluate((picture) => picture.decode());
      await tab.screenshot({ path: shots + "-outcome.png", fullPage: true });
      await step.locator(".lesson").click();
      await tab.waitForURL(`**/${lessons[i]}.html`);
      await tab.goBack();
      await step.locator("label.miss").waitFor();
    }
    if (i === lessons.length - 1) {
      const hits = lessons.length - Math.floor(lessons.length / 3);
      assert.match(await tab.textContent(".score output"), new RegExp(`${hits} of ${lessons.length}`));
    }
    await step.locator(".onward").click();
  }
  await tab.waitForURL(/index\.html$/);
}

for (const [name, width, height, number] of [["desktop", 1300, 800, 0], ["phone", 360, 740, 2]]) {
  const tab = await openIndex(width, height);
  assert.deepEqual(await tab.locator("#paths b").allTextContents(), paths.flatMap((text) => values(text, "title")));
  assert.ok((await tab.locator("#paths a").first().boundingBox()).y < height / 2, "the paths are on the first screen");
  assert.ok(await fits(tab));
  await tab.screenshot({ path: `${stem}-${name}-index.png` });
  await follow(tab, number, `${stem}-${name}`);

  await tab.locator("#paths a").nth(number).click();
  await tab.click(".score button");
  await tab.click(".step:visible button");
  assert.equal(await tab.locator(".outcome:visible, .steps .hit").count(), 0, "no outcome without a prediction");
  await tab.close();
}

const tab = await openIndex(1300, 800);
const search = (words) =>
  tab.evaluate((words) => {
    const field = document.getElementById("search");
    field.value = words;
    history.replaceState = () => {}; // a browser refuses so many changes of the address
    field.dispatchEvent(new Event("input"));
    return [...document.querySelectorAll(".lessons li:not([hidden]) span:first-child")].map((span) => span.textContent);
  }, words);
const rows = [...unfolded("tests/lecture_terms.txt").matchAll(/^([\w-]+): (.*)$/gm)];
const terms = rows.flatMap(([, lesson, all]) => all.split("; ").map((term) => [lesson, term]));
for (const [i, [lesson, term]] of terms.entries()) {
  const shown = await search(term);
  assert.ok(shown.includes(lesson), `${term} does not find ${lesson}`);
  if (i % every !== 0) continue;
  const listed = execFileSync(process.env.LOCKSTEP_PROGRAM, ["lessons", term], { encoding: "utf8" });
  assert.deepEqual(shown, [...listed.split("\nRun it:")[0].matchAll(/^ {2}(\S+) {2}/gm)].map((line) => line[1]), term);
}
assert.ok(await tab.isHidden("#paths"), "the paths make room for what is found");
assert.deepEqual(complaints, []);
console.log(`${terms.length} terms find their lessons`);
await browser.close();
