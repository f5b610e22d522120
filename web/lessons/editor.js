// runner.js of the site is made of editor.js, versions.js, link.js, job.js, results.js and runner.js.
"use strict";

function make(tag, properties = {}, ...children) {
  const element = Object.assign(document.createElement(tag), properties);
  element.append(...children);
  return element;
}

const button = (id, text, onclick) => make("button", { type: "button", onclick, ...(id && { id }) }, text);

// ---- the editor of one file ----

const FILE_BYTES_MAX = 1 << 20;

// Throws a sentence if it cannot be a script. A byte order mark is dropped, and the editor mends the ends of lines.
async function textOfFile(file) {
  if (file.size > FILE_BYTES_MAX) throw new Error(`it is larger than the ${FILE_BYTES_MAX >> 20} MiB that a page takes`);
  const text = new TextDecoder().decode(await file.arrayBuffer());
  if (/[\0\ufffd]/.test(text)) throw new Error("it is not text in UTF-8. Save it in that encoding");
  return text;
}

function download(name, text) {
  const href = URL.createObjectURL(new Blob([text], { type: "application/octet-stream" }));
  make("a", { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60000);
}

// `uploaded` is called with the editor and the file that the student has chosen. A file with a `data-folder` is one of
// the laboratory's own, which finds it there. It can only be read.
function makeEditor(source, uploaded) {
  const { file: name, folder } = source.dataset;
  const isFixed = folder !== undefined;
  const numbers = make("div", { className: "numbers", ariaHidden: "true" });
  const frame = make("div", {}, numbers);
  const chooser = make("input", { type: "file", hidden: true });
  let text;

  const number = (marked) => {
    const count = text.value.split("\n").length;
    const range = (from, to) => Array.from({ length: Math.min(to, 9999) - from + 1 }, (_, i) => `${from + i}\n`).join("");
    text.rows = Math.min(count + 1, 28);
    numbers.replaceChildren(marked === undefined ? make("div", {}, range(1, count))
      : make("div", {}, range(1, marked - 1), make("mark", {}, `${marked}\n`), range(marked + 1, count)));
    numbers.scrollTop = text.scrollTop;
  };

  // The field is a new one, because the browser's undo would apply its record of the old text to the new.
  const set = (value) => {
    text?.remove();
    text = make("textarea", { spellcheck: false, wrap: "off", ariaLabel: name, readOnly: isFixed, value: isFixed ? source.textContent : value });
    text.setAttribute("autocapitalize", "off");
    text.setAttribute("autocorrect", "off");
    text.addEventListener("input", () => number());
    text.addEventListener("scroll", () => (numbers.scrollTop = text.scrollTop));
    frame.append(text);
    number();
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

  source.hidden = true;
  set(source.textContent);
  const files = make("p", { className: "files", hidden: isFixed }, chooser,
    Object.assign(button("", "Download", () => download(name, text.value)), { className: "download" }),
    button("", "Upload", () => chooser.click()));
  const box = make("details", { className: "editor", open: !("folded" in source.dataset) }, make("summary", {}, name), frame, files);
  const editor = { name, path: (folder ?? "") + name, box, original: text.value, set, showLine, get: () => text.value };
  chooser.addEventListener("input", (event) => event.stopPropagation());
  chooser.addEventListener("change", async () => {
    if (chooser.files.length > 0) await uploaded(editor, chooser.files[0]);
    chooser.value = ""; // so that the same file can be chosen again
  });
  return editor;
}
