"""Listeners on three real nodes: messages through the death of the leader, a subscriber that does not read, caches and
events of another group, a monitor that sees a script of another node.

A node that a busy machine starves may be given up, which closes its subscribers. What they heard until then is judged,
and the scene is played again.
"""
import itertools
import socket

from groups_test import NODES, with_cluster
from speech_test import Line
from support.resp import talk
from support.waiting import until

TRIES = 5


class Disturbed(OSError):
    """A request met a change of leader that the scene had not asked for."""


def sure(answer):
    if answer is None or str(answer).startswith(("-CLUSTERDOWN", "-INDETERMINATE", "-TRYAGAIN")):
        raise Disturbed(answer)
    return answer


def subscriber(cluster, node, channel):
    line = Line(cluster, node, f"SUBSCRIBE {channel}")
    assert sure(line.hear()) == ["subscribe", channel, 1]
    return line


def messages_outlive_the_leader(cluster, name):
    leader = int(until("a leader", lambda: cluster.info(1, "default")["orderer"]))
    others = [node for node in NODES if node != leader]
    lines = {node: subscriber(cluster, node, name) for node in NODES}
    # The list keeps the order of the writes, whatever became of their answers.
    writers = [Line(cluster, node) for node in others]
    numbers = itertools.count()

    def publish():
        for writer, number in zip(writers * 50, numbers):
            writer.say("MULTI", f"RPUSH {name} {number}", f"PUBLISH {name} {number}", "EXEC")

    counted = sure(cluster.ask(others[0], "PUBLISH", name, "first"))
    assert [line.hear()[2] for line in lines.values()] == ["first"] * 3 and counted == 3
    publish()
    cluster.kill(leader)
    try:
        publish()
        for writer in writers * 400:
            writer.hear()
        until("the dead node's subscriber is not counted", lambda: cluster.ask(others[0], "PUBSUB", "NUMSUB", name)
              in [[name, count] for count in range(3)])
        counted = sure(cluster.ask(others[1], "PUBLISH", name, "last"))
        written = sure(cluster.ask(others[0], "LRANGE", name, "0", "-1"))
        for node in others:
            for message in written + ["last"]:
                assert lines[node].hear() == ["message", name, message]
        assert counted == 2
    finally:
        cluster.start(leader)


def who_does_not_read_is_cut(cluster, name):
    assert cluster.ask(1, "CONFIG", "SET", "client-output-buffer-limit", "pubsub 1mb 0 0") == "OK"
    slow, quick = subscriber(cluster, 1, name), subscriber(cluster, 1, name)
    slow.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65536)
    for _ in range(200):
        counted = sure(cluster.ask(2, "PUBLISH", name, "x" * 300000))
        assert len(quick.hear()[2]) == 300000
        if counted == 1:
            break
    assert counted == 1
    assert "client_output_buffer_limit_disconnections:0" not in cluster.ask(1, "INFO", "stats")


def other_groups_are_heard(cluster, name):
    key = f"far:{name}"
    assert sure(cluster.ask(1, "CONFIG", "SET", "notify-keyspace-events", "K$")) == "OK"
    ear = Line(cluster, 2, "CLIENT ID", f"SUBSCRIBE __keyspace@0__:{key}", f"SSUBSCRIBE {key}")
    number, _, _ = (sure(ear.hear()) for _ in range(3))
    reader = Line(cluster, 2, f"CLIENT TRACKING on REDIRECT {number}",
                  f"EVAL return(redis.call('exists','{key}')) 1 far:other")
    assert [reader.hear(), sure(reader.hear())] == ["OK", 0]
    sure(cluster.ask(3, "SET", key, "new"))
    assert [ear.hear()[1:], ear.hear()[2]] == [["__redis__:invalidate", [key]], "set"]
    counted = sure(cluster.ask(3, "SPUBLISH", key, "hello"))
    assert ear.hear() == ["smessage", key, "hello"] and counted == 1


def monitors_see_all_writes(cluster, name):
    monitor = Line(cluster, 1, "EXISTS nothing", "MONITOR")
    assert [sure(monitor.hear()), monitor.hear()] == [0, "OK"]
    script = f"return redis.call('incr', '{name}')"
    sure(sure(talk(cluster.port(2), ["SELECT", "3"], ["EVAL", script, "0"]))[1])
    while '"function" "restore"' in (heard := monitor.hear()):
        pass  # a node copies the functions into the group that was just created
    assert heard.endswith(f' [3 node-2:0] "eval" "{script}" "0"'), heard
    assert monitor.hear().endswith(f' [3 lua] "incr" "{name}"')


def play(cluster, scene):
    for attempt in range(TRIES):
        until("all nodes answer", lambda: all(cluster.ask(node, "HLEN", "far:none") == 0 for node in NODES))
        try:
            return scene(cluster, f"{scene.__name__}{attempt}")
        except TimeoutError:
            raise
        except OSError as error:
            print(scene.__name__, "was disturbed:", error)
    raise AssertionError(f"{scene.__name__} was disturbed {TRIES} times")


def run(cluster):
    for node in NODES:
        cluster.start(node, "--init")
    until("a cluster", lambda: cluster.same_lists(["default"]))
    assert cluster.ask(1, "GROUP.CREATE", "far", "PROTOCOL", "paxos", "PREFIX", "far:") == "OK"
    until("the group is known", lambda: cluster.same_lists(["default", "far"]))
    for scene in monitors_see_all_writes, other_groups_are_heard, messages_outlive_the_leader, who_does_not_read_is_cut:
        play(cluster, scene)
    cluster.stop()


if __name__ == "__main__":
    with_cluster("listening", run)
