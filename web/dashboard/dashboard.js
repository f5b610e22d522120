// Shows /overview (src/tools/watch/overview.c) once a second. It judges nothing, and what it is told stays text.

const INTERVAL_MS = 1000;
const PATIENCE_MS = 10000;
const TREND_POINTS = 120;
const COLD_LOOKS = 10;
const CHANGES_MAX = 6;
const LABELS_MAX = 32;
const KEY_CHARACTERS_MAX = 64;

const byId = (id) => document.getElementById(id);

function element(tag, properties, ...children) {
  const made = Object.assign(document.createElement(tag), properties);
  made.append(...children);
  return made;
}

function shape(tag, attributes, ...children) {
  const made = document.createElementNS("http://www.w3.org/2000/svg", tag);
  for (const [name, value] of Object.entries(attributes)) made.setAttribute(name, value);
  made.append(...children);
  return made;
}

// Changes only what differs, so that a selection, the focus or a click under way survives.
function update(parent, children) {
  while (parent.childNodes.length > children.length) parent.lastChild.remove();
  children.forEach((child, place) => {
    const old = parent.childNodes[place];
    if (!old) parent.append(child);
    else if (old.cloneNode().isEqualNode(child.cloneNode())) update(old, [...child.childNodes]);
    else old.replaceWith(child);
  });
}

// ---- amounts ----

function amount(value, step, units) {
  if (value === undefined) return "–";
  let unit = 0;
  for (; value >= step && unit < units.length - 1; unit++) value /= step;
  return `${value.toFixed(unit > 0 && value < 10 ? 1 : 0)} ${units[unit]}`;
}

const duration = (us) => amount(us, 1000, ["µs", "ms", "s"]);
const bytes = (size) => amount(size, 1024, ["B", "KiB", "MiB", "GiB", "TiB"]);
const count = (number) => number?.toLocaleString("en") ?? "–";
const age = (s) => (s < 2 * 86400 ? amount(s, 60, ["s", "min", "h"]) : `${Math.floor(s / 86400)} days`);

function moment(s) {
  const date = new Date(s * 1000);
  return date.toDateString() === new Date().toDateString() ? date.toLocaleTimeString() : date.toLocaleString();
}

// ---- parts ----

const pill = (tone, text, title = "") => element("span", { className: `pill ${tone}`, title }, text);
const empty = (text) => element("p", { className: "empty" }, text);

const note = (text) => element("p", { className: "note" }, text);

// What a client has chosen may be in a script that runs from right to left. That must not reorder its neighbours.
const isolated = (text, title = "") => element("bdi", { dir: "ltr", title }, text);
const words = (text) => text.split(/( +)/).map((word) => (/^[ -~]*$/.test(word) ? word : isolated(word)));

// Long keys often differ only at their ends, so the middle is left out.
function keyLabel(key) {
  const characters = [...key];
  const half = KEY_CHARACTERS_MAX / 2;
  if (characters.length <= KEY_CHARACTERS_MAX) return isolated(key, key);
  return isolated([...characters.slice(0, half), "…", ...characters.slice(-half)].join(""), key);
}

// `columns` has a function of the row for each title.
function table(rows, whenEmpty, columns) {
  if (rows.length === 0) return empty(whenEmpty);
  const line = (tag, cells) => element("tr", {}, ...cells.map((cell) => element(tag, {}, cell)));
  const cellsOf = (row) => Object.values(columns).map((cell) => cell(row));
  return element("table", {}, line("th", Object.keys(columns)), ...rows.map((row) => line("td", cellsOf(row))));
}

function factList(facts) {
  const fact = ([name, value]) => element("div", {}, element("dt", {}, name), element("dd", {}, value));
  return element("dl", {}, ...Object.entries(facts).map(fact));
}

const fillMeter = (value, max) => element("meter", { max, low: 0.7 * max, high: 0.8 * max, optimum: 0, value });

const trends = new Map();

function trend(member, field, title, format) {
  const key = `${member.node} ${field}`;
  const value = member[field] ?? 0;
  const values = [...(trends.get(key) ?? [value]), value].slice(-TREND_POINTS);
  trends.set(key, values);
  const most = Math.max(1, ...values);
  const points = values.map((each, place) => `${place / (values.length - 1)},${1 - (0.85 * each) / most}`).join(" ");
  const curve = [shape("polygon", { points: `0,1 ${points} 1,1` }), shape("polyline", { points })];
  const chart = shape("svg", { viewBox: "0 0 1 1", preserveAspectRatio: "none", "aria-hidden": true }, ...curve);
  return element("div", {}, element("small", {}, title), element("b", {}, format(member[field])), chart);
}

const readCounts = new Map();

// Over the last few looks. One read can fetch several blocks, and updates fetch values too.
function coldShare({ node, data }) {
  const counts = [...(readCounts.get(node) ?? []), data].slice(-COLD_LOOKS);
  readCounts.set(node, counts);
  const reads = data.keys_read - counts[0].keys_read;
  const cold = data.cold_reads - counts[0].cold_reads;
  return reads > 0 && cold >= 0 ? `${Math.round(100 * Math.min(cold / reads, 1))}%` : "–";
}

// Only a node whose data exceeds its memory has these figures.
function dataFigures(member) {
  const { data } = member;
  if (!data) return [];
  const limit = (title, used, most) => [
    element("small", {}, title),
    fillMeter(used, most),
    element("span", {}, `${bytes(used)} of ${bytes(most)}`),
  ];
  const disk = limit("disk budget", data.bytes, data.disk_bytes_max);
  const memory = limit("must stay in memory", data.resident_bytes, data.resident_bytes_max);
  const cache = factList({ "data in memory": bytes(data.in_memory_bytes), "cold reads": coldShare(member) });
  return [element("div", { className: "limits" }, ...disk, ...memory), cache];
}

function memberFigures(member) {
  const facts = factList({
    clients: count(member.clients),
    "worst write": duration(member.write_worst_us),
    memory: bytes(member.memory_bytes),
    "disk free": bytes(member.free_bytes),
    "up for": age(member.uptime_ms / 1000),
    version: member.version,
  });
  const commands = trend(member, "commands_per_s", "commands a second", count);
  const writes = trend(member, "write_usual_us", "durable write", duration);
  return [element("div", { className: "trends" }, commands, writes), facts, ...dataFigures(member)];
}

const ROLE_HINTS = {
  leader: "orders the commands of the group default",
  follower: "votes in the group default, and is not its leader",
  learner: "gets the log of the group default, and has no vote there",
  replica: "a read replica, which has no vote in any group",
};

const drainPill = ({ drain }) => (drain ? pill("warning", drain.match(/drain\w+/)[0], drain) : "");

function memberCard(member, { findings, groups }) {
  const className = findings.find(({ node, name }) => node === member.node && name !== "no-quorum")?.severity ?? "";
  const role = pill(groups[0]?.leader === member.node ? "leads" : "", member.role, ROLE_HINTS[member.role]);
  const head = element("h2", {}, `node ${member.node}`, element("small", {}, member.address), role, drainPill(member));
  return element("article", { className }, head, ...(member.silent ? [empty(member.silent)] : memberFigures(member)));
}

function remedyBlock({ when, steps }) {
  const lines = steps.map(({ node, command }) => (node ? `${command}    # on node ${node}` : command));
  return element("div", {}, element("p", {}, `${when}:`), element("code", {}, lines.join("\n")));
}

// The findings whose commands the user has opened. They stay open when the page is updated.
const opened = new Set();

// Findings with the same name and advice share a card, so that one cause does not fill the page once for each node.
function gatherFindings(findings) {
  const cards = new Map();
  for (const finding of findings) {
    const key = `${finding.name} ${finding.advice.replace(/[\d.]+/g, "")}`;
    cards.set(key, [...(cards.get(key) ?? []), finding]);
  }
  return [...cards.values()];
}

function findingCard(alike) {
  const [{ severity, name, node, what, advice }, ...others] = alike;
  const card = element("article", { className: severity }, pill(severity, name), " ", what, element("p", {}, advice));
  const variables = Object.assign({}, ...alike.map((finding) => finding.variables));
  const legend = Object.entries(variables).map(([word, meaning]) => element("p", {}, `$${word} is ${meaning}.`));
  const blocks = alike.flatMap((finding) => [
    ...(others.length === 0 ? [] : [element("p", {}, element("b", {}, finding.what))]),
    ...finding.remedies.map(remedyBlock),
  ]);
  if (blocks.length === 0) return card;
  const nodes = [...new Set(others.map((finding) => finding.node))].filter((id) => id && id !== node);
  const also = nodes.length === 0 ? `${others.length} more` : `node${nodes.length > 1 ? "s" : ""} ${nodes.join(", ")}`;
  const summary = element("summary", {}, others.length === 0 ? "Commands" : `Also ${also}: details and commands`);
  const key = `${name} ${node}`;
  const details = element("details", { open: opened.has(key) }, summary, ...blocks, ...legend);
  details.dataset.key = key;
  details.ontoggle = () => (details.open ? opened.add(key) : opened.delete(key));
  card.append(details);
  return card;
}

const diagramLink = ({ name }) =>
  element("a", { href: `diagram?group=${encodeURIComponent(name)}`, target: "_blank" }, "diagram");

function groupTable(groups) {
  return table(groups, "No member answers.", {
    name: (group) => element("b", {}, group.name),
    protocol: (group) => group.protocol,
    leader: (group) => (group.leader ? pill("leads", `node ${group.leader}`) : "none"),
    "voting nodes": ({ voting, members, unexamined }) => {
      const unknown = unexamined.length === 0 ? "" : `; node ${unexamined} not asked`;
      const share = ` (${voting.split(",").filter(Boolean).length} of ${members}${unknown})`;
      return element("span", {}, voting, element("small", {}, share));
    },
    term: (group) => count(group.term),
    committed: (group) => count(group.commit),
    keys: (group) => count(group.keys),
    data: (group) => bytes(group.bytes),
    "": diagramLink,
  });
}

// ---- shards ----

// A row of the map has a column for each shard, in the order of the slots. `draw` gives the attributes of a shard's
// rectangle and a hint, or nothing.
function strip(shards, draw) {
  const step = 100 / shards.length;
  const rectangle = (shard, place) => {
    const { hint, ...attributes } = draw(shard) ?? {};
    const where = { x: `${place * step}%`, width: `${step * (shards.length > 400 ? 1 : 0.86)}%`, height: "100%" };
    return hint ? [shape("rect", { ...where, ...attributes }, shape("title", {}, `${shard.name}: ${hint}`))] : [];
  };
  return shape("svg", {}, ...shards.flatMap(rectangle));
}

// Only a shard that would survive the failures that it was set up to survive is green.
const shardTone = ({ state }) => ({ ok: "good", leaderless: "critical" })[state] ?? "warning";

function barRow(shards, title, field, format) {
  const most = Math.max(0, ...shards.map((shard) => shard[field] ?? 0));
  const bar = (shard) => {
    const height = (100 * (shard[field] ?? 0)) / (most || 1);
    const hint = `${format(shard[field])}, ${shard.state}`;
    return { class: shardTone(shard), y: `${100 - height}%`, height: `${height}%`, hint };
  };
  return [element("b", {}, title), element("small", {}, `up to ${format(most)}`), strip(shards, bar)];
}

function copyOn(node, { members, moving, leader, replicas, unfit }, isUp) {
  if (replicas.includes(node)) return { class: "replica", hint: "a replica's copy, which has no vote" };
  if (!members.includes(node)) return moving.includes(node) ? { class: "warning", hint: "a copy arrives" } : null;
  if (moving.length > 0 && !moving.includes(node)) return { class: "leaves", hint: "this copy leaves" };
  if (!leader) return { class: "critical", hint: "there is no leader" };
  if (!isUp) return { class: "critical", hint: "this copy is down" };
  if (unfit.includes(node)) return { class: "warning", hint: "this copy does not vote" };
  return node === leader ? { class: "leads", hint: "the leader" } : { class: "copy", hint: "a copy" };
}

function nodeRow(shards, { node, zone, state, drain, bytes: used, capacity }) {
  const name = element("span", {}, element("b", {}, `node ${node}`), " ", element("small", {}, zone));
  name.append(" ", drainPill({ drain }));
  const meter = fillMeter(used, capacity);
  const memory = element("span", {}, meter, " ", element("small", {}, `${bytes(used)} of ${bytes(capacity)}`));
  const copies = strip(shards, (shard) => copyOn(node, shard, state === "up"));
  if (state !== "up") copies.classList.add("absent");
  return [name, state === "up" ? memory : element("span", {}, pill("critical", state)), copies];
}

function shardMap(shards, { automatic, stale, nodes }) {
  const middle = (place) => `${(100 * (place + 0.43)) / shards.length}%`;
  const label = ({ group }, place) => shape("text", { x: middle(place), y: "75%" }, group);
  const mode = automatic ? "" : pill("warning", "balancing is paused");
  const legend = [pill("leads", "leader"), pill("", "copy"), pill("warning", "arrives"), pill("leaves", "leaves")];
  if (shards.some(({ replicas }) => replicas.length > 0)) legend.push(pill("replica", "replica"));
  if (shards.some(({ leader }) => !leader) || nodes.some(({ state }) => state !== "up"))
    legend.push(pill("critical", "down, or no leader"));
  const byZone = nodes.toSorted((one, other) => one.zone.localeCompare(other.zone) || one.node - other.node);
  return [
    element("small", {}, `${count(shards.length)} in the order of slots`),
    element("span", {}, stale ? pill("critical", "old figures: the group default does not serve") : mode),
    shape("svg", {}, ...(shards.length > LABELS_MAX ? [] : shards.map(label))),
    ...barRow(shards, "data", "bytes", bytes),
    ...barRow(shards, "commands a second", "ops", count),
    ...byZone.flatMap((node) => nodeRow(shards, node)),
    element("p", {}, ...legend),
  ];
}

// A small shard moves between two looks, so finished moves, splits and merges are found by comparing those.
let earlierShards = new Map();
let finished = [];

function changeLines(shards, nodes) {
  const time = new Date().toLocaleTimeString();
  for (const { name, members, last_slot, prefix } of shards) {
    const before = earlierShards.get(name);
    if (!prefix && before?.last_slot > last_slot)
      finished.unshift([time, `${name} has split at slot ${last_slot + 1}`]);
    if (before && `${before.members}` !== `${members}`)
      finished.unshift([time, `${name} has moved from ${before.members} to ${members}`]);
  }
  for (const { name, prefix } of earlierShards.values())
    if (name !== "default" && shards.length > 0 && !shards.some((shard) => shard.name === name))
      finished.unshift([time, prefix ? `the prefix ${prefix} is apart again` : `${name} has merged with a neighbour`]);
  earlierShards = new Map(shards.map((shard) => [shard.name, shard]));
  finished = finished.slice(0, CHANGES_MAX);
  const doing = ({ state, members, moving, receiver }) => {
    if (state === "moving") return `moving from ${members} to ${moving}`;
    return receiver ? `${state}, with keys for shard-${receiver}` : state;
  };
  const changing = shards.filter(({ state }) => state !== "ok" && state !== "degraded");
  const running = changing.map((shard) => ["now", `${shard.name} is ${doing(shard)}`]);
  const line = ([when, what]) => element("p", {}, element("small", {}, when), " ", what);
  const drains = nodes.filter(({ drain }) => drain).map(({ drain }) => ["now", drain]);
  return [...drains, ...running, ...finished].slice(0, CHANGES_MAX).map(line);
}

// A shard's size is drawn as a share of the largest one's.
function shardTable(shards, members) {
  const silent = new Set(members.filter((member) => !member.up).map((member) => member.node));
  const max = Math.max(1, ...shards.map((shard) => shard.bytes ?? 0));
  const copy = (shard, node) => {
    if (!shard.members.includes(node)) return pill("warning", `→ ${node}`, "a copy is moving here");
    if (silent.has(node)) return pill("critical", `${node}`, "this node does not answer");
    if (shard.unfit.includes(node)) return pill("warning", `${node}`, "this copy does not vote");
    return node === shard.leader ? pill("leads", `${node}`, "the leader") : pill("", `${node}`);
  };
  const nodesOf = (shard) => [...new Set([...shard.members, ...shard.moving])];
  return table(shards, "", {
    name: (shard) => element("b", {}, shard.name),
    slots: (shard) => (shard.prefix ? isolated(`${shard.prefix}*`) : `${shard.first_slot}–${shard.last_slot}`),
    nodes: (shard) => element("span", {}, ...nodesOf(shard).flatMap((node) => [copy(shard, node), " "])),
    keys: (shard) => count(shard.keys),
    data: (shard) => element("span", {}, element("meter", { max, value: shard.bytes ?? 0 }), " ", bytes(shard.bytes)),
    "commands per second": (shard) => count(shard.ops),
    state: (shard) => pill(shardTone(shard), shard.state),
    "": diagramLink,
  });
}

// ---- the network and the clients ----

function linkPill(link) {
  if (!link) return "";
  if (link.usual_us === undefined) return link.fault ? pill("critical", "cut", link.fault) : "–";
  const title = link.fault || `at worst ${duration(link.worst_us)}`;
  return pill(link.fault ? "warning" : "good", duration(link.usual_us), title);
}

function linkTable(links) {
  const ends = (end) => [...new Set(links.map((link) => link[end]))].sort((a, b) => a - b);
  const columns = { from: (from) => from };
  for (const to of ends("to"))
    columns[`to ${to}`] = (from) => linkPill(links.find((link) => link.from === from && link.to === to));
  return table(ends("from"), "This node is alone.", columns);
}

function slowTable(commands) {
  return table(commands, "SLOWLOG shows none.", {
    when: (slow) => moment(slow.time_s),
    node: (slow) => slow.node,
    took: (slow) => duration(slow.took_us),
    client: (slow) => slow.client,
    command: (slow) => element("code", {}, ...words(slow.command)),
  });
}

function queueTable(queues) {
  return table(queues, "", {
    key: (queue) => element("b", {}, keyLabel(queue.key)),
    database: (queue) => queue.db,
    ready: (queue) => count(queue.ready),
    age: (queue) => (queue.ready > 0 ? age(queue.age / 1000) : "–"),
    delayed: (queue) => count(queue.delayed),
    leased: (queue) => count(queue.leased),
    "dead letters": (queue) => (queue.dead > 0 ? pill("warning", count(queue.dead)) : "0"),
    "waiting clients": (queue) => count(queue.waiting),
  });
}

function doubtTable(doubts) {
  return table(doubts, "Nothing: every write has a known outcome.", {
    node: (doubt) => doubt.node,
    group: (doubt) => doubt.group ?? "any",
    what: (doubt) => `${count(doubt.count)} ${doubt.what}`,
  });
}

// ---- the page ----

function showVerdict(tone, text) {
  byId("verdict").className = `pill ${tone}`;
  update(byId("verdict"), [new Text(text)]);
  document.title = `${text} · ${byId("cluster").textContent}`;
}

function show(overview) {
  const { findings, members, queues, slow, slow_unread, queues_unread, shards = [] } = overview;
  const cards = gatherFindings(findings);
  byId("queues").parentElement.hidden = queues.length === 0 && !members.some((member) => member.queues_unread);
  for (const id of ["map", "shards"]) byId(id).parentElement.hidden = shards.length === 0;
  const shardNames = new Set(shards.map(({ name }) => name));
  const queueNotes = [overview.queues_more, ...queues_unread].filter(Boolean);
  const parts = {
    cluster: [new Text(overview.cluster)],
    findings: cards.map(findingCard),
    members: members.map((member) => memberCard(member, overview)),
    map: shards.length === 0 ? [] : shardMap(shards, overview.balancer),
    changes: changeLines(shards, members),
    shards: shards.length === 0 ? [] : [shardTable(shards, members)],
    groups: [groupTable(overview.groups.filter(({ name }) => !shardNames.has(name)))],
    queues: [...(queues.length === 0 ? [] : [queueTable(queues)]), ...queueNotes.map(note)],
    links: [linkTable(overview.links)],
    slow: [...(slow.length === 0 && slow_unread.length > 0 ? [] : [slowTable(slow)]), ...slow_unread.map(note)],
    doubts: [doubtTable(overview.doubts)],
  };
  for (const [id, children] of Object.entries(parts)) update(byId(id), children);
  if (findings.every(({ severity }) => severity === "hint")) showVerdict("good", "healthy");
  else showVerdict(findings[0].severity, cards.length === 1 ? "1 finding" : `${cards.length} findings`);
}

const TROUBLES = { 401: "login refused", 403: "not allowed", 429: "busy" };

function showTrouble(text, status) {
  Object.assign(byId("trouble"), { hidden: !text, textContent: text });
  document.querySelector("main").classList.toggle("stale", Boolean(text));
  if (text) showVerdict("critical", TROUBLES[status] ?? "no answer");
}

// False: to ask again would only bring up the browser's question for the password again.
async function look() {
  try {
    // Not relative to the page's address, which may hold a password: fetch refuses those.
    const address = new URL("overview", location.origin + location.pathname);
    const response = await fetch(address, { signal: AbortSignal.timeout(PATIENCE_MS) });
    if (response.ok) show(await response.json());
    showTrouble(response.ok ? "" : await response.text(), response.status);
    return response.status !== 401;
  } catch (error) {
    showTrouble(`This node does not answer (${error.message}), so the figures are old. Try another node's dashboard.`);
    return true;
  }
}

async function keepLooking() {
  if (document.hidden || (await look())) setTimeout(keepLooking, INTERVAL_MS);
}

keepLooking();
