#!/usr/bin/python3
# test: quick --protocol raft
# test: long --protocol pbft
"""Responses, deletions and events that take several steps are what one step would have given.

Under PBFT the client talks to a gateway, which has no copy and must ask the group for each piece.
"""
import argparse
import base64
import concurrent.futures
import contextlib
import http.client
import itertools
import json
import random
import tempfile

from support.etcd import Client, NamesCluster, grpc, path_of
from support.etcd_messages import decode, encode
from support.waiting import TIMEOUT_S, make_nodes_patient

KEYS, LEASE = 6000, 7  # with these values they fill three steps
ALL = {"key": b"k/", "range_end": b"k0"}
FIELDS = ["key", "version", "create_revision", "mod_revision", "value"]  # by the number of a sort target


def fill(client, lease=0):
    """Returns the keys as they are then."""
    dice, stored = random.Random(1), {}
    numbers = dice.sample(range(KEYS), KEYS) + list(range(0, KEYS, 60))
    for at in range(0, len(numbers), 100):
        puts = [{"key": b"k/%08d" % n, "value": dice.randbytes(400), "lease": lease} for n in numbers[at:at + 100]]
        revision = client("Txn", success=[{"put": put} for put in puts])["header"]["revision"]
        for put in puts:
            old = stored.get(put["key"], {"version": 0, "create_revision": revision})
            stored[put["key"]] = {name: value for name, value in put.items() if value} | {
                "version": old["version"] + 1, "create_revision": old["create_revision"], "mod_revision": revision}
    return [stored[key] for key in sorted(stored)]


def expected(kvs, limit=0, sort_order=0, sort_target=0, min_mod_revision=0, keys_only=0, count_only=0, **_):
    found = [] if count_only else [kv for kv in kvs if kv["mod_revision"] >= min_mod_revision]
    if limit and not sort_order and not min_mod_revision:
        found = found[:limit + 1]
    found.sort(key=lambda kv: kv[FIELDS[sort_target]], reverse=sort_order == 2)
    shown = [{name: value for name, value in kv.items() if name != "value" or not keys_only}
             for kv in found[:limit or None]]
    reply = {"kvs": shown, "more": int(len(found) > len(shown)), "count": len(kvs)}
    return {name: value for name, value in reply.items() if value}


def body_of(reply):
    return {name: value for name, value in reply.items() if name != "header"}


def as_json(kv):
    return {name: base64.b64encode(value).decode() if isinstance(value, bytes) else str(value)
            for name, value in kv.items()}


def post(connection, path, body):
    connection.request("POST", "/v3/" + path, json.dumps(body))
    return connection.getresponse()


def check_ranges(client, port, kvs):
    middle = kvs[0]["mod_revision"] // 2
    for options in [{}, {"limit": 4000}, {"limit": KEYS}, {"limit": KEYS - 1}, {"serializable": 1},
                    {"min_mod_revision": middle, "limit": 2500}, {"min_mod_revision": 1 << 40},
                    {"sort_order": 2}, {"sort_order": 2, "limit": 1}, {"sort_target": 3, "limit": 3000},
                    {"sort_order": 2, "sort_target": 1, "limit": 3000}, {"sort_order": 1, "sort_target": 2},
                    {"sort_order": 1, "sort_target": 4, "keys_only": 1, "limit": 10}]:
        assert body_of(client("Range", **ALL, **options)) == expected(kvs, **options), options
    nested = client("Txn", success=[{"range": ALL}, {"txn": {"success": [{"range": ALL | {"sort_order": 2}}]}},
                                    {"range": {"key": kvs[0]["key"]}}])["responses"]
    assert [body_of(nested[0]["range"]), body_of(nested[1]["txn"]["responses"][0]["range"]),
            body_of(nested[2]["range"])] == [expected(kvs), expected(kvs, sort_order=2), expected(kvs[:1])]
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=TIMEOUT_S)
    for _ in range(2):
        reply = json.load(post(connection, "kv/txn", {"success": [{"request_range": as_json(ALL)}]}))
        assert reply["responses"][0]["response_range"]["kvs"] == [as_json(kv) for kv in kvs]


def streamed(client, **request):
    """The parts of a RangeStream, each read only when it is asked for."""
    call = client.channel.unary_stream(path_of("RangeStream"))(encode("Range", request), timeout=TIMEOUT_S)
    return (decode("RangeStreamReply", part)["range"] for part in call)


def merged(parts):
    *others, last = parts
    assert all(part.keys() == {"kvs"} for part in others) and last["header"]["revision"] > 0
    return {name: value for name, value in (body_of(last) | {"kvs": [
        kv for part in (*others, last) for kv in part.get("kvs", [])]}).items() if value}


def error_of(parts):
    try:
        return len(list(parts))
    except grpc.RpcError as error:
        return error.code().name, error.details()


def check_streams(client, kvs):
    past = client("Put", key=b"k/later")["header"]["revision"] - 1
    client("DeleteRange", key=b"k/later")
    for options in [{}, {"limit": 1}, {"limit": 4000}, {"limit": KEYS}, {"limit": KEYS - 1}, {"serializable": 1},
                    {"keys_only": 1}, {"count_only": 1}, {"sort_order": 1}, {"revision": past, "limit": 5000}]:
        assert merged(streamed(client, **ALL, **options)) == expected(kvs, **options), options
    assert merged(streamed(client, key=b"none")) == {} and len(list(streamed(client, **ALL))) >= 3
    for options, code in [({"sort_order": 2}, "UNIMPLEMENTED"), ({"min_mod_revision": 1}, "UNIMPLEMENTED"),
                          ({"key": b""}, "INVALID_ARGUMENT"), ({"revision": 1 << 40}, "OUT_OF_RANGE")]:
        assert error_of(streamed(client, **ALL | options))[0] == code, options


def check_stalled_streams(client, port, kvs):
    """They hold up no other read, and show the revision at which they began."""
    with contextlib.ExitStack() as stack:
        stalled = [streamed(stack.enter_context(Client(port, reads_ahead=False)), **ALL) for _ in range(6)]
        firsts = [next(parts) for parts in stalled]
        client("Put", key=b"k/later")
        assert client("Range", **ALL)["count"] == KEYS + 1
        assert all(merged([first, *parts]) == expected(kvs) for first, parts in zip(firsts, stalled))
        client("DeleteRange", key=b"k/later")


def check_compares(client, kvs):
    """No key has the first value. The others are those of a key in the first step and of one in the last."""
    def differs(value):
        return ALL | {"target": 3, "result": 3, "value": value}
    for value, holds in (bytes(400), True), (kvs[0]["value"], False), (kvs[-1]["value"], False):
        for operation in {"range": {"key": b"other"}}, {"delete": {"key": b"none"}}:
            nested = {"txn": {"compare": [{"key": b"none"}, differs(value)], "success": [operation]}}
            reply = client("Txn", compare=[differs(bytes(401))], success=[nested])
            assert ("succeeded" in reply["responses"][0]["txn"]) == holds, reply


def watch(client, **create):
    stream = client.stream("Watch", create=create)
    assert stream.hear()["created"]
    return stream


def check_deletion(client, port, kvs, delete):
    """`delete` returns its reply."""
    whole, pieces = watch(client, **ALL, prev_kv=1), watch(client, **ALL, prev_kv=1, fragment=1)
    single, other = watch(client, key=kvs[-1]["key"]), watch(client, key=b"other")
    lines = post(http.client.HTTPConnection("127.0.0.1", port, timeout=TIMEOUT_S), "watch",
                 {"create_request": as_json(ALL) | {"prev_kv": True}})
    assert json.loads(lines.readline())["result"]["created"]
    revision = delete()["header"]["revision"]
    client("Txn", success=[{"put": {"key": b"other"}}, {"put": {"key": kvs[-2]["key"]}}])
    assert [kv["version"] for kv in client("Range", **ALL)["kvs"]] == [1]
    for options in {}, {"count_only": 1}, {"limit": 5}:
        assert body_of(client("Range", **ALL, revision=revision - 1, **options)) == expected(kvs, **options), options

    events = [{"type": 1, "kv": {"key": kv["key"], "mod_revision": revision}, "prev_kv": kv} for kv in kvs]
    late = watch(client, **ALL, prev_kv=1, start_revision=revision)
    assert whole.hear()["events"] == events == late.hear()["events"]
    fragments = [pieces.hear()]
    while "fragment" in fragments[-1]:
        fragments.append(pieces.hear())
    assert len(fragments) > 1 and list(itertools.chain(*(reply["events"] for reply in fragments))) == events
    assert [event["kv"] for event in single.hear()["events"]] == [events[-1]["kv"]]
    for stream in whole, late, pieces, other:
        assert [event["kv"]["mod_revision"] for event in stream.hear()["events"]] == [revision + 1]
    in_json = [json.loads(lines.readline())["result"]["events"] for _ in range(2)]
    assert [event["prev_kv"] for event in in_json[0]] == [as_json(kv) for kv in kvs] and len(in_json[1]) == 1
    for stream in whole, late, pieces, single, other, lines:
        stream.close()
    client("DeleteRange", **ALL)


def delete_between_reads(client, kvs):
    """Each operation of a Txn sees those before it."""
    reply = client("Txn", success=[{"put": {"key": b"j"}}, {"range": {"key": b"j", "range_end": b"k0"}},
                                   {"delete": ALL | {"prev_kv": 1}}, {"range": ALL}])
    _, before, deletion, after = reply["responses"]
    assert before["range"]["kvs"][0]["key"] == b"j" and before["range"]["kvs"][1:] == kvs
    assert body_of(deletion["delete"]) == {"deleted": KEYS, "prev_kvs": kvs} and body_of(after["range"]) == {}
    return reply


def check_long_lists(client):
    """Each takes several steps."""
    keys = [b"l/%04d" % number + bytes(1000) for number in range(2500)]
    client("LeaseGrant", id=LEASE, ttl=3600)
    for at in range(0, len(keys), 100):
        client("Txn", success=[{"put": {"key": key, "lease": LEASE}} for key in keys[at:at + 100]])
    assert client("LeaseTimeToLive", id=LEASE, keys=1)["keys"] == keys
    ids = list(range(LEASE, LEASE + 8500))
    with concurrent.futures.ThreadPoolExecutor(32) as pool:
        list(pool.map(lambda number: client("LeaseGrant", id=number, ttl=3600), ids[1:]))
    assert [lease["id"] for lease in client("LeaseLeases")["leases"]] == ids


def check_watch_passes_deletion(client):
    """The lease's keys take many ticks to reach the history. A put and a compaction come right behind its end."""
    other = watch(client, key=b"other")
    client("LeaseRevoke", id=LEASE)
    for _ in range(2):
        revision = client("Put", key=b"other")["header"]["revision"]
        client("Compact", revision=revision)
        assert [event["kv"]["mod_revision"] for event in other.hear()["events"]] == [revision]


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--protocol", default="raft")
    make_nodes_patient()
    with tempfile.TemporaryDirectory() as folder, NamesCluster(folder, parser.parse_args().protocol) as cluster:
        port = cluster.etcd_ports[-1]
        with Client(port) as client:
            kvs = fill(client)
            check_ranges(client, port, kvs)
            check_streams(client, kvs)
            check_stalled_streams(client, port, kvs)
            check_compares(client, kvs)
            check_deletion(client, port, kvs, lambda: delete_between_reads(client, kvs))
            client("LeaseGrant", id=LEASE, ttl=3600)
            leased = fill(client, LEASE)
            assert client("LeaseTimeToLive", id=LEASE, keys=1)["keys"] == [kv["key"] for kv in leased]
            check_deletion(client, port, leased, lambda: client("LeaseRevoke", id=LEASE))
            check_long_lists(client)
            check_watch_passes_deletion(client)
        cluster.check_alive("at the end")


if __name__ == "__main__":
    main()
