// The contents are folded on a narrow screen. On a wide one they stand beside the text, scrolled to this page.
"use strict";
const contents = document.querySelector(".contents");
const wide = matchMedia("(min-width: 900px)");
(wide.onchange = () => (contents.open = wide.matches))();
contents.scrollTop = (contents.querySelector("[aria-current]")?.offsetTop ?? 0) - innerHeight / 3;
