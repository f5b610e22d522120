
// ---- what the browser keeps of a student's work ----
//
// A version is {files, at}: the files that differ from the page's, and when they were last changed. Each has a key of
// its own, and only the visit that has made a version writes to it. So no other tab, reload, link, upload or Reset can
// overwrite it. A bookmark {id, settings} says what to open: the tab's own after a reload, and else the latest of any tab.
class Versions {
  #key = "lockstep " + location.pathname; // followed by a version's id
  #bookmark = "lockstep bookmark " + location.pathname;
  #isOwn = false; // this visit has made the current version
  id = null; // of the current version; null: the files are the page's own, or are not stored

  // The browser may allow no storage.
  #read(storage, key) {
    try {
      return JSON.parse(window[storage].getItem(key));
    } catch {
      return null;
    }
  }

  // What to open: {files, ...settings}. Without a bookmark it is the version with the empty id, which has its settings.
  open() {
    const { id, settings } = this.#read("sessionStorage", this.#bookmark) ?? this.#read("localStorage", this.#bookmark) ?? { id: "" };
    const version = id === null ? null : this.#read("localStorage", this.#key + id);
    this.choose(version === null ? null : id);
    return { ...version, ...settings };
  }

  // Further changes go into a new version.
  choose(id) {
    this.id = id;
    this.#isOwn = false;
  }

  // False if the browser has refused.
  keep({ files, ...settings }) {
    try {
      const stored = this.id === null ? null : this.#read("localStorage", this.#key + this.id);
      if (Object.keys(files).length === 0) {
        this.choose(null);
      } else if (JSON.stringify(stored?.files) !== JSON.stringify(files)) {
        const id = this.#isOwn ? this.id : "#" + crypto.getRandomValues(new BigUint64Array(1))[0].toString(36);
        localStorage.setItem(this.#key + id, JSON.stringify({ files, at: Date.now() }));
        [this.id, this.#isOwn] = [id, true];
      }
      for (const storage of [sessionStorage, localStorage]) storage.setItem(this.#bookmark, JSON.stringify({ id: this.id, settings }));
      return true;
    } catch {
      return false;
    }
  }

  // All but the current one, the latest first, each with its id.
  others() {
    try {
      return Object.keys(localStorage)
        .filter((key) => key.split("#")[0] === this.#key && key !== this.#key + this.id)
        .map((key) => ({ ...this.#read("localStorage", key), id: key.slice(this.#key.length) }))
        .filter(({ files }) => Object.keys(files ?? {}).length > 0)
        .sort((a, b) => (b.at ?? 0) - (a.at ?? 0));
    } catch {
      return [];
    }
  }

  remove(id) {
    localStorage.removeItem(this.#key + id);
  }
}

// The first line in which a version differs from the page's files, by which a student can recognise it.
function firstChange(files, editors) {
  const editor = editors.find(({ name }) => typeof files[name] === "string");
  const [ours, theirs] = [editor?.original ?? "", files[editor?.name] ?? ""].map((text) => text.split("\n"));
  const line = theirs.findIndex((text, i) => text !== ours[i]);
  return (theirs.length === 1 ? "1 line" : `${theirs.length} lines`) + (line < 0 ? "" : `; line ${line + 1}: ${theirs[line].trim().slice(0, 60)}`);
}

// Fills the box with the list of the other versions. `open` is called with the one that the student chooses.
function listVersions(box, versions, editors, open) {
  const others = versions.others();
  const remove = ({ id }) => {
    if (!confirm("Delete this version for good?")) return;
    versions.remove(id);
    listVersions(box, versions, editors, open);
  };
  const row = (version) =>
    make("li", {}, button("", "Open", () => open(version)), button("", "Delete", () => remove(version)),
      make("span", {}, version.at ? new Date(version.at).toLocaleString() + ": " : "", firstChange(version.files, editors)));
  box.hidden = others.length === 0;
  box.replaceChildren(make("summary", {}, `Your other versions (${others.length})`), make("ul", {}, ...others.map(row)));
}
