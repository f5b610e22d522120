"""A Redis that `lockstep follow` keeps equal to the cluster for the whole run."""
import time
from pathlib import Path

from follow_model import Follow
from follow_target import Target
from soak.load import Connection
from soak.machine import PATIENCE_S


class Following:
    """The accounts at the Redis must add up at every point. What it holds after a window goes into the histories."""

    def __init__(self, cluster, loads):
        self.cluster, self.loads = cluster, loads
        self.target, self.tool = Target(cluster.folder, "redis"), None
        self.at_cluster = Connection(lambda: [node.port for node in cluster.serving()])
        self.at_target = Connection(lambda: [self.target.port])
        self.start_tool()

    def start_tool(self):
        self.tool = Follow("--to", f"redis://127.0.0.1:{self.target.port}", "-a", self.cluster.addresses(),
                           "--data", Path(self.cluster.folder, "follow"), "--skip-unsupported", "--hold", "1s",
                           "--memory-limit", self.cluster.memory_limit, "--patience", f"{PATIENCE_S}s")

    def kill_tool(self):
        self.tool.kill()
        with open(Path(self.cluster.folder, "follow.log"), "a", encoding="utf-8") as log:
            print(time.strftime("%T", time.gmtime()), "the tool has ended, and had said:", self.tool.said, file=log)

    def end(self):
        self.kill_tool()
        self.target.ending.set()
        self.target.kill()

    def catch_up(self):
        """The tool passes on whole states, so the Redis has all earlier writes when it has this one."""
        sign = str(time.monotonic_ns())

        def has_sign():
            self.tool.check()
            mark, found = self.at_target.insist("MGET lockstep:follow followed")
            return found == sign and mark.startswith("point")
        self.at_cluster.insist(f"SET followed {sign}")
        self.cluster.wait("the Redis has caught up", has_sign)

    def read(self):
        """The clients must have stopped, since the loads read with several commands."""
        completions = [load.begin_backup() for load in self.loads]
        self.catch_up()
        for complete in completions:
            complete(self.target.port)
        self.at_cluster.close()
        self.at_target.close()
        assert not any(self.target.sums), f"the accounts at the Redis have added up to {set(self.target.sums)}"

    def finish(self):
        """The tool compares all data of both sides before it says that it is done."""
        self.tool.ends()
        assert self.target.sums, "the accounts were never read at the Redis"
