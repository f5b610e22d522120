// Lays out a page of the manual (lab/cli/lessons/site_manual.h). It knows the Markdown that those pages use: headings,
// paragraphs, blocks of code, tables, flat lists, code, emphasis and links. A link to what the site lacks stays text.
"use strict";
{
  const source = document.getElementById("markdown");
  const carried = new Set([...document.links].map((link) => link.getAttribute("href")));
  const make = (tag, children, properties = {}) => {
    const element = Object.assign(document.createElement(tag), properties);
    element.append(...children);
    return element;
  };

  const link = (text, target) => {
    const address = target.replace(/\.md(?=#|$)/, ".html");
    return /^(#|https:)/.test(address) || carried.has(address.split("#")[0]) ? [make("a", inline(text), { href: address })] : inline(text);
  };

  const inline = (text) =>
    text.split(/(`[^`]+`|\*\*.+?\*\*|\*\w[^*`]*\*|\[(?:`[^`]+`|[^\]`])+\]\([^)]+\))/s).flatMap((part, i) => {
      if (i % 2 === 0) return part;
      if (part[0] === "`") return make("code", [part.slice(1, -1)]);
      if (part[0] === "[") return link(...part.slice(1, -1).split("]("));
      return part[1] === "*" ? make("b", inline(part.slice(2, -2))) : make("em", inline(part.slice(1, -1)));
    });

  const row = (line, tag) =>
    make("tr", line.split(/(?<!\\)\|/).slice(1, -1).map((cell) => make(tag, inline(cell.trim().replaceAll("\\|", "|")))));

  const block = (text) => {
    const lines = text.split("\n");
    const [, level, heading] = /^(#+) (.*)/.exec(text) ?? [];
    const id = heading?.toLowerCase().replace(/[^\w -]/g, "").replaceAll(" ", "-");
    if (heading) return make("h" + level.length, inline(heading), { id });
    if (text.startsWith("```")) return make("pre", [lines.slice(1, -1).join("\n")]);
    if (text.startsWith("    ")) return make("pre", [text.replace(/^ {4}/gm, "")]);
    if (text.startsWith("|"))
      return make("div", [make("table", [row(lines[0], "th"), ...lines.slice(2).map((line) => row(line, "td"))])], { className: "table" });
    const items = text.split(/^(?:-|\d+\.) /m);
    if (items[0] === "") return make(text[0] === "-" ? "ul" : "ol", items.slice(1).map((item) => make("li", inline(item))));
    return make("p", inline(text));
  };

  const blocks = source.textContent.replace(/^<!--.*?-->\n/gms, "").match(/^```.*?^```$|^[^\n]+(?:\n(?!```)[^\n]+)*/gms).map(block);
  const contents = blocks.filter((each) => /^H[23]$/.test(each.tagName)).map((each) => make("a", [each.textContent], { href: "#" + each.id }));
  source.replaceWith(make("main", [blocks[0], make("nav", contents), ...blocks.slice(1)]));
}
