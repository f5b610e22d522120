#!/usr/bin/python3
# test: quick
"""What comes from the tables of options is right everywhere: --help, the manual page, completion in the shells that
are here.
usage: command_line_test.py"""
import os
import re
import shutil
import subprocess
import sys

SOURCE = os.environ.get("LOCKSTEP_SOURCE") or os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
PROGRAM = os.environ.get("LOCKSTEP_PROGRAM") or os.path.join(SOURCE, "build", "lockstep")
ENVIRONMENT = dict(os.environ, PATH=os.path.dirname(PROGRAM) + ":" + os.environ["PATH"], HOME="/nonexistent")

BASH = """. "$0"; COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _lockstep lockstep; printf '%s\\n' "${COMPREPLY[@]}" """
FISH = 'source $argv[1]; complete -C "$argv[2]"'
# zsh completes only in a terminal. There Ctrl-B is made to complete the line, print what was offered, and clear it.
ZSH_SETUP = """
fpath=($COMPLETION $fpath); autoload compinit; compinit -u -D
compadd() {
    local -a found
    [[ " $* " = *" -"[ADO]" "* ]] || builtin compadd -O found "$@"
    offered+=($found)
    builtin compadd "$@"
}
show() { typeset -ga offered=(); zle complete-word; print "<<$offered>>"; BUFFER=; }
zle -N show; bindkey '^B' show
"""
ZSH = """
export COMPLETION=$1 SETUP=$2
zmodload zsh/zpty; zpty shell zsh -f -i; zpty -w shell 'eval $SETUP'
for line in "${@:3}"; do
    zpty -wn shell "lockstep $line"$'\\C-b'; zpty -r shell said '*>>*'; print -r -- $said
done
"""

COMPLETED = [
    ("sta", ["status"]), ("status --p", ["--port"]), ("status -o ", ["json", "table"]),
    ("sim two-p", ["two-phase-commit"]),
    ("server --vo", []), ("gateway --vo", ["--vote"]), ("keys s", ["show"]), ("help pro", ["protocols"]),
]


def output(*command):
    return subprocess.run(command, env=ENVIRONMENT, stdout=subprocess.PIPE, text=True, check=True, timeout=20).stdout


def in_bash(line):
    return output("bash", "-c", BASH, f"{SOURCE}/packaging/completion/lockstep.bash", "lockstep",
                  *line.split(" ")).split()


def in_fish(line):
    lines = output("fish", "--no-config", "-c", FISH, f"{SOURCE}/packaging/completion/lockstep.fish",
                   "lockstep " + line)
    words = [found.split("\t")[0] for found in lines.splitlines()]
    # fish also offers what has these letters elsewhere.
    return [word for word in words if word.startswith(line.split(" ")[-1])]


def in_zsh(lines):
    said = output("zsh", "-f", "-c", ZSH, "zsh", f"{SOURCE}/packaging/completion", ZSH_SETUP, *lines)
    return [sorted(set(offered.split())) for offered in re.findall(r"<<(.*?)>>", said)]


def the_usual_options_come_first():
    text = output(PROGRAM, "help", "server")
    usual, others = (re.findall(r"^  --([\w-]+)", part, re.M)
                     for part in text.split("\nThe usual options:\n")[1].split("\nThe other options:\n"))
    assert 15 <= len(usual) <= 25 and {"data", "peers", "memory-limit", "etcd-port"} <= set(usual), usual
    assert {"heartbeat", "mqtt-origins"} <= set(others), others
    offered = [word[2:] for word in in_bash("server --") if word != "--help"]
    assert sorted(usual + others) == sorted(offered), "each option is listed once"
    with open(f"{SOURCE}/docs/man/lockstep.1", encoding="utf-8") as file:
        page = file.read().replace("\\-", "-")
    assert [name for name in usual + others if f".TP\n\\fB--{name}\\fR" not in page] == []


def main():
    the_usual_options_come_first()
    for shell in ("zsh", "fish"):
        if not shutil.which(shell):
            print(f"skipped: completion in {shell}, which is not installed")
    if shutil.which("zsh"):
        found = in_zsh([line for line, _ in COMPLETED])
        assert found == [wanted for _, wanted in COMPLETED], f"zsh makes {found}"
    for line, wanted in COMPLETED:
        for shell, complete in ("bash", in_bash), ("fish", in_fish):
            found = sorted(complete(line)) if shutil.which(shell) else wanted
            assert found == wanted, f"{shell} makes {found} of 'lockstep {line}'"
    assert in_bash("status --output = j") == ["json"], "bash takes --output=j for three words"
    for name in re.findall(r"^  (\S+) ", output(PROGRAM, "help"), re.M):
        text = output(PROGRAM, name, "--help")
        assert text.startswith("usage: lockstep"), text
        wrong = subprocess.run([PROGRAM, name, "--frob"], capture_output=True, text=True, check=False, timeout=20)
        assert name == "help" or (wrong.returncode == 2 and wrong.stderr.count("\n") == 1), (name, wrong)
    for check in "status -h db1", "doctor -p 1 -h db1", "status -h -p 1", "-h 127.0.0.1 status", "-h server status":
        wrong = subprocess.run([PROGRAM, *check.split()], capture_output=True, text=True, check=False, timeout=20)
        assert wrong.returncode == 2 and "--address" in wrong.stderr and not wrong.stdout, (check, wrong)
    assert output(PROGRAM, "backup", "save", "-h").startswith("usage: lockstep")
    return subprocess.call([f"{SOURCE}/tools/gen_man.py", PROGRAM, "--check"])


if __name__ == "__main__":
    sys.exit(main())
