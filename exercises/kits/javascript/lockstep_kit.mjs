// A kit for nodes that speak Maelstrom's protocol: messages, timers, random numbers and stable storage.
//
// Under `lockstep sim --bin` the laboratory provides all of them, so the program runs in virtual time and a seed repeats
// its run. Anywhere else it runs in real time, and its storage is only memory.
import { createInterface } from "node:readline";

const virtual = "LOCKSTEP_KIT" in process.env;

// Define on_start(), on_timer(name), and on_TYPE(sender, body) for each type of message. None of them may be async.
export class Node {
  id; // such as "n1"
  nodes; // all of them
  #now = 0;
  #seed = Math.floor(Math.random() * 2 ** 31);
  #stored = new Map();
  #timers = new Map();
  #output = "";

  send(dest, body) {
    this.#emit({ src: this.id, dest, body });
  }

  reply(dest, request, body) {
    this.send(dest, { ...body, in_reply_to: request.msg_id });
  }

  // on_timer is called once, after that time. Setting a timer again moves it.
  setTimer(name, milliseconds) {
    clearTimeout(this.#timers.get(name));
    if (virtual) this.#emit(["timer", name, milliseconds]);
    else if (milliseconds !== null) this.#timers.set(name, setTimeout(() => this.#step({ timer: name }), milliseconds));
  }

  cancelTimer(name) {
    this.setTimer(name, null);
  }

  // In milliseconds.
  now() {
    return this.#now;
  }

  // From 0 to count - 1.
  random(count) {
    this.#seed = (Math.imul(this.#seed, 1664525) + 1013904223) >>> 0;
    return Math.floor((this.#seed / 2 ** 32) * count);
  }

  // Keeps a copy that survives a crash. It goes through JSON, which holds no Map or Set. Null deletes.
  store(key, value) {
    this.#stored.set(key, JSON.stringify(value));
    this.#emit(["store", key, value]);
  }

  load(key, otherwise = null) {
    return JSON.parse(this.#stored.get(key) ?? "null") ?? otherwise;
  }

  // A remark for traces and pictures.
  note(text) {
    this.#emit(["note", text]);
  }

  // The node starts, or restarts after a crash.
  on_start() {}

  // Gets the messages whose type has no method.
  on_message(sender, body) {
    throw new Error(`the node has no method on_${body.type}, for a message of ${sender}`);
  }

  // Handles messages until the input ends. What the node prints with console.log goes to its log.
  run() {
    console.log = console.error;
    if (virtual) process.stdout.write('["kit"]\n');
    createInterface({ input: process.stdin })
      .on("line", (line) => this.#step(JSON.parse(line)))
      .on("close", () => process.exit());
  }

  #emit(line) {
    if (virtual || !Array.isArray(line)) this.#output += JSON.stringify(line) + "\n";
  }

  #step({ now, timer, seed, stored, src, body }) {
    this.#now = now ?? Math.floor(performance.now());
    if (body === undefined) {
      this.on_timer(timer);
    } else if (body.type === "init") {
      [this.id, this.nodes, this.#seed] = [body.node_id, body.node_ids, seed ?? this.#seed];
      for (const [key, value] of Object.entries(stored ?? {})) this.#stored.set(key, JSON.stringify(value));
      this.reply(src, body, { type: "init_ok" });
      this.on_start();
    } else {
      (this[`on_${body.type}`] ?? this.on_message).call(this, src, body);
    }
    this.#emit(["done"]);
    process.stdout.write(this.#output);
    this.#output = "";
  }
}
