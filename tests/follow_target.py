"""A Redis or Valkey that `lockstep follow` feeds in a test of faults."""
import contextlib
import os
import subprocess
import threading

import redis

from follow_model import ACCOUNTS, MARK
from moving_test import Client
from support.conda import conda_program
from support.ports import free_ports
from support.waiting import until


class Target:
    """A server that keeps its data, and a thread that adds up its accounts."""

    def __init__(self, folder, name, *options):
        self.port, self.folder = free_ports(1), f"{folder}/{name}"
        self.command = [conda_program(name, f"{name}-server"), "--port", str(self.port), "--bind", "127.0.0.1", "--dir",
                        self.folder, "--save", "", "--appendonly", "yes", "--sanitize-dump-payload", "yes", *options]
        os.mkdir(self.folder)
        self.sums, self.ending = [], threading.Event()
        self.start()
        threading.Thread(target=self.add_up, daemon=True).start()

    def start(self):
        self.process = subprocess.Popen(self.command, stdout=subprocess.DEVNULL)
        until("the target serves", lambda: Client(self.port)("PING"), despite=redis.ConnectionError)

    def kill(self):
        self.process.kill()
        self.process.wait()

    def add_up(self):
        client = Client(self.port)
        while not self.ending.wait(0.02):
            with contextlib.suppress(redis.ConnectionError):
                mark, *amounts = client("MGET", MARK, *ACCOUNTS)
                if mark and mark.startswith(b"point") and any(amounts):
                    self.sums.append(sum(int(amount or 0) for amount in amounts))
