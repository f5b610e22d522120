// What a student does on the pages of a lesson and an exercise, in a real browser.
//
// usage: node pages_test.mjs chromium|firefox SITE PLAIN_SITE SCREENSHOT_FOLDER
// SITE has the module, and PLAIN_SITE has not. LOCKSTEP_BROWSER_MODULES is the folder in which puppeteer-core is installed.
// At a desktop's width the site is opened from the file system, and at a phone's from a web server.
import assert from "node:assert/strict";
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { createRequire } from "node:module";
import { extname } from "node:path";
import { pathToFileURL } from "node:url";
import { deflateSync } from "node:zlib";

const [kind, site, plainSite, screenshots] = process.argv.slice(2);
const puppeteer = createRequire(process.env.LOCKSTEP_BROWSER_MODULES + "/")("puppeteer-core");
const launch = {
  chromium: { browser: "chrome", executablePath: "/usr/bin/chromium", args: ["--no-sandbox", "--disable-dev-shm-usage"] },
  firefox: { browser: "firefox", executablePath: "/usr/bin/firefox-esr" },
}[kind];
const browser = await puppeteer.launch({ ...launch, timeout: 120000 });

const types = { ".html": "text/html", ".js": "text/javascript", ".css": "text/css", ".svg": "image/svg+xml" };
const server = createServer(({ url }, response) => {
  try {
    const body = readFileSync(site + url);
    response.writeHead(200, { "Content-Type": types[extname(url)] }).end(body);
  } catch {
    response.writeHead(204).end(); // the icon
  }
});
await new Promise((resolve) => server.listen(0, "127.0.0.1", resolve));

const LESSON = "lessons/raft-figure-8.html";
const HOSTILE = '</textarea></pre></script></text></svg><img id="planted" src=x onerror="top.planted=1"><script>top.planted=1</script>';
const linkTo = (changes) => "#edit=" + deflateSync(JSON.stringify(changes)).toString("base64url");

class Student {
  complaints = [];

  constructor(tab, root, width) {
    Object.assign(this, { tab, root, width });
    tab.setDefaultTimeout(120000);
    tab.on("pageerror", (error) => this.complaints.push(String(error)));
    tab.on("console", (message) => message.type() === "error" && this.complaints.push(message.text()));
  }

  async open(page) {
    await this.tab.goto("about:blank");
    await this.tab.goto(new URL(page, this.root).href);
  }

  text = (selector) => this.tab.$eval(selector, (element) => element.value ?? element.textContent);
  shows = (selector, words) =>
    this.tab.waitForFunction((s, w) => document.querySelector(s)?.textContent.includes(w), {}, selector, words);

  write(text) {
    return this.tab.$eval(".editor textarea", (editor, value) => {
      editor.value = value;
      editor.dispatchEvent(new Event("input", { bubbles: true }));
    }, text);
  }

  // Presses the button, and returns the worker's answer with the verdict on the page.
  async press(button = "#start", meanwhile = async () => {}) {
    await this.tab.evaluate(() => {
      window.ran = null;
      document.addEventListener("ran", ({ detail }) => (window.ran = detail), { once: true });
    });
    await this.tab.click(button);
    await meanwhile();
    await this.tab.waitForFunction(() => window.ran !== null, { polling: 50 });
    const answer = await this.tab.evaluate(() => ({ ...window.ran, traces: undefined }));
    assert.ok((answer.memory ?? 0) <= 512 << 20);
    return { ...answer, shown: await this.text("#verdict") };
  }

  async seesPicture() {
    await this.tab.$eval("#results img", (picture) => picture.decode());
    assert.ok(await this.tab.$eval("#results img", (picture) => picture.naturalWidth > 200));
  }

  async opensTrace() {
    await this.tab.click("#results .trace summary");
    const frame = await (await this.tab.waitForSelector("#results iframe")).contentFrame();
    await frame.waitForFunction(() => document.getElementById("title")?.textContent.length > 0, { polling: 100 });
    return frame;
  }

  script = () => this.text(".editor textarea");
  sees = (selector) => this.tab.evaluate((s) => [...document.querySelectorAll(s)].some((e) => e.checkVisibility()), selector);

  async undo() {
    await this.tab.focus(".editor textarea");
    await this.tab.keyboard.down("Control");
    await this.tab.keyboard.press("z");
    await this.tab.keyboard.up("Control");
  }

  async upload(bytes) {
    const path = `${screenshots}/${kind}-upload.lua`;
    writeFileSync(path, bytes);
    await (await this.tab.$(".editor input[type=file]")).uploadFile(path);
  }

  selection = () => this.tab.$eval(".editor textarea", (e) => e.value.slice(e.selectionStart, e.selectionEnd));

  async photograph(name) {
    const overflow = await this.tab.evaluate(() => document.documentElement.scrollWidth - innerWidth);
    assert.ok(overflow <= 0, `${name} is ${overflow} pixels too wide`);
    await this.tab.screenshot({ path: `${screenshots}/${kind}-${this.width}-${name}.png`, fullPage: true });
  }
}

const steps = {
  async "the lesson as it is gives the site's picture, and a trace"(student) {
    await student.open(LESSON);
    const { shown, picture } = await student.press();
    assert.match(shown, /^Agrees/);
    assert.equal(picture, readFileSync(`${site}/lessons/raft-figure-8.svg`, "utf8"));
    await student.seesPicture();
    const frame = await student.opensTrace();
    assert.match(await frame.$eval("#title", (title) => title.textContent), /old term/);
    assert.ok(await frame.$eval("#stage", (stage) => stage.clientWidth > 300 && stage.clientHeight > 200));
    await student.photograph("lesson");
  },

  async "without a rule it disagrees"(student) {
    await student.tab.click("input[value=commit-old-term]");
    assert.match((await student.press()).shown, /^Disagrees: raft-figure-8\.lua:\d+: .*S1 has commit=0/);
    await student.seesPicture();
    assert.match(await student.text("label:has([value=commit-old-term])"), /entry of an earlier term/);
    await student.tab.click("#verdict button");
    assert.match(await student.selection(), /S1 has commit=0/);
    await student.photograph("rule");
    await student.tab.click("#reset");
  },

  async "an edit runs, outlasts a reload, and is another run with another seed"(student) {
    await student.write('group { protocol = "raft", nodes = 3 }\nwait "any leads"\n');
    await student.tab.focus(".editor textarea");
    await student.tab.keyboard.type('print "typed by hand"');
    const first = await student.press();
    assert.match(await student.text("#results pre"), /typed by hand/);
    await student.tab.reload();
    assert.match(await student.text("#note"), /from earlier/);
    assert.equal((await student.press()).printed, first.printed);
    const other = await student.press("#draw");
    assert.match(await student.text("#seed"), /^\d+$/);
    assert.match(other.shown, /^Agrees/);
    assert.notEqual(other.printed, first.printed);
  },

  async "a shared link brings the changes, and leaves the receiver's own"(student) {
    const [text, seed] = [await student.text(".editor textarea"), await student.text("#seed")];
    await student.tab.click("#share");
    await student.tab.waitForSelector("#link");
    const link = await student.text("#link");
    await student.write("-- my own\n");
    assert.ok(!(await student.sees("#link")), "the link is stale");
    await student.tab.reload();
    assert.equal(await student.script(), "-- my own\n");
    await student.open(link);
    await student.shows("#note", "somebody's");
    assert.deepEqual([await student.text(".editor textarea"), await student.text("#seed")], [text, seed]);
    await student.tab.click("#back");
    assert.equal(await student.script(), "-- my own\n");

    await student.open(link);
    await student.shows("#note", "somebody's");
    await student.write("-- theirs, changed\n");
    await student.tab.reload();
    assert.equal(await student.script(), "-- theirs, changed\n");
    assert.match(await student.text("#versions"), /-- my own/);
  },

  async "an error names its line, and selects it"(student) {
    await student.write('group { protocol = "raft", nodes = 3 }\n\nwiat "any leads"\nprint "end"\n');
    assert.match((await student.press()).shown, /^Error: raft-figure-8\.lua:3: /);
    assert.equal(await student.selection(), 'wiat "any leads"');
    await student.photograph("error");
  },

  async "a long run can be stopped, and the next one works"(student) {
    await student.write('for i = 1, 8 do lockstep("measure overlays --seed " .. i) end\n');
    const { shown } = await student.press("#start", async () => {
      await new Promise((resolve) => setTimeout(resolve, 500));
      await student.tab.click("#stop");
    });
    assert.equal(shown, "The run was stopped.");
    await student.write('lockstep "measure ring"\n');
    const next = await student.press();
    assert.match(next.shown, /^Agrees/);
    assert.match(next.printed, /^ *member +\+1 /m);
    await student.tab.click("#reset");
  },

  async "what needs the program says so"(student) {
    await student.write('group { protocol = "raft", nodes = 1 }\nwait "S1 leads"\nask("S1", "EVAL return 0"):answers "nil"\n');
    assert.match((await student.press()).shown, /does not run in a browser/);
    await student.tab.click("#reset");
  },

  async "the text of a link stays text"(student) {
    const script = `local text = [[${HOSTILE}]]\nscenario(text)\n` +
      'group { protocol = "raft", nodes = 3, title = text }\nwait "S1 leads"\nprint(text)\nask("S1", "SET x 1"):answers(text)\n';
    const files = { "raft-figure-8.lua": script, "../other.lua": "" };
    await student.open(LESSON + linkTo({ files, rules: [HOSTILE], seed: 1 }));
    await student.shows("#note", "somebody's");
    assert.equal(await student.text(".editor textarea"), script);
    assert.equal(await student.text("#verdict"), "", "a link runs nothing by itself");
    const { shown, picture } = await student.press();
    assert.match(shown, /^Disagrees: .*<img id="planted"/);
    await student.seesPicture();
    assert.ok(picture.includes("&lt;/textarea") && !/<(img|script)/.test(picture));
    const frame = await student.opensTrace();
    assert.ok((await frame.$eval("#title", (title) => title.textContent)).includes('<img id="planted"'));
    for (const place of [student.tab, frame])
      assert.ok(await place.evaluate(() => window.planted === undefined && !document.getElementById("planted")));
    await student.photograph("link");
  },

  async "a link that is cut short, or too large, is refused"(student) {
    const large = linkTo({ files: { "raft-figure-8.lua": " ".repeat(2 << 20) } });
    for (const link of [linkTo({ seed: "7" }).slice(0, -6), large]) {
      await student.open(LESSON + link);
      await student.shows("#note", "cannot be read");
      assert.match(await student.text(".editor textarea"), /^-- Ongaro/);
    }
  },

  async "an exercise fails until it is solved"(student) {
    await student.open("index.html");
    await student.open(await student.tab.$eval("#exercises a", (link) => link.href));
    assert.match((await student.press()).shown, /^Disagrees/);
    assert.match((await student.press("#random")).shown, /found a mistake/);
    const solution = readFileSync(new URL("../exercises/ring-election.protocol.lua", import.meta.url), "utf8");
    await student.write("local = 1\n" + solution);
    assert.match((await student.press()).shown, /ring-election\.protocol\.lua:1: /);
    assert.equal(await student.selection(), "local = 1");
    await student.write(solution);
    assert.match((await student.press()).shown, /^Agrees/);
    await student.photograph("exercise");
  },

  async "a site without the module says how to get it"(student) {
    await student.open(pathToFileURL(`${plainSite}/${LESSON}`).href);
    assert.match(await student.text(".absent"), /make site/);
    assert.equal(await student.tab.$("#start"), null);
  },
};

const desktopSteps = {
  async "a result goes with the script, the rules and the seed that gave it"(student) {
    await student.open(LESSON);
    await student.tab.click("#reset");
    const original = await student.script();
    await student.press();
    const changes = [
      [() => student.write(original + "--"), () => student.write(original)],
      [() => student.tab.click("input[value=commit-old-term]"), () => student.tab.click("input[value=commit-old-term]")],
      [() => student.tab.type("#seed", "7"), () => student.tab.keyboard.press("Backspace")],
    ];
    for (const [change, undo] of changes) {
      await change();
      assert.match(await student.text("#verdict"), /has changed/);
      assert.ok(!(await student.sees(".agrees, img, .trace, .traces, #results pre")));
      await undo();
      for (const part of [".agrees", ".original img", "#results img"]) assert.ok(await student.sees(part), part);
    }
    await student.write('for i = 1, 8 do lockstep("measure overlays --seed " .. i) end\n');
    assert.match((await student.press("#start", () => student.write("-- another"))).shown, /has changed/);
  },

  async "Reset and a second tab lose nothing"(student) {
    await student.tab.click("#reset");
    const original = await student.script();
    await student.tab.type(".editor textarea", "-- first");
    const first = await student.script();
    await student.tab.click("#reset");
    assert.equal(await student.script(), original);
    await student.undo();
    assert.equal(await student.script(), first);

    const second = new Student(await browser.newPage(), student.root, student.width);
    await second.open(LESSON);
    assert.equal(await second.script(), first);
    await second.write("-- second");
    await second.tab.close();
    await student.tab.bringToFront();
    await student.tab.reload();
    assert.equal(await student.script(), first);
    await student.tab.click("#reset");
    await student.tab.reload();
    assert.equal(await student.script(), original);
    await student.tab.click("#versions summary");
    await student.tab.click("#versions li button");
    assert.equal(await student.script(), "-- second");
    assert.match(await student.text("#versions"), /-- first/);
    await student.photograph("versions");
  },

  async "what an older site has stored opens, and a full storage is told"(student) {
    await student.tab.evaluate(() => {
      for (const storage of [localStorage, sessionStorage]) storage.clear();
      localStorage.setItem("lockstep " + location.pathname, '{"files":{"raft-figure-8.lua":"-- old"},"rules":[],"seed":"5"}');
    });
    await student.tab.reload();
    assert.deepEqual([await student.script(), await student.text("#seed")], ["-- old", "5"]);
    await student.tab.evaluate(() => {
      for (let size = 1 << 22, i = 0; size > 0; i++)
        try {
          localStorage.setItem("filler " + i, "x".repeat(size));
        } catch {
          size >>= 1;
        }
    });
    await student.write("-- no room");
    assert.ok(await student.sees("#unkept"));
    await student.tab.evaluate(() => localStorage.clear());
    await student.write("-- room again");
    assert.ok(!(await student.sees("#unkept")));
  },

  async "a file goes up and down"(student) {
    await student.upload("\ufeff-- größe\r\nprint 'up'\r\n");
    await student.shows("#note", "This is your file");
    assert.equal(await student.script(), "-- größe\nprint 'up'\n");
    assert.match(await student.text("#versions"), /-- room again/);
    for (const [bytes, says] of [[Buffer.from("\ufeffprint 'up'", "utf16le"), "UTF-8"], [" ".repeat(2 << 20), "1 MiB"]]) {
      await student.upload(bytes);
      await student.shows("#note", says);
    }
    if (kind !== "chromium") return; // the driver cannot direct Firefox's downloads
    const path = `${screenshots}/raft-figure-8.lua`;
    rmSync(path, { force: true });
    await (await browser.target().createCDPSession()).send("Browser.setDownloadBehavior", { behavior: "allow", downloadPath: screenshots });
    await student.tab.click(".download");
    while (!existsSync(path)) await new Promise((resolve) => setTimeout(resolve, 50));
    assert.equal(readFileSync(path, "utf8"), "-- größe\nprint 'up'\n");
  },

  async "a loop that prints can be stopped, and a page shows only some of its lines"(student) {
    await student.write('group { protocol = "raft" }\nwhile true do print "again" end\n');
    assert.equal((await student.press("#start", () => student.tab.click("#stop"))).shown, "The run was stopped.");
    await student.write('for i = 1, 20000 do print(i) end\nerror "the end"\n');
    const { printed } = await student.press();
    assert.ok(printed.length < 140000);
    assert.match(printed, /s +1 .*are left out here.* 20000 /s);
    await student.tab.click("#reset");
  },

  async "the language of scripts is one click away"(student) {
    await student.open(await student.tab.$eval(".manual a", (link) => link.href));
    await student.tab.waitForSelector("h3#sentences");
    for (const page of await student.tab.$$eval(".above a[href$='.html']:not([href^='..'])", (all) => [location.href, ...all.map((a) => a.href)])) {
      await student.open(page);
      const prose = await student.tab.$eval("main", (main) => {
        for (const code of main.querySelectorAll("pre, code")) code.remove();
        return main.textContent;
      });
      assert.doesNotMatch(prose, /\]\(|`|\|---|\*\*|<!--/);
    }
  },

  async "a protocol of one's own runs, and its failed random run is replayed"(student) {
    await student.open("index.html");
    await student.open(await student.tab.$eval("#exercises a[href*=mine]", (link) => link.href));
    assert.match((await student.press()).shown, /^Agrees/);
    const right = await student.script();
    await student.write(right.replace(/lockstep\.store\(.*?\)/, ""));
    const [, failed] = /mistake, with (seed \d+: DURABLE.*) Replay/.exec((await student.press("#random")).shown);
    const { shown, picture } = await student.press("#failed");
    assert.ok(shown.includes(failed) && picture.includes("DURABLE"));
    await student.seesPicture();
    assert.ok(await (await student.opensTrace()).$eval("#violation", (button) => !button.hidden));
    await student.photograph("replay");
    await student.write(right);
    assert.match((await student.press("#replay")).shown, /breaks no property/);
    await student.tab.type("#options", "--nodes none");
    assert.match((await student.press("#random")).shown, /^Error: .*--nodes/);
  },

  async "the term project is wrong until it is solved, and a wrong seed is replayed"(student) {
    await student.open("index.html");
    await student.open(await student.tab.$eval("#exercises a[href*=raft]", (link) => link.href) + linkTo({ files: { "situations.lua": "" } }));
    await student.shows("#note", "somebody's");
    assert.match((await student.press()).shown, /^Wrong: No leader.* Show line \d+ of situations/, "a link cannot change the checks");
    await student.seesPicture();
    const solution = readFileSync(new URL("../exercises/raft/raft.lua", import.meta.url), "utf8");
    await student.write(solution);
    await student.tab.type("#options", "--seeds 1..2");
    assert.match((await student.press()).shown, /^No run has broken/);
    await student.tab.select("#stage", "2");
    assert.match(await student.text("#verdict"), /has changed/);
    await student.tab.select("#stage", "1");

    // No situation has seven nodes, so only a random run finds this.
    await student.write(solution.replace("function node:on_start()", "$& assert(#self.nodes < 7 or self.id ~= 'n7', 'seven')"));
    await student.tab.type("#options", " --nodes 7 ");
    assert.match((await student.press()).shown, /^Wrong with seed 1: n7 has failed: raft\.lua:\d+: seven/);
    assert.match((await student.press("#failed")).shown, /^Wrong: n7 has failed/);
    assert.equal(await student.text("#replayed"), "--nodes 7 --seed 1");
    await student.seesPicture();
    await student.opensTrace();
    await student.tab.click("#verdict button");
    assert.match(await student.selection(), /'seven'/);
    await student.write(solution);
    assert.match((await student.press("#replay")).shown, /breaks no property/);
    await student.photograph("project");
  },
};

const phoneSteps = {
  async "picture and trace can be read, and the trace's buttons take Enter"(student) {
    await student.open(LESSON);
    await student.tab.click("#reset");
    await student.tab.$eval("figure img", (picture) => picture.decode());
    assert.ok(await student.tab.$eval("figure img", (picture) => picture.getBoundingClientRect().width > 0.8 * picture.naturalWidth));
    await student.open(pathToFileURL(`${site}/traces/raft-figure-8-1.html`).href);
    await student.tab.focus("#next");
    for (let i = 0; i < 3; i++) await student.tab.keyboard.press("Enter");
    assert.equal(await student.tab.evaluate(() => viewer.view.shown.indexOf(viewer.view.selected)), 2);
    await student.photograph("trace");
    const right = await student.tab.evaluate(() => Math.max(...[...viewer.view.shown].map((item) => viewer.pointOf(item).x)));
    assert.ok(right < student.width - 26, "a member is out of sight");
  },
};

try {
  for (const [width, root] of [[1280, pathToFileURL(site + "/")], [375, `http://127.0.0.1:${server.address().port}/`]]) {
    const tab = await browser.newPage();
    await tab.setViewport({ width, height: 800 });
    const student = new Student(tab, root, width);
    for (const [name, step] of Object.entries({ ...steps, ...(width > 760 ? desktopSteps : phoneSteps) })) {
      console.log(`${kind}, ${width} pixels: ${name}`);
      await step(student);
      assert.deepEqual(student.complaints, []);
    }
    await tab.close();
  }
} finally {
  await browser.close();
  server.close();
}
