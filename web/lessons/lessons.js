// The search of the lessons' index. It finds what `lockstep lessons WORD...` finds (lab/cli/lessons/index.c).
"use strict";
{
  const search = document.getElementById("search");
  const all = (selector, within = document) => [...within.querySelectorAll(selector)];
  const lower = (text) => text.replace(/[A-Z]/g, (letter) => letter.toLowerCase());
  const tags = new Set(all("#items a").map((link) => lower(link.textContent)));
  const fillers = new Set(search?.dataset.fillers.split(" "));

  // A word of the query, as a test of a lesson.
  const term = (word) => {
    if (tags.has(word)) return { isIn: (lesson) => lower(lesson.dataset.tags).split(" ").includes(word) };
    const parts = word.replaceAll("iz", "is").match(/[a-z0-9\u0080-\u1fff\u2040-\uffff]+/g) ?? [];
    const wanted = parts.map((part) => " " + part).join("");
    const filler = wanted === "" || /^(\([a-z0-9]\)|\d[.:])$/.test(word) || fillers.has(parts.join(" "));
    const ending = [/^(.{5,})ies$/, /^(.{5,})es$/, /^(.{4,})s$/, /^(.{5,})(?:ed|ing)$/].find((end) => end.test(wanted));
    const stem = ending?.exec(wanted)[1] ?? wanted;
    const figure = /^( \d+){2,}$/.test(wanted) ? new RegExp(wanted + "(?!\\d)") : null;
    const isAmong = (words) => figure?.test(words) ?? (stem !== "" && words.includes(stem));
    return { filler, isIn: (lesson, part) => isAmong(lesson.dataset[part]) };
  };

  // What is found moves into one list, in which a title comes before a mention. Without words all are in their chapters.
  const lessons = all(".lessons li");
  const chapterOf = new Map(lessons.map((lesson) => [lesson, lesson.parentNode]));

  const show = () => {
    const typed = lower(search.value).split(" ").filter((word) => word !== "").map(term);
    const terms = typed.every(({ filler }) => filler) ? typed : typed.filter(({ filler }) => !filler);
    for (const lesson of lessons) lesson.hidden = !terms.every(({ isIn }) => isIn(lesson, "words"));
    const rank = (lesson) => terms.filter(({ filler, isIn }) => !filler && isIn(lesson, "title")).length;
    const found = lessons.filter((lesson) => !lesson.hidden);
    if (typed.length === 0) for (const lesson of lessons) chapterOf.get(lesson).append(lesson);
    else document.getElementById("found").replaceChildren(...found.toSorted((a, b) => rank(b) - rank(a)));
    for (const part of all("#paths, .chapters, section, body > details")) part.hidden = typed.length > 0;
    document.getElementById("count").value =
      found.length === 0 ? "No lesson has all of these words." : `${found.length} of ${lessons.length} lessons`;
  };

  // A picture is loaded when it comes into sight. Chromium does not do that by itself for files, but loads all.
  const sight = new IntersectionObserver((changes) => {
    for (const { target, isIntersecting } of changes) {
      if (!isIntersecting) continue;
      target.src = target.dataset.src;
      sight.unobserve(target);
    }
  });
  for (const picture of all("img[data-src]")) sight.observe(picture);

  if (search !== null) {
    search.value = new URLSearchParams(location.search).get("q") ?? "";
    show();
    // The address keeps the words, so that they are still there after the way back from a lesson.
    search.addEventListener("input", () => {
      history.replaceState(null, "", "?" + new URLSearchParams({ q: search.value }));
      show();
    });
    search.addEventListener("keydown", (event) => {
      if (event.key === "Enter") document.querySelector("#found a")?.click();
    });
  }
}
