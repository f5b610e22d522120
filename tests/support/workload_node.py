"""A node for every workload of `lockstep sim --bin`, and for each way of going wrong.

usage: workload_node.py WORKLOAD WAY

A way that names a service keeps the whole state under one key there, which is right for lin-kv only. `local` keeps it
in each node, and `once` also passes each request on to the other nodes. The other ways are the slips in `misbehave`.
"""

import json
import os
import subprocess
import sys
import time
from collections import deque
from typing import Any

Json = dict[str, Any]
WORKLOAD, WAY = sys.argv[1:3]
names: Json = {}
waiting: deque[Json] = deque()


def send(target: str, body: Json) -> None:
    print(json.dumps({"src": names["node_id"], "dest": target, "body": body}), flush=True)


def receive() -> Json:
    return json.loads(sys.stdin.readline() or sys.exit())


def ask(service: str, body: Json) -> Json:
    send(service, body | {"msg_id": 1})
    while (message := receive())["src"] != service:
        waiting.append(message)
    return message["body"]


def register(state: Json, body: Json) -> Json:
    key = str(body["key"])
    if body["type"] != "write" and key not in state:
        return {"type": "error", "code": 20}
    if body["type"] == "cas" and state[key] != body["from"]:
        return {"type": "error", "code": 22}
    state[key] = body.get("to", body.get("value", state.get(key)))
    return {"value": state[key]} if body["type"] == "read" else {}


def transaction(state: Json, body: Json) -> Json:
    done = []
    for function, key, value in body["txn"]:
        if function != "r":
            state[str(key)] = value if function == "w" else [*state.get(str(key), []), value]
        done.append([function, key, state.get(str(key)) if function == "r" else value])
    return {"txn": done}


def log(state: Json, body: Json) -> Json:
    committed = state.setdefault("committed", {})
    if body["type"] == "send":
        state.setdefault(body["key"], []).append(body["msg"])
        return {"offset": 2 * len(state[body["key"]])}
    if body["type"] == "poll":
        pairs = {key: [[2 * at, message] for at, message in enumerate(state.get(key, []), 1) if 2 * at >= first]
                 for key, first in body["offsets"].items()}
        return {"msgs": {key: each[1:] if WAY == "skips" else each for key, each in pairs.items()}}
    committed.update(body.get("offsets", {}))
    return {"offsets": {key: committed[key] for key in body.get("keys", []) if key in committed}}


def collect(state: Json, body: Json) -> Json:
    numbers = state.setdefault("numbers", [])
    numbers += [body[name] for name in ("message", "element", "delta") if name in body]
    if body["type"] == "generate":
        numbers.append(0)
    return {"id": len(numbers), "echo": body.get("echo"), "messages": numbers,
            "value": sum(numbers) if "counter" in WORKLOAD else numbers}


EXECUTE = {"lin-kv": register, "txn-list-append": transaction, "txn-rw-register": transaction, "kafka": log}
execute = EXECUTE.get(WORKLOAD, collect)
own_state: Json = {}


def execute_in_service(body: Json) -> Json:
    while True:
        old = ask(WAY, {"type": "read", "key": "state"}).get("value", "{}")
        reply = execute(state := json.loads(old), body)
        swap = {"type": "cas", "key": "state", "from": old, "to": json.dumps(state), "create_if_not_exists": True}
        if swap["to"] == old or ask(WAY, swap)["type"] == "cas_ok":
            return reply


def misbehave(client: str, body: Json) -> None:
    print("its last words", file=sys.stderr, flush=True)
    if WAY == "dies":
        subprocess.Popen(["sleep", "600"], stdout=subprocess.DEVNULL, start_new_session=True)
        os.abort()
    if WAY == "hangs":
        time.sleep(600)
    while WAY == "floods":
        sys.stdout.write("x" * 65536)
    if WAY == "prints":
        print("got", body["type"], flush=True)
    if WAY == "refuses":
        send(client, {"type": "error", "code": 11, "in_reply_to": body["msg_id"]})
    if WAY == "forgets":
        send(client, {"type": "echo_ok"})
    if WAY == "strays":
        send("n9", body)


def serve(source: str, body: Json) -> None:
    reply: Json = {}
    if body["type"] == "init":
        names.update(body)
    elif body["type"] == "topology":
        print(json.dumps(body["topology"]), file=sys.stderr, flush=True)
    elif WAY.endswith("-kv"):
        reply = execute_in_service(body)
    elif WAY in ("local", "once", "skips"):
        reply = execute(own_state, body)
    else:
        misbehave(source, body)
        return
    if source[0] == "c":
        send(source, {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]} | reply)
    if WAY == "once" and source[0] == "c" and body["type"] == "broadcast":
        for node in set(names["node_ids"]) - {names["node_id"]}:
            send(node, body)


while True:
    request = waiting.popleft() if waiting else receive()
    if request["src"] != WAY:  # a node that was killed may get the reply to its earlier request
        serve(request["src"], request["body"])
