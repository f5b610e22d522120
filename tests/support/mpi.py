"""Open MPI jobs on this machine alone, over shared memory, whose ranks yield the processor while they wait."""
import contextlib
import glob
import os
import signal
import subprocess

SETTINGS = {"pml": "ob1", "btl": "self,vader", "oob_tcp_if_include": "lo", "plm": "isolated",
            "mpi_yield_when_idle": "1", "btl_vader_single_copy_mechanism": "none", "odls_base_sigkill_timeout": "0"}


class Job:
    """A running mpirun. What Open MPI leaves behind when it is killed goes into `folder`."""

    def __init__(self, folder, count, *command):
        settings = {**SETTINGS, "btl_vader_backing_directory": folder, "orte_tmpdir_base": folder}
        environment = {**os.environ, "HWLOC_COMPONENTS": "-gl,-opencl,-pci,-linuxio",
                       **{f"OMPI_MCA_{name}": value for name, value in settings.items()}}
        self.log = os.path.join(folder, "output")
        with open(self.log, "wb") as log:
            self.process = subprocess.Popen(
                ["mpirun", "--oversubscribe", "--allow-run-as-root", "--bind-to", "none", "-n", str(count),
                 *map(str, command)], env=environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def __enter__(self):
        return self

    def __exit__(self, *exception):
        self.kill(self.ranks())

    def ranks(self):
        """The ids of the ranks' processes."""
        found = []
        if self.process.poll() is None:
            for path in glob.glob(f"/proc/{self.process.pid}/task/*/children"):
                with contextlib.suppress(OSError), open(path, encoding="ascii") as file:
                    found += map(int, file.read().split())
        return found

    def kill(self, ranks):
        """Kills these ranks, and waits until mpirun has ended the others."""
        for rank in ranks:
            with contextlib.suppress(ProcessLookupError):
                os.kill(rank, signal.SIGKILL)
        self.wait()

    def wait(self):
        try:
            return self.process.wait(120)
        except subprocess.TimeoutExpired:
            self.process.terminate()
            raise AssertionError(f"the job does not end:\n{self.output()}") from None

    def output(self):
        with open(self.log, encoding="utf-8", errors="replace") as file:
            return file.read()
