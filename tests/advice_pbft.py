"""The cases of advice_test.py whose clusters run PBFT."""
import itertools
import shutil

from advice_site import PATIENCE_S
from support.waiting import until
from watching_cluster import lockstep


def prepare(site):
    nodes = site.prepare(4, init="yes", protocol="pbft")
    for node in nodes:
        assert lockstep("keys", "new", "--dir", node.data / "keys", "--id", node.number).returncode == 0
    for node, other in itertools.permutations(nodes, 2):
        shutil.copy(node.data / f"keys/node-{node.number}", other.data / "keys")
    return nodes


def start(site, nodes):
    for node in nodes:
        node.start()
    site.store()
    site.check_mended()


def let_it_vote(site, node):
    """A busy computer may have changed the view already."""
    def group():
        return node.status().get("groups", [{}])[0]
    until("the node is refilled", lambda: group().get("voter"), PATIENCE_S)
    for name, _, remedies in site.findings():
        if name == "no-vote" and "To begin a new view now:" in remedies:
            site.run(name, remedies["To begin a new view now:"])


def a_byzantine_member_loses_its_disk(site):
    """The node's key is lost with the disk, so it comes back with a new one."""
    nodes = prepare(site)
    start(site, nodes)
    nodes[1].kill()
    nodes[1].lose_disk()
    site.follow("down", "disk is lost")
    let_it_vote(site, nodes[1])


def a_byzantine_member_has_wrong_keys(site):
    nodes = prepare(site)
    start(site, nodes)
    keys, kept = nodes[3].data / "keys", nodes[3].folder / "kept"
    nodes[3].kill()
    keys.rename(kept)
    assert lockstep("keys", "new", "--dir", keys, "--id", 4).returncode == 0
    for node in nodes[:3]:
        shutil.copy(kept / f"node-{node.number}", keys)
    nodes[3].start()
    site.await_only("wrong-keys")
    shutil.rmtree(keys)
    kept.rename(keys)
    site.follow("wrong-keys", "node 4", "node 4 and")


PBFT_CASES = [a_byzantine_member_loses_its_disk, a_byzantine_member_has_wrong_keys]
