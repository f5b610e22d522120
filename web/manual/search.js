// The page of the search: ranks the SECTIONS of the manual with lunr. The words and the book stay in the address.
"use strict";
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
const decoder = document.createElement("textarea");
const plain = (html) => ((decoder.innerHTML = html.replaceAll("<", "&lt;")), decoder.value);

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

// A common word is in a thousand sections, so an excerpt is made only when its result comes near the screen.
const excerpts = new WeakMap();
const sight = new IntersectionObserver((changes) => {
  for (const { target } of changes.filter((change) => change.isIntersecting)) {
    target.append(excerpts.get(target)());
    sight.unobserve(target);
  }
}, { rootMargin: "100% 0px" });

function result({ ref, matchData }) {
  const section = SECTIONS[ref];
  const link = element("a", plain(section.title));
  link.href = section.location;
  const item = element("li", link, element("small", `${section.book} › ${plain(section.page)}`));
  excerpts.set(item, () => excerpt(plain(section.text), Object.keys(matchData.metadata)));
  sight.observe(item);
  return item;
}

// A title with all the words comes first, that of a page before that of a section. Then come the sections whose title
// has the words together with their page's, and then those that mention them. Within each kind lunr's order stays.
function rank({ ref, matchData }, wanted) {
  const count = (...fields) => Object.values(matchData.metadata).filter((term) => fields.some((field) => field in term)).length;
  if (count("title") >= wanted) return SECTIONS[ref].title === SECTIONS[ref].page ? 3 : 2;
  return count("title", "page") >= wanted ? 1 : 0;
}

function search() {
  const typed = lunr.tokenizer(form.q.value);
  const words = typed.some(lunr.stopWordFilter) ? typed.filter(lunr.stopWordFilter) : typed;
  const book = form.book.value;
  let all = words.length ? index.query((query) => query.term(words)) : [];
  if (words.length && !all.length) // perhaps the word is not typed to its end
    all = index.query((query) => query.term(words, { wildcard: lunr.Query.wildcard.TRAILING, usePipeline: false }));
  const wanted = new Set(words.map((word) => lunr.stemmer(word.clone()).toString())).size;
  const found = all.filter(({ ref }) => !book || SECTIONS[ref].book === book).sort((a, b) => rank(b, wanted) - rank(a, wanted));
  const elsewhere = all.length > found.length ? ` The other books have ${all.length - found.length}.` : "";
  document.getElementById("count").textContent = words.length ? `Sections found: ${found.length}.${elsewhere}` : "";
  sight.disconnect();
  document.getElementById("results").replaceChildren(...found.map(result));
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
