// The module against the native program, which is built by another compiler and has wider pointers. The module is run by
// the very worker that pages start, and must stay within its memory (worker_host.mjs).
//
//   - Every lesson prints the same, and has the same verdict, picture and traces.
//   - So does every exercise, unsolved and solved, as far as `lockstep run` shows them.
//   - So does a seed of the term project, with all its situations.
//   - Random runs of every protocol have the same hash of all events.
//
// usage: node --expose-gc module_test.mjs LABORATORY_JS SITE
// SITE is what the native program, LOCKSTEP_PROGRAM, has written of all lessons.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, readdirSync, writeFileSync } from "node:fs";
import { loadWorker } from "./worker_host.mjs";

const [script, site] = process.argv.slice(2);
const source = process.env.LOCKSTEP_SOURCE;
const ask = loadWorker(script);
const read = (path) => readFileSync(path, "utf8");
const native = (words, cwd) => spawnSync(process.env.LOCKSTEP_PROGRAM, words, { encoding: "utf8", cwd });
const stemsIn = (folder, ending) =>
  readdirSync(folder).filter((name) => name.endsWith(ending)).map((name) => name.slice(0, -ending.length));

let [checked, failed, largest] = [0, 0, 0];
const absent = [];

// `compare` gets the module's answer to the job.
function check(name, job, compare) {
  try {
    const answer = ask(job);
    largest = Math.max(largest, answer.memory);
    compare(answer);
  } catch (error) {
    console.log(`${name}: ${error.message}`);
    failed++;
  }
  if (++checked % 8 === 0) gc(); // the memories of ended instances
}

function same(what, ours, theirs) {
  if (ours === theirs) return;
  let at = 0;
  while (ours[at] === theirs[at]) at++;
  const excerpt = (text) => JSON.stringify(text.slice(Math.max(0, at - 80), at + 120));
  throw new Error(`${what} differs\n  module: ${excerpt(ours)}\n  native: ${excerpt(theirs)}`);
}

// ---- lessons ----

const entities = { lt: "<", gt: ">", amp: "&", quot: '"', "#39": "'" };
const printedOn = (page) =>
  /What it prints<\/summary><pre>(.*?)<\/pre>/s.exec(page)[1].replace(/&(#?\w+);/g, (_, name) => entities[name]);

// A lesson may refuse to run only for a reason that its own text shows.
const isExcused = (text, failure) =>
  (/fronts *= *"[^"]*dns/.test(text) && /needs the port for DNS/.test(failure)) ||
  (/"(EVAL|FCALL|SCRIPT LOAD)/.test(text) && /needs the scripts of EVAL/.test(failure));

const lessons = stemsIn(`${source}/scenarios`, ".lua");
for (const name of lessons) {
  const text = read(`${source}/scenarios/${name}.lua`);
  check(name, { files: { [name + ".lua"]: text }, scenario: name + ".lua" }, (ours) => {
    if (isExcused(text, ours.failure)) return absent.push(name);
    assert.equal(ours.failure, undefined);
    const page = read(`${site}/lessons/${name}.html`);
    same("what it prints", ours.printed, printedOn(page));
    assert.equal(ours.verdict === 0, !page.includes("This lesson does not hold"), "the verdict differs");
    same("the picture", ours.picture, read(`${site}/lessons/${name}.svg`));
    ours.traces.forEach(({ page }, i) => same(`trace ${i + 1}`, page, read(`${site}/traces/${name}-${i + 1}.html`)));
    assert.ok(!existsSync(`${site}/traces/${name}-${ours.traces.length + 1}.html`), "a trace is missing");
  });
}

// ---- exercises ----

const exercises = stemsIn(`${site}/exercises`, ".html").filter((name) => existsSync(`${source}/exercises/${name}.lua`));
for (const name of exercises) {
  for (const [folder, verdict] of [["exercises", 1], ["tests/exercises", 0]]) {
    const files = {
      [`${name}.lua`]: read(`${source}/exercises/${name}.lua`),
      [`${name}.protocol.lua`]: read(`${source}/${folder}/${name}.protocol.lua`),
    };
    const work = `${site}/work-${name}-${verdict}`;
    mkdirSync(work);
    for (const [file, text] of Object.entries(files)) writeFileSync(`${work}/${file}`, text);
    const theirs = native(["run", `./${name}.lua`, "--diagram", "picture.svg"], work);
    check(`${folder}/${name}`, { files, scenario: `${name}.lua` }, (ours) => {
      assert.deepEqual([ours.failure, ours.verdict, theirs.status], [undefined, verdict, verdict]);
      same("what it prints", ours.printed, theirs.stdout);
      same("the picture", ours.picture, read(`${work}/picture.svg`));
    });
  }
}

// ---- random runs ----

const protocols = [...native(["protocols"]).stdout.matchAll(/^([a-z][a-z0-9-]*) {2}/gm)].map((match) => match[1]);
const hashesIn = (text) => text.match(/^seed \d+: hash .*$/gm)?.join("\n") ?? "";
for (const protocol of protocols) {
  const command = ["sim", protocol, "--seeds", "1..3", "--time", "5s", "--hash"];
  check(command.join(" "), { command }, (ours) => {
    assert.notEqual(hashesIn(ours.printed), "", ours.failure ?? ours.printed);
    same("a hash", hashesIn(ours.printed), hashesIn(native(command).stdout));
  });
}

// Strings and tables in messages, and storage that is written in changes.
for (const name of ["raft.lua", "changes.lua"]) {
  const command = ["sim", name, "--nodes", "3", "--seeds", "7..8", "--time", "5s", "--hash"];
  check(command.join(" "), { files: { [name]: read(`${source}/tests/own/${name}`) }, command }, (ours) => {
    assert.notEqual(hashesIn(ours.printed), "", ours.failure ?? ours.printed);
    same("a hash", hashesIn(ours.printed), hashesIn(native(command, `${source}/tests/own`).stdout));
  });
}

// ---- the term project ----

for (const [folder, status] of [["exercises", 1], ["tests/exercises", 0]]) {
  const files = {
    "raft.lua": read(`${source}/${folder}/raft/raft.lua`),
    "/exercises/raft/situations.lua": read(`${source}/exercises/raft/situations.lua`),
  };
  const command = ["sim", "--bin", "raft.lua", "--workload", "raft", "--seed", "7"];
  const theirs = native([...command, "--diagram", `${site}/project.svg`], `${source}/${folder}/raft`);
  check(`${folder}/raft`, { files, command, drawn: true }, (ours) => {
    assert.deepEqual([ours.failure, ours.status, theirs.status], [undefined, status, status]);
    same("what it prints", ours.printed, theirs.stdout.replace(/\S*(?=\/exercises\/raft\/situations)/g, ""));
    same("the picture", ours.picture, read(`${site}/project.svg`));
  });
}

// ---- the bound of memory ----

const tooMany = { "large.lua": 'group { protocol = "virtual-synchrony", nodes = 32 }\nwait "1s"\n' };
check("a group that is too large", { files: tooMany, scenario: "large.lua" }, (ours) =>
  assert.match(ours.failure, /needs more memory/));

console.log(`${lessons.length} lessons, ${exercises.length} exercises and ${protocols.length} protocols: ${failed} differ, ` +
  `and the largest has taken ${largest >> 20} MiB. These need the program: ${absent.join(" ")}`);
assert.ok(lessons.length > 300 && exercises.length >= 5 && protocols.length > 50 && absent.length <= 5);
process.exitCode = failed === 0 ? 0 : 1;
