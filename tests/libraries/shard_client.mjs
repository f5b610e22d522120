// A cluster client of ioredis or node-redis that keeps writing, driven by tests/sharded_cluster_test.py.
// It answers each line of input with "ok" or with what is wrong at the moment.
// usage: shard_client.mjs PACKAGE HOST:PORT...
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";

const [name, ...seeds] = process.argv.slice(2);
const library = await import(name);
const isIoredis = name.startsWith("ioredis");
const names = [...Array(12).keys()].map((number) => `list:${name}:${number}`);
const acknowledged = new Map(names.map((key) => [key, []])), heard = new Map();
let count = 0;

// Both read from replicas, so they send READONLY.
async function connect(more) {
    const client = isIoredis ? new library.Cluster(seeds, { scaleReads: "slave", ...more })
        : library.createCluster({
            rootNodes: seeds.map((seed) => ({ url: `redis://${seed}` })),
            useReplicas: true,
            topologyRefreshOnReconnectionAttemptStrategy: 300,
            // Without a limit, it never loads the map again if a node dies while it is opening a connection there.
            defaults: { socket: { reconnectStrategy: (retries) => retries < 50 && 100 } },
        });
    client.on("error", () => {});
    return isIoredis ? client : client.connect();
}

const client = await connect(), subscriber = await connect({ shardedSubscribers: true });
subscriber.on("smessage", (channel, message) => heard.set(channel, message));
for (const channel of names)
    await (isIoredis ? subscriber.ssubscribe(channel)
        : subscriber.sSubscribe(channel, (message) => heard.set(channel, message)));

const call = (lower, camel, ...words) => Promise.race([
    client[isIoredis ? lower : camel](...words),
    sleep(5000).then(() => Promise.reject(new Error(`${lower} has no reply`))),
]);

async function push(key) {
    const value = `${++count}`;
    await call("rpush", "rPush", key, value);
    acknowledged.get(key).push(value);
}

async function check() {
    const message = `${++count}`;
    await Promise.all(names.map(push));
    await Promise.all(names.map((channel) => call("spublish", "sPublish", channel, message)));
    for (const key of names) {
        const wanted = [...acknowledged.get(key)], stored = new Set(await call("lrange", "lRange", key, 0, -1));
        const lost = wanted.find((value) => !stored.has(value));
        if (lost !== undefined)
            return `${key} lacks the acknowledged element ${lost}`;
    }
    const silent = () => names.find((channel) => heard.get(channel) !== message);
    for (let tries = 0; tries < 100 && silent(); tries++)
        await sleep(20);
    return silent() ? `nothing is heard on ${silent()}` : "ok";
}

async function keepWriting() {
    for (let turn = 0; ; turn++)
        await Promise.all([push(names[turn % names.length]).catch(() => {}), sleep(50)]);
}

keepWriting();
for await (const line of createInterface({ input: process.stdin }))
    console.log(await check(line).catch((error) => `error ${error.message}`));
console.error(`${name}: ${[...acknowledged.values()].flat().length} acknowledged writes`);
process.exit(0);
