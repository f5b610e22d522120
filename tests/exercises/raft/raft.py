#!/usr/bin/env python3
"""A solution of the term project."""
from lockstep_kit import Node

APPLIED_MAX = 20


class Raft(Node):
    def on_start(self):
        self.term, self.vote = self.load("term", 0), self.load("vote")
        self.snapshot = self.load("snapshot", {"index": 0, "term": 0, "values": {}, "numbers": {}})
        self.log = self.load("log", [])
        self.role = "follower"
        self.others = [node for node in self.nodes if node != self.id]
        self.waiting = {}
        self.restore()
        self.await_leader()

    def restore(self):
        self.values, self.numbers = dict(self.snapshot["values"]), dict(self.snapshot["numbers"])
        self.commit = self.snapshot["index"]

    def last(self):
        return self.snapshot["index"] + len(self.log)

    def term_at(self, index):
        place = index - self.snapshot["index"]
        return self.log[place - 1]["term"] if place > 0 else self.snapshot["term"]

    def set_term(self, term, vote):
        self.term, self.vote = term, vote
        self.store("term", term)
        self.store("vote", vote)

    def await_leader(self):
        self.set_timer("election", 150 + self.random(150))

    def is_current(self, body):
        if body["term"] > self.term:
            if self.role == "leader":
                self.await_leader()
            self.role = "follower"
            self.set_term(body["term"], None)
        return body["term"] == self.term

    # Elections

    def on_timer(self, name):
        if name == "heartbeat" and self.role == "leader":
            self.replicate(self.others)
            self.set_timer("heartbeat", 50)
        elif name == "election" and self.role != "leader":
            self.role, self.voters = "candidate", {self.id}
            self.set_term(self.term + 1, self.id)
            self.await_leader()
            for node in self.others:
                self.send(node, {"type": "request_vote", "term": self.term, "last_log_index": self.last(),
                                 "last_log_term": self.term_at(self.last())})

    def on_request_vote(self, sender, body):
        is_fresh = (body["last_log_term"], body["last_log_index"]) >= (self.term_at(self.last()), self.last())
        grants = self.is_current(body) and self.vote in (None, sender) and is_fresh
        if grants:
            self.set_term(self.term, sender)
            self.await_leader()
        self.send(sender, {"type": "request_vote_reply", "term": self.term, "vote_granted": grants})

    def on_request_vote_reply(self, sender, body):
        if self.is_current(body) and self.role == "candidate" and body["vote_granted"]:
            self.voters.add(sender)
            if 2 * len(self.voters) > len(self.nodes):
                self.role = "leader"
                self.next = dict.fromkeys(self.others, self.last() + 1)
                self.match = dict.fromkeys(self.others, 0)
                self.on_timer("heartbeat")

    # Replication

    def replicate(self, nodes):
        for node in nodes:
            before = self.next[node] - 1
            if before < self.snapshot["index"]:
                self.send(node, {"type": "install_snapshot", "term": self.term, "snapshot": self.snapshot,
                                 "last_included_index": self.snapshot["index"],
                                 "last_included_term": self.snapshot["term"]})
            else:
                self.send(node, {"type": "append_entries", "term": self.term, "prev_log_index": before,
                                 "prev_log_term": self.term_at(before), "leader_commit": self.commit,
                                 "entries": self.log[before - self.snapshot["index"]:]})

    def follows(self, sender, body):
        if not self.is_current(body):
            self.acknowledge(sender, False, 0)
            return False
        self.role = "follower"
        self.await_leader()
        return True

    def acknowledge(self, leader, success, index):
        self.send(leader, {"type": "append_entries_reply", "term": self.term, "success": success, "match_index": index})

    def on_append_entries(self, sender, body):
        if not self.follows(sender, body):
            return
        index = body["prev_log_index"]
        if index > self.last() or (index > self.snapshot["index"] and self.term_at(index) != body["prev_log_term"]):
            self.acknowledge(sender, False, self.commit)
            return
        for entry in body["entries"]:
            index += 1
            if index > self.last() or (index > self.snapshot["index"] and self.term_at(index) != entry["term"]):
                self.log[index - self.snapshot["index"] - 1:] = [entry]
        if body["entries"]:
            self.store("log", self.log)
        self.acknowledge(sender, True, index)
        self.apply(min(body["leader_commit"], index))

    def on_append_entries_reply(self, sender, body):
        if not self.is_current(body) or self.role != "leader":
            return
        self.match[sender] = max(self.match[sender], body["match_index"] if body["success"] else 0)
        self.next[sender] = max(self.match[sender], body["match_index"]) + 1
        if not body["success"]:
            self.replicate([sender])
        index = sorted([self.last(), *self.match.values()])[(len(self.nodes) - 1) // 2]
        if index > self.commit and self.term_at(index) == self.term:
            self.apply(index)

    # Clients

    def on_append(self, sender, body):
        if self.role != "leader":
            self.reply(sender, body, {"type": "error", "code": 11})
            return
        self.log.append({"term": self.term, "request": body})
        self.store("log", self.log)
        self.waiting[self.last()] = self.term
        self.replicate(self.others)

    on_get = on_append

    def apply(self, index):
        while self.commit < index:
            self.commit += 1
            entry = self.log[self.commit - self.snapshot["index"] - 1]
            request = entry["request"]
            key, client = request["key"], request["client"]
            if request["type"] == "append" and request["number"] > self.numbers.get(client, 0):
                self.values[key] = self.values.get(key, "") + request["value"]
                self.numbers[client] = request["number"]
            if self.waiting.pop(self.commit, None) == entry["term"]:
                self.reply(client, request, {"type": "append_ok"} if request["type"] == "append" else
                           {"type": "get_ok", "value": self.values.get(key, "")})
        if self.commit - self.snapshot["index"] > APPLIED_MAX:
            self.keep({"index": self.commit, "term": self.term_at(self.commit), "values": dict(self.values),
                       "numbers": dict(self.numbers)})

    # Snapshots

    def keep(self, snapshot):
        has_it = snapshot["index"] <= self.last() and self.term_at(snapshot["index"]) == snapshot["term"]
        self.log = self.log[snapshot["index"] - self.snapshot["index"]:] if has_it else []
        self.snapshot = snapshot
        self.store("snapshot", snapshot)
        self.store("log", self.log)

    def on_install_snapshot(self, sender, body):
        if not self.follows(sender, body):
            return
        if body["last_included_index"] > self.commit:
            self.keep(body["snapshot"])
            self.restore()
        self.acknowledge(sender, True, body["last_included_index"])


Raft().run()
