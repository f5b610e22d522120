
// ---- what a run has given ----
//
// Its text goes only into text nodes. A picture is shown as an image, and a trace in a frame whose policy allows no
// script of its own.

let pictureAddress = null;

const tooLarge = (what) =>
  make("p", { className: "absent" }, `The ${what} is too large for a page. Shorten the run, or print less.`);

function makePicture(svg, name) {
  if (svg === null) return tooLarge("picture (over 2 MiB)");
  URL.revokeObjectURL(pictureAddress);
  pictureAddress = URL.createObjectURL(new Blob([svg], { type: "image/svg+xml" }));
  return make("figure", {}, make("div", {}, make("img", { src: pictureAddress, alt: "The picture of this run" })),
    make("figcaption", {}, "For a slide: ", make("a", { href: pictureAddress, download: name }, name)));
}

function makeTrace({ heading, page }) {
  if (page === null) return tooLarge("trace (over 32 MiB)");
  const box = make("details", { className: "trace" }, make("summary", {}, `Step through it: ${heading || "the run"}`));
  box.addEventListener("toggle", () => {
    const frame = make("iframe", { src: new URL("traces/frame.html", site), title: "The trace" });
    frame.addEventListener("load", () => frame.contentWindow.postMessage(page, "*"), { once: true });
    box.append(frame);
  }, { once: true });
  return box;
}

// The command that repeats the first random run that has failed, from what `lockstep sim` has printed.
const replayIn = (printed) => /^(?: {2}replay:|seed \d+ is wrong\..*\n ) lockstep (.*)$/m.exec(printed)?.[1];

// A protocol's violation is a line "seed N: ...". A program's is "wrong: ...", with indented details.
function verdictOfSimulation({ status, printed }, replayed) {
  if (status === 0) return ["agrees", replayed ? "This one run breaks no property." : "No run has broken a property."];
  const violation = /^seed \d+: .*/m.exec(printed)?.[0];
  const [, wrong, details] = /^wrong: (.*)((?:\n {2}.*)*)/m.exec(printed) ?? [];
  const seed = /^seed \d+(?= is wrong)/m.exec(printed)?.[0];
  if (wrong !== undefined) return ["disagrees", `Wrong${seed ? ` with ${seed}` : ""}: ${wrong}`, details];
  if (violation !== undefined) return ["disagrees", `A random run has found a mistake, with ${violation}`];
  return ["error", `Error: ${/^(?:lockstep sim|undecided): (.*)/m.exec(printed)?.[1] ?? "what it printed says why."}`];
}

// Its kind, its sentence, and perhaps details that name more lines.
function verdictOf(answer, replayed) {
  const { failure, status, verdict, sentence, expectations } = answer;
  if (failure !== undefined) return ["failed", failure];
  if (status !== undefined) return verdictOfSimulation(answer, replayed);
  if (verdict === 0) return ["agrees", `Agrees: ${expectations === 1 ? "1 expectation holds" : `all ${expectations} expectations hold`}.`];
  return verdict === 1 ? ["disagrees", `Disagrees: ${sentence}`] : ["error", `Error: ${sentence}`];
}

// The places in the editors that a sentence names. An error in a protocol comes behind the line that has loaded it.
const placesIn = (sentence, editors) =>
  [...sentence.matchAll(/([\w.-]+\.lua):(\d+)/g)]
    .map(([, name, line]) => ({ editor: editors.find((each) => each.name === name), line: Number(line) }))
    .filter(({ editor }) => editor !== undefined);

function makeResults({ picture, traces, printed }, kind, pictureName) {
  const drawn = picture !== undefined && picture !== "" && kind !== "error";
  return [
    ...(drawn ? [makePicture(picture, pictureName), ...traces.map(makeTrace)] : []),
    ...(printed ? [make("details", { open: true }, make("summary", {}, "What it printed"), make("pre", {}, printed))] : []),
  ];
}
