#!/usr/bin/env python3
"""The term project: a replicated key-value store on Raft. raft.md states the task."""
from lockstep_kit import Body, Node


class Raft(Node):
    def on_start(self) -> None:
        """The node starts, or restarts after a crash with only what it has stored."""
        self.others = [node for node in self.nodes if node != self.id]
        self.role = "follower"
        self.term = 0
        self.log: list[Body] = []  # entry i of the paper is self.log[i - 1]
        self.values: dict[str, str] = {}
        # TODO stage 1: set a timer for the election.
        # TODO stage 3: self.load(key, default) returns what was given to self.store(key, value).

    def on_timer(self, name: str) -> None:
        """TODO stage 1: stand for election, or send heartbeats. For example:

        self.send(node, {"type": "request_vote", "term": self.term, "last_log_index": 0, "last_log_term": 0})
        """

    def on_request_vote(self, sender: str, body: Body) -> None:
        """TODO stage 1: send a request_vote_reply. In stage 2, compare the logs too."""

    def on_request_vote_reply(self, sender: str, body: Body) -> None:
        """TODO stage 1"""

    def on_append_entries(self, sender: str, body: Body) -> None:
        """TODO stage 1: send an append_entries_reply. In stage 2, take the entries."""

    def on_append_entries_reply(self, sender: str, body: Body) -> None:
        """TODO stage 1: the term. In stage 2, commit entries or go back in the log."""

    def on_append(self, client: str, request: Body) -> None:
        """TODO stage 2: a leader adds the request to its log, and replies once it has applied that entry."""
        self.reply(client, request, {"type": "error", "code": 11})

    def on_get(self, client: str, request: Body) -> None:
        """TODO stage 2"""
        self.reply(client, request, {"type": "error", "code": 11})

    def on_install_snapshot(self, sender: str, body: Body) -> None:
        """TODO stage 5"""


Raft().run()
