// BullMQ, for bench/cost/shards/jobs.py. usage: node bullmq.mjs PORT
// For each line "QUEUE COUNT", it adds a job and waits until a worker has completed it, so many times, and then prints
// "done". The queue's name is ignored: each process has one queue of its own.
import { once } from "node:events";
import readline from "node:readline";

import { Queue, Worker } from "bullmq";

const port = Number(process.argv[2]);
const options = { connection: { host: "127.0.0.1", port } };
const queue = new Queue(`mail${port}`, options);
const worker = new Worker(queue.name, async (job) => job.data.length, options);

for await (const line of readline.createInterface({ input: process.stdin })) {
    for (let count = Number(line.split(" ")[1]); count > 0; count--) {
        await Promise.all([once(worker, "completed"), queue.add("send", "x".repeat(500))]);
    }
    console.log("done");
}
await Promise.all([worker.close(), queue.close()]);
