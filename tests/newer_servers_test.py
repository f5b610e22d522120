#!/usr/bin/python3
# test: long
"""Compares lockstep with Redis 8.8 and Valkey 9.1 in what random sequences (redis_compare.py --newer) do not reach:
the lists of commands, the filters of CLIENT LIST and KILL, the logs of commands, and unsubscribing."""
import contextlib
import re
import subprocess
import tempfile

from support.conda import conda_program
from support.ports import free_ports
from support.program import PROGRAM
from support.resp import Client, Error, ask
from support.waiting import until

FILTERS = """NAME ann;NOT-NAME ann;NAME nobody;DB 3;NOT-DB 3;DB 3 NAME ann;DB 0 DB 3;LIB-NAME lib;NOT-LIB-NAME lib
LIB-VER 1.0;NOT-LIB-VER 1.0;TYPE pubsub;NOT-TYPE pubsub;TYPE primary;USER shop;NOT-USER shop;FLAGS P;FLAGS eT;FLAGS ex
NOT-FLAGS N;CAPA r;NOT-CAPA r;IP 127.0.0.2;NOT-IP 127.0.0.2;IP 127.0.0;SKIPME yes;SKIPME no;MAXAGE 100000;IDLE 100000
ID {ann} {bob};NOT-ID {ann} {bob};ID {ann} {bob} DB 3;ADDR {address};NOT-ADDR {address};LADDR {local};NOT-LADDR {local}
DB 16;NOT-DB x;FLAGS Q;NOT-FLAGS Q;CAPA x;NOT-CAPA x;IDLE 0;IDLE x;MAXAGE -1;NOT-USER x;NOT-TYPE x;SKIPME x;DB;FOO x
NOT-IDLE 1"""


def every_command_works_or_is_refused_by_name(theirs, ours):
    """The subcommands of CLUSTER are the subject of other tests."""
    names = {name.lower() for name in theirs("COMMAND LIST") if not name.startswith("cluster|")}
    missing = names - set(ours("COMMAND LIST"))
    assert "pfdebug" in missing
    for name in sorted(missing):
        assert "which is not supported: " in ours(name.replace("|", " ")), name
    assert ours(["ACL", "SETUSER", "moved", *("-" + name for name in missing),
                 *("+@" + name for name in theirs("ACL CAT")), "alldbs", "(alldbs +get)"]) == "OK"


def filtered(port, subcommand, line):
    """The names of the connections that the filter lists, or that it leaves alive; or the error."""
    with contextlib.ExitStack() as stack:
        me, ann, bob, eve = (stack.enter_context(contextlib.closing(Client(port, source=source)))
                             for source in (None, None, "127.0.0.2", None))
        me("CLIENT SETNAME me", "ACL SETUSER shop on nopass +@all")
        ann("CLIENT SETNAME ann", "CLIENT CAPA other redirect", "CLIENT NO-EVICT on", "CLIENT NO-TOUCH on")
        bob("AUTH shop x", "CLIENT SETNAME bob", "SELECT 3", "CLIENT SETINFO LIB-NAME lib",
            "CLIENT SETINFO LIB-VER 1.0")
        eve("CLIENT SETNAME eve", "SUBSCRIBE news")
        ids = {"ann": ann("CLIENT ID"), "bob": bob("CLIENT ID")}
        until("earlier connections are gone", lambda: me("CLIENT LIST").count("\n") == 4)
        words = line.format(**ids, address="%s:%d" % bob.socket.getsockname(), local=f"127.0.0.1:{port}")
        reply = me.call(f"CLIENT {subcommand} {words}")
        if isinstance(reply, Error):
            return reply
        listed = reply.decode() if subcommand == "LIST" else me("CLIENT LIST")
        return sorted(re.findall(r" name=(\w*)", listed)), subcommand == "KILL" and reply


def filters_choose_the_same_connections(valkey_port, our_port):
    for line in re.split("[;\n]", FILTERS):
        for subcommand in ["LIST"] if line in ("SKIPME no", "DB") else ["LIST", "KILL"]:
            theirs, ours = (filtered(port, subcommand, line) for port in (valkey_port, our_port))
            assert theirs == ours, (subcommand, line, theirs, ours)


def logged(client):
    """What the three logs hold after some commands, and some errors."""
    client("CLIENT SETNAME writer", "CONFIG SET commandlog-request-larger-than 1000 commandlog-reply-larger-than 1000 "
                                    "commandlog-large-reply-max-len 2")
    client("COMMANDLOG RESET large-request", "COMMANDLOG RESET large-reply")
    for command in ["SET", "big", "x" * 2000], "GET big", "STRLEN big", "GETRANGE big 0 1500", ["ECHO", "y" * 1000]:
        client(command)
    seen = [[entry[2:4] + entry[5:] for entry in entries]
            for entries in client("COMMANDLOG GET -1 large-reply", "COMMANDLOG GET -1 large-request")]
    assert [len(entries) for entries in seen] == [2, 2], seen
    client("CONFIG SET commandlog-execution-slower-than 0", "SLOWLOG RESET")
    client(["eval", "redis.call('ping') return redis.call('lrange', 'none', 0, -1)", "0"])
    entries = client("COMMANDLOG GET 3 slow")
    assert {entry[4] for entry in entries} == {"%s:%d" % client.socket.getsockname()}, entries
    return seen, [entry[3:4] + entry[5:] for entry in entries], client(
        "CONFIG GET slowlog-log-slower-than", "COMMANDLOG GET -2 slow", "COMMANDLOG LEN other",
        "CONFIG SET commandlog-reply-larger-than 1kb", "COMMANDLOG RESET large-request", "COMMANDLOG LEN large-request")


def same_replies(theirs, ours, *commands):
    replies = [client(*commands) for client in (theirs, ours)]
    assert replies[0] == replies[1], replies


def main():
    port = free_ports(3)
    commands = [[conda_program(name, f"{name}-server"), "--bind", "127.0.0.1", "--port", str(port + place),
                 "--save", ""] for place, name in enumerate(["redis", "valkey"])]
    commands.append([PROGRAM, "server", "--listen", f"127.0.0.1:{port + 2}", "--data", "data"])
    with tempfile.TemporaryDirectory() as folder:
        servers = [subprocess.Popen(command, cwd=folder, stdout=subprocess.DEVNULL) for command in commands]
        try:
            until("all serve", lambda: all(ask(port + place, "DEL", "x") == 0 for place in range(3)))
            filters_choose_the_same_connections(port + 1, port + 2)
            redis, valkey, ours = (Client(port + place) for place in range(3))
            for theirs in redis, valkey:
                every_command_works_or_is_refused_by_name(theirs, ours)
                same_replies(theirs, ours, "UNSUBSCRIBE", "PUNSUBSCRIBE a*", "SUNSUBSCRIBE a",
                             "COMMAND GETKEYS MSETEX 2 a 1 b 2 EX 5")
            same_replies(redis, ours, "COMMAND GETKEYSANDFLAGS DELEX a", "COMMAND GETKEYSANDFLAGS DELEX a IFNE b",
                         "COMMAND GETKEYSANDFLAGS SET a b IFDEQ c", "COMMAND GETKEYS MSETEX 2 a 1 b",
                         "COMMAND INFO delex digest increx")
            same_replies(valkey, ours, "MULTI", "SET a 1", "MULTI", "SET b 1", "EXEC", "EXISTS a b")
            theirs, mine = logged(valkey), logged(ours)
            assert theirs == mine, (theirs, mine)
        finally:
            for server in servers:
                server.kill()
                server.wait()


if __name__ == "__main__":
    main()
