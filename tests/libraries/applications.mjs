// What people build on ioredis and node-redis, spread over three nodes. tests/libraries_test.py runs it.
// usage: node applications.mjs PORT PORT PORT PID     the last test kills that process, which has the first port
import assert from "node:assert/strict";
import { once } from "node:events";
import http from "node:http";
import test from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import Bull from "bull";
import { FlowProducer, Queue, QueueEvents, Worker } from "bullmq";
import { RedisStore } from "connect-redis";
import session from "express-session";
import Redis from "ioredis";
import limiters from "rate-limiter-flexible";
import { createClient, WatchError } from "redis";
import Redlock from "redlock";

const host = "127.0.0.1";
const ports = process.argv.slice(2, 5).map(Number);
const leaderPid = Number(process.argv[5]);
const numbers = (count) => [...Array(count).keys()];
const at = (node) => ({ connection: { host, port: ports[node], db: 2 } });

async function until(condition) {
    while (!(await condition())) await sleep(10);
}

function closing(t, thing, method = "close") {
    t.after(() => thing[method]());
    return thing;
}

function ioredisClients(t, options = {}) {
    return ports.map((port) => closing(t, new Redis({ host, port, ...options }), "disconnect"));
}

function nodeRedisClients(t, options = {}) {
    return Promise.all(ports.map((port) => closing(t, createClient({ socket: { host, port }, ...options })).connect()));
}

test("ioredis: transactions, scans and patterns in database 3", async (t) => {
    const [a, b, c] = ioredisClients(t, { db: 3, enableAutoPipelining: true });
    await Promise.all(numbers(300).map((number) => a.sadd("members", `m${number}`)));
    assert.equal(new Set((await b.sscanStream("members").toArray()).flat()).size, 300);
    await c.psubscribe("news.*");
    const heard = once(c, "pmessage");
    const results = await b.multi().zadd("z", 1.5, "a").lpop("z").publish("news.z", "new").zscore("z", "a").exec();
    assert.match(results[1][0].message, /^WRONGTYPE/);
    assert.deepEqual(results[3], [null, "1.5"]);
    assert.deepEqual(await heard, ["news.*", "news.z", "new"]);
});

test("node-redis: RESP3, WATCH and a cache in the client", async (t) => {
    const [a, b] = await nodeRedisClients(t, { RESP: 3, clientSideCache: {} });
    await a.hSet("user", { name: "Ada" });
    assert.equal((await b.hGetAll("user")).name, "Ada");
    assert.equal((await b.hGetAll("user")).name, "Ada");
    assert.equal(b.clientSideCache.stats().hitCount, 1);
    await b.watch("user");
    await a.hSet("user", { name: "Grace" });
    await assert.rejects(b.multi().del("user").exec(), WatchError);
    await until(async () => (await b.hGetAll("user")).name === "Grace");
    const popped = b.bzPopMin("tasks", 0);
    await a.zAdd("tasks", { value: "first", score: 0.1 });
    assert.deepEqual(await popped, { key: "tasks", value: "first", score: 0.1 });
});

test("rate-limiter-flexible: all nodes together grant the limit", async (t) => {
    const all = ioredisClients(t).map(
        (storeClient) => new limiters.RateLimiterRedis({ storeClient, points: 20, duration: 900 }));
    const tries = await Promise.allSettled(numbers(60).map((number) => all[number % 3].consume("user")));
    assert.deepEqual(new Set(tries.flatMap(({ value }) => value?.remainingPoints ?? [])), new Set(numbers(20)));
    assert.equal(tries.filter(({ reason }) => reason?.msBeforeNext > 0).length, 40);
});

test("Redlock: one client of any node is a whole quorum", async (t) => {
    const clients = ioredisClients(t);
    const redlocks = clients.map((client) => new Redlock([client], { retryCount: -1, retryDelay: 5, retryJitter: 5 }));
    await Promise.all(numbers(12).map((number) => redlocks[number % 3].using(["from", "to"], 300000, async () => {
        const client = clients[number % 3];
        await client.set("moved", Number(await client.get("moved")) + 1);
    })));
    assert.equal(await clients[0].get("moved"), "12");
    const lock = await (await redlocks[0].acquire(["from"], 300000)).extend(600000);
    await assert.rejects(redlocks[1].acquire(["to", "from"], 300000, { retryCount: 0 }));
    await lock.release();
    await redlocks[1].acquire(["from"], 50);
    await redlocks[2].acquire(["from"], 300000);
});

test("express-session: a session follows its user from node to node", async (t) => {
    const stores = (await nodeRedisClients(t)).map((client) => new RedisStore({ client }));
    const sessions = stores.map((store) => session({ store, secret: "test", resave: false, saveUninitialized: false }));
    let requests = 0;
    const server = http.createServer((request, response) => sessions[requests++ % 3](request, response, () => {
        request.session.visits = (request.session.visits ?? 0) + 1;
        response.end(`${request.session.visits}`);
    }));
    await once(closing(t, server).listen(0, host), "listening");
    let cookie = "";
    async function visit() {
        const response = await fetch(`http://${host}:${server.address().port}`, { headers: { cookie } });
        cookie = response.headers.get("set-cookie")?.split(";")[0] ?? cookie;
        return Number(await response.text());
    }
    for (const before of numbers(6)) assert.equal(await visit(), before + 1);
    assert.equal(await stores[0].length(), 1);
    await stores[1].clear();
    assert.equal(await visit(), 1);
});

test("BullMQ: priorities, delays, retries, flows and events", async (t) => {
    const queue = closing(t, new Queue("mail", at(0)));
    const events = closing(t, new QueueEvents("mail", { ...at(1), lastEventId: "0" }));
    const jobs = await queue.addBulk([3, 1, 2].map((data) => ({ name: "ranked", data, opts: { priority: data } })));
    const order = [];
    const work = {
        ranked: (job) => order.push(job.data),
        flaky: (job) => (job.attemptsMade < 2 ? assert.fail("not yet") : job.attemptsMade),
        square: (job) => job.data ** 2,
        sum: async (job) => Object.values(await job.getChildrenValues()).reduce((a, b) => a + b),
    };
    closing(t, new Worker("mail", async (job) => work[job.name](job), at(2)));
    await jobs[0].waitUntilFinished(events);
    assert.deepEqual(order, [1, 2, 3]);
    const flaky = await queue.add("flaky", {}, { delay: 50, attempts: 3, backoff: 20 });
    assert.equal(await flaky.waitUntilFinished(events), 2);
    const children = [3, 4].map((data) => ({ name: "square", queueName: "mail", data }));
    const flow = await closing(t, new FlowProducer(at(1))).add({ name: "sum", queueName: "mail", children });
    assert.equal(await flow.job.waitUntilFinished(events), 25);
    assert.deepEqual(await queue.getJobCounts("completed", "failed"), { completed: 7, failed: 0 });
});

test("Bull: priorities, delays, retries and removal", async (t) => {
    const [producer, worker] = [0, 1].map((node) => closing(t, new Bull("video", { redis: at(node).connection })));
    await producer.addBulk([3, 1, 2].map((data) => ({ name: "ranked", data, opts: { priority: data } })));
    const order = [];
    worker.process("*", async (job) => {
        if (job.name === "ranked") return order.push(job.data);
        return job.attemptsMade < 2 ? assert.fail("not yet") : job.attemptsMade;
    });
    await until(async () => (await producer.getCompletedCount()) === 3);
    assert.deepEqual(order, [1, 2, 3]);
    const flaky = await producer.add("flaky", {}, { delay: 50, attempts: 3, backoff: 20 });
    assert.equal(await flaky.finished(), 2);
    await until(async () => (await producer.getCompletedCount()) === 4);
    await producer.obliterate();
    assert.equal(await producer.getJob(flaky.id), null);
    assert.equal(await producer.getCompletedCount(), 0);
});

test("BullMQ: each job runs once, though the leader is killed", async (t) => {
    const count = 100;
    const done = [];
    const queue = closing(t, new Queue("orders", at(1)));
    async function work(job) {
        if (done.push(job.data.number) === count / 4) process.kill(leaderPid, "SIGKILL");
    }
    for (const node of [1, 2]) closing(t, new Worker("orders", work, { ...at(node), concurrency: 3 }));
    for (const number of numbers(count)) await queue.add("order", { number });
    await until(async () => (await queue.getCompletedCount()) === count);
    assert.deepEqual(done.sort((a, b) => a - b), numbers(count));
});
