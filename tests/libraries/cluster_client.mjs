// The cluster clients of ioredis and node-redis, driven by tests/cluster_clients_test.py.
// usage: cluster_client.mjs PACKAGE PREFIX HOST:PORT...
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";

const [name, prefix, ...seeds] = process.argv.slice(2);
const library = await import(name);
const isIoredis = name.startsWith("ioredis");

async function connect() {
    const client = isIoredis ? new library.Cluster(seeds)
        : library.createCluster({
            rootNodes: seeds.map((seed) => ({ url: `redis://${seed}` })),
            topologyRefreshOnReconnectionAttemptStrategy: 300,
        });
    client.on("error", () => {});
    return isIoredis ? client : client.connect();
}

async function answer(line) {
    if (line === "renew") {
        const old = client;
        client = await connect();
        isIoredis ? old.disconnect() : old.destroy();
    }
    if (line === "count") {
        const masters = isIoredis ? client.nodes("master")
            : await Promise.all(client.masters.map((master) => client.nodeClient(master)));
        return (await Promise.all(masters.map((master) => master.keys(`${prefix}:*`)))).flat().length;
    }
    let written = 0;
    for (let i = 0; i < 20; i++)
        written += await client.set(`${prefix}:${i}`, `${i}`) === "OK";
    return written;
}

let client = await connect();
for await (const line of createInterface({ input: process.stdin }))
    console.log(await Promise.race([answer(line).catch((error) => `error ${error.message}`), sleep(4000, "error timeout")]));
process.exit(0);
