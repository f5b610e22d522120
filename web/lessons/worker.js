// The worker that runs one lesson in the module (lab/browser/main.c). cmake/browser_pack.sh puts it behind Emscripten's
// script, which defines `instantiate`.
//
// It is sent {module, files, scenario, seed, rules}, where `files` has a text for each name. It answers with either
// {verdict, sentence, expectations, printed, picture, traces: [{heading, page}], memory} or {failure, printed, memory}.
// With the words of a `command` in place of the scenario, the answer is {status, printed, memory}.
const MEMORY_MAX = 512 << 20; // of a lesson together with the command that it runs
const MEMORY_FIRST = 32 << 20; // as INITIAL_MEMORY in cmake/browser.cmake
const PAGE_BYTES = 64 << 10;

class Lack extends Error {}
const MORE_MEMORY = "more memory than a page may take";

const textOf = (bytes) => new TextDecoder().decode(bytes ?? new Uint8Array());

// Runs an instance as a process would run. Returns its status, or the exception that ended it, and a reader of its files.
function execute(module, words, files, input, memoryMax) {
  const memory = new WebAssembly.Memory({ initial: MEMORY_FIRST / PAGE_BYTES, maximum: memoryMax / PAGE_BYTES });
  const ended = { status: null, exception: null, memory: 0 };
  const host = {
    memoryMax,
    lacks(what) {
      throw new Lack(what);
    },
    spawn(command, bytes, plots) {
      const own = memory.buffer.byteLength;
      if (memoryMax - own < MEMORY_FIRST) throw new Lack(MORE_MEMORY);
      const child = execute(module, plots ? [...command, "--plot", "/results/plot.svg"] : command, {}, bytes, memoryMax - own);
      ended.memory = Math.max(ended.memory, own + child.memory);
      if (child.exception !== null) throw child.exception;
      return { status: child.status, output: child.read("printed"), plot: child.read("plot.svg") };
    },
  };
  const program = {
    host,
    thisProgram: "lockstep",
    wasmMemory: memory,
    noFSInit: true,
    instantiateWasm(imports, receive) {
      const instance = new WebAssembly.Instance(module, imports);
      receive(instance, module);
      return instance.exports;
    },
    onExit(status) {
      ended.status = status;
    },
    quit(status, reason) {
      if (ended.status === null) ended.exception ??= reason;
      throw reason;
    },
    printErr() {},
  };
  instantiate(program);
  program.ready.catch(() => {}); // an abort rejects it, and is reported below
  const { FS } = program;
  FS.mkdir("/results");
  FS.mkdir("/lesson");
  FS.chdir("/lesson");
  for (const [name, text] of Object.entries(files)) FS.writeFile(name, text);
  FS.writeFile("/input", input);
  FS.open("/input", "r"); // the descriptors 0, 1 and 2
  FS.open("/results/printed", "a");
  FS.open("/results/printed", "a");
  try {
    program.callMain(words);
  } catch (exception) {
    if (ended.status === null) ended.exception ??= exception;
  }
  ended.memory = Math.max(ended.memory, memory.buffer.byteLength);
  ended.read = (name) => (FS.analyzePath("/results/" + name).exists ? FS.readFile("/results/" + name) : null);
  return ended;
}

function explain(exception) {
  if (exception instanceof Lack)
    return `This does not run in a browser, because it needs ${exception.message}. The program lockstep runs it.`;
  return `The laboratory has stopped: ${exception?.message ?? exception}`;
}

function runJob({ module, files, command, scenario, seed, rules }) {
  const ended = execute(module, command ?? ["lesson", scenario, seed, ...rules], files, "", MEMORY_MAX);
  const always = { printed: textOf(ended.read("printed")), memory: ended.memory };
  if (ended.exception !== null) return { ...always, failure: explain(ended.exception) };
  if (command !== undefined) return { ...always, status: ended.status };
  if (ended.status !== 0) return { ...always, failure: always.printed.trimEnd().split("\n").pop() };
  const { headings, ...report } = JSON.parse(textOf(ended.read("report.json")));
  if (/region has room|no memory for/.test(report.sentence)) return { ...always, failure: explain(new Lack(MORE_MEMORY)) };
  const traces = headings.map((heading, i) => ({ heading, page: textOf(ended.read(`trace-${i + 1}.html`)) }));
  return { ...always, ...report, picture: textOf(ended.read("picture.svg")), traces };
}

self.onmessage = ({ data }) => {
  try {
    self.postMessage(runJob(data));
  } catch (exception) {
    self.postMessage({ failure: explain(exception), printed: "", memory: 0 });
  }
};
