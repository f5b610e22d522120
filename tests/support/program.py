"""Where the source and the program under test are."""
import os
from pathlib import Path

SOURCE = os.environ.get("LOCKSTEP_SOURCE") or str(Path(os.path.abspath(__file__)).parents[2])
PROGRAM = os.environ.get("LOCKSTEP_PROGRAM") or os.path.join(SOURCE, "build", "lockstep")
