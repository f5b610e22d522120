// Runs the worker of laboratory.js in this process. `ask` takes what a page would send, and returns the answer.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { runInThisContext } from "node:vm";
import { gunzipSync } from "node:zlib";

const MEMORY_MAX = 512 << 20;

export function loadWorker(script) {
  runInThisContext(readFileSync(script, "utf8"));
  const module = new WebAssembly.Module(gunzipSync(Buffer.from(lockstepLaboratory.binary, "base64")));
  let answer;
  globalThis.self = { location: { href: "blob:" }, postMessage: (message) => (answer = message) };
  lockstepLaboratory.worker();
  return function ask(job) {
    self.onmessage({ data: { module, files: {}, seed: "", rules: [], ...job } });
    assert.ok(answer.memory > 0 && answer.memory <= MEMORY_MAX, `it has taken ${answer.memory} bytes`);
    return answer;
  };
}
