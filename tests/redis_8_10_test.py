#!/usr/bin/python3
"""What Redis 8.10 and Valkey 9.2 have added, as far as it needs connections, shards or files."""
import subprocess
import tempfile

from support.cluster import Cluster
from support.program import PROGRAM
from support.resp import Client, ask
from support.waiting import make_nodes_patient, until

# Saved by Redis 8.10.5: two templates, a string, a stream, and four hashes in the two forms that refer to a template.
REDIS = bytes.fromhex(
    "524544495330303135fa0972656469732d76657206382e31302e35fa0a72656469732d62697473c040fa056374696d65c25fe5426bfa0875"
    "7365642d6d656dc2700f0e00fa08616f662d62617365c000fa106c702d6261636b6c656e2d6669786564c001f201020161c3094046017979"
    "e03900017979f20003c00701610162fe00fb060100046369747904426f6e6e2004626f746801c002c3094046017878e039000178781b0173"
    "0110000000000000000100000000000000011d1d0000000a0001010001010181660200010201000100018176020401ff0101010101000001"
    "0040644064000000fc00409452a30300001e026c70131300000004000001ded4028374776f040101ff20036172720000c002c30940460178"
    "78e039000178781e056c6e616d650d0d0000000300010102010101ffffd3429e37bfc188d2")
# A path hash and a string. A checksum of 0 stands for none.
VALKEY = b"VALKEY081\xfe\0\x17\4tree\1\2/a\1\1f\1v\0\4town\3Ulm\xff" + bytes(8)


def imported(port, content, *options):
    done = subprocess.run([PROGRAM, "import", "-", "-p", str(port), "--replace", *options], input=content,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
    return done.returncode, done.stdout.decode()


def check_files(port, client):
    status, said = imported(port, REDIS)
    assert status == 0, said
    assert client("GET city", "XLEN s", "PEXPIRETIME lp") == ["Bonn", 1, 4000000000000]
    assert client("HMGET lp 7 a b", "HMGET arr 7 a b") == [["-300", "two", "1"], ["", "2", "x" * 70]]
    assert client(f"HMGET lname {'y' * 70} a", f"HMGET both {'y' * 70} a") == [["1", "2"], ["x" * 70, "2"]]
    without_template = REDIS.replace(b"\xf2\x00\x03", b"\xf2\x05\x03")[:-8] + bytes(8)
    for content, words in ((without_template, "is damaged"), (VALKEY, "is a path hash"),
                           (b"VCS\1\2\0\0\x28\xb5\x2f\xfd", "zstd -d")):
        status, said = imported(port, content)
        assert status != 0 and words in said and client("GET city") == "Bonn", said
    assert imported(port, VALKEY, "--skip-unsupported")[0] == 0
    assert client("KEYS *", "GET town") == [["town"], "Ulm"]


def check_fieldsets(port, client):
    none = "-ERR no such fieldset"
    assert client("HIMPORT PREPARE p x y", "HIMPORT SET a p 1 2", "HIMPORT PREPARE p z", "HIMPORT SET b p 3",
                  "HGETALL a", "HGETALL b") == ["OK"] * 4 + [["x", "1", "y", "2"], ["z", "3"]]
    assert Client(port)("HIMPORT SET a p 1") == none
    assert client(f"ONCE token-{client('INCR tokens')} HIMPORT SET a p 4", "HGETALL a") == ["OK", ["z", "4"]]
    assert client.multi("HIMPORT SET a p 5", "HIMPORT PREPARE p w", "HIMPORT SET b p 6", "HGETALL a", "HGETALL b",
                        "HIMPORT DISCARD p", "HIMPORT SET a p 7") == ["OK"] * 3 + [["z", "5"], ["w", "6"], 1, none]
    assert client("MULTI", "HIMPORT PREPARE q v", "DISCARD", "HIMPORT SET a q 1")[-1] == none
    assert client.multi("HIMPORT SET a q 1") == [none]
    assert client("HIMPORT PREPARE q v", "RESET", "HIMPORT SET a q 1")[-1] == none
    *prepared, refusal, count = client(*(f"HIMPORT PREPARE {number} f" for number in range(1025)), "HIMPORT DISCARDALL")
    assert set(prepared) == {"OK"} and "1024 fieldsets" in refusal and count == 1024
    assert client("DEL a b") == 2


def check_monitor(port, client):
    monitor = Client(port)
    assert monitor("MONITOR") == "OK"
    assert client("HIMPORT PREPARE p x", "HIMPORT SET a p 1", "DEL a") == ["OK", "OK", 1]
    while '"SET"' not in (line := monitor.hear()).upper():
        pass
    assert line.endswith('"a" "p" "1"'), line
    monitor.close()


def check_waiting(port, client):
    """One that wants more elements than there are does not hold up one that wants fewer."""
    many, few = Client(port), Client(port)
    assert client("RPUSH a 1") == 1
    for waiting, (waiter, count) in enumerate(((many, 4), (few, 2)), 1):
        waiter.send(f"BLMOVEM a b LEFT RIGHT 0 EXACTLY {count} BULK")
        until("it waits", lambda wanted=waiting: f"blocked_clients:{wanted}\r" in ask(port, "INFO", "clients"))
    assert client("RPUSH a 2 3") == 3 and few.hear() == ["1", "2"]
    assert client.call("BLMOVEM a b LEFT RIGHT 0.01 EXACTLY 2 OBO") == "*-1"
    assert client("RPUSH a 4 5 6") == 4 and many.hear() == list("3456")
    assert client("LRANGE b 0 -1", "DEL a b") == [list("123456"), 1]


def check_caps(client):
    first, second = (["1-1", ["f", "v"]], ["2-1", ["f", "v"]])
    for key in "ab":
        assert client(f"XADD {key} 1-1 f v", f"XADD {key} 2-1 f v", f"XGROUP CREATE {key} g 0")[-1] == "OK"
    assert client("XREAD MAXCOUNT 3 STREAMS a b 0 0") == [["a", [first, second]], ["b", [first]]]
    assert client("XREAD MAXSIZE 1 STREAMS a b 0 0") == [["a", [first]]]
    assert client("XREADGROUP GROUP g c MAXCOUNT 3 STREAMS a b > >") == [["a", [first, second]], ["b", [first]]]
    assert client("XREADGROUP GROUP g c STREAMS a b > >", "DEL a b") == [[["b", [second]]], 2]


def check_commands(port, client):
    check_fieldsets(port, client)
    check_waiting(port, client)
    check_caps(client)


make_nodes_patient(election_timeout="1s")
with tempfile.TemporaryDirectory() as folder, Cluster(folder, "raft") as cluster:
    first_port = cluster.nodes[0].port
    until("it takes writes", lambda: ask(first_port, "DEL", "a") == 0)
    connection = Client(first_port)
    check_files(first_port, connection)
    check_monitor(first_port, connection)
    check_commands(first_port, connection)
    until("balancing is off", lambda: ask(first_port, "SHARD.PAUSE") == "OK")
    for parent, slot, heir in (("default", "0", "shard-1"), ("shard-1", "8192", "shard-2")):  # b is below, and a above
        until("the split begins", lambda at=(parent, slot), name=heir: ask(first_port, "GROUP.SPLIT", *at) == name)
    until("both shards serve", lambda: "shard-2" in str(connection("SHARD.LIST")) and connection("DEL a b") == 0)
    check_commands(first_port, connection)
