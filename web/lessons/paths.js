
// A guided path (lab/cli/lessons/paths_page.c). The address names the step. The browser keeps the predictions, each
// under its question, so they outlast a visit to a lesson and are dropped if the question changes.
if (document.querySelector(".step") !== null) {
  const steps = [...document.querySelectorAll(".step")];
  const links = [...document.querySelectorAll(".steps a")];
  const again = document.querySelector(".score button");
  const key = "lockstep path " + location.pathname;
  const question = (step) => step.querySelector("legend").textContent;
  const labelOf = (step, selector) => step.querySelector(selector)?.closest("label");

  // A browser may refuse to store anything. The predictions then last as long as the page.
  let predictions = new Map();
  try {
    predictions = new Map(JSON.parse(localStorage.getItem(key)));
  } catch {}
  const store = () => {
    try {
      localStorage.setItem(key, JSON.stringify([...predictions]));
    } catch {}
  };

  // Shows the step as its prediction has it. Returns "hit", "miss", or "" if there is none yet.
  const mark = (step) => {
    const labels = [...step.querySelectorAll("label")];
    const chosen = labels.find((label) => label.textContent === predictions.get(question(step)));
    const right = labelOf(step, "[data-right]");
    const result = chosen === undefined ? "" : chosen === right ? "hit" : "miss";
    for (const label of labels) label.className = chosen && label === right ? "hit" : label === chosen ? "miss" : "";
    if (chosen) chosen.control.checked = true;
    step.querySelector("fieldset").disabled = step.querySelector("button").hidden = result !== "";
    step.querySelector(".outcome").hidden = result === "";
    step.querySelector(".verdict").className = "verdict " + result;
    step.querySelector(".verdict").textContent = result === "hit" ? "Right." : "Wrong.";
    return result;
  };

  const show = () => {
    const results = steps.map(mark);
    const named = Number(location.hash.slice(1)) - 1;
    const current = steps[named] ? named : Math.max(results.indexOf(""), 0);
    history.replaceState(null, "", "#" + (current + 1));
    steps.forEach((step, i) => {
      step.hidden = i !== current;
      links[i].className = results[i];
      links[i].title = { hit: "right", miss: "wrong", "": "not answered" }[results[i]];
      if (i === current) links[i].setAttribute("aria-current", "step");
      else links[i].removeAttribute("aria-current");
    });
    const made = results.filter((result) => result !== "").length;
    const hits = results.filter((result) => result === "hit").length;
    document.querySelector(".score output").value =
      made === 0 ? "Predict each outcome before you see it." : `Right so far: ${hits} of ${made}.`;
    again.hidden = made === 0;
  };

  for (const step of steps)
    step.addEventListener("submit", (event) => {
      event.preventDefault();
      predictions.set(question(step), labelOf(step, ":checked").textContent);
      store();
      show();
      step.querySelector(".outcome").focus({ preventScroll: true });
      step.querySelector(".onward").scrollIntoView({ block: "nearest" });
    });
  again.addEventListener("click", () => {
    predictions.clear();
    store();
    for (const step of steps) step.reset();
    history.replaceState(null, "", "#1");
    show();
  });
  addEventListener("hashchange", () => {
    show();
    scrollTo(0, 0);
  });
  show();
}
