"""Where the source and the program under test are."""
import os
from pathlib import Path

SOURCE = os.environ.get("LOCKSTEP_SOURCE") or str(Path(os.path.abspath(__file__)).parents[2])
PROGRAM = os.environ.get("LOCKSTEP_PROGRAM") or os.path.join(SOURCE, "build", "lockstep")


def serve_cluster_clients_too() -> None:
    """Nodes that are started from now on without --client-mode answer CLUSTER at their ordinary port."""
    os.environ["LOCKSTEP_CLIENT_MODE"] = "both"
