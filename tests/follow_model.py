"""What the tests of `lockstep follow` share: the process, a reader of its lines, and a load of all types."""
from __future__ import annotations

import base64
import contextlib
import json
import os
import random
import signal
import subprocess
import threading
import time
from typing import Any, Callable

from compare_grammar import draw
from support.program import PROGRAM
from support.resp import Client
from support.waiting import until

ACCOUNTS = [f"account:{number}" for number in range(20)]
MARK = b"lockstep:follow"
Words = list[Any]


class Follow:
    """One run of the program. Each whole line of JSON is given to `take`, in a thread."""

    def __init__(self, *words: object, take: Callable[[dict], None] | None = None, cwd: str | None = None,
                 **environment: str) -> None:
        self.process = subprocess.Popen([PROGRAM, "follow", *map(str, words)], stdin=subprocess.DEVNULL, cwd=cwd,
                                        stdout=subprocess.PIPE, stderr=subprocess.PIPE if take else subprocess.STDOUT,
                                        env=os.environ | environment)
        self.said = ""
        self.failure: BaseException | None = None
        self.threads = [threading.Thread(target=self.listen, args=(self.process.stderr or self.process.stdout,))]
        if take:
            self.threads.append(threading.Thread(target=self.read, args=(take,)))
        for thread in self.threads:
            thread.start()

    def listen(self, stream: Any) -> None:
        with stream:
            for line in stream:
                self.said += line.decode()

    def read(self, take: Callable[[dict], None]) -> None:
        assert self.process.stdout
        with self.process.stdout:
            try:
                for line in self.process.stdout:
                    if line.endswith(b"\n"):
                        take(json.loads(line))
            except Exception as failure:  # noqa: BLE001 - it is raised again in the test's thread
                self.failure = failure

    def check(self) -> None:
        if self.failure:
            raise self.failure
        if self.process.poll() is not None:
            self.kill()
            raise AssertionError(f"it has ended with {self.process.returncode}: {self.said}")

    def says(self, text: str) -> Follow:
        until(f"it says {text!r}", lambda: text in self.said or self.check(), 120)
        return self

    def ends(self, status: int = 0, saying: str = "done", how: int | None = signal.SIGUSR1) -> str:
        if how:
            self.process.send_signal(how)
        with contextlib.suppress(subprocess.TimeoutExpired):
            self.process.wait(120)
        self.kill()
        assert self.process.returncode == status and saying in self.said, f"{self.process.returncode}: {self.said}"
        return self.said

    def fails(self, saying: str) -> str:
        return self.ends(1, saying, None)

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()
        for thread in self.threads:
            thread.join()
        if self.failure:
            raise self.failure


def raw(text: Any) -> bytes:
    return base64.b64decode(text["base64"]) if isinstance(text, dict) else text.encode()


def id_of(text: str | bytes) -> tuple[int, ...]:
    return tuple(map(int, os.fsdecode(text).split("-")))


class Reader:
    """Applies lines as the manual says, and refuses any that does not fit what it has."""

    def __init__(self) -> None:
        self.keys: dict[tuple[int, bytes], dict] = {}
        self.lines: list[dict] = []
        self.points = 0

    @property
    def position(self) -> str:
        return self.lines[-1]["position"] if self.lines else "snapshot"

    def take(self, line: dict) -> None:
        if self.lines:
            name, serial = self.position.split("-")
            assert line["position"] == f"{name}-{int(serial) + 1}", (self.position, line)
            assert line["time"] >= self.lines[-1]["time"], (self.lines[-1], line)
        self.lines.append(line)
        if line.get("mark") == "snapshot":
            self.keys.clear()
        elif line.get("mark") == "point":
            self.points += 1
            for db in {db for db, _ in self.keys}:
                amounts = [self.keys.get((db, name.encode()), {}).get("value", 0) for name in ACCOUNTS]
                assert sum(map(int, amounts)) == 0, (line, amounts)
        elif line["change"] == "flush":
            self.keys = {place: key for place, key in self.keys.items() if place[0] != line["db"]}
        elif line["change"] == "delete":
            self.keys.pop((line["db"], raw(line["key"])), None)
        else:
            self.change(line)

    def change(self, line: dict) -> None:
        place = line["db"], raw(line["key"])
        if line["change"] == "set":
            empty = {"string": b"", "list": [], "stream": {"entries": {}, "groups": {}}}.get(line["type"], {})
            self.keys[place] = {"type": line["type"], "value": empty}
        key = self.keys[place]
        assert key["type"] == line["type"], line
        key["expires"] = line["expires"]
        if "value" in line:
            at, new = line.get("offset", 0), raw(line["value"])
            key["value"] = key["value"][:at] + new + key["value"][at + len(new):]
        for item in line.get("items", []):
            getattr(self, f"change_{line['type']}")(key["value"], item)

    @staticmethod
    def change_list(elements: list, item: dict) -> None:
        if "insert" in item:
            assert item["insert"] <= len(elements), item
            elements.insert(item["insert"], raw(item["value"]))
        elif "replace" in item:
            elements[item["replace"]] = raw(item["value"])
        else:
            assert item["remove"] + item["count"] <= len(elements), item
            del elements[item["remove"]:item["remove"] + item["count"]]

    @staticmethod
    def change_set(members: dict, item: dict) -> None:
        name = raw(item.get("member", item.get("field")))
        if item.get("deleted"):
            del members[name]
        else:
            members[name] = float(item["score"]) if "score" in item else raw(item.get("value", ""))

    change_zset = change_hash = change_set

    @staticmethod
    def change_stream(stream: dict, item: dict) -> None:
        if "last" in item:
            stream["last"] = id_of(item["last"])
        elif "through" in item:
            stream["entries"] = {at: each for at, each in stream["entries"].items() if at > id_of(item["through"])}
        elif "id" in item and item.get("deleted"):
            del stream["entries"][id_of(item["id"])]
        elif "id" in item:
            stream["entries"][id_of(item["id"])] = [raw(word) for word in item["fields"]]
        elif "pending" in item or "consumer" in item:
            Reader.change_group(stream["groups"][raw(item["group"])], item)
        elif item.get("deleted"):
            del stream["groups"][raw(item["group"])]
        else:
            group = stream["groups"].setdefault(raw(item["group"]), {"consumers": set(), "pending": {}})
            group["delivered"] = id_of(item["delivered"])

    @staticmethod
    def change_group(group: dict, item: dict) -> None:
        consumer = raw(item["consumer"]) if item.get("consumer") is not None else None
        if "pending" in item and item.get("deleted"):
            group["pending"].pop(id_of(item["pending"]), None)
        elif "pending" in item:
            group["pending"][id_of(item["pending"])] = consumer or b"", item["deliveries"]
        elif item.get("deleted"):
            group["consumers"].remove(consumer)
            group["pending"] = {at: each for at, each in group["pending"].items() if each[0] != consumer}
        else:
            group["consumers"].add(consumer)


def as_read(kind: bytes, deadline: int, value: Any) -> dict:
    """Turns what moving_test.contents has of a key into what a Reader has."""
    def named(words: list) -> dict:
        return dict(zip(words[::2], words[1::2], strict=True))

    if kind == b"set":
        value = dict.fromkeys(value, b"")
    elif kind == b"zset":
        value = dict(value)
    elif kind == b"stream":
        info = named(value)
        value = {"last": id_of(info[b"last-generated-id"]),
                 "entries": {id_of(at): each for at, each in info[b"entries"]},
                 "groups": {group[b"name"]: {
                     "delivered": id_of(group[b"last-delivered-id"]),
                     "consumers": {named(consumer)[b"name"] for consumer in group[b"consumers"]},
                     "pending": {id_of(each[0]): (each[1], each[3]) for each in group[b"pending"]},
                 } for group in map(named, info[b"groups"])}}
    return {"type": kind.decode(), "expires": deadline if deadline >= 0 else None, "value": value}


def change_large_value(rng: random.Random) -> list[Words]:
    """Values of many blocks, of which a change touches few."""
    def some(count: int = 3) -> list[str]:
        return [f"{rng.randrange(4000)}:{'.' * 30}" for _ in range(rng.randint(1, count))]

    def pairs(count: int) -> list[str]:
        return [word for name in some(count) for word in (str(rng.randrange(900)), name)]

    at, many = rng.randrange(-2000, 2000), rng.choice([3, 3, 3, 900])
    consumer, first = rng.choice("abc"), f"{int(time.time() * 1000) - rng.randrange(3000)}-0"
    return rng.choice([
        [[rng.choice(["LPUSH", "RPUSH"]), "long", *some(many)]], [[rng.choice(["LPOP", "RPOP"]), "long", many // 3]],
        [["LSET", "long", at, "x"]], [["LREM", "long", 0, *some(1)]],
        [["LINSERT", "long", "AFTER", *some(1), "y"]] * many,
        [["HSET", "wide", *pairs(many)[::-1]]], [["HDEL", "wide", *some(9)]], [["SADD", "many", *some(many)]],
        [["SREM", "many", *some(9)]], [["ZADD", "ranked", *pairs(many)]], [["ZPOPMIN", "ranked", 5]],
        [["SETRANGE", "text", rng.randrange(200_000), *some(1)]], [["COPY", "wide", "wide2", "REPLACE"]],
        [["XADD", "log", "MAXLEN", 700, "*", "f", *some(1)]] * (many // 3), [["XGROUP", "CREATE", "log", "g", 0]],
        [["XREADGROUP", "GROUP", "g", consumer, "COUNT", 9, "STREAMS", "log", ">"]],
        [["XAUTOCLAIM", "log", "g", consumer, 0, first, "COUNT", 3]], [["XGROUP", "DELCONSUMER", "log", "g", consumer]],
        [["EVAL", "for _, e in ipairs(redis.call('XRANGE', KEYS[1], ARGV[1], '+', 'COUNT', 2)) do "
          "redis.call('XACK', KEYS[1], 'g', e[1]); redis.call('XDEL', KEYS[1], e[1]) end", 1, "log", first]],
    ])


def change_brief_value(rng: random.Random) -> list[Words]:
    """Keys that expire at the target while their changes are on the way, and whose deadlines are put off in time."""
    key = f"brief:{rng.randrange(6)}"
    ending = ["PERSIST", key] if rng.random() < 0.2 else ["PEXPIRE", key, rng.choice([1, 50, 400])]
    return [["MULTI"], ["RPUSH", key, rng.randrange(99)], ["LTRIM", key, -20, -1], ending, ["EXEC"]]


def move_money(rng: random.Random) -> list[Words]:
    one, other = rng.sample(ACCOUNTS, 2)
    amount = rng.randrange(1, 99)
    if rng.random() < 0.1:
        return [["MSET", *(word for name in ACCOUNTS for word in (name, {one: amount, other: -amount}.get(name, 0)))]]
    return [["MULTI"], ["DECRBY", one, amount], ["INCRBY", other, amount], ["EXEC"]]


class Load(threading.Thread):
    """Writes until it is stopped, through whichever node answers. The accounts of each database add up to 0."""

    def __init__(self, ports: range, seed: int, families: list[str]) -> None:
        super().__init__(daemon=True)
        self.ports, self.rng, self.families = ports, random.Random(seed), families
        self.ending, self.steps = threading.Event(), 0
        self.start()

    def draw(self) -> list[Words]:
        if self.rng.random() < 0.001:
            return [self.rng.choice([["FLUSHALL"], ["FLUSHDB"], ["SWAPDB", 0, 1]])]
        commands = self.rng.choice([change_large_value, change_brief_value, move_money, move_money, None, None])
        if commands:
            return commands(self.rng)
        drawn = draw(self.rng, self.families)
        left_out = b"FLUSH", b"SWAPDB", b"BL", b"BR", b"BZ"
        return [] if any(words[0].startswith(left_out) or b"BLOCK" in words for words in drawn) else drawn

    def run(self) -> None:
        while not self.ending.is_set():
            with contextlib.suppress(OSError), contextlib.closing(Client(self.rng.choice(self.ports))) as client:
                for _ in range(200):
                    commands = [[word if isinstance(word, bytes) else str(word) for word in words]
                                for words in self.draw()]
                    client.send(*commands)
                    for _ in commands:
                        client.read()
                    self.steps += 1
                    if self.ending.is_set():
                        break

    def goes_on(self, steps: int = 300) -> None:
        wanted = self.steps + steps
        until("the load goes on", lambda: self.steps >= wanted, 120)

    def stop(self) -> None:
        self.ending.set()
        self.join()
