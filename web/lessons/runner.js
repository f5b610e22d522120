// Runs a lesson on its page (lab/cli/lessons/site_runner.h). The page has a section #try with the lesson's files, and
// this script adds the editors and the buttons. Each run gets a worker of its own (worker.js), so ending the worker
// stops the run and frees its memory. After a run the section gets the event "ran", with the answer as its detail.
//
// A link may carry anybody's text. It goes only into editors and text nodes, and runs only when Run is pressed. A
// picture is shown as an image, and a trace in a frame whose policy allows no script of its own.
"use strict";
{
  const LINK_BYTES_MAX = 1 << 20;
  const section = document.getElementById("try");
  const site = new URL(".", document.currentScript.src);

  const make = (tag, properties = {}, ...children) => {
    const element = Object.assign(document.createElement(tag), properties);
    element.append(...children);
    return element;
  };
  const button = (id, text, onclick) => make("button", { id, type: "button", onclick }, text);
  const wordsOf = (list) => (list ?? "").split(" ").filter((word) => word !== "");

  // ---- editors ----

  function makeEditor(source) {
    const name = source.dataset.file;
    source.hidden = true;
    const text = make("textarea", { spellcheck: false, wrap: "off", ariaLabel: name, value: source.textContent });
    text.setAttribute("autocapitalize", "off");
    text.setAttribute("autocorrect", "off");
    const numbers = make("div", { className: "numbers", ariaHidden: "true" });
    const box = make("details", { className: "editor", open: !("folded" in source.dataset) },
      make("summary", {}, name), make("div", {}, numbers, text));
    const original = text.value;

    const number = (marked) => {
      const count = text.value.split("\n").length;
      text.rows = Math.min(count + 1, 28);
      numbers.replaceChildren(make("div", {}, ...Array.from({ length: Math.min(count, 9999) }, (_, i) =>
        i + 1 === marked ? make("mark", {}, `${i + 1}\n`) : `${i + 1}\n`)));
      numbers.scrollTop = text.scrollTop;
    };
    const showLine = (line) => {
      const lines = text.value.split("\n");
      const from = lines.slice(0, line - 1).reduce((sum, each) => sum + each.length + 1, 0);
      box.open = true;
      text.focus();
      text.setSelectionRange(from, from + (lines[line - 1] ?? "").length);
      text.scrollTo(0, (line - 1) * parseFloat(getComputedStyle(text).lineHeight) - text.clientHeight / 2);
      number(line);
    };
    text.addEventListener("input", () => number());
    text.addEventListener("scroll", () => (numbers.scrollTop = text.scrollTop));
    const set = (value) => {
      text.value = value;
      number();
    };
    return { name, box, original, set, showLine, get: () => text.value };
  }

  // ---- links ----

  async function toLink(changes) {
    const packed = new Blob([JSON.stringify(changes)]).stream().pipeThrough(new CompressionStream("deflate"));
    const bytes = new Uint8Array(await new Response(packed).arrayBuffer());
    const code = btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""));
    return "#edit=" + code.replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
  }

  const bytesOf = (base64) => Uint8Array.from(atob(base64), (letter) => letter.charCodeAt(0));

  async function unpack(bytes, format, bytesMax) {
    const reader = new Blob([bytes]).stream().pipeThrough(new DecompressionStream(format)).getReader();
    const pieces = [];
    for (let size = 0, next; !(next = await reader.read()).done; pieces.push(next.value))
      if ((size += next.value.length) > bytesMax) throw new Error("it is too large");
    return new Blob(pieces);
  }

  async function fromLink(code) {
    const bytes = bytesOf(code.replaceAll("-", "+").replaceAll("_", "/"));
    return JSON.parse(await (await unpack(bytes, "deflate", LINK_BYTES_MAX)).text());
  }

  // ---- the laboratory ----

  let loading = null;

  async function load() {
    await new Promise((onload, failed) => {
      const onerror = () => failed(new Error("the file laboratory.js of this site is missing"));
      document.head.append(make("script", { src: new URL("laboratory.js", site), onload, onerror }));
    });
    const { worker, binary } = lockstepLaboratory;
    const module = await WebAssembly.compile(await (await unpack(bytesOf(binary), "gzip", Infinity)).arrayBuffer());
    return { module, script: URL.createObjectURL(new Blob([`(${worker})()`], { type: "text/javascript" })) };
  }

  // The worker's answer, or one with a `failure`. Aborting the signal ends the run.
  async function runInWorker(job, signal) {
    let worker;
    const stopped = new Promise((resolve) => (signal.onabort = () => resolve({ failure: "The run was stopped." })));
    const answered = async () => {
      const { module, script } = await (loading ??= load());
      if (signal.aborted) return stopped;
      worker = new Worker(script);
      worker.postMessage({ ...job, module });
      return new Promise((resolve, reject) => {
        worker.onmessage = ({ data }) => resolve(data);
        worker.onerror = worker.onmessageerror = (event) => reject(new Error(event.message ?? "its worker failed"));
      });
    };
    try {
      return await Promise.race([stopped, answered()]);
    } catch (error) {
      loading = null;
      return { failure: `The laboratory cannot run in this browser: ${error.message}.` };
    } finally {
      worker?.terminate();
    }
  }

  // ---- results ----

  let pictureAddress = null;

  function makePicture(svg, name) {
    URL.revokeObjectURL(pictureAddress);
    pictureAddress = URL.createObjectURL(new Blob([svg], { type: "image/svg+xml" }));
    return make("figure", {}, make("img", { src: pictureAddress, alt: "The picture of this run" }),
      make("figcaption", {}, "For a slide: ", make("a", { href: pictureAddress, download: name }, name)));
  }

  function makeTrace({ heading, page }) {
    const box = make("details", { className: "trace" }, make("summary", {}, `Step through it: ${heading || "the run"}`));
    box.addEventListener("toggle", () => {
      const frame = make("iframe", { src: new URL("traces/frame.html", site), title: "The trace" });
      frame.addEventListener("load", () => frame.contentWindow.postMessage(page, "*"), { once: true });
      box.append(frame);
    }, { once: true });
    return box;
  }

  function verdictOf({ failure, status, verdict, sentence, expectations }) {
    if (failure !== undefined) return ["failed", failure];
    if (status === 0) return ["agrees", "No random run has broken a property."];
    if (status !== undefined) return ["disagrees", "The random runs have found a mistake. What they printed says which."];
    if (verdict === 0) return ["agrees", `Agrees: ${expectations === 1 ? "1 expectation holds" : `all ${expectations} expectations hold`}.`];
    return verdict === 1 ? ["disagrees", `Disagrees: ${sentence}`] : ["error", `Error: ${sentence}`];
  }

  // ---- the section ----

  function setUp() {
    const { scenario, protocol } = section.dataset;
    const editors = [...section.querySelectorAll("[data-file]")].map(makeEditor);
    const makeRule = (value) => make("label", {}, make("input", { type: "checkbox", value }), value);
    const rules = wordsOf(section.dataset.rules).map(makeRule);
    const otherRules = wordsOf(section.dataset.otherRules).map(makeRule);
    const others = make("details", { hidden: otherRules.length === 0 },
      make("summary", {}, "Other rules of the protocol"), ...otherRules);
    const switches = [...rules, ...otherRules].map((label) => label.firstChild);
    const seed = make("input", { id: "seed", inputMode: "numeric", placeholder: "the script's", size: 11, maxLength: 20 });
    const note = make("p", { id: "note", role: "status" });
    const verdict = make("p", { id: "verdict", role: "status" });
    const results = make("div", { id: "results" });
    let running = null;

    const changes = () => ({
      files: Object.fromEntries(editors.filter((e) => e.get() !== e.original).map((e) => [e.name, e.get()])),
      rules: switches.filter((box) => box.checked).map((box) => box.value),
      seed: seed.value.trim(),
    });

    // Takes only what this page has, whatever the link or the storage holds.
    const apply = (given, sentence) => {
      const textOr = (value, usual) => (typeof value === "string" ? value : usual);
      for (const editor of editors) editor.set(textOr(given?.files?.[editor.name], editor.original));
      for (const box of switches) box.checked = Array.isArray(given?.rules) && given.rules.includes(box.value);
      others.open = rules.length === 0 || otherRules.some((label) => label.firstChild.checked);
      seed.value = textOr(given?.seed, "").slice(0, 20);
      note.textContent = sentence;
      verdict.replaceChildren();
      results.replaceChildren();
    };

    // The student's own changes outlast a reload. Those from a link never replace them.
    let borrowed = false;
    const stored = (act) => {
      try {
        return act("lockstep " + location.pathname);
      } catch {
        return null; // the browser allows no storage
      }
    };
    const keep = () => borrowed || stored((key) => localStorage.setItem(key, JSON.stringify(changes())));
    const dropLink = () => location.hash.startsWith("#edit=") && history.replaceState(null, "", location.href.split("#")[0]);
    const restore = () => {
      borrowed = false;
      apply(stored((key) => JSON.parse(localStorage.getItem(key))), "");
      const { files, rules: off, seed: chosen } = changes();
      if (Object.keys(files).length + off.length + chosen.length > 0)
        note.textContent = "These are your changes from earlier. Reset brings the original back.";
    };

    async function openLink() {
      if (!location.hash.startsWith("#edit=")) return;
      running?.abort();
      try {
        apply(await fromLink(location.hash.slice("#edit=".length)),
          "This is somebody's changed copy, from the link that you followed. Reset closes it.");
        borrowed = true;
      } catch {
        note.textContent = "The changes in this link cannot be read. Perhaps only a part of it was copied.";
      }
      section.scrollIntoView();
    }

    function show(answer) {
      const [kind, sentence] = verdictOf(answer);
      verdict.className = kind;
      verdict.replaceChildren(sentence);
      // An error in a protocol comes behind the line of the scenario that has loaded it.
      const told = answer.sentence ?? (answer.status ? answer.printed : "");
      const [, name, line] = [...told.matchAll(/([\w.-]+\.lua):(\d+)/g)].pop() ?? [];
      const editor = editors.find((each) => each.name === name);
      if (editor !== undefined) {
        verdict.append(" ", button("line", `Show line ${line}`, () => editor.showLine(Number(line))));
        if (kind === "error") editor.showLine(Number(line));
      }
      if (answer.picture && kind !== "error")
        results.append(makePicture(answer.picture, scenario.replace(/\.lua$/, ".svg")), ...answer.traces.map(makeTrace));
      if (answer.printed)
        results.append(make("details", { open: true }, make("summary", {}, "What it printed"), make("pre", {}, answer.printed)));
    }

    async function run(command) {
      if (running !== null) return;
      running = new AbortController();
      [start.disabled, random.disabled, stop.disabled] = [true, true, false];
      verdict.className = "running";
      verdict.replaceChildren("Running…");
      results.replaceChildren();
      const files = Object.fromEntries(editors.map((editor) => [editor.name, editor.get()]));
      const answer = await runInWorker({ ...changes(), files, scenario, command }, running.signal);
      running = null;
      [start.disabled, random.disabled, stop.disabled] = [false, false, true];
      show(answer);
      section.dispatchEvent(new CustomEvent("ran", { bubbles: true, detail: answer }));
    }

    async function share() {
      history.replaceState(null, "", await toLink(changes()));
      const link = make("input", { id: "link", readOnly: true, value: location.href, ariaLabel: "The link" });
      note.replaceChildren("This link opens the page with your changes: ", link);
      link.select();
    }

    function reset() {
      running?.abort();
      dropLink();
      if (!borrowed) stored((key) => localStorage.removeItem(key));
      restore();
    }

    function drawSeed() {
      seed.value = 1 + (crypto.getRandomValues(new Uint32Array(1))[0] % 999999);
      keep();
      run();
    }

    const start = button("start", protocol ? "Run the checks" : "Run", () => run());
    const random = button("random", "Try random faults", () => run(["sim", protocol]));
    const stop = Object.assign(button("stop", "Stop", () => running?.abort()), { disabled: true });
    section.querySelector(".absent").replaceWith(...editors.map((editor) => editor.box),
      make("fieldset", { hidden: switches.length === 0 }, make("legend", {}, "Switch off a rule"), ...rules, others),
      make("p", { className: "controls" }, start, ...(protocol ? [random] : []), stop,
        make("span", { hidden: !("seeded" in section.dataset) },
          make("label", {}, "Seed ", seed), " ", button("draw", "Another seed", drawSeed)),
        button("share", "Share", share), button("reset", "Reset", reset)),
      note, verdict, results);
    section.addEventListener("input", () => {
      if (!borrowed) {
        dropLink(); // it no longer has these changes
        note.replaceChildren();
      }
      keep();
    });
    section.addEventListener("keydown", (event) => event.key === "Enter" && (event.ctrlKey || event.metaKey) && run());
    addEventListener("hashchange", openLink);
    restore();
    openLink();
  }

  if (section !== null) setUp();
}
