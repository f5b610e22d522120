// Becomes the page of a trace that a lesson's page has just made (runner.js). Scripts in a parsed text never run, so
// the only one is the site's own viewer.
"use strict";
addEventListener("message", ({ source, origin, data }) => {
  if (source !== parent || (location.protocol !== "file:" && origin !== location.origin)) return;
  const page = new DOMParser().parseFromString(data, "text/html");
  document.head.append(...page.querySelectorAll("style"));
  document.body.replaceChildren(...page.body.childNodes);
  document.body.append(Object.assign(document.createElement("script"), { src: "viewer.js" }));
});
