"""A kit for nodes that speak Maelstrom's protocol: messages, timers, random numbers and stable storage.

Under `lockstep sim --bin` the laboratory provides all of them, so the program runs in virtual time and a seed repeats
its run. Anywhere else it runs in real time, and its storage is only memory.
"""
import ctypes
import gc
import json
import os
import random
import select
import sys
import time
from typing import Any

Body = dict[str, Any]
VIRTUAL = "LOCKSTEP_KIT" in os.environ
_encode = json.JSONEncoder(separators=(",", ":"), allow_nan=False, check_circular=False).encode
_decode = json.JSONDecoder().raw_decode


class Node:
    """Define on_start(self), on_timer(self, name), and on_TYPE(self, sender, body) for each type of message."""

    id: str  # such as "n1"
    nodes: list[str]  # all of them

    def send(self, dest: str, body: Body) -> None:
        self.__write(_encode({"src": self.id, "dest": dest, "body": body}))

    def reply(self, dest: str, request: Body, body: Body) -> None:
        self.send(dest, {**body, "in_reply_to": request["msg_id"]} if "msg_id" in request else body)

    def set_timer(self, name: str, milliseconds: float) -> None:
        """on_timer is called once, after that time. Setting a timer again moves it."""
        self.__timers[name] = self.__now + milliseconds
        self.__call("timer", name, str(float(milliseconds)))

    def cancel_timer(self, name: str) -> None:
        self.__timers.pop(name, None)
        self.__call("timer", name, "null")

    def now(self) -> int:
        """In milliseconds."""
        return self.__now

    def random(self, count: int) -> int:
        """From 0 to count - 1. The module `random` follows the seed too."""
        return random.randrange(count)

    def store(self, key: str, value: Any) -> None:
        """Keeps a copy that survives a crash. It goes through JSON, so a dict's keys become strings. None deletes."""
        self.__stored[key] = _encode(value)
        self.__call("store", key, self.__stored[key])

    def load(self, key: str, default: Any = None) -> Any:
        value = json.loads(self.__stored.get(key, "null"))
        return default if value is None else value

    def note(self, text: str) -> None:
        """A remark for traces and pictures."""
        self.__call("note", text, "null")

    def on_start(self) -> None:
        """The node starts, or restarts after a crash."""

    def on_timer(self, name: str) -> None:
        raise NotImplementedError("the node has no method on_timer")

    def on_message(self, sender: str, body: Body) -> None:
        """Gets the messages whose type has no method."""
        raise NotImplementedError(f"the node has no method on_{body.get('type')}")

    def run(self) -> None:
        """Handles messages until the input ends. What the node prints goes to its log."""
        self.__now = 0
        self.__lines: list[str] = []
        self.__stored: dict[str, str] = {}
        self.__timers: dict[str, float] = {}
        self.__output, sys.stdout = sys.stdout.buffer, sys.stderr
        if VIRTUAL:
            self.__run_in_steps()
        else:
            self.__run_in_real_time()

    def __write(self, line: str, is_last: bool = False) -> None:
        self.__lines.append(line + "\n" if line else "")
        if is_last or len(self.__lines) > 1000:
            self.__output.write("".join(self.__lines).encode())
            self.__output.flush()
            self.__lines.clear()

    def __call(self, verb: str, name: str, encoded: str) -> None:
        if VIRTUAL:
            self.__write(f'["{verb}",{_encode(name)},{encoded}]')

    def __step(self, step: Body) -> None:
        self.__now, body = step["now"], step.get("body")
        if body is None:
            self.on_timer(step["timer"])
        elif body.get("type") == "init":
            random.seed(step.get("seed"))
            self.id, self.nodes = body["node_id"], body["node_ids"]
            self.__stored = {key: _encode(value) for key, value in step.get("stored", {}).items()}
            self.reply(step["src"], body, {"type": "init_ok"})
            self.on_start()
        else:
            getattr(self, f"on_{body.get('type')}", self.on_message)(step["src"], body)
        self.__write('["done"]' if VIRTUAL else "", is_last=True)

    def __run_in_steps(self) -> None:
        prctl = ctypes.CDLL(None).prctl
        gc.freeze()  # or each child copies all pages that the collector visits
        while (child := os.fork()) != 0:  # each life is a new process, and that is quicker than a new Python
            if (status := os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])) != 99:
                sys.exit(status if status >= 0 else 128 - status)
        prctl(1, 9)  # PR_SET_PDEATHSIG, SIGKILL: even a child that loops ends with its parent
        self.__write('["kit","forks"]', is_last=True)
        for line in sys.stdin.buffer:
            if "crash" in (step := _decode(line.decode())[0]):
                os._exit(99)
            self.__step(step)

    def __run_in_real_time(self) -> None:
        began, unread = time.monotonic(), b""
        while True:
            now = int(1000 * (time.monotonic() - began))
            name = min(self.__timers, key=self.__timers.__getitem__, default=None)
            if name is not None and self.__timers[name] <= now:
                del self.__timers[name]
                self.__step({"now": now, "timer": name})
            elif b"\n" in unread:
                line, unread = unread.split(b"\n", 1)
                self.__step({**json.loads(line), "now": now})
            elif select.select([0], [], [], None if name is None else (self.__timers[name] - now) / 1000)[0]:
                if not (more := os.read(0, 1 << 16)):
                    return
                unread += more
