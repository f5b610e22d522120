
// ---- the section that runs a lesson ----
//
// The page has a section #try with the files (lab/cli/lessons/site_runner.h), and this adds the editors and buttons.
// `data-scenario` names the script that Run runs, and `data-simulated` has the words of `lockstep sim` for random runs.
// The term project has stages in place of a script, and all its runs are drawn. After a run the section gets the event
// "ran", with the answer as its detail.
//
// The page's state is {files, rules, seed, options, replay, stage}. A result is shown only while the state is the one
// that has given it. A link may carry anybody's text. It goes only into fields, and runs only at the press of a button.
{
  const section = document.getElementById("try");
  const { scenario, simulated } = section.dataset;
  const wordsOf = (text) => text.split(" ").filter((word) => word !== "");
  const versions = new Versions();

  // ---- the controls ----

  const editors = [...section.querySelectorAll("[data-file]")].map((source) => makeEditor(source, upload));
  const makeRule = ({ dataset, textContent }) =>
    make("label", {}, make("input", { type: "checkbox", value: dataset.rule }), make("span", {}, make("code", {}, dataset.rule), " ", textContent));
  const rules = [...section.querySelectorAll("[data-rule]:not([data-other])")].map(makeRule);
  const otherRules = [...section.querySelectorAll("[data-other]")].map(makeRule);
  const others = make("details", { hidden: otherRules.length === 0 }, make("summary", {}, "Other rules of the protocol"), ...otherRules);
  const switches = [...rules, ...otherRules].map((each) => each.firstChild);
  const field = (id, properties) => make("input", { id, spellcheck: false, autocapitalize: "off", maxLength: 500, ...properties });
  const stages = [...section.querySelectorAll("[data-stage]")].map((each) => new Option(each.textContent, each.dataset.stage));
  const isProject = stages.length > 0;
  const fields = {
    ...(isProject && { stage: make("select", { id: "stage" }, ...stages) }),
    seed: field("seed", { inputMode: "numeric", placeholder: "the script's", maxLength: 20 }),
    options: field("options", { placeholder: "such as --nodes 5 --seeds 1..500" }),
    replay: field("replayed"),
  };
  const row = (hidden, ...children) => make("p", { className: "controls", hidden }, ...children);
  const label = (text, input) => make("label", {}, text, input);
  const starters = {
    start: button("start", simulated && scenario ? "Run the checks" : "Run", isProject ? runRandom : runScript),
    draw: button("draw", "Another seed", drawSeed),
    random: button("random", "Try random faults", runRandom),
    replay: button("replay", "Replay", replay),
  };
  const replayRow = row(true, starters.replay, label("One run", fields.replay));
  const stop = Object.assign(button("stop", "Stop", () => running?.abort()), { disabled: true });
  const note = make("p", { id: "note", role: "status" });
  const unkept = make("p", { id: "unkept", className: "wrong", role: "alert", hidden: true },
    "This browser does not keep your changes, because its storage is full or switched off. Download them, or delete versions.");
  const versionList = make("details", { id: "versions" });
  const verdict = make("p", { id: "verdict", role: "status" });
  const results = make("div", { id: "results" });

  // ---- the state ----

  const state = () => ({
    files: Object.fromEntries(editors.filter((e) => e.get() !== e.original).map((e) => [e.name, e.get()])),
    rules: switches.filter((box) => box.checked).map((box) => box.value),
    ...Object.fromEntries(Object.entries(fields).map(([name, { value }]) => [name, value.trim()])),
  });
  const stateText = () => JSON.stringify(state());
  const isChanged = ({ files, rules: off, seed } = state()) => Object.keys(files).length + off.length + seed.length > 0;

  let running = null; // the run under way, which can be aborted
  let result = null; // the latest: {of, kind, words}, where `of` is the text of its state
  let goBack = null; // undoes the latest replacement of the state, until the student changes something

  // Takes only what this page has, whatever the link or the storage holds.
  function apply(given) {
    const textOr = (value, usual) => (typeof value === "string" ? value : usual);
    for (const editor of editors) editor.set(textOr(given?.files?.[editor.name], editor.original));
    for (const box of switches) box.checked = Array.isArray(given?.rules) && given.rules.includes(box.value);
    others.open = rules.length === 0 || otherRules.some((each) => each.firstChild.checked);
    for (const [name, input] of Object.entries(fields)) input.value = textOr(given?.[name], "").slice(0, input.maxLength);
    if (isProject) fields.stage.value ||= stages[0].value;
    replayRow.hidden = !simulated || fields.replay.value === "";
  }

  // Folds what the page says of the unchanged lesson, while the editor stays where it is on the screen.
  function foldOriginal(folded) {
    const top = section.getBoundingClientRect().top;
    for (const part of document.querySelectorAll(".original"))
      if (part.firstChild.hidden === folded) part.open = part.firstChild.hidden = !folded;
    scrollBy(0, section.getBoundingClientRect().top - top);
  }

  function refresh() {
    const isCurrent = result?.of === stateText();
    if (!isCurrent) running?.abort();
    verdict.className = isCurrent ? result.kind : "";
    verdict.replaceChildren(...(isCurrent ? result.words : result ? ["This has changed since the last run."] : []));
    results.hidden = !isCurrent;
    foldOriginal(isChanged());
  }

  function showVersions() {
    listVersions(versionList, versions, editors, ({ files, id }) => replace({ files }, id, "This is the version that you chose."));
  }

  function keep() {
    const before = versions.id;
    unkept.hidden = versions.keep(state()) || !isChanged();
    if (location.hash.startsWith(LINK_MARK)) history.replaceState(null, "", location.href.split("#")[0]);
    if (versions.id !== before) showVersions();
  }

  function changed() {
    goBack = null;
    note.replaceChildren();
    keep();
    refresh();
  }

  // Shows another state, which is the version `id` or none yet. That from a link is kept only once it is changed.
  function replace(given, id, sentence, isBorrowed = false) {
    const before = { state: state(), id: versions.id };
    apply(given);
    versions.choose(id);
    if (!isBorrowed) keep();
    refresh();
    showVersions();
    goBack = () => replace(before.state, before.id, "This is what you had before.");
    note.replaceChildren(sentence, " ", button("back", "Go back", goBack));
  }

  function reset() {
    const kept = versions.id !== null && unkept.hidden ? " Your changes are among your other versions." : "";
    replace({}, null, "This is the original." + kept);
  }

  async function upload(editor, file) {
    try {
      const text = await textOfFile(file);
      replace({ ...state(), files: { ...state().files, [editor.name]: text } }, null, `This is your file ${file.name}.`);
    } catch (error) {
      note.replaceChildren(`The file ${file.name} was not taken, because ${error.message}.`);
    }
  }

  async function openLink() {
    if (!location.hash.startsWith(LINK_MARK)) return;
    try {
      replace(await fromLink(location.hash), null, "This is somebody's changed copy, from the link that you followed.", true);
    } catch {
      note.replaceChildren("The changes in this link cannot be read. Perhaps only a part of it was copied.");
    }
    section.scrollIntoView();
  }

  // The link is not put into the address, where it would outlive the next change.
  async function share() {
    const shared = stateText();
    const value = await toLink(state());
    if (shared !== stateText()) return;
    if (value === null) return note.replaceChildren(`A link holds ${LINK_BYTES_MAX >> 20} MiB, and this is more. Download the files instead.`);
    const link = make("input", { id: "link", readOnly: true, value, ariaLabel: "The link" });
    note.replaceChildren("This link opens the page as it is now: ", link);
    link.select();
  }

  // ---- running ----

  function show(answer, job) {
    const [kind, sentence, details = ""] = verdictOf(answer, job.isReplay);
    const places = placesIn(sentence + details, editors);
    const failed = kind === "disagrees" && job.command && !job.isReplay ? replayIn(answer.printed) : undefined;
    const offers = places.map(({ editor, line }) =>
      button("", editors.length > 1 ? `Show line ${line} of ${editor.name}` : `Show line ${line}`, () => editor.showLine(line)));
    if (failed !== undefined) offers.push(button("failed", job.drawn ? "Replay it" : "Replay and draw it", () => replayFailed(failed)));
    if (failed !== undefined && isProject) offers.push(button("shrink", "Make it short", () => replayFailed(`${failed} --shrink short.lua`)));
    Object.assign(result, { kind, words: [sentence, ...offers.flatMap((offer) => [" ", offer])] });
    results.replaceChildren(...makeResults(answer, kind, editors[0].name.replace(/\..*/, ".svg")));
    refresh();
    if (kind === "error") places.at(-1)?.editor.showLine(places.at(-1).line);
  }

  function setRunning(controller) {
    running = controller;
    for (const starter of Object.values(starters)) starter.disabled = running !== null;
    stop.disabled = running === null;
  }

  async function run(job) {
    if (running !== null) return;
    const progressed = (text) => {
      result.words = [`Running… ${text}`];
      refresh();
    };
    result = { of: stateText(), kind: "running" };
    results.replaceChildren();
    setRunning(new AbortController());
    progressed("");
    const files = Object.fromEntries(editors.map((editor) => [editor.path, editor.get()]));
    const answer = await runInWorker({ ...job, files }, running.signal, progressed);
    setRunning(null);
    show(answer, job);
    section.dispatchEvent(new CustomEvent("ran", { bubbles: true, detail: answer }));
  }

  function runScript() {
    const { seed, rules: off } = state();
    run({ scenario, seed, rules: off });
  }

  function drawSeed() {
    fields.seed.value = 1 + (crypto.getRandomValues(new Uint32Array(1))[0] % 999999);
    changed();
    runScript();
  }

  const simulation = () => ["sim", ...wordsOf(simulated), ...(isProject ? ["--stage", fields.stage.value] : [])];

  function runRandom() {
    run({ command: [...simulation(), ...wordsOf(fields.options.value)], drawn: isProject });
  }

  function replay() {
    run({ command: [...simulation(), ...wordsOf(fields.replay.value)], drawn: true, isReplay: true });
  }

  // The run's options stay in their field, so that it can be tried again after a repair, and be shared.
  function replayFailed(command) {
    fields.replay.value = wordsOf(command).slice(simulation().length).join(" ");
    replayRow.hidden = false;
    changed();
    replay();
  }

  // ---- the beginning ----

  function pressed(event) {
    const control = event.ctrlKey || event.metaKey;
    const inField = { seed: runScript, options: runRandom, replayed: replay }[event.target.id];
    if (event.key === "Enter" && (inField || control)) {
      (inField ?? starters.start.onclick)();
    } else if (event.key === "z" && control && goBack !== null) {
      event.preventDefault();
      goBack();
    }
  }

  section.querySelector(".absent").replaceWith(...editors.map((editor) => editor.box),
    make("fieldset", { hidden: switches.length === 0 }, make("legend", {}, "Switch off a rule, so that this happens"), ...rules, others),
    ...(isProject ? [row(false, starters.start, label("Stage", fields.stage), label("Options", fields.options))] : [
      row(false, starters.start, ...("seeded" in section.dataset ? [label("Seed", fields.seed), starters.draw] : [])),
      row(!simulated, starters.random, label("Options", fields.options)),
    ]),
    replayRow,
    row(false, stop, button("share", "Share", share), button("reset", "Reset", reset)),
    unkept, note, versionList, verdict, results);
  section.addEventListener("input", changed);
  addEventListener("keydown", pressed);
  addEventListener("hashchange", openLink);
  addEventListener("storage", showVersions);
  addEventListener("beforeunload", (event) => unkept.hidden || event.preventDefault());
  apply(versions.open());
  if (isChanged()) note.replaceChildren("These are your changes from earlier. Reset brings the original back.");
  refresh();
  showVersions();
  openLink();
}
