"""Transactions over groups and those that stay open, on a real cluster: what docs/using/transactions.md promises."""
import threading

from groups_test import NODES, refused, with_cluster
from support.resp import Client
from support.waiting import make_nodes_patient, until


def until_waiting(client, count):
    until(f"{count} wait", lambda: sum(entry["waiters"] for entry in client.transactions()) == count)


def multi_over_groups(one, two, three):
    assert one.multi("SET a:x 1", "PING", "INCR b:x", "RPUSH plain p", "GET a:x") == ["OK", "PONG", 1, 1, "1"]
    assert two("GET a:x", "GET b:x", "LRANGE plain 0 -1") == ["1", "1", ["p"]]
    answers = one.multi("LPUSH a:x wrong", "INCR b:x")
    refused(answers[0], "WRONGTYPE")
    assert answers[1] == 2
    assert one.multi("SELECT 1", "SET a:x other", "SET b:x other", "SELECT 0") == ["OK"] * 4
    assert three("GET a:x", "SELECT 1", "GET b:x", "SELECT 0") == ["1", "OK", "other", "OK"]
    assert one("MSET a:alone 1 b:alone 2") == "OK" and three("MGET a:alone b:alone") == ["1", "2"]


def once(client, token, *commands):
    return client("MULTI", *commands, f"ONCE {token} EXEC")[-1]


def a_token_covers_several_groups(one, two, three):
    mixed = ("INCR b:once", "PING", "INCRBY a:once 5", "LPUSH b:once wrong", "GET a:once", "INCR b:once")
    first = once(one, "mixed", *mixed)
    assert first[:3] + first[4:] == [1, "PONG", 5, "5", 2], first
    assert once(two, "mixed", *mixed) == first
    refused(once(two, "mixed", "INCR b:once", "INCR a:once"), "TOKENUSED")
    refused(two("ONCE mixed INCR a:once"), "TOKENUSED")
    assert one("RPUSH b:queue x y") == 2
    script = ("ONCE", "script", "EVAL", "return {redis.call('INCR', KEYS[1]), redis.call('INCR', KEYS[2])}", "2",
              "a:once", "b:once")
    for client in (one, two):
        assert once(client, "travels", "LMOVE b:queue a:queue LEFT LEFT", "LLEN b:queue") == ["x", 1]
        assert client(script) == [6, 3]
    refused(one(f"ONCE unknown EVALSHA {'0' * 40} 2 a:once b:once"), "NOSCRIPT")
    assert once(one, "unknown", "GET a:once", "GET b:once") == ["6", "3"]
    assert three("ONCE.ACK plain mixed", "ONCE.ACK b:once mixed script none", "ONCE.ACK a:once travels") == [0, 2, 1]
    assert two(script) == [7, 4]
    assert one("ONCE alone INCR a:once", "ONCE.ACK b:once alone", "ONCE alone INCR a:once") == [8, 0, 8]


def what_is_watched_does_not_move_a_token(one, two, _):
    for number, commands in enumerate((["INCR a:w"], ["INCR b:w", "INCR a:w"], ["COPY b:w a:w REPLACE", "INCR b:w"])):
        for watched in ("plain:w", "b:w"):
            token = f"watch-{number}-{watched}"
            assert one(f"WATCH {watched}") == "OK" and two(f"INCR {watched}") > 0
            assert once(one, token, *commands) is None
            assert one(f"WATCH {watched}") == two(f"WATCH {watched}") == "OK"
            first = once(one, token, *commands)
            assert len(first) == len(commands) and one(f"INCR {watched}") > 0
            values = one("GET a:w", "GET b:w")
            assert once(two, token, *commands) == first, "its watched key has changed"
            assert once(two, token, *commands) == first, "it watches nothing"
            assert one("GET a:w", "GET b:w") == values


def values_travel(one, two, _):
    assert one.multi("MSET a:m 1 b:m 2 m 3", "MGET m a:m b:m") == ["OK", ["3", "1", "2"]]
    assert one("RPUSH b:queue 1 2 3", "EXPIRE b:queue 1000") == [3, 1]
    assert one.multi("LMOVE b:queue a:done LEFT RIGHT", "RENAME b:m a:m2") == ["1", "OK"]
    assert two("LRANGE b:queue 0 -1", "LRANGE a:done 0 -1", "EXISTS b:m", "GET a:m2") == [["2", "3"], ["1"], 0, "2"]
    assert 900 < two("TTL b:queue") <= 1000
    move = "local n = redis.call('DECRBY', KEYS[1], ARGV[1]) return {n, redis.call('INCRBY', KEYS[2], ARGV[1])}"
    assert one(("EVAL", move, "2", "a:from", "b:to", "5")) == [-5, 5]
    assert two("GET a:from", "GET b:to") == ["-5", "5"]
    assert one(("EVAL", "return redis.call('INCR', 'b:other')", "2", "a:from", "b:to")) == 1
    assert two("GET b:other") == "1"
    assert one.multi("COPY a:from b:to DB 1") == [1]
    assert two("GET b:to", "SELECT 1", "GETDEL b:to", "SELECT 0") == ["5", "OK", "-5", "OK"]


def watch_over_groups(one, two, _):
    for changed in ("a:w", "b:w"):
        assert one("WATCH a:w b:w") == "OK"
        assert two(f"INCR {changed}") == 1
        assert one.multi("SET a:w2 1", "SET w2 1") is None
        assert two("EXISTS a:w2", "EXISTS w2") == [0, 0]
    assert one("WATCH a:w", "WATCH b:w") == ["OK", "OK"]
    assert one.multi("INCR a:w") == [2]
    assert one("WATCH a:w") == "OK"
    assert one.multi("INCR a:w", "INCR b:w") == [3, 2]


def open_and_nested(one, two, _):
    assert one("SET a:n 1", "TX.BEGIN", "INCR a:n", "SADD b:set x", "GET a:n") == ["OK", "OK", 2, 1, "2"]
    assert two("GET a:n", "EXISTS b:set", "KEYS b:se?") == ["1", 0, []]
    assert one("TX.BEGIN", "INCR a:n", "DEL b:set", "SET leg 1", "TX.ABORT") == ["OK", 3, 1, "OK", "OK"]
    assert one("TX.BEGIN", "TX.BEGIN", "INCRBY a:n 10", "TX.COMMIT", "TX.ABORT") == ["OK", "OK", 12, "OK", "OK"]
    assert one("TX.BEGIN", "SMOVE b:set a:set x", "TX.COMMIT") == ["OK", 1, "OK"]
    assert two("EXISTS a:set") == 0
    assert one("TX.COMMIT") == "OK"
    assert two("GET a:n", "SMEMBERS a:set", "EXISTS b:set", "EXISTS leg") == ["2", ["x"], 0, 0]
    assert one("TX.BEGIN", "TX.BEGIN", "INCR a:n", "TX.COMMIT", "TX.ABORT", "GET a:n")[-1] == "2"
    for wrong in ("FLUSHALL", "MULTI", "NOSUCH", "SUBSCRIBE c"):
        answers = one("TX.BEGIN", "INCR a:n", wrong, "INCR a:n", "TX.COMMIT", "GET a:n")
        assert all(answer.startswith("-") for answer in answers[2:5]) and answers[5] == "2", answers
    refused(one("TX.COMMIT"), "without TX.BEGIN")
    refused(one("TX.BEGIN LEASE 0"), "1 to 3600000")


def writers_wait_in_order(one, two, three):
    assert one("TX.BEGIN", "RPUSH a:log first") == ["OK", 1]
    two.send("SET a:before 1", "RPUSH a:log second", "SET a:after 1", "LLEN a:log", "RPUSH a:log fourth")
    until_waiting(one, 1)
    assert three("GET a:before", "GET a:after") == ["1", None]
    three.send("RPUSH a:log third")
    until_waiting(one, 2)
    entry, = (each for each in one.transactions() if each["waiters"])  # a decided one is listed if its sweep is late
    assert (entry["group"], entry["state"], entry["first-key"]) == ("a", "open", "a:log"), entry
    assert one("TX.COMMIT") == "OK"
    assert [two.hear() for _ in range(5)] + [three.hear()] == ["OK", 2, "OK", 3, 4, 3]


def scripts_and_waiters_wait(one, two, three):
    two.send("BLPOP b:jobs 0")
    until("it blocks", lambda: "blocked_clients:1" in Client(two.socket.getpeername()[1])("INFO clients"))
    assert one("TX.BEGIN", "RPUSH b:jobs 1", "SET b:hidden 1") == ["OK", 1, "OK"]
    three.send(("EVAL", "redis.call('INCR', KEYS[1]) return redis.call('INCR', 'b:hidden')", "1", "b:runs"),
               "BLPOP b:jobs 0")
    until_waiting(one, 1)
    assert one("TX.COMMIT") == "OK"
    assert (two.hear(), three.hear(), one("GET b:runs")) == (["b:jobs", "1"], 2, "1")
    assert one.multi("RPUSH b:jobs 2", "INCR a:sent") == [1, 1]
    assert three.hear() == ["b:jobs", "2"]


def messages_wait_for_the_commit(one, two, _):
    assert one("CONFIG SET notify-keyspace-events E$") == "OK"
    assert two("PSUBSCRIBE *")[2] == 1
    assert one("TX.BEGIN", "PUBLISH news never", "TX.ABORT", "TX.BEGIN", "TX.BEGIN", "SET undone 1", "TX.ABORT",
               "PUBLISH news late", "SET told 1")[-1] == "OK"
    assert Client(one.socket.getpeername()[1])("PUBLISH news early") == 1
    assert one("TX.COMMIT") == "OK"
    assert [two.hear()[3] for _ in range(3)] == ["early", "late", "told"]
    assert one(("CONFIG", "SET", "notify-keyspace-events", "")) == "OK"


def deadlock_is_broken(one, two, _):
    assert one("TX.BEGIN", "INCR a:d") == ["OK", 1]
    assert two("TX.BEGIN", "INCR b:d") == ["OK", 1]
    one.send("INCR b:d", "TX.COMMIT")
    two.send("INCR a:d", "TX.COMMIT")
    winner, loser = sorted(([client.hear(), client.hear()] for client in (one, two)), key=lambda a: a != [1, "OK"])
    assert winner == [1, "OK"]
    refused(loser[0], "DEADLOCK")
    refused(loser[1], "ABORTED")
    assert one("GET a:d", "GET b:d") == ["1", "1"]


def keys_come_free(one, two, three):
    assert one("TX.BEGIN LEASE 1000", "SET a:l lost") == ["OK", "OK"]
    assert two("APPEND a:l x") == 1
    refused(one("TX.COMMIT"), "ABORTED", "lease")
    assert three("TX.BEGIN", "SET a:l lost") == ["OK", "OK"]
    three.close()
    assert two("APPEND a:l y", "GET a:l") == [2, "xy"]


def whole_databases_wait(one, two, _):
    assert one("TX.BEGIN", "SET b:flushed 1") == ["OK", "OK"]
    refused(two("GROUP.DROP b"), "open or in doubt")
    two.send("FLUSHALL")
    assert one("TX.COMMIT") == "OK"
    assert two.hear() == "OK"
    assert one("EXISTS a:x b:flushed") == 0
    assert one.multi("SET a:1 1", "SET b:1 1") == ["OK", "OK"]
    assert one("DBSIZE") == 2


def transfers_keep_the_sum(*clients):
    def transfer(client, keys):
        for _ in range(60):
            answers = client.multi(f"DECR {keys[0]}", f"INCR {keys[1]}", f"GET {keys[2]}")
            sums.append(answers[0] + answers[1] + int(answers[2] or 0))

    sums = []
    keys = ["a:t", "b:t", "t", "a:t", "b:t"]
    threads = [threading.Thread(target=transfer, args=(client, keys[i:])) for i, client in enumerate(clients)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert sums == [0] * 180, sums


def start(cluster, *options):
    """With the groups a and b."""
    for node in NODES:
        cluster.start(node, "--init", *options)
    for name in "ab":
        until(name, lambda: cluster.ask(1, "GROUP.CREATE", name, "PROTOCOL", "raft", "PREFIX", name + ":") == "OK")
    for node in NODES:
        until("both work", lambda: Client(cluster.port(node)).multi("DEL a:0", "DEL b:0") == [0, 0])


def run(cluster):
    start(cluster)
    for check in (multi_over_groups, values_travel, watch_over_groups, open_and_nested, writers_wait_in_order,
                  scripts_and_waiters_wait, messages_wait_for_the_commit, deadlock_is_broken, keys_come_free,
                  whole_databases_wait, a_token_covers_several_groups, what_is_watched_does_not_move_a_token,
                  transfers_keep_the_sum):
        clients = [Client(cluster.port(node)) for node in NODES]
        check(*clients)
        for client in clients:
            client.close()
        print("ok", check.__name__, flush=True)
    until("all is forgotten", lambda: all(cluster.ask(node, "TX.LIST") == [] for node in NODES))
    refused(cluster.ask(1, "GROUP.DROP", "b"), "ONCE", "FORCE")
    assert cluster.ask(1, "GROUP.DROP", "b", "FORCE") == "OK"
    cluster.stop()


if __name__ == "__main__":
    make_nodes_patient(election_timeout="1s")
    with_cluster("transactions", run)
