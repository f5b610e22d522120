#!/usr/bin/python3
# test: long computes timeout=2700
# test: quick computes timeout=900 --self-test
"""tools/lint finds nothing here. With --self-test: in a small repository it finds what is new and wrong, and no more.
usage: lint_test.py [--self-test]"""
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

SOURCE = Path(__file__).resolve().parent.parent
OLD = "int  old;\n\nint a;\nint b;\n\n"
TABLES = """#define FIELDS(FIELD, S) \\
    FIELD(S, U64, index) FIELD(S, U64, term)
static const int rows[] = {
    1, 2,
    3, 4,
};
"""


def self_test(root):
    def git(*words):
        subprocess.run(["git", "-C", root, "-c", "user.name=test", "-c", "user.email=test@example.org",
                        "-c", "commit.gpgSign=false", *words], check=True, capture_output=True)

    def lint(status, *words):
        done = subprocess.run([root / "tools/lint", *words], cwd=root, text=True, capture_output=True, check=False)
        assert done.returncode == status, done
        return done.stdout

    def write(files):
        for name, text in files.items():
            (root / name).write_text(text)

    for folder in ("tools", "tests"):
        (root / folder).mkdir()
    for name in ("tools/lint", ".clang-format", ".clang-tidy", ".flake8", ".gitignore"):
        shutil.copy(SOURCE / name, root / name)
    write({"old.c": OLD, "old.py": "import os\n"})
    assert "skipped" in lint(77)
    assert "+int old;" in lint(1, "old.c")
    lint(2, "absent.c")

    git("init")
    git("add", ".")
    git("commit", "-m", "release")
    lint(2, "--since", "absent")
    git("mv", "old.c", "moved.c")
    write({"moved.c": OLD + "int  c;\n", "new one.h": "int  d;\n\n" + TABLES + "int  e;\n", "old.py": "import re\n"})
    said = lint(1, "--since", "HEAD")
    assert "+int c;" in said and "+int d;" in said and "old" not in said, said
    git("add", ".")
    lint(0, "--since", "HEAD", "--fix")
    assert (root / "moved.c").read_text() == OLD + "int c;\n"
    assert (root / "new one.h").read_text() == "int d;\n\n" + TABLES + "int e;\n"

    leak = "#include <stdlib.h>\n\nint leak(void)\n{\n    return malloc(1) != NULL;\n}\n"
    write({"leak.c": leak, "older.c": leak})
    git("add", "older.c")
    git("commit", "-m", "older", "older.c")
    write({"older.c": leak + "\nint more;\n"})
    said = lint(1, "--since", "HEAD")
    assert "leak.c:5" in said and "unix.Malloc" in said and "older.c" not in said, said

    git("commit", "-am", "before the move")
    git("mv", "older.c", "elsewhere.c")
    git("commit", "-m", "moved")
    write({"elsewhere.c": leak + "".join(f"int grown_{number};\n" for number in range(50))})
    lint(0, "--since", "HEAD~", "elsewhere.c")

    untyped = "#!/usr/bin/python3\ndef same(x):\n    return x\n"
    write({"tests/a.py": "import os\n", "tests/b.py": untyped, "tools/c": untyped, "tools/d": "#!/bin/sh\nls $1\n"})
    for name, word in (("tests/a.py", "F401"), ("tools/c", "no-untyped-def"), ("tools/d", "SC2086")):
        assert word in lint(1, "--since", "HEAD", name), name
    lint(0, "--since", "HEAD", "tests/b.py")


if __name__ == "__main__":
    if "--self-test" not in sys.argv:
        sys.exit(subprocess.run([SOURCE / "tools/lint"], check=False).returncode)
    with tempfile.TemporaryDirectory() as scratch:
        self_test(Path(scratch))
