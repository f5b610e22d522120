"""Wrong solutions of the term project. Each is raft.py with some text replaced, the first stage that must find it, and
what the verdict must say."""

MISTAKES = {
    "sends-nothing": (1, "No leader has been elected", [
        ("        self.await_leader()\n\n    def restore", "\n    def restore")]),
    "votes-for-all": (1, "votes twice", [("self.vote in (None, sender) and ", "")]),
    "forgets-vote-at-heartbeat": (1, "votes twice", [
        ('        self.role = "follower"\n        self.await_leader()\n        return True',
         '        self.role, self.vote = "follower", None\n        self.await_leader()\n        return True')]),
    "half-is-a-majority": (1, "with the votes of 2 of 4", [("2 * len(self.voters) >", "2 * len(self.voters) >=")]),
    "counts-a-vote-twice": (1, "with the votes of 2 of 5", [
        ("{self.id}", "[self.id]"),
        ("voters.add", "voters.append")]),
    "counts-an-old-vote": (1, "with the votes of 1 of 3", [
        ('if self.is_current(body) and self.role == "candidate"',
         'if (self.is_current(body) or True) and self.role == "candidate"')]),
    "fixed-timeout": (1, "No leader has been elected", [("150 + self.random(150)", "200")]),
    "heartbeat-leaves-timer": (1, "elections although nothing", [
        ("        self.await_leader()\n        return True", "        return True")]),
    "leader-ignores-term-of-reply": (1, "has heard of term", [
        ('if not self.is_current(body) or self.role != "leader":',
         'if body["term"] != self.term or self.role != "leader":')]),
    "votes-for-any-log": (2, "without the committed entry", [(" and is_fresh", "")]),
    "longer-log-wins": (2, "without the committed entry", [
        ('(body["last_log_term"], body["last_log_index"]) >= (self.term_at(self.last()), self.last())',
         'body["last_log_index"] >= self.last()')]),
    "figure-8": (2, "Figure 8 of the paper", [(" and self.term_at(index) == self.term:", ":")]),
    "commits-with-half": (2, "has acknowledged an append while", [
        ("[(len(self.nodes) - 1) // 2]", "[len(self.nodes) // 2]")]),
    "answers-before-commit": (2, "has acknowledged an append while", [
        ("        self.waiting[self.last()] = self.term\n",
         "        self.waiting[self.last()] = self.term\n"
         '        if body["type"] == "append":\n'
         '            self.reply(sender, body, {"type": "append_ok"})\n')]),
    "reads-locally": (2, "The value lacks", [
        ("    on_get = on_append\n",
         "    def on_get(self, sender, body):\n"
         '        self.reply(sender, body, {"type": "error", "code": 11} if self.role != "leader" else\n'
         '                   {"type": "get_ok", "value": self.values.get(body["key"], "")})\n')]),
    "no-check-of-previous-term": (2, "is committed|logs differ|The value", [
        (' or (index > self.snapshot["index"] and self.term_at(index) != body["prev_log_term"])', "")]),
    "keeps-conflicting-entries": (2, "without getting further", [
        (' or (index > self.snapshot["index"] and self.term_at(index) != entry["term"])', "")]),
    "old-message-truncates": (2, "without the committed entry|has exited", [
        ('        for entry in body["entries"]:\n',
         '        del self.log[max(index, self.commit) - self.snapshot["index"]:]\n'
         '        for entry in body["entries"]:\n')]),
    "acknowledges-its-whole-log": (2, "has been shown only", [
        ("self.acknowledge(sender, True, index)", "self.acknowledge(sender, True, self.last())")]),
    "match-is-end-of-own-log": (2, "knows of only 1 of 3", [
        ('max(self.match[sender], body["match_index"] if', "max(self.match[sender], self.last() if")]),
    "counts-an-old-acknowledgement": (2, "knows of only", [
        ('if not self.is_current(body) or self.role != "leader":',
         'self.is_current(body)\n        if self.role != "leader":')]),
    "follower-commits-beyond-the-match": (2, "The value|has exited", [
        ('min(body["leader_commit"], index)', 'min(body["leader_commit"], self.last())'),
        ('self.log[before - self.snapshot["index"]:]}',
         '[] if asks else self.log[before - self.snapshot["index"]:]}'),
        ("def replicate(self, nodes)", "def replicate(self, nodes, asks=False)"),
        ("self.replicate([sender])", "self.replicate([sender], asks=True)")]),
    "never-goes-back": (2, "No node has served", [
        ('        self.next[sender] = max(self.match[sender], body["match_index"]) + 1\n'
         '        if not body["success"]:\n'
         "            self.replicate([sender])\n",
         '        if body["success"]:\n            self.next[sender] = self.match[sender] + 1\n')]),
    "answers-for-a-replaced-entry": (2, "The value lacks", [
        ("self.waiting[self.last()] = self.term", "self.waiting[self.last()] = body"),
        ('if self.waiting.pop(self.commit, None) == entry["term"]:\n',
         "if (request := self.waiting.pop(self.commit, None)):\n"
         '                key, client = request["key"], request["client"]\n')]),
    "vote-not-stored": (3, "votes twice.*has crashed", [('        self.store("vote", vote)\n', "")]),
    "term-not-stored": (3, "has gone back.*has crashed|votes twice", [('        self.store("term", term)\n', "")]),
    "acknowledges-before-storing": (3, "without the committed entry", [
        ('        if body["entries"]:\n'
         '            self.store("log", self.log)\n'
         "        self.acknowledge(sender, True, index)\n",
         '        self.acknowledge(sender, True, index)\n        self.store("log", self.log)\n')]),
    "stores-only-a-longer-log": (3, "without the committed entry", [
        ('        if body["entries"]:\n', '        if len(self.log) > len(self.load("log", [])):\n')]),
    "leader-does-not-store": (3, "without the committed entry", [
        ('"request": body})\n        self.store("log", self.log)\n', '"request": body})\n')]),
    "executes-again": (4, "executed twice", [(' and request["number"] > self.numbers.get(client, 0)', "")]),
    "remembers-only-the-last-request": (4, "executed twice", [
        ('request["number"] > self', 'request["number"] != self')]),
    "only-the-leader-remembers": (4, "executed twice", [
        ('self.numbers[client] = request["number"]',
         'self.numbers[client] = request["number"] * (self.role == "leader")')]),
    "no-snapshots": (5, "may store 8000", [("APPLIED_MAX = 20", "APPLIED_MAX = 10**9")]),
    "snapshot-without-numbers": (5, "executed twice", [('"numbers": dict(self.numbers)', '"numbers": {}')]),
    "old-snapshot-is-installed": (5, "its log should be as up to date", [
        ('if body["last_included_index"] > self.commit:\n            self.keep(body["snapshot"])',
         'if True:\n            self.log, self.snapshot = [], body["snapshot"]\n'
         '            self.keep(self.snapshot)')]),
    "snapshot-shares-the-state": (5, "executed twice", [('"values": dict(self.values)', '"values": self.values')]),
}


def mistaken(source: str, name: str) -> str:
    for old, new in MISTAKES[name][2]:
        assert source.count(old) == 1, (name, old, source.count(old))
        source = source.replace(old, new)
    return source
