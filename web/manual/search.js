// The page of the search: ranks the SECTIONS of the manual with lunr. The words and the book stay in the address.
"use strict";
const SHOWN_MAX = 30;
const EXCERPT = 240;
const form = document.getElementById("search");

lunr.tokenizer.separator = /[^\p{L}\p{N}_]/u;
const index = lunr(function () {
  this.pipeline.remove(lunr.stopWordFilter); // GET is one of its words
  this.field("title", { boost: 4 });
  this.field("page", { boost: 2 });
  this.field("text");
  SECTIONS.forEach((section, id) => this.add({ ...section, id }));
});

// The text of a section has HTML's entities in it.
const plain = (html) => new DOMParser().parseFromString(html.replaceAll("<", "&lt;"), "text/html").body.textContent;

function element(name, ...children) {
  const made = document.createElement(name);
  made.append(...children);
  return made;
}

function excerpt(text, stems) {
  const parts = text.split(/([\p{L}\p{N}_]+)/u);
  const matches = (part) => stems.includes(lunr.stemmer(new lunr.Token(part.toLowerCase())).toString());
  const first = Math.max(parts.findIndex(matches) - 16, 0);
  const shown = element("p", first > 0 ? "… " : "");
  for (const part of parts.slice(first)) {
    if (shown.textContent.length > EXCERPT) return element("p", ...shown.childNodes, " …");
    shown.append(matches(part) ? element("mark", part) : part);
  }
  return shown;
}

function result({ ref, matchData }) {
  const section = SECTIONS[ref];
  const link = element("a", plain(section.title));
  link.href = section.location;
  return element("li", link, element("small", `${section.book} › ${plain(section.page)}`),
    excerpt(plain(section.text), Object.keys(matchData.metadata)));
}

function search() {
  const typed = lunr.tokenizer(form.q.value);
  const words = typed.some(lunr.stopWordFilter) ? typed.filter(lunr.stopWordFilter) : typed;
  const book = form.book.value;
  let all = words.length ? index.query((query) => query.term(words)) : [];
  if (words.length && !all.length) // perhaps the word is not typed to its end
    all = index.query((query) => query.term(words, { wildcard: lunr.Query.wildcard.TRAILING, usePipeline: false }));
  const found = all.filter(({ ref }) => !book || SECTIONS[ref].book === book);
  const elsewhere = all.length > found.length ? ` The other books have ${all.length - found.length}.` : "";
  document.getElementById("count").textContent = words.length ? `Sections found: ${found.length}.${elsewhere}` : "";
  document.getElementById("results").replaceChildren(...found.slice(0, SHOWN_MAX).map(result));
}

const asked = new URLSearchParams(location.search);
form.q.value = asked.get("q") ?? "";
form.book.value = asked.get("book") ?? "";
form.onsubmit = (event) => event.preventDefault();
form.oninput = () => {
  history.replaceState(null, "", "?" + new URLSearchParams(new FormData(form)));
  search();
};
search();
