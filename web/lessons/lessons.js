// The search of the lessons' index. It finds what `lockstep lessons WORD...` finds (lab/cli/lessons/index.c).
"use strict";
{
  const search = document.getElementById("search");
  const all = (selector, within = document) => [...within.querySelectorAll(selector)];
  const lower = (text) => text.replace(/[A-Z]/g, (letter) => letter.toLowerCase());
  const tags = new Set(all("#items a").map((link) => lower(link.textContent)));

  const matches = (lesson, word) => {
    if (tags.has(word)) return lower(lesson.dataset.tags).split(" ").includes(word);
    const wanted = (word.match(/[a-z0-9\u0080-\uffff]+/g) ?? []).map((part) => " " + part).join("");
    if (/^( \d+){2,}$/.test(wanted)) return new RegExp(wanted + "(?!\\d)").test(lesson.dataset.words);
    return wanted !== "" && lesson.dataset.words.includes(wanted.replace(/^(.{5,})(s|ed|ing)$/, "$1"));
  };

  const show = () => {
    const words = lower(search.value).split(" ").filter((word) => word !== "");
    const lessons = all(".lessons li");
    for (const lesson of lessons) lesson.hidden = !words.every((word) => matches(lesson, word));
    const links = all(".chapters a");
    all("section").forEach((chapter, i) => {
      chapter.hidden = links[i].hidden = all("li", chapter).every((lesson) => lesson.hidden);
    });
    const found = lessons.filter((lesson) => !lesson.hidden).length;
    document.getElementById("count").value =
      found === 0 ? "No lesson has all of these words." : `${found} of ${lessons.length} lessons`;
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
      if (event.key === "Enter") document.querySelector(".lessons li:not([hidden]) a")?.click();
    });
  }
}
