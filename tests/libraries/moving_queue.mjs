// An application of BullMQ that adds jobs and works on them, more slowly than it adds them, until its input ends.
// It prints "added N" for each job that was acknowledged, and "ran N" each time that it works on one.
//
// usage: node moving_queue.mjs PORT FIRST-NUMBER|drain
import { setTimeout as sleep } from "node:timers/promises";
import { Queue, Worker } from "bullmq";

const options = { connection: { host: "127.0.0.1", port: Number(process.argv[2]) } };
const drains = process.argv[3] === "drain";
const queue = new Queue("orders", options);
let ends = false;
process.stdin.on("end", () => (ends = true)).resume();

async function work(job) {
    if (job.data.number % 10 === 0 && job.attemptsMade === 0) throw new Error("not yet");
    await sleep(drains ? 0 : 20);
    console.log("ran", job.data.number);
}
const worker = new Worker("orders", work, { ...options, concurrency: drains ? 20 : 3 });

for (let number = Number(process.argv[3]); !drains && !ends; number++) {
    const kind = [{}, { priority: 1 + (number % 5) }, { delay: 300 }][number % 3];
    await queue.add("order", { number }, { attempts: 2, backoff: 100, removeOnComplete: 50, ...kind });
    console.log("added", number);
    await sleep(2);
}
while (drains && (await queue.getJobCountByTypes("waiting", "prioritized", "delayed", "active")) > 0) await sleep(20);
await worker.close();
await queue.close();
process.exit(0);
