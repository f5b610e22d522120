// One tab of a browser for tests/support/browser.py. Each line of the input is a call, and gets one line of output.
//
// usage: node remote_tab.mjs chromium|firefox PROGRAM
import { createInterface } from "node:readline";
import puppeteer from "puppeteer-core";

const [kind, executablePath] = process.argv.slice(2);
const chromium = { browser: "chrome", args: ["--no-sandbox", "--disable-dev-shm-usage"] };
const options = kind === "chromium" ? chromium : { browser: "firefox" };
const browser = await puppeteer.launch({ ...options, executablePath, timeout: 120000 });
const errors = [];
let session, tab;

const calls = {
  async open(address, login) {
    await session?.close();
    session = await browser.createBrowserContext();
    tab = await session.newPage();
    tab.setDefaultTimeout(120000);
    tab.on("pageerror", (error) => errors.push(String(error)));
    await tab.setViewport({ width: 1280, height: 900 });
    if (login) await tab.authenticate(login);
    return (await tab.goto(address)).status();
  },
  evaluate: (expression) => tab.evaluate(expression),
  screenshot: async (path) => void (await tab.screenshot({ path, fullPage: true })),
};

for await (const line of createInterface({ input: process.stdin })) {
  const [name, ...words] = JSON.parse(line);
  const value = await calls[name](...words).catch((error) => void errors.push(String(error)));
  console.log(JSON.stringify({ value, errors: errors.splice(0) }));
}
await browser.close();
