#!/usr/bin/python3
# test: long computes unsanitized timeout=900
"""Traces and pictures from outside: --trace, --diagram, --html, --shiviz and `lockstep diagram`.

What a picture shows is counted again here from the stored trace, by other code than the program's.

usage: diagram_cli_test.py
"""

import collections
import glob
import itertools
import json
import os
import re
import subprocess
import sys
import tempfile
import xml.etree.ElementTree as ElementTree

PROGRAM = os.environ["LOCKSTEP_PROGRAM"]
SVG = "{http://www.w3.org/2000/svg}"
SOURCE = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
RUN = ["sim", "raft", "--nodes", "3", "--seed", "10", "--time", "2s"]  # short enough for one diagram


def lockstep(*arguments, status=0, input_bytes=None):
    done = subprocess.run([PROGRAM, *arguments], capture_output=True, input=input_bytes, timeout=60)
    if done.returncode != status:
        sys.exit(f"diagram_test: {arguments}: status {done.returncode}, not {status}\n{done.stderr.decode()}")
    return done.stdout, done.stderr.decode()


def check(holds, what):
    if not holds:
        sys.exit(f"diagram_test: {what}")


def read(path):
    with open(path, "rb") as file:
        return file.read()


def arrows_of(path):
    """(sendings, receptions of what was sent, receptions once more) of a stored trace, all by one walk."""
    waiting = collections.Counter()
    known = set()
    sent = received = again = 0
    for line in open(path, encoding="utf-8"):
        item = json.loads(line)
        if item.get("event") == "MESSAGE":
            key = (item["from"], item["node"], item["key"])
            if waiting[key] > 0:
                waiting[key] -= 1
                received += 1
            elif key in known:
                again += 1
        for effect in item.get("effects", []):
            for to in effect.get("to", []):
                waiting[(item["node"], to, effect["key"])] += 1
                known.add((item["node"], to, effect["key"]))
                sent += 1
    return sent, received, again


def check_svg(path, sent, again):
    root = ElementTree.parse(path).getroot()
    messages = [group for group in root.iter(SVG + "g") if group.get("class", "").startswith("message")]
    check(len(messages) == sent + again, f"{path} shows {len(messages)} messages of {sent + again}")
    check(sum("again" in group.get("class") for group in messages) == again, "doubled messages are not marked")
    heads = [text.text for text in root.iter(SVG + "text") if text.get("class") == "head"]
    check(heads == ["n1", "n2", "n3"], f"{path} has the members {heads}")
    check(not list(root.iter(SVG + "script")), f"{path} has scripts")
    check_legible(path, root)
    check(all(word in words_of(root) for word in ("APPEND term=", "VOTE term=", "LEADER")), f"{path} lacks fields")


def check_shiviz(path, stored):
    """Each host's own component counts by one, and no clock knows what has not happened yet."""
    text = read(path).decode()
    parser = re.compile(r"(?P<host>\S*) (?P<clock>{.*})\n(?P<event>.*)")
    check(text.startswith("(?<host>\\S*) (?<clock>{.*})\\n(?<event>.*)\n\n"), f"{path} has no parser in its first line")
    events = list(parser.finditer(text.split("\n\n", 1)[1]))
    steps = sum("event" in json.loads(line) for line in open(stored, encoding="utf-8"))
    check(len(events) == steps, f"{path} has {len(events)} events of {steps}")
    counts = collections.Counter()
    for event in events:
        clock = json.loads(event["clock"])
        counts[event["host"]] += 1
        check(clock[event["host"]] == counts[event["host"]], f"{path}: {event[0]} does not count by one")
        for host, seen in clock.items():
            check(seen <= counts[host], f"{path}: {event[0]} knows the future of {host}")


def check_stored(folder):
    paths = {ending: os.path.join(folder, "run." + ending) for ending in ("jsonl", "svg", "html", "shiviz", "txt")}
    plain, _ = lockstep(*RUN, "--hash")
    traced, _ = lockstep(*RUN, "--hash", "--trace", paths["jsonl"], "--diagram", paths["svg"], "--html", paths["html"],
                         "--shiviz", paths["shiviz"], "--rows", "2000")
    check(plain.split(b"\n")[0] == traced.split(b"\n")[0], "to be watched changes the run")
    sent, received, again = arrows_of(paths["jsonl"])
    check(sent > 100 and received > 0.5 * sent, f"only {received} of {sent} messages are found again")
    check_svg(paths["svg"], sent, again)
    check_shiviz(paths["shiviz"], paths["jsonl"])
    check(b"\"arrows\":{\"count\":%d," % (sent + again) in read(paths["html"]), "the page has other messages")

    copies = {ending: os.path.join(folder, "copy." + ending) for ending in ("jsonl", "svg", "shiviz")}
    for ending, path in copies.items():
        lockstep("diagram", paths["jsonl"], "-o", path, "--rows", "2000")
        check(read(path) == read(paths[ending]), f"the stored trace gives another {ending}")
    lockstep("diagram", copies["jsonl"], "-o", copies["jsonl"])
    check(read(copies["jsonl"]) == read(paths["jsonl"]), "a trace that is stored in its own place changes")
    recording = os.path.join(folder, "node.rec")
    with open(recording, "wb"):
        lockstep("diagram", folder, "--trace", recording, status=2)
    os.remove(recording)
    drawn, _ = lockstep("diagram", "-", "--rows", "2000", input_bytes=read(paths["jsonl"]))
    check(drawn == read(paths["svg"]), "the standard input gives another picture")
    lockstep(*RUN, "--trace", paths["txt"])
    text = read(paths["txt"]).decode()
    check(" MESSAGE VOTE " in text and "  SEND to n" in text and "** CLIENT client" in text, "the text lacks something")
    lockstep("diagram", paths["jsonl"], "--trace", os.path.join(folder, "copy.txt"))
    copied = read(os.path.join(folder, "copy.txt")).decode()
    check(all(copied.count(words) == text.count(words) for words in (" MESSAGE VOTE ", "  SEND to n", "** CLIENT ")),
          "the stored trace gives another text")
    lockstep("diagram", paths["jsonl"], "-o", copies["svg"], "--from", "1.0", "--to", "1.2", "--vectors")
    window = ElementTree.parse(copies["svg"]).getroot()
    times = [float(at.text) for at in window.iter(SVG + "text") if at.get("class") == "time"]
    check(times and min(times) >= 1.0 and max(times) <= 1.2, f"the window shows {min(times)} to {max(times)}")
    check(any(at.get("class") == "vector" for at in window.iter(SVG + "text")), "there are no vector timestamps")


def check_violation(folder):
    """By default the picture ends at the step where the property broke."""
    path = os.path.join(folder, "broken.svg")
    for seed in range(1, 60):
        done = subprocess.run([PROGRAM, "sim", "raft", "--nodes", "3", "--seed", str(seed), "--diagram", path,
                               "--break", "vote-not-stored"], capture_output=True, timeout=60)
        if done.returncode == 1:
            break
    check(done.returncode == 1, "no seed of 1..59 finds the ablation")
    groups = [group for group in ElementTree.parse(path).getroot().iter(SVG + "g") if group.get("class")]
    check(sum(group.get("class") == "violation" for group in groups) == 1, "the broken property is not marked")


def groups_of(root, kind):
    return [group for group in root.iter(SVG + "g") if group.get("class", "").startswith(kind)]


def words_of(element):
    return " ".join("".join(text.itertext()) for text in element.iter(SVG + "text"))


def check_legible(name, root):
    """No text lies on another or beyond the edge, and no arrow is drawn over words."""
    sizes = {"title": 18, "heading": 14, "head": 16, "time": 11, "is": 11}
    boxes = []
    for part in [root, *groups_of(root, "run")]:
        dx, dy = map(float, re.findall(r"-?[\d.]+", part.get("transform", "0 0")))
        for text in part.findall(SVG + "text") if part is root else part.iter(SVG + "text"):
            words, kind = "".join(text.itertext()), text.get("class", "").split(" ")[0]
            width = len(words) * 0.602 * sizes.get(kind, 13)
            left = dx + float(text.get("x")) - width * {"time": 1, "head": 0.5, "is": 0.5}.get(kind, 0)
            check(left >= 0 and left + width <= float(root.get("width")), f"{name}: '{words}' is beyond the edge")
            boxes.append((dy + float(text.get("y")), left, left + width, words))
        order = "".join("a" if group.get("class", "").startswith("message") else "t" for group in part
                        if group.get("class", "").startswith(("message", "event", "mark")))
        check("ta" not in order, f"{name}: an arrow is drawn over words")
    for a, b in itertools.combinations(boxes, 2):
        if abs(a[0] - b[0]) < 11 and a[1] < b[2] and b[1] < a[2]:
            check(False, f"{name}: '{a[3]}' and '{b[3]}' cover each other")


def runs_through(arrow, left, right, top, bottom):
    """An arrow is a parabola from x1, y1 to x2, y2, whose control point is halfway across."""
    x1, y1, _, control, x2, y2 = arrow
    left, right = max(left, min(x1, x2)), min(right, max(x1, x2))
    if left >= right:
        return False
    heights = [(1 - t) ** 2 * y1 + 2 * t * (1 - t) * control + t * t * y2
               for t in ((x - x1) / (x2 - x1) for x in (left, (left + right) / 2, right))]
    return min(heights) < bottom and max(heights) > top


def labels_of(root):
    """For each line of text beside a dot or across the members: whether an arrow runs through it."""
    crossed = []
    for part in groups_of(root, "run"):
        arrows = [[float(number) for number in re.findall(r"-?[\d.]+", group[1].get("d"))]
                  for group in groups_of(part, "message")]
        for group in groups_of(part, ("event", "mark")):
            for text in group.iter(SVG + "text"):
                x, y = float(text.get("x")), float(text.get("y"))
                crossed.append(any(runs_through(arrow, x, x + 0.602 * 13 * len(text.text), y - 10, y + 2)
                                   for arrow in arrows))
    return crossed


def points_on_slide(root):
    """The size of the text when the picture fills a slide of 960 by 540 points."""
    return 13 * min(960 / float(root.get("width")), 540 / float(root.get("height")))


def scenario(folder, *arguments, **more):
    path = os.path.join(folder, "scenario.svg")
    said, _ = lockstep("run", *arguments, "--diagram", path, **more)
    return ElementTree.parse(path).getroot(), said.decode()


def texts_of(root, kind):
    return [text.text for text in root.iter(SVG + "text") if text.get("class", "").split(" ")[0] == kind]


def check_lessons(roots):
    words = {name: words_of(root) for name, root in roots.items()}
    for name, points in {"multicast-causal": ["m1 [1,0,0]", "holds back m2", "delivers m1, m2", "view {1,2,3}"],
                         "virtual-synchrony-sender-crashes": ["view {1,2,4}"],
                         "two-phase-commit-blocks": ["WAIT", "READY", "blocked", "before it has decided"],
                         "byzantine-three-generals": ["P3 lies: VALUE", "result   1 ? ?"],
                         "transaction-coordinator-dies": ["PREPARE ", "PREPARED", "DECIDE", "COMMITTED", "ABORTED"],
                         "pbft-equivocating-primary": ["lies: PRE-PREPARE 2"],
                         "pbft-decided-is-kept": ["lies: PRE-PREPARE 2 null"],
                         "pbft-forged-requests": ["lies: REQUEST"],
                         "swim-suspicion": ["accuses P3", "objects", "ACK (P3 is alive)", "suspects P3"],
                         "lock-paused-holder": ["GUARD account \u03b1", "\u21d2 \u03b2"],
                         "logical-clocks": ["ts(m3)=60 C=61", "ts(m4)=69 C=70", "C=16 [1 1 0]", "C=20 [0 0 1]"],
                         "tmr-circuit": ["11 D1 11 D1 11 D1 V1 stuck V1 V1 1 D2 23 D2 23 D2", "the answer 47",
                                         "V1 stuck 1 D2 1 D2 1 D2 V2 3 D3", "the answer 3"],
                         "paxos-ladder-when-to-execute": ["ACCEPT 2: x=new", "LEARN 2", "ACCEPT b=1"],
                         "call-normal-case": ["LOCATE", "01 00 00 00", "16777216", "61 64 64"],
                         "conits-figure": ["numerical deviation (1, 5)", "numerical deviation (3, 6)"],
                         "byzantine-four-generals": ["P3 lies: VALUE 2", "P3 lies: VALUE 4", "1 2 ? 4   1 2 ? 4"],
                         "conits-bounds": ["A: ADD x 3 6 pushes", "B: GET x 2 pulls first", "51 pulls first"],
                         "chandy-lamport-tokens": ["so it is in its channel", "the snapshot has 6 tokens"],
                         "nak-multicast-last-message": ["delivers m10\u2013m41"],
                         "swim-join": ["ACK + news of P1,P2,P4"],
                         "tmr-two-liars": ["REPLY 11", "lies: REPLY 14"],
                         "clock-drift": ["its clock runs 1 % slow", "settings: rho="],
                         "fallacy-3-homogeneous": ["its clock jumps 24 h ahead"],
                         "locate-hierarchy": ["P1 root e: P3", "1\u20134: LOOKUP e", "e: P2+P3"],
                         "name-graph": ["steen", "secret", "/home/steen"],
                         "raft-figure-8": ["S3 1.1\u2713 2.1 S4", "S5 leads 1.1\u2713 2.2\u2713 3.4\u2713"]}.items():
        for point in points:
            check(point in words[name], f"{name} does not show '{point}'")
    for name, text in words.items():
        check(not re.search(r"\d{10}", text), f"{name} shows a huge number")
    check("lies: REPLY 11" not in words["pbft-lying-replica"], "a true reply is called a lie")
    check("COMMIT" not in texts_of(roots["two-phase-commit-blocks"], "is"), "an earlier transaction's state is drawn")
    heights = {text.text: float(text.get("y")) for text in roots["consistency-entry"].iter(SVG + "text")}
    check(heights["SET y b \u21d2 OK"] < heights["FETCH x"], "a request stands beside an answer that came before it")
    check("LEADER" not in words["call-idempotent"], "a lone server is drawn as a leader")
    check("ACK 1" not in words["raft-leader-crash-before-replication"], "the answer to a heartbeat is drawn")
    check(not groups_of(roots["pbft-three-replicas"], "message lost"), "what a lie replaces is drawn as lost")
    check(texts_of(roots["hierarchical-multicast-coordinator-crashes"], "head") == ["P1", "P2", "P4", "P5"],
          "hidden members have lines")
    check(all("n1 to" not in group[0].text for group in groups_of(roots["adaptive-heartbeat-learns"], "message")),
          "the messages of a hidden sender are drawn")
    check("default" in texts_of(roots["transaction-coordinator-dies"], "head"), "the group `default` has another name")
    check("FLUSH" not in words["multicast-causal"], "a picture begins with the group's start")
    check("APPEND" not in words["transaction-coordinator-dies"], "a transaction shows the appends that carry it")
    check(words["transaction-coordinator-dies"].count("TX.BEGIN") == 2, "each of two runs asks once")
    lost = [group[0].text for group in groups_of(roots["nak-multicast-last-message"], "message lost")]
    check(any(title.startswith("DATA") for title in lost), "the lost message of a story is not drawn")
    check(not groups_of(roots["two-phase-commit-decision-forced"], "message lost"), "a restart loses messages")
    colours = collections.defaultdict(set)
    for root in roots.values():
        for text in root.iter(SVG + "text"):
            if re.fullmatch(r"label t\d", text.get("class", "")) and re.fullmatch(r"[A-Z_]+", text.text):
                colours[text.text].add(text.get("class"))
    check(len(colours) > 20 and all(len(seen) == 1 for seen in colours.values()), f"colours differ: {colours}")


def check_slides(roots):
    """Text is large enough for a slide, and few labels have an arrow behind them."""
    sizes = {name: points_on_slide(root) for name, root in roots.items()}
    small = [name for name, size in sizes.items() if size < 8]
    check(not small, f"on a slide the text of {small} is below 8 points; `picture {{ hide = ... }}` makes room")
    check(sum(size < 10 for size in sizes.values()) < 0.04 * len(sizes), "many pictures have text below 10 points")
    crossed = [label for root in roots.values() for label in labels_of(root)]
    check(sum(crossed) < 0.03 * len(crossed), f"arrows run through {sum(crossed)} of {len(crossed)} labels")
    for name in ("logging-orphan", "flush-all-to-all", "two-phase-commit-plain", "raft-split-vote"):
        check(not any(labels_of(roots[name])), f"{name}: an arrow runs through a label")
    check(texts_of(roots["logging-orphan"], "time") and not texts_of(roots["call-semantics"], "time"),
          "`times` does not decide whether times are drawn")
    flushes = [group[0].text for group in groups_of(roots["flush-all-to-all"], "message") if "kind=2" in group[0].text]
    check(len(flushes) == 10 and all("n6" in title for title in flushes), f"`FLUSH except P6` leaves {flushes}")
    bar = words_of(groups_of(roots["primary-backup-inversion"], "violation")[0])
    check('the get answered "old"' in bar, f"a lesson's violation has the times of the run: {bar}")


def check_layers(folder):
    """Boxes share their layer's width and hold their words, and the run stands to their right."""
    script = 'picture { layers = %s } group { protocol = "raft", nodes = 3 } wait "1 leads"'
    layers = '{ "(left)|(right)", "a <b>|incomprehensibilities", "", "|x", "one box with more words than a line holds" }'
    root, _ = scenario(folder, "/dev/stdin", input_bytes=(script % layers).encode())
    check_legible("layers", root)
    boxes = [[float(box.get(name)) for name in ("x", "y", "width", "height")]
             for box in root.iter(SVG + "rect") if box.get("class", "").startswith("layer")]
    check(len(boxes) == 4 and boxes[0][1:] == boxes[1][1:] and boxes[3][2] > 2 * boxes[0][2], f"the boxes are {boxes}")
    check(texts_of(root, "dim")[:2] == ["left", "right"], "words in parentheses are not drawn bare")
    check(texts_of(root, "said")[:2] == ["a <b>", "incomprehensibilities"], "a word in a box is cut")
    for text in root.findall(SVG + "text[@class='said']"):
        left, y = float(text.get("x")), float(text.get("y"))
        check(any(x < left and left + 0.602 * 13 * len(text.text) < x + width and top < y - 10 and y < top + height
                  for x, top, width, height in boxes), f"'{text.text}' is in no box")
    run = float(re.findall(r"[\d.]+", groups_of(root, "run")[0].get("transform"))[0])
    check(run > boxes[3][0] + boxes[3][2], "the run lies on the boxes")
    root, _ = scenario(folder, "/dev/stdin", "--from", "0", input_bytes=(script % layers).encode())
    check("incomprehensibilities" not in words_of(root), "a diagram for debugging has the block diagram")


def check_scenarios(folder):
    """Every scenario's picture can be read, and its runs have headings."""
    roots = {}
    for path in glob.glob(os.path.join(SOURCE, "scenarios", "*.lua")):
        name = os.path.basename(path)[:-4]
        with open(path, encoding="utf-8") as file:
            if not re.search(r"\bgroup ?[{(]", file.read()):  # its picture is a plot or a table
                continue
        root = roots[name] = scenario(folder, path)[0]
        check_legible(name, root)
        title, runs = " ".join(texts_of(root, "title")), len(groups_of(root, "run"))
        check(title and ".lua" not in title and SOURCE not in title, f"{name} has the title '{title}'")
        check(runs == 1 or len(texts_of(root, "heading")) >= runs - 1, f"{name}: runs lack headings")
    check_lessons(roots)
    check_slides(roots)
    with open(os.path.join(SOURCE, "scenarios", "byzantine-three-generals.lua"), "rb") as file:
        garbling = file.read().replace(b"SCRIPT = 3", b"SCRIPT = 1")
    check("P3 garbles VECTOR: instance=" in words_of(scenario(folder, "/dev/stdin", input_bytes=garbling)[0]),
          "a true vector is called a lie")
    every = words_of(scenario(folder, "paxos-late-accept", "--from", "0")[0])
    check("BEAT_ACK" in every and "BEAT_ACK" not in words_of(roots["paxos-late-accept"]), "--from hides heartbeats")


def check_choice_of_run(folder):
    root, said = scenario(folder, "raft-figure-8", "--run", "1")
    check(not groups_of(root, "violation"), "--run does not choose")
    check("RAFT-4" in words_of(scenario(folder, "raft-figure-8", "--run", "3")[0]), "drawings hide a violation")
    check(said == lockstep("run", "raft-figure-8")[0].decode(), "a picture changes what a scenario says")
    script = 'for n = 1, 3 do group { protocol = "raft", nodes = 3 } wait "1 leads" expect(n ~= 2, "odd") end'
    path = os.path.join(folder, "second.lua")
    with open(path, "w", encoding="utf-8") as file:
        file.write(script)
    words = words_of(scenario(folder, path, status=1)[0])
    check("run 2: raft" in words and "\u2718 expected: odd" in words, "the run that disagrees is not drawn")
    root, _ = scenario(folder, "/dev/stdin", status=1, input_bytes=script.encode())
    check("run 2" not in words_of(root) and "LEADER" in words_of(root),
          "of a script from a pipe the first run is not drawn")


def check_errors(folder):
    bad = os.path.join(folder, "bad.jsonl")
    with open(bad, "w", encoding="utf-8") as file:
        file.write('{"trace":1}\n{"at":3,"node":1,"event":"DANCE"}\n')
    _, error = lockstep("diagram", bad, status=1)
    check("bad.jsonl: line 2" in error and "DANCE" in error, f"a bad line is told as {error}")
    _, error = lockstep("diagram", os.path.join(folder, "none.jsonl"), status=1)
    check("cannot read" in error, f"a missing file is told as {error}")
    _, error = lockstep(*RUN, "--diagram", "/nowhere/at/all.svg", status=1)
    check("cannot write /nowhere/at/all.svg" in error, f"an unwritable file is told as {error}")
    for name in "x.png", "x.SVG", "x":
        path = os.path.join(folder, name)
        _, error = lockstep("run", "mpi-sendrecv", "--diagram", path)
        check(b"<svg" in read(path) and ("only SVG" in error) == (name == "x.png"), f"of {name} it says {error!r}")
    for arguments in (["diagram"], ["diagram", bad, "-o", "x.png"], ["diagram", bad, bad], ["diagram", bad, "--odd"],
                      ["diagram", bad, "--from", "soon"], ["diagram", bad, "--rows", "0"], ["diagram", bad, "-o"],
                      ["sim", "raft", "--seeds", "1..3", "--html", "x.html"]):
        _, error = lockstep(*arguments, status=2)
        check(error or arguments == ["diagram"], f"{arguments} is refused without a word")


def main():
    with tempfile.TemporaryDirectory() as folder:
        check_stored(folder)
        check_violation(folder)
        check_scenarios(folder)
        check_layers(folder)
        check_choice_of_run(folder)
        check_errors(folder)
    print("diagram_test: stored traces, pictures and logs agree")


if __name__ == "__main__":
    main()
