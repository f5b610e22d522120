#!/usr/bin/python3
"""A text file in another editor's form gives the same result as the clean one, or is refused with the cause.

redis_conf_test.py does the same for configuration files.
"""
# test: long
import unittest
from pathlib import Path

from support.configured import Configured
from support.program import SOURCE

FORMS = {
    "byte-order mark": lambda text: text.encode("utf-8-sig"),
    "CRLF": lambda text: text.replace("\n", "\r\n").encode(),
    "no final newline": lambda text: text.rstrip().encode(),
    "CR": lambda text: text.replace("\n", "\r").encode(),
    "UTF-16": lambda text: text.encode("utf-16"),
    "UTF-16 without a mark": lambda text: text.encode("utf-16-le"),
}
CAUSES = {"CR": "must end in LF or CRLF", "UTF-16": "save it as UTF-8", "UTF-16 without a mark": "save it as UTF-8"}
WRITE = '{"process": 0, "type": "%s", "f": "write", "value": 1}\n'
READ = '{"process": 0, "type": "%s", "f": "read", "value": 2}\n'
ILLEGAL = WRITE % "invoke" + WRITE % "ok" + READ % "invoke" + READ % "ok"


class FileForms(unittest.TestCase):
    def setUp(self):
        self.node = self.enterContext(Configured())

    def try_forms(self, name, text, words, status, result):
        """`result` must depend on the last line of the text."""
        for form, change in {"clean": str.encode, **FORMS}.items():
            self.node.write(name, change(text))
            got, said = self.node.run(*words.split())
            refused = got != 0 and form in CAUSES and CAUSES[form] in said
            self.assertTrue(refused or (got == status and result in said), f"{name}, {form}: {said}")

    def test_histories(self):
        self.try_forms("h.jsonl", ILLEGAL, "check --model register h.jsonl", 1, "illegal")
        edn = ILLEGAL.replace('":', "").replace(' "', " :").replace('{"', "{:").replace('"', "")
        self.try_forms("h.edn", "; a comment\n" + edn, "check --model register h.edn", 1, "illegal")

    def test_users(self):
        self.try_forms("acl", "# users\nuser a +nonsense\n", "server --check-config --aclfile acl", 2, "+nonsense")

    def test_components(self):
        self.try_forms("shop", "shop 99% # ours\ndisk 90%\n", "plan depends shop", 0, "disk")

    def test_scenarios_and_their_traces(self):
        text = Path(SOURCE, "scenarios/heartbeat-partition.lua").read_text(encoding="utf-8")
        self.try_forms("s.lua", text + 'error("at the end")\n', "run s.lua", 2, "at the end")
        self.node.write("s.lua", text)
        self.assertEqual(self.node.run("run", "s.lua", "--trace", "t.jsonl")[0], 0)
        trace = "".join(self.node.text("t.jsonl").splitlines(keepends=True)[:20])
        self.try_forms("t.jsonl", trace + "[]\n", "diagram t.jsonl -o t.svg", 1, "line 21")

    def test_a_file_that_is_no_journal_is_not_overwritten(self):
        self.node.write("notes", "my notes\rin two lines")
        status, said = self.node.run("sim", "raft", "--seeds", "1..2", "--jobs", "1", "--resume", "notes")
        self.assertNotEqual(status, 0)
        self.assertIn("not the journal", said)
        self.assertEqual(self.node.text("notes"), "my notes\rin two lines")

    def test_no_certificate_of_a_bundle_is_skipped(self):
        node = self.node
        for folder in ("ours", "other"):
            self.assertEqual(node.run("certificates", "--dir", folder)[0], 0)
        words = ("server --check-config --tls-cluster yes --tls-ca-cert-file bundle --tls-cert-file ours/node-1.crt "
                 "--tls-key-file ours/node-1.key").split()
        ours, other = node.text("ours/ca.crt"), node.text("other/ca.crt")
        for bundle in (other + "# our CA\n" + ours, "\ufeff" + (other + ours).replace("\n", "\r\n")):
            node.write("bundle", bundle)
            self.assertEqual(node.run(*words)[0], 0)
        for second in (other.replace("\n", "\r"), "  " + other.replace("\n", "\n  ")):
            node.write("bundle", ours + second)
            self.assertIn("a part of it is not readable", node.run(*words)[1])


if __name__ == "__main__":
    unittest.main()
