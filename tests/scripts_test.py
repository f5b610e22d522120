"""Scripts and functions on three real nodes: they are everywhere, do the same there, and survive failures."""
import os
import tempfile
from pathlib import Path

from groups_test import refused
from support.cluster import Cluster
from support.resp import ask, talk
from support.waiting import make_nodes_patient, until

LARGE = "local n = 0\n" + "n = n + 1 -- twenty\n" * 2100 + "return redis.call('incrby', KEYS[1], n)"
LIBRARY = """#!lua name=shop
redis.register_function('put', function(keys, args) return redis.call('set', args[1], args[2]) end)
redis.register_function{function_name='get', flags={'no-writes'},
                        callback=function(keys, args) return redis.call('get', args[1]) end}"""
CHANCE = """local t, out = {}, redis.call('time')
for i = 1, 50 do t[{}] = math.random() redis.call('sadd', 'urn', i) end
for k, v in pairs(t) do out[#out + 1] = tostring(k) .. v .. redis.call('spop', 'urn') end
redis.call('set', 'chance', table.concat(out))
return table.concat(out)"""


def all_hold(cluster, key, wanted):
    """Each node answers a read from its own copy."""
    assert [ask(node.port, "GET", key) for node in cluster.nodes] == [wanted] * 3, key


def budgets_and_transactions(cluster):
    port = cluster.ports[1]
    assert ask(cluster.ports[0], "CONFIG", "SET", "script-max-steps", "1000000") == "OK"
    endless = ("EVAL", "redis.call('set', 'half', 1) while true do redis.call('incr', 'n') end", "0")
    answers = talk(port, ["MULTI"], ["SET", "n", "5"], endless, ["EVAL", "return redis.call('incr', 'n')", "0"],
                   ["EXEC"])[-1]
    refused(answers[1], "script-max-steps 1000000")
    assert answers[2] == 6, answers
    all_hold(cluster, "half", None)
    all_hold(cluster, "n", "6")
    refused(ask(port, "EVAL", "redis.pcall('llen', 'n') redis.call('llen', 'n')", "0"), "WRONGTYPE")
    assert "cmdstat_llen:calls=2," in ask(port, "INFO", "commandstats")
    assert "errorstat_WRONGTYPE:count=2" in ask(port, "INFO", "errorstats")
    ask(port, "EVAL", "redis.log(redis.LOG_WARNING, 'two\\nlines', 3)", "0")
    until("the line is logged", lambda: "a script says: two lines 3" in Path(cluster.nodes[1].log).read_text())


def failover_and_restart(cluster):
    leader = until("a leader", cluster.leader)
    sha = ask(leader.port, "SCRIPT", "LOAD", LARGE)
    assert ask(leader.port, "FUNCTION", "LOAD", LIBRARY) == "shop"
    chance = ask(leader.port, "EVAL", CHANCE, "0")
    all_hold(cluster, "chance", chance)
    leader.kill()
    other = cluster.nodes[leader.number % 3]
    until("another leader", lambda: ask(other.port, "FCALL", "put", "0", "a", "b") == "OK")
    assert ask(other.port, "EVALSHA", sha, "1", "sum") == 2100
    cluster.end()
    cluster.start()
    all_hold(cluster, "chance", chance)
    assert [ask(port, "EVALSHA", sha, "1", "sum") for port in cluster.ports] == [4200, 6300, 8400]
    assert [ask(port, "FCALL_RO", "get", "0", "a") for port in cluster.ports] == ["b"] * 3


def a_node_with_another_lua_stops(cluster):
    odd = cluster.nodes[2]
    usual, odd.program = odd.program, os.path.join(cluster.folder, "odd")
    Path(odd.program).write_bytes(Path(usual).read_bytes().replace(b"Lua 5.1\0", b"Lua 5.X\0"))
    os.chmod(odd.program, 0o700)
    odd.end()
    odd.start()
    cluster.wait_whole("with another Lua")
    assert ask(cluster.ports[0], "EVAL", "return redis.call('set', 'version', _VERSION)", "0") == "OK"
    until("it stops", odd.died)
    assert "scripts have written other data here" in Path(odd.log).read_text(), odd.last_words()
    odd.program = usual
    odd.lose_disk()
    odd.start()
    cluster.wait_whole("with the usual Lua")
    all_hold(cluster, "version", "Lua 5.1")


def scripts_reach_all_groups(cluster):
    port = cluster.ports[0]
    for name, prefix in ("outer", "o:"), ("inner", "o:i:"):
        assert ask(port, "GROUP.CREATE", name, "PROTOCOL", "raft", "PREFIX", prefix) == "OK"
        until(f"{name} serves", lambda: ask(port, "SET", prefix, "1") == "OK")
    assert ask(port, "FUNCTION", "LOAD", "REPLACE", LIBRARY) == "shop"
    sha = ask(port, "SCRIPT", "LOAD", "return ARGV")
    for home in "", "o:", "o:i:":
        assert ask(port, "EVALSHA", sha, "1", home, "x") == ["x"]
        for prefix in "", "o:", "o:i:":
            answer = ask(port, "FCALL", "put", "1", home, prefix + "unnamed", "v")
            assert answer == "OK" and ask(port, "GETDEL", prefix + "unnamed") == "v", (home, prefix, answer)
    answers = talk(port, ["MULTI"], ["FCALL", "put", "0", "a", "v"], ["SET", "o:", "2"], ["EXEC"])
    assert answers[-1] == ["OK", "OK"], answers
    assert ask(port, "EVAL", "return #redis.call('keys', 'o:*')", "0") == 2


def main():
    make_nodes_patient()
    with tempfile.TemporaryDirectory(prefix="lockstep-scripts-") as folder, Cluster(folder, "raft") as cluster:
        for step in (budgets_and_transactions, failover_and_restart, a_node_with_another_lua_stops,
                     scripts_reach_all_groups):
            step(cluster)
            cluster.check_alive(step.__name__)
            print("ok", step.__name__)


if __name__ == "__main__":
    main()
