#!/usr/bin/python3
# test: quick unsanitized timeout=900 --readme
# test: quick unsanitized --self-test
# test: long unsanitized timeout=900 --docs
"""Runs the commands of README.md and docs/ as they stand. CONTRIBUTING.md, "Write a page", says how they are written.

usage: manual_commands_test.py [--self-test | --readme | --docs | PAGE...]

--readme takes the pages beside README.md, the index and the tutorial; --docs takes the folders of docs/.

Each page gets a temporary directory that looks like a built checkout. The pages name fixed ports and addresses, so the
test has a network namespace of its own; where it cannot have one, sections with servers are left out and it exits with
77. Commands that are not run (marked ones, those inside sentences, those of the other files beside README.md) still
have their subcommands, options and targets looked up.
"""
import contextlib
import functools
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

SOURCE = Path(__file__).resolve().parent.parent
PROGRAM = Path(os.environ.get("LOCKSTEP_PROGRAM") or SOURCE / "build-dev/lockstep").resolve()
OWN_NETWORK = os.environ.get("MANUAL_OWN_NETWORK") == "1"
PATIENCE_S = 120
BLOCK = re.compile(r"^(?:<!-- (not run|file): ([^\n]+) -->\n)?(?:```(\w*)\n(.*?)^```$|((?:^    \S[^\n]*\n)+))",
                   re.MULTILINE | re.DOTALL)
LIKE_A_COMMAND = re.compile(r"(\$ |(build\S*/)?lockstep \w+\s|make |redis-cli )")
KEEPS_RUNNING = re.compile(r" &$| #.*until Ctrl-C.*")
# redis-cli prints as on a terminal and fails on an error; make takes the program for built, and installs no site; a
# shell that is told to end waits for its server.
PRELUDE = """set -e -o pipefail
redis-cli() { command redis-cli --no-raw -e "$@"; }
make() { command make -o build -o program -o release SITE=no "$@"; }
trap : TERM
"""


class Wrong(Exception):
    pass


def enter_own_network():
    """Starts this test again in a namespace whose loopback has the pages' addresses too; returns if there is none."""
    unshare = ["unshare", "--net"] + (["--map-root-user"] if os.geteuid() else [])
    addresses = "PATH=$PATH:/usr/sbin; ip link set lo up && ip address add 10.0.0.1/24 dev lo"
    if shutil.which("unshare") and subprocess.call([*unshare, "sh", "-c", addresses]) == 0:
        os.execvpe("unshare", [*unshare, "sh", "-c", f'{addresses} && exec "$@"', "sh", sys.executable, *sys.argv],
                   dict(os.environ, MANUAL_OWN_NETWORK="1"))


def commands(language, body):
    """Pairs of a command and the output that is shown for it, None where none is."""
    body = body.replace("\\\n", "").lstrip()
    if language not in ("sh", "console") and (language or not LIKE_A_COMMAND.match(body)):
        return []
    if body.startswith("$ "):
        return re.findall(r"(?m)^\$ (.*)\n((?:(?!\$ ).*\n)*)", body)
    return [(line.strip(), None) for line in body.splitlines() if line.strip()]


@functools.cache
def help_of(*words):
    return subprocess.run([PROGRAM, "help", *words], capture_output=True, text=True).stdout


def look_up(command):
    command = command.partition(" #")[0]
    if found := re.search(r"(?:^|[ /])lockstep ([a-z]+)(.*)", command):
        if f"\n  {found[1]} " not in help_of():
            raise Wrong(f"{command}: no such subcommand")
        known = help_of(found[1], *found[2].split()[:1])  # `plan shards` has options of its own
    elif found := re.match(r"((?:bench|tests|tools)/[\w.]+) (.*)", command):
        known = (SOURCE / found[1]).read_text(encoding="utf-8")
    else:
        found = re.match(r"make ([a-z]+)", command)
        if found and f"\n{found[1]}:" not in (SOURCE / "Makefile").read_text(encoding="utf-8"):
            raise Wrong(f"{command}: no such target")
        return
    option = re.compile(r"--[a-z][\w-]*")
    if unknown := set(option.findall(found[2])) - {"--help", *option.findall(known)}:
        raise Wrong(f"{command}: no option {min(unknown)}")


def as_promised(command, shown, status, output):
    promise = re.search(r"# exit (\d+)(?:: ([A-Z][A-Z0-9-]+))?", command)
    if status != int(promise[1] if promise else 0) or promise and (promise[2] or "") not in output:
        return False
    return shown is None or re.fullmatch("".join(
        "(?:.*\n)*?" if line == "..." else ".*".join(map(re.escape, line.split("..."))) + " *\n"
        for line in shown.splitlines()), output)


class Terminal(contextlib.ExitStack):
    """Of one section: what it exports and the servers that it starts last until its end."""

    def __init__(self, folder, enter=()):
        super().__init__()
        self.folder, self.enter, self.prelude, self.servers = folder, enter, PRELUDE, []

    def start(self, command):
        # With so long a timeout a slow machine makes no answer INDETERMINATE.
        environment = {"PATH": f"{PROGRAM.parent}:{os.environ['PATH']}", "HOME": self.folder, "PREFIX": self.folder,
                       "LOCKSTEP_REQUEST_TIMEOUT": f"{PATIENCE_S}s"}
        log = self.enter_context(tempfile.NamedTemporaryFile())
        process = subprocess.Popen([*self.enter, "bash", "-c", self.prelude + command], cwd=self.folder,
                                   env=environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                   start_new_session=True)
        self.callback(self.stop, process)
        return process, lambda: Path(log.name).read_text(encoding="utf-8", errors="replace")

    @staticmethod
    def stop(process):
        for how in (signal.SIGTERM, signal.SIGKILL):
            if process.poll() is None:
                os.killpg(process.pid, how)
                with contextlib.suppress(subprocess.TimeoutExpired):
                    process.wait(PATIENCE_S)

    def check_servers(self):
        for command, process, output in self.servers:
            if process.poll() is not None:
                raise Wrong(f"{command}: ended with {process.returncode}\n{output()}")

    def type(self, command, shown):
        if command.startswith("export "):
            self.prelude += command + "\n"
        elif KEEPS_RUNNING.search(command):
            process, output = self.start(KEEPS_RUNNING.sub("", command))
            self.servers.append((command, process, output))
            if re.search(r"(lockstep|make) up\b", command):
                self.insist(lambda: None if "ready: " in output() else f"{command}: not ready\n{output()}")
        else:
            self.insist(lambda: self.attempt(command, shown))

    def attempt(self, command, shown):
        process, output = self.start(command)
        status = process.wait(2 * PATIENCE_S)
        return None if as_promised(command, shown, status, output()) else f"{command}: exit {status}\n{output()}"

    def insist(self, complain):
        """Servers take their time to start and to elect, so beside them a command is tried again, as a reader would."""
        deadline = time.monotonic() + PATIENCE_S
        while complaint := complain():
            self.check_servers()
            if not self.servers or time.monotonic() > deadline:
                raise Wrong(complaint)
            time.sleep(0.2)


def run_section(section, folder, enter=()):
    """`enter` is a command that runs its arguments in another system, such as chroot."""
    typed = []
    for mark, name, language, fenced, indented in BLOCK.findall(section):
        if mark == "file":
            (folder / name).write_text(fenced, encoding="utf-8")
        elif not mark:
            typed += commands(language, fenced or indented)
    if not OWN_NETWORK and any(KEEPS_RUNNING.search(command) for command, _ in typed):
        return 0
    with Terminal(folder, enter) as terminal:
        for command, shown in typed:
            terminal.type(command, shown)
        terminal.check_servers()
    return len(typed)


def check_page(text, run=True):
    """Returns how many commands were run."""
    for _, _, language, fenced, indented in BLOCK.findall(text):
        for command, _ in commands(language, fenced or indented):
            look_up(command)
    for span in re.findall(r"`([^`]+)`", BLOCK.sub("", text)):
        look_up(" ".join(span.split()))
    if not run:
        return 0
    with tempfile.TemporaryDirectory(prefix="lockstep-manual-") as name:
        folder = Path(name)
        for part in ("bench", "docs", "examples", "scenarios"):
            shutil.copytree(SOURCE / part, folder / part)
        shutil.copy(SOURCE / "Makefile", folder)
        for build in ("build", "build-release"):
            (folder / build).symlink_to(PROGRAM.parent)
        sections = [text] if "<!-- one terminal -->" in text else text.split("\n## ")
        return sum(run_section(section, folder) for section in sections)


def self_test():
    assert check_page("```console\n$ seq 3\n...\n3\n$ echo AC1; false # exit 1: AC1\nA...\n```\n") == 2
    sections = "```sh\nexport A=1\n```\n\n## Next\n\n```console\n$ echo A$A\n{}\n```\n"
    assert check_page(sections.format("A")) == check_page("<!-- one terminal -->\n" + sections.format("A1")) == 2
    assert check_page("<!-- not run: it fails -->\n```sh\nfalse\n```\n") == 0
    for text in ("```sh\ntrue\nfalse\n```\n", "```sh\ntrue # exit 1\n```\n", "```sh\nfalse # exit 1: AC1\n```\n",
                 "```console\n$ echo 152210\n152211\n```\n", "```console\n$ seq 2\n1\n```\n",
                 "```\nlockstep sim nothing\n```\n", "    lockstep run nothing\n", "`lockstep simulate`",
                 "<!-- not run: long -->\n```sh\nlockstep sim raft \\\n --see 1\n```\n", "`make nothing`",
                 "`bench/run --nothing`"):
        with contextlib.suppress(Wrong):
            check_page(text)
            sys.exit(f"went unnoticed:\n{text}")


def main():
    if sys.argv[1:] == ["--self-test"]:
        return self_test()
    if not OWN_NETWORK:
        enter_own_network()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    failed = False
    sets = {"--readme": [*SOURCE.glob("*.md"), *SOURCE.glob("docs/*.md")], "--docs": [*SOURCE.glob("docs/*/*.md")]}
    for page in [page for name in sys.argv[1:] or sets for page in sets.get(name, [Path(name).resolve()])]:
        began = time.monotonic()
        try:
            count = check_page(page.read_text(encoding="utf-8"), page.parent != SOURCE or page.name == "README.md")
            print(f"{page.name}: {count} commands run, {time.monotonic() - began:.1f} s", flush=True)
        except Wrong as wrong:
            print(f"{page.name}: WRONG: {wrong}", flush=True)
            failed = True
    if not OWN_NETWORK:
        print("no network namespace (unshare, ip): sections that start servers were left out")
    return 1 if failed else 0 if OWN_NETWORK else 77


if __name__ == "__main__":
    sys.exit(main())
