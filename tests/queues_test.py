#!/usr/bin/python3
"""Queues and routes on three real nodes (docs/using/queues.md, routes.md). With redis-py, each job is done and routed
exactly once while shards split and nodes are killed, and so is each reading from MQTT and each order to it.
QUEUE_JOBS sets how many."""

import itertools
import os
import random
import subprocess
import tempfile
import threading
from concurrent.futures import ThreadPoolExecutor

import redis

from support.mqtt import PUBACK, PUBLISH, Bare, MqttCluster
from support.ports import free_ports
from support.program import PROGRAM
from support.resp import Client, ask
from support.waiting import until

JOBS = int(os.environ.get("QUEUE_JOBS", "240"))
READINGS = 10 * JOBS
LOOPS = 6
ORDERS = 400  # before each kill
BALLAST = "x" * 20000  # makes a queue long
HOUR = 3600000
LIBRARY = """#!lua name=routes
redis.register_function{function_name = 'parse', flags = {'no-writes'}, callback = function(_, arguments)
  local value = cjson.decode(arguments[1])
  if value == 'spy' then return redis.call('type', 'secret') end
  while value == 'loop' do end
  if value ~= 'skip' then return value end
end}
redis.register_function{function_name = 'reading', flags = {'no-writes'}, callback = function(_, arguments)
  return {'topic', arguments[2], 'n', cjson.decode(arguments[1]).n}
end}"""
DO = """redis.call('hincrby', KEYS[1], ARGV[1], 1) redis.call('queue.put', KEYS[2], ARGV[1])
return redis.call('queue.ack', KEYS[3], ARGV[2])"""


def info(port, queue):
    pairs = ask(port, "QUEUE.INFO", queue)
    return dict(zip(pairs[::2], pairs[1::2])) if isinstance(pairs, list) else {}


def split(port, parent, slot, heir):
    until("the split begins", lambda: ask(port, "GROUP.SPLIT", parent, str(slot)) == heir)


def waiters_wake_at_other_nodes_and_follow_a_split(ports):
    early, late = Client(ports[1]), Client(ports[2])
    early.send("QUEUE.GET a LEASE 200")
    until("one waits", lambda: info(ports[0], "a").get("waiting") == 1)
    late.send(f"QUEUE.GET a LEASE 200 WAIT {HOUR}")
    until("two wait", lambda: info(ports[0], "a").get("waiting") == 2)
    split(ports[0], "default", 0, "shard-2")  # the group mqtt has the number 1
    split(ports[0], "shard-2", 8192, "shard-3")  # the slot of "a" is 15495, and that of "b" is 3300
    until("the new shard serves", lambda: "shard-3" in str(ask(ports[0], "SHARD.LIST")))
    until("it is put", lambda: ask(ports[0], "ONCE", "first", "QUEUE.PUT", "a", "job", "DELAY", "100") == 1)
    first, second = sorted([early.hear(), late.hear()])  # the split may have swapped their places
    assert first[1:] == ["job", 1, 1, None, 0] and second[1:] == ["job", 1, 2, "its lease ended", 0], (first, second)
    assert ask(ports[0], "QUEUE.ACK", "a", first[0]).startswith("-STALE")


def a_late_receipt_undoes_every_kind_of_transaction(port):
    client = Client(port)
    stale = "QUEUE.ACK a 1-9-1"
    for key in ("b", "{a}b"):  # in another shard, and in the queue's
        assert client.multi(f"SET {key} 1", stale).startswith("-STALE")
        assert client.multi(stale, f"SET {key} 1").startswith("-STALE")
        script = "redis.call('set', KEYS[1], 1) redis.pcall('queue.ack', KEYS[2], '1-9-1')"
        assert client(("EVAL", script, "2", key, "a")).startswith("-STALE")
        replies = client("TX.BEGIN", f"SET {key} 1", stale, "TX.COMMIT")
        assert "STALE" in replies[2] and replies[3].startswith("-ABORTED"), replies
        assert client(f"EXISTS {key}") == 0
    replies = client("SET b 1", "SET a1 1", stale, "SET b 2", "QUEUE.PUT c job", "RENAME c {a}c", "TYPE {a}c", "GET b")
    assert replies[2].startswith("-STALE") and replies[3:] == ["OK", 1, "OK", "queue", "2"], replies


def a_producer_may_only_put(port):
    until("the user exists", lambda: ask(port, *"ACL SETUSER shop on >secret +@read +@write %W~orders".split()) == "OK")
    replies = Client(port)("AUTH shop secret", "QUEUE.PUT orders job", "QUEUE.PUT other job", "QUEUE.POLL orders",
                           "ROUTE.SET r FROM QUEUE other TO QUEUE orders", "ROUTE.LIST", "QUEUE.LIST")
    assert replies[:2] == ["OK", 1] and all(reply.startswith("-NOPERM") for reply in replies[2:]), replies


def dead_letter(client, queue):
    """Its body, cause and hops."""
    receipt, body, _, _, cause, hops = client(f"QUEUE.GET {queue} DEAD")
    assert client(f"QUEUE.ACK {queue} {receipt}") == "OK"
    return body, cause, hops


def routes_convert_and_keep_what_fails(port):
    client = Client(port)
    until("the function is loaded", lambda: ask(port, "FUNCTION", "LOAD", "REPLACE", LIBRARY) == "routes")
    bodies = ['["room","hall"]', "broken", '"skip"', '["odd"]', '"spy"', "7"]
    client(*(f"QUEUE.PUT {{b}}raw {body}" for body in bodies))
    assert client("ROUTE.SET json FROM QUEUE {b}raw TO STREAM {a}log CONVERT parse") == "OK"
    body, cause, _ = dead_letter(client, "{b}raw")
    assert body == "broken" and "invalid token" in cause, cause
    assert "must return" in dead_letter(client, "{b}raw")[1]
    assert "ACL failure" in dead_letter(client, "{b}raw")[1]
    until("the rest is moved", lambda: client("XLEN {a}log") == 2)
    assert [fields for _, fields in client("XRANGE {a}log - +")] == [["room", "hall"], ["body", "7"]]
    client("SET {a}log text", "QUEUE.PUT {b}raw 8", "QUEUE.PUT {b}raw 9")
    letters = [dead_letter(client, "{b}raw") for _ in range(2)]
    assert [(body, cause[:9]) for body, cause, _ in letters] == [("8", "WRONGTYPE"), ("9", "WRONGTYPE")], letters

    client("SELECT 2", "ROUTE.SET there FROM QUEUE a TO QUEUE b", "ROUTE.SET back FROM QUEUE b TO QUEUE a")
    client("QUEUE.PUT a round")
    body, cause, hops = dead_letter(client, "a")
    assert (body, hops) == ("round", 16) and "hop limit" in cause, cause

    listener = Client(port)
    listener("SUBSCRIBE out")
    assert client("ROUTE.SET relay FROM CHANNEL in TO CHANNEL out CONVERT parse") == "OK"
    until("the route listens", lambda: client("PUBSUB NUMSUB in") == ["in", 1])
    client(*(f"PUBLISH in {word}" for word in ["broken", *range(100)]))
    assert [listener.hear()[2] for _ in range(100)] == [str(number) for number in range(100)]
    assert dead_letter(client, "route:relay")[0] == "broken"
    assert [client(f"ROUTE.DEL {name}") for name in ("json", "there", "back", "relay")] == [1] * 4
    until("the route has ended", lambda: client("PUBSUB NUMSUB in") == ["in", 0])
    assert any(queue[:2] == [2, "route:relay"] for queue in client("QUEUE.LIST"))


def scripts_of_all_shards_feed_a_route_from_a_channel(port):
    """The inbox refuses the messages at first, so only those arrive that the cluster has kept."""
    client = Client(port)
    assert client("SET route:tally text", "ROUTE.SET tally FROM CHANNEL tally TO STREAM tally") == ["OK", "OK"]
    script = "redis.call('INCR',KEYS[1])redis.call('PUBLISH','tally',ARGV[1])return(1)"
    assert client(*(f"EVAL {script} 1 published:{number} {number}" for number in range(20))) == [1] * 20
    assert client(*(f"GET published:{number}" for number in range(20))) == ["1"] * 20
    client("DEL route:tally")
    until("all have arrived", lambda: client("XLEN tally") == 20)
    assert [fields[1] for _, fields in client("XRANGE tally - +")] == [str(number) for number in range(20)]
    assert client("ROUTE.DEL tally") == 1


def a_message_waits_for_a_missing_function(port):
    client = Client(port)
    client("QUEUE.PUT early patient ATTEMPTS 0", "QUEUE.PUT early hasty ATTEMPTS 1")
    assert client("ROUTE.SET early FROM QUEUE early TO STREAM converted CONVERT late") == "OK"
    assert dead_letter(client, "early")[0] == "hasty"
    library = "#!lua name=late\nredis.register_function{function_name='late', flags={'no-writes'}, " \
              "callback=function(_, args) return args[1] end}"
    until("the function is loaded", lambda: ask(port, "FUNCTION", "LOAD", "REPLACE", library) == "late")
    until("the message is moved", lambda: client("XLEN converted") == 1)
    assert client("ROUTE.DEL early") == 1


def a_function_that_loops_costs_other_messages_no_attempt(node):
    """The loops are in one batch, and the rests after them are together longer than its leases."""
    client, term = Client(node.port), node.status()["groups"][0]["term"]
    bodies = [*map(str, range(15)), *['"loop"'] * LOOPS, *map(str, range(15, 20))]
    client("CONFIG SET script-max-steps 5000000", *(f"QUEUE.PUT slow {body}" for body in bodies))
    assert client("ROUTE.SET slow FROM QUEUE slow TO STREAM fast CONVERT parse") == "OK"
    until("all is moved", lambda: ask(node.port, "XLEN", "fast") == 20 and info(node.port, "slow").get("dead") == LOOPS)
    letters = [client("QUEUE.POLL slow DEAD") for _ in range(LOOPS)]
    assert all(letter[1] == '"loop"' and "over its budget" in letter[4] for letter in letters), letters
    if node.status()["groups"][0]["term"] == term:  # a new leader takes messages again
        assert [letter[3] for letter in letters] == [2] * LOOPS, letters
        assert [fields[1] for _, fields in client("XRANGE fast - +")] == [*map(str, range(20))]
    assert client("ROUTE.DEL slow") == 1


def a_long_queue_stays_in_its_shard(port):
    """`b` is in an older shard. QUEUE.INFO needs the whole queue, and only there can the undeclared key be used."""
    client = Client(port)
    client(*[("QUEUE.PUT", "{a}long", "job")] * 3, ("QUEUE.PUT", "{a}long", BALLAST))
    script = """redis.call('queue.info', KEYS[2])
        redis.call('queue.ack', KEYS[2], ARGV[1] or redis.call('queue.poll', KEYS[2])[1])
        return {redis.call('incr', KEYS[1]), redis.call('incr', '{a}undeclared')}"""
    command = ("EVAL", script, "2", "{b}count", "{a}long")
    assert client(command) == [1, 1]
    assert client(("ONCE", "long", *command), ("ONCE", "long", *command)) == [[2, 2]] * 2
    assert client((*command, "1-9-1")).startswith("-STALE")
    holder = Client(port)
    assert holder("TX.BEGIN", "INCRBY {a}undeclared 10")[1] == 12
    client.send(command)
    until("the script waits", lambda: any(part[-1] == 1 for part in ask(port, "TX.LIST")))
    assert holder("INCRBY {b}count 10", "TX.COMMIT") == [12, "OK"]  # the script holds no key while it waits
    assert client.hear() == [13, 13]
    assert info(port, "{a}long")["ready"] == 1 and client("DEL {a}long") == 1


def a_script_copies_neither_of_two_long_queues(cluster, one, two):
    """What travels is in the log of the shard that runs the script, and so passes between the nodes."""
    def logged():
        return sum(node.status()["counters"]["bytes_in"] for node in cluster.nodes)
    client = Client(cluster.ports[0])
    client(*[("QUEUE.PUT", queue, body) for queue in (one, two) for body in ["job"] * 8 + [BALLAST] * 100])
    script = """local taken = redis.call('queue.poll', KEYS[1]) redis.call('queue.put', KEYS[2], taken[2])
        return redis.call('queue.ack', KEYS[1], taken[1])"""
    for port, queue in itertools.product(cluster.ports, (one, two)):
        until("no node has yet to receive the queues", lambda: info(port, queue).get("added") == 108)
    before = logged()
    for queues in (one, two), (two, one):
        assert client(("EVAL", script, "2", *queues)) == "OK"
    assert logged() - before < 50 * len(BALLAST), logged() - before
    for queue in one, two:
        assert info(cluster.ports[0], queue).items() >= {"ready": 108, "leased": 0, "added": 109}.items()
    assert client(("DEL", one, two)) == 2


def a_group_with_a_prefix_lends_no_long_queue_whole(cluster):
    assert ask(cluster.ports[0], "GROUP.CREATE", "lender", "PROTOCOL", "raft", "PREFIX", "lent:") == "OK"
    until("all serve the group", lambda: all(ask(port, "EXISTS", "lent:one") == 0 for port in cluster.ports))
    a_script_copies_neither_of_two_long_queues(cluster, "lent:one", "{b}two")


def a_long_queue_changes_no_answer_of_a_command_without_keys(port):
    client, listener = Client(port), Client(port)
    listener("SUBSCRIBE news")
    client(("QUEUE.PUT", "{a}long", BALLAST))
    text = "redis.call('queue.info', KEYS[2]) return redis.call('incr', KEYS[1])"
    script = ("EVAL", text, "2", "{b}count", "{a}long")
    assert client.multi("PUBLISH news today", "PUBSUB NUMSUB news", script) == [1, ["news", 1], 14]
    assert client("DEL {a}long") == 1
    listener.close()


def waits_for_its_outbox(cluster, db):
    """Only a route that is deleted then ends its session at the broker at once."""
    return any({"addr=route", f"db={db}", "flags=b", "cmd=xread"} <= set(line.split())
               for port in cluster.ports for line in ask(port, "CLIENT", "LIST").splitlines())


def an_outbox_that_no_answer_can_hold_is_published_once(cluster):
    """The second time, the outbox is as a publisher leaves it that dies before it deletes what it has published.
    Every third entry is over the limit by itself."""
    client, listener = Client(cluster.ports[0]), connected(cluster.mqtt_ports[0])
    listener.subscribe("bulky", options=0)
    for port in cluster.ports:
        assert ask(port, *"CONFIG SET client-output-buffer-max 100000".split()) == "OK"
    for count, published in ((5, 0), (8, 5)):
        bodies = {n: f"{n}{BALLAST * (2 if n % 3 else 20)}" for n in range(1, count + 1)}
        client.multi("DEL route-out:bulky", *(("XADD", "route-out:bulky", f"1-{n}", "body", bodies[n]) for n in bodies))
        assert client("ROUTE.SET bulky FROM QUEUE bulky TO MQTT bulky") == "OK"
        assert [listener.expect(PUBLISH).rest[:1] for _ in range(published, count)] == [
            b"%d" % (n + 1) for n in range(published, count)]
        until("the outbox is empty", lambda: client("XLEN route-out:bulky") == 0)
        client("SELECT 1", "ROUTE.SET bulky FROM QUEUE bulky TO MQTT bulky", "SELECT 0")  # keeps it from that outbox
        until("the route has moved", lambda: waits_for_its_outbox(cluster, 1))
    assert client("ROUTE.DEL bulky") == 1
    for port in cluster.ports:
        assert ask(port, *"CONFIG SET client-output-buffer-max 256mb".split()) == "OK"
    listener.close()
    until("the route's session has ended", lambda: sessions(cluster) == 0)


def an_entry_that_the_broker_cannot_take_becomes_one_dead_letter(cluster):
    """The outbox and the source are in different shards. While the source is no queue, the entry stays.
    The limit on arguments is lowered below the entries after they were written."""
    client, listener = Client(cluster.ports[0]), connected(cluster.mqtt_ports[0])
    listener.subscribe("huge", options=0)
    bodies = ["1", "2" * (4 << 20), "3" * (4 << 20), "4"]
    client("SET {b}huge text", *(("XADD", "route-out:{a}", "*", "body", body) for body in bodies))
    assert "5 MiB" in str(client(("XADD", "route-out:{a}", "*", "body", "0" * (5 << 20))))
    for port in cluster.ports:
        assert ask(port, *"CONFIG SET proto-max-bulk-len 1mb".split()) == "OK"
    assert client("ROUTE.SET {a} FROM QUEUE {b}huge TO MQTT huge") == "OK"
    assert listener.expect(PUBLISH).rest == b"1"
    until("the first is deleted", lambda: client("XLEN route-out:{a}") == 3)
    assert client("DEL {b}huge", "QUEUE.PUT {b}huge 5")[0] == 1
    assert [listener.expect(PUBLISH).rest for _ in range(2)] == [b"4", b"5"]
    for body in bodies[1:3]:
        assert dead_letter(client, "{b}huge") == (body, "it is larger than the target takes", 0)
    assert info(cluster.ports[0], "{b}huge")["added"] == 3
    until("the outbox is empty", lambda: client("XLEN route-out:{a}") == 0 and waits_for_its_outbox(cluster, 0))
    assert client("ROUTE.DEL {a}") == 1
    for port in cluster.ports:
        assert ask(port, *"CONFIG SET proto-max-bulk-len 64mb".split()) == "OK"
    listener.close()


def connected(port):
    client = Bare(port)
    assert client.connect().reason == 0
    return client


def sessions(cluster):
    return cluster.nodes[0].status()["fronts"][0]["sessions"]


def limits_for_clients_do_not_stop_a_route(cluster):
    def limit(value, query):
        for port in cluster.ports:
            assert ask(port, "CONFIG", "SET", "proto-max-bulk-len", value, "client-query-buffer-limit", query) == "OK"

    def is_heard(size):
        sensor.publish("big", b"x" * size, qos=1)
        return sensor.expect(PUBACK).reason == 0

    client, sensor = Client(cluster.ports[0]), connected(cluster.mqtt_ports[0])
    limit("1mb", "1mb")
    assert client("ROUTE.SET big FROM MQTT big TO STREAM big") == "OK"
    until("the route has subscribed", lambda: is_heard(1))
    assert is_heard(2 << 20)
    until("both arrive", lambda: client("XLEN big") == 2)
    assert [len(fields[1]) for _, fields in client("XRANGE big - +")] == [1, 2 << 20]
    assert client("ROUTE.DEL big", "DEL big") == [1, 1]
    limit("64mb", "65mb")
    sensor.close()


def route_from_sensors(cluster):
    client = Client(cluster.ports[0])
    sensor, listener = connected(cluster.mqtt_ports[1]), connected(cluster.mqtt_ports[2])
    assert client("ROUTE.SET sensors FROM MQTT sensors/+ TO STREAM readings CONVERT reading") == "OK"

    def is_heard():
        sensor.publish("sensors/cellar", b"broken", qos=1)
        return sensor.expect(PUBACK).reason == 0
    until("the route has subscribed", is_heard)
    assert dead_letter(client, "route:sensors")[0] == "sensors/cellar\0broken"
    sensor.publish("sensors/attic", b'{"n": -1}')
    assert client("XREAD BLOCK 0 STREAMS readings 0")[0][1][0][1] == ["topic", "sensors/attic", "n", "-1"]

    client(("QUEUE.PUT", "route:sensors", "ahead", "SERIAL", str(2**62)))  # as if the broker had lost its last writes
    sensor.publish("sensors/attic", b'{"n": -2}', qos=1)
    until("the serials begin anew", lambda: client("XLEN readings") == 2)

    assert listener.subscribe("orders/#", options=0) == [0]
    client("ROUTE.SET out FROM QUEUE outgoing TO MQTT orders/new", *(f"QUEUE.PUT outgoing {n}" for n in range(10)))
    assert [listener.expect(PUBLISH).rest for _ in range(10)] == [b"%d" % n for n in range(10)]
    until("they are acknowledged", lambda: info(cluster.ports[0], "outgoing")["leased"] == 0)
    client(("QUEUE.PUT", "outgoing", "x" * (4 << 20)))
    assert "larger" in dead_letter(client, "outgoing")[1]
    for each in (sensor, listener):
        each.close()
    clerk(cluster.mqtt_ports[0]).subscribe("orders/#", options=1)


def clerk(port):
    """It acknowledges nothing until the end, so its queue gets every order that is published."""
    client = Bare(port)
    assert client.connect("clerk", clean=False, session_expiry=3600).reason == 0
    return client


def each_order_was_published_once(cluster):
    port = cluster.ports[0]
    drained = {"ready": 0, "leased": 0, "dead": 0}
    until("all orders are routed", lambda: info(port, "outgoing").items() >= drained.items(), 120)
    until("the outbox is empty", lambda: ask(port, "XLEN", "route-out:out") == 0)
    client = clerk(cluster.mqtt_ports[0])
    assert sorted(int(client.expect(PUBLISH).rest) for _ in range(3 * ORDERS)) == list(range(3 * ORDERS))
    client.silent()
    assert Bare(cluster.mqtt_ports[0]).connect("clerk").reason == 0


def publish_readings(port, numbers):
    """Returns when all are acknowledged, while the route is still at work."""
    sensor = connected(port)
    sensor.socket.sendall(b"".join(sensor.message("sensors/hall", b'{"n": %d}' % n, 1, n % 65535 + 1) for n in numbers))
    assert all(sensor.expect(PUBACK).reason == 0 for _ in numbers)
    sensor.close()


def each_reading_has_arrived_once(cluster):
    port = cluster.ports[0]
    until("all readings are routed", lambda: ask(port, "XLEN", "readings") in range(READINGS + 2, 2 * READINGS), 120)
    until("the inbox is empty", lambda: info(port, "route:sensors").items() >= {"ready": 0, "leased": 0}.items())
    numbers = [int(fields[3]) for _, fields in ask(port, "XRANGE", "readings", "-", "+")]
    assert sorted(numbers) == list(range(-2, READINGS)), len(numbers)
    assert Client(port)("ROUTE.DEL sensors", "ROUTE.DEL out") == [1, 1]
    until("the routes' sessions have ended", lambda: sessions(cluster) == 0)


class Load:
    """Clients that turn to another node after any error."""

    def __init__(self, ports):
        self.clients = [redis.Redis("127.0.0.1", port, socket_timeout=10) for port in ports]
        self.over = threading.Event()
        self.refusals = 0

    def put(self, job):
        command = ("ONCE", f"job-{job}", "QUEUE.PUT", "jobs", job, "PRIORITY", job % 3, "ATTEMPTS", 0)
        until("a job is put", lambda: random.choice(self.clients).execute_command(*command), despite=redis.RedisError)

    def do(self, client, receipt, job):
        try:
            if int(job) % 2 == 0:
                client.eval(DO, 3, "done", "{b}done", "jobs", job, receipt)
                return
            transaction = client.pipeline().hincrby("done", job).execute_command("QUEUE.PUT", "{b}done", job)
            transaction.execute_command("QUEUE.ACK", "jobs", receipt).execute()
        except redis.ResponseError as error:
            self.refusals += str(error).startswith("STALE")

    def work(self):
        """It oversleeps every tenth lease, and does that job only after another worker has taken it."""
        overslept = []
        for turn in itertools.count():
            client = random.choice(self.clients)
            try:
                if self.over.is_set():
                    for receipt, job in overslept:
                        self.do(client, receipt, job)
                    return
                message = client.execute_command("QUEUE.GET", "jobs", "LEASE", 1000, "WAIT", 200)
                if message and turn % 10 == 0:
                    overslept.append(message[:2])
                elif message:
                    self.do(client, *message[:2])
            except redis.RedisError:
                self.over.wait(0.05)


def each_job_is_done_once(cluster):
    load, port = Load(cluster.ports), cluster.ports[0]
    assert ask(port, *"ROUTE.SET done FROM QUEUE {b}done TO STREAM {a}done".split()) == "OK"
    assert ask(port, "QUEUE.PUT", "jobs", BALLAST, "DELAY", str(HOUR)) == 1
    with ThreadPoolExecutor(8) as pool:
        workers = [pool.submit(load.work) for _ in range(4)]
        try:
            for part in range(3):
                puts = pool.map(load.put, range(part, JOBS, 3))
                for _ in range(JOBS // 12):
                    next(puts)
                leader = until("a node leads `default`", lambda: cluster.nodes[0].status()["groups"][0]["leader"])
                node = cluster.nodes[leader - 1]
                publish_readings(cluster.mqtt_ports[part], range(part, READINGS, 3))
                Client(cluster.ports[part])(*(f"QUEUE.PUT outgoing {part * ORDERS + n}" for n in range(ORDERS)))
                node.kill()
                list(puts)
                node.start()
                cluster.wait_whole("after a kill")
                cluster.wait_serving()
                if part == 0:
                    split(port, "shard-3", 9000, "shard-4")  # the slot of "jobs" is 9631
            drained = {"ready": 0, "leased": 0, "added": JOBS + 1}
            until("the queue is empty", lambda: info(port, "jobs").items() >= drained.items(), 120)
        finally:
            load.over.set()
        for worker in workers:
            worker.result()
    done = until("the counts are read", lambda: load.clients[0].hgetall("done"), despite=redis.RedisError)
    assert done == {str(job).encode(): b"1" for job in range(JOBS)}, done
    assert load.refusals > 0
    until("all is routed", lambda: info(port, "{b}done").items() >= {**drained, "added": JOBS}.items(), 120)
    assert sorted(int(fields[1]) for _, fields in ask(port, "XRANGE", "{a}done", "-", "+")) == list(range(JOBS))


def a_backup_has_messages_and_leases(cluster, folder):
    client = Client(cluster.ports[0])
    receipt = client("QUEUE.PUT kept one", "QUEUE.PUT kept two", f"QUEUE.POLL kept LEASE {HOUR}")[2][0]
    backup, data, port = f"{folder}/backup", f"{folder}/restored", free_ports(1)
    subprocess.run([PROGRAM, "backup", "save", backup, "-p", str(cluster.ports[0])], check=True)
    cluster.end()
    subprocess.run([PROGRAM, "restore", backup, "--data", data, "--nodes", "1"], check=True)
    with subprocess.Popen([PROGRAM, "up", "--nodes", "1", "--data", data, "--port", str(port)]) as server:
        try:
            until("the restored node serves", lambda: info(port, "kept").get("leased") == 1)
            until("the receipt holds", lambda: ask(port, "ONCE", "ack", "QUEUE.ACK", "kept", receipt) == "OK")
            assert ask(port, "QUEUE.POLL", "kept")[1] == "two"
        finally:
            server.terminate()


def main():
    with tempfile.TemporaryDirectory() as folder, MqttCluster(folder, "raft") as cluster:
        waiters_wake_at_other_nodes_and_follow_a_split(cluster.ports)
        a_late_receipt_undoes_every_kind_of_transaction(cluster.ports[0])
        a_producer_may_only_put(cluster.ports[0])
        routes_convert_and_keep_what_fails(cluster.ports[1])
        scripts_of_all_shards_feed_a_route_from_a_channel(cluster.ports[1])
        a_message_waits_for_a_missing_function(cluster.ports[1])
        a_function_that_loops_costs_other_messages_no_attempt(cluster.nodes[1])
        a_long_queue_stays_in_its_shard(cluster.ports[0])
        a_script_copies_neither_of_two_long_queues(cluster, "{a}one", "{b}two")
        a_long_queue_changes_no_answer_of_a_command_without_keys(cluster.ports[0])
        an_outbox_that_no_answer_can_hold_is_published_once(cluster)
        an_entry_that_the_broker_cannot_take_becomes_one_dead_letter(cluster)
        limits_for_clients_do_not_stop_a_route(cluster)
        route_from_sensors(cluster)
        each_job_is_done_once(cluster)
        each_order_was_published_once(cluster)
        each_reading_has_arrived_once(cluster)
        a_group_with_a_prefix_lends_no_long_queue_whole(cluster)
        a_backup_has_messages_and_leases(cluster, folder)


if __name__ == "__main__":
    main()
