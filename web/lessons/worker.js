// The worker that runs one lesson in the module (lab/browser/main.c). cmake/browser_pack.sh puts it behind Emscripten's
// script, which defines `instantiate`.
//
// It is sent {module, files, scenario, seed, rules}, where `files` has a text for each path. It answers with either
// {verdict, sentence, expectations, printed, picture, traces: [{heading, page}], memory} or {failure, printed, memory}.
// With the words of a `command` in place of the scenario, the answer is {status, printed, memory}, and with `drawn` it
// also has the picture and the trace. Until then it may send {progress}. A picture or a page is null if it is too large.
const MEMORY_MAX = 512 << 20; // of a lesson together with the command that it runs
const MEMORY_FIRST = 32 << 20; // as INITIAL_MEMORY in cmake/browser.cmake
const PAGE_BYTES = 64 << 10;
// A page that had to lay out more than this would freeze.
const [PRINTED_MAX, PICTURE_MAX, TRACE_MAX] = [128 << 10, 2 << 20, 32 << 20];

class Lack extends Error {}
const MORE_MEMORY = "more memory than a page may take";

const textOf = (bytes) => new TextDecoder().decode(bytes ?? new Uint8Array());

// Takes what a run prints, and keeps its beginning and its end.
class Terminal {
  #head = "";
  #tail = "";
  #leftOut = 0;
  #line = ""; // of the standard error, which a carriage return erases
  #decoders = { 1: new TextDecoder(), 2: new TextDecoder() };

  write(descriptor, bytes) {
    let text = this.#decoders[descriptor].decode(bytes, { stream: true });
    if (descriptor === 2) {
      const lines = (this.#line + text).replaceAll("\x1b[K", "").split("\n").map((line) => line.split("\r").pop());
      this.#line = lines.pop();
      const isProgress = (line) => /^\d+ of \d+ (runs|seeds)|^shrinking: /.test(line);
      const progress = [this.#line, ...lines].find(isProgress);
      if (progress !== undefined) self.postMessage({ progress: progress.trim() });
      text = lines.filter((line) => !isProgress(line)).map((line) => line + "\n").join("");
    }
    const room = PRINTED_MAX / 2 - this.#head.length;
    this.#head += text.slice(0, room);
    this.#tail += text.slice(room);
    if (this.#tail.length > PRINTED_MAX) this.#trim();
  }

  #trim() {
    this.#leftOut += Math.max(0, this.#tail.length - PRINTED_MAX / 2);
    this.#tail = this.#tail.slice(-PRINTED_MAX / 2);
  }

  text() {
    this.#trim();
    const gap = `\n… ${this.#leftOut} characters are left out here, because a page shows ${PRINTED_MAX >> 10} KiB …\n`;
    return this.#head + (this.#leftOut > 0 ? gap : "") + this.#tail + this.#line;
  }
}

// Runs an instance as a process would run. Returns its status, or the exception that ended it, and a reader of its files.
// Without a terminal it prints to the file "printed".
function execute(module, words, files, input, memoryMax, terminal) {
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
  for (const [path, text] of Object.entries(files)) {
    if (path[0] === "/") FS.mkdirTree(path.slice(0, path.lastIndexOf("/")));
    FS.writeFile(path, text);
  }
  FS.writeFile("/input", input);
  FS.open("/input", "r"); // the descriptors 0, 1 and 2
  for (const descriptor of [1, 2]) {
    const stream = FS.open("/results/printed", "a");
    if (terminal === undefined) continue;
    const write = (_, heap, from, size) => (terminal.write(descriptor, heap.slice(from, from + size)), size);
    stream.stream_ops = { ...stream.stream_ops, write };
    if (descriptor === 2) stream.tty = {}; // so that a campaign shows its progress
  }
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

function runJob({ module, files, command, drawn, scenario, seed, rules }) {
  const terminal = new Terminal();
  const pictures = drawn ? ["--diagram", "/results/picture.svg", "--html", "/results/trace-1.html"] : [];
  const words = command === undefined ? ["lesson", scenario, seed, ...rules] : [...command, ...pictures];
  const ended = execute(module, words, files, "", MEMORY_MAX, terminal);
  const always = { printed: terminal.text(), memory: ended.memory };
  const read = (name, bytesMax) => {
    const bytes = ended.read(name);
    return bytes?.length > bytesMax ? null : textOf(bytes);
  };
  const drawings = (headings) => ({
    picture: read("picture.svg", PICTURE_MAX),
    traces: headings.map((heading, i) => ({ heading, page: read(`trace-${i + 1}.html`, TRACE_MAX) })),
  });
  if (ended.exception !== null) return { ...always, failure: explain(ended.exception) };
  if (command !== undefined) return { ...always, status: ended.status, ...(drawn && drawings([""])) };
  if (ended.status !== 0) return { ...always, failure: always.printed.trimEnd().split("\n").pop() };
  const { headings, ...report } = JSON.parse(read("report.json", Infinity));
  if (/region has room|no memory for/.test(report.sentence)) return { ...always, failure: explain(new Lack(MORE_MEMORY)) };
  return { ...always, ...report, ...drawings(headings) };
}

self.onmessage = ({ data }) => {
  try {
    self.postMessage(runJob(data));
  } catch (exception) {
    self.postMessage({ failure: explain(exception), printed: "", memory: 0 });
  }
};
