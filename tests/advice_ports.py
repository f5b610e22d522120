"""Cases of advice_test.py in which a port is open, but cannot serve its clients."""
import pathlib

from advice_site import PATIENCE_S
from support.program import PROGRAM
from support.waiting import until
from watching_cluster import lockstep


def a_gateway_is_older_than_shards(site):
    """The old program is a copy of this one that tells no level, like the first release."""
    one, _, _ = site.start(3, gateways=6)
    gateway = site[6]
    del gateway.options["log-size"]
    gateway.configure(id=6, peers=one.options["peers"], vote=3)
    old = gateway.folder / "old"
    old.write_bytes(pathlib.Path(PROGRAM).read_bytes().replace(b"level_newest\0", b"level_hidden\0"))
    old.chmod(0o755)
    gateway.type("./old gateway $OPTIONS &")
    site.listed.append(gateway)
    until("it is split", lambda: lockstep("shard", "split", "--into", 2, "-a", one.address).returncode == 0, PATIENCE_S)
    site.follow("old-gateway", "is installed")


PORT_CASES = [a_gateway_is_older_than_shards]
