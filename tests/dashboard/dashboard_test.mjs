// usage: node dashboard_test.mjs CHROMIUM PORT HTTP_PORT SHARDED_PORT SHARDED_HTTP_PORT
// The ports are those of node 1 of two clusters. The first has three nodes, of which node 1 serves no HTTP. The second
// has four nodes and two shards.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { chromium } from "playwright-core";

const [executablePath, port, httpPort, shardedPort, shardedHttpPort] = process.argv.slice(2);
const run = (program, node, ...words) => String(execFileSync(program, ["-p", Number(port) + node - 1, ...words]));
const ask = (node, ...words) => run("redis-cli", node, ...words);
const status = (node) => JSON.parse(ask(node, "LOCKSTEP", "STATUS"));

ask(1, "GROUP.CREATE", "orders", "PROTOCOL", "paxos", "PREFIX", "order:");
const browser = await chromium.launch({ executablePath, args: ["--no-sandbox", "--disable-dev-shm-usage"] });
const context = await browser.newContext({ httpCredentials: { username: "default", password: "sesame" } });
const leader = status(1).groups[0].leader;
const watched = leader === 2 ? 3 : 2;
const address = `http://127.0.0.1:${Number(httpPort) + watched - 1}/`;
context.on("weberror", (failure) => assert.fail(failure.error()));
context.on("request", (request) => assert.ok(request.url().startsWith(address), request.url()));
const page = await context.newPage();
const shows = (selector, hasText) => page.locator(selector, { hasText }).first().waitFor();

async function diagramBehind(link) {
  const [tab] = await Promise.all([context.waitForEvent("page"), link.click()]);
  await tab.locator("#members .choice").nth(2).waitFor();
  return tab;
}

await page.goto(address);
await shows("#members .leads", "leader");
await shows("#groups tr", /orders.*paxos.*node \d.*1,2,3/);
await shows("#members article", /node 3.*durable write[\d.]+ [µm]?s/);
await shows("#links .pill", /[\d.]+ [µm]?s/);
const orders = await diagramBehind(page.locator("#groups a").last());
assert.match(await orders.locator("#subtitle").textContent(), /^paxos/);
await orders.close();

const markup = "<img src=x> größe";
const slowFrom = (us) => `CONFIG SET slowlog-log-slower-than ${us}\n`;
const input = `${slowFrom(0)}SET "${markup}" secret-value\n${slowFrom(-1)}`;
execFileSync("redis-cli", ["-p", Number(port) + watched - 1], { input });
await shows("#slow code", markup);
ask(1, "QUEUE.PUT", `jobs ${markup}`, "job");
await shows("#queues tr", /größe01\d+ s000/);
assert.equal(await page.locator("img").count(), 0);

// The leader dies right after more than a journal takes.
run("redis-benchmark", watched, "-a", "sesame", "-t", "set", "-n", "300", "-c", "1");
const { term } = status(watched).groups[0];
process.kill(status(leader).pid, "SIGKILL");
await shows("#findings .critical", `node ${leader} is down`);
await shows("#links .critical", "cut");
await shows("#groups tr", new RegExp(`defaultraftnode [^${leader}]`));
await page.screenshot({ path: "dashboard.png", fullPage: true });

const diagram = await diagramBehind(page.locator("#diagram"));
await diagram.locator("#marks li", { hasText: "takes the lead" }).last().click();
await diagram.screenshot({ path: "diagram.png" });
const content = await diagram.content();
assert.ok(content.includes(`term=${term + 1}`) && content.includes("inferred") && !content.includes("secret-value"));
await diagram.close();

// With the other one stopped, a write stays in doubt.
const other = status(6 - leader - watched).pid;
process.kill(other, "SIGSTOP");
const answer = ask(watched, "SET", "lonely", "1");
process.kill(other, "SIGKILL");
await shows("#findings article:nth-child(2)", "no quorum");
await shows("#findings article:nth-child(1) summary", /Also node \d/); // the two dead nodes share a card
await page.locator("#findings article:nth-child(2) summary").click();
await shows("#findings code", "lockstep recover");
if (answer.startsWith("INDETERMINATE")) await shows("#doubts", "answered INDETERMINATE");
else assert.match(answer, /^CLUSTERDOWN/);
process.kill(status(watched).pid, "SIGKILL");
await shows("#trouble", "the figures are old");
await context.close();

// The map of the shards, and what changes in it.
const tell = (...words) => String(execFileSync("redis-cli", ["-e", "-p", shardedPort, ...words]));
const map = await browser.newPage({ httpCredentials: { username: "default", password: "sesame" } });
const inMap = (selector, hasText) => map.locator(selector, { hasText }).first().waitFor();
map.on("pageerror", (failure) => assert.fail(failure));
tell("SHARD.PAUSE");
await map.goto(`http://127.0.0.1:${shardedHttpPort}/`);
await inMap("#map", /balancing is paused.*node 4.*of [\d.]+ [MG]iB/);
await map.locator("#map rect.leads").nth(1).waitFor();
await map.locator("#map rect.copy").nth(3).waitFor();
const [first] = JSON.parse(tell("LOCKSTEP", "STATUS")).shards;
const taker = [1, 2, 3, 4].find((node) => !first.members.includes(node));
tell("SHARD.MOVE", first.name, taker);
await inMap("#changes p", new RegExp(`${first.name} has moved from ${first.members} to .*${taker}`));
tell("SHARD.SPLIT", first.name);
await inMap("#changes p", `${first.name} has split at slot 4096`);
await map.screenshot({ path: "shards.png", fullPage: true });
await browser.close();
