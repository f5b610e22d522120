"""Bare systems in a folder, and what a release's tarball must do on them. All of it needs root."""
import contextlib
import os
import shutil
import signal
import subprocess
import tempfile
from pathlib import Path

from support.waiting import until

PATIENCE_S = 120
USER = 1000
HOME = "/home/user"
# Each command mounts these for itself, so the test never sees them, and can remove the folder safely.
MOUNTS = 'mount --rbind /dev "$0/dev" && mount --rbind /proc "$0/proc" && exec "$@"'


def obstacle():
    if os.geteuid() != 0 or subprocess.call(["unshare", "--mount", "--net", "true"]) != 0:
        return "it needs root and namespaces"
    return None


def attempt(*command):
    return subprocess.run(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True)


def run(*command):
    """It must succeed; returns what it printed."""
    result = attempt(*command)
    assert result.returncode == 0, f"{' '.join(map(str, command))}: status {result.returncode}\n{result.stdout[-4000:]}"
    return result.stdout.strip()


@contextlib.contextmanager
def network():
    """Yields the words that run a command in a new network, which has only its loopback."""
    with subprocess.Popen(["unshare", "--net", "sh", "-c", "ip link set lo up && echo up && exec cat"],
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
        assert holder.stdout.readline() == b"up\n"
        yield [shutil.which("nsenter"), f"--net=/proc/{holder.pid}/ns/net"]


def inside(root, user, folder, variables):
    """The words that run a command with that root. They need none of its own programs."""
    return ["unshare", "--mount", "sh", "-c", MOUNTS, root, "env", "-i", *variables, shutil.which("unshare"),
            f"--root={root}", f"--wd={folder}", f"--setgid={user}", f"--setuid={user}"]


@contextlib.contextmanager
def serving(*command, ready="ready: ", seconds=PATIENCE_S):
    """Runs the command during the block, which begins when it has printed `ready`."""
    with tempfile.NamedTemporaryFile("r", errors="replace") as log:
        process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)
        try:
            until(f"it prints '{ready}'", lambda: process.poll() is not None or ready in Path(log.name).read_text(),
                  seconds)
            assert process.poll() is None, f"{' '.join(map(str, command))} has ended"
            yield process
        except BaseException:
            print(Path(log.name).read_text()[-4000:])
            raise
        finally:
            for how in (signal.SIGTERM, signal.SIGKILL):
                with contextlib.suppress(ProcessLookupError, subprocess.TimeoutExpired):
                    os.killpg(process.pid, how)
                    process.wait(PATIENCE_S)


def stores_by_script(redis_cli, port, other_port):
    script = "return redis.call('SET', KEYS[1], cjson.encode({bit.bxor(5, 1)}))"
    write = [*redis_cli, "-p", port, "EVAL", script, "1", "key"]
    until("a write succeeds", lambda: attempt(*write).stdout == "OK\n", PATIENCE_S)
    until("it is read", lambda: attempt(*redis_cli, "-p", other_port, "GET", "key").stdout == "[4]\n", PATIENCE_S)


class System:
    """A folder as the root of a system that is in the network of `in_network`."""

    def __init__(self, root, in_network):
        self.root, self.in_network, self.programs = root, in_network, "/usr/bin"
        for folder in ("dev", "proc", "opt", "tmp", HOME):
            self.path(folder).mkdir(parents=True, exist_ok=True)
        self.root.chmod(0o755)
        self.path("tmp").chmod(0o1777)
        os.chown(self.path(HOME), USER, USER)

    def path(self, name):
        return self.root / name.lstrip("/")

    def enter(self, user=USER, online=False):
        variables = [f"PATH={self.programs}:/usr/bin:/usr/sbin", f"HOME={HOME}",
                     f"LOCKSTEP_REQUEST_TIMEOUT={PATIENCE_S}s"]
        return [*([] if online else self.in_network), *inside(self.root, user, HOME, variables)]

    def unpack(self, tarball):
        run("tar", "-xzf", tarball, "-C", self.path("opt"))
        self.top = f"/opt/{tarball.name.removesuffix('.tar.gz')}"
        self.programs = f"{self.top}/bin"


def the_database_works(system):
    lockstep, redis_cli = [*system.enter(), "lockstep"], [*system.in_network, "redis-cli"]
    with serving(*lockstep, "up", "--data", "raft", "--log-size", "16mb"):
        stores_by_script(redis_cli, "7001", "7003")
        run(*lockstep, "status", "--wait", f"{PATIENCE_S}s")
    with serving(*lockstep, "up", "--data", "pbft", "--log-size", "16mb", "--protocol", "pbft", "--nodes", "4"):
        stores_by_script(redis_cli, "7001", "7001")


def only_the_c_library_is_the_systems(system):
    """With the module for PostgreSQL, which has the most libraries. Its database is never reached."""
    with serving(*system.enter(), "lockstep", "server", "--data", "alone", "--log-size", "16mb",
                 "--participant", f"shop host={HOME}", ready="has started") as node:
        mapped = {Path(word) for word in Path(f"/proc/{node.pid}/maps").read_text().split() if ".so" in word}
    assert any(path.name == "libpq.so.5" for path in mapped), mapped
    foreign = {path.name for path in mapped if system.top not in str(path)}
    assert all(name.startswith(("ld-linux", "libc.", "libm.", "libresolv.")) for name in foreign), foreign


def the_systems_authorities_are_found(system, bundle):
    lockstep = [*system.enter(), "lockstep"]
    status = [*lockstep, "status", "--cert", "secure/tls/client.crt", "--key", "secure/tls/client.key"]
    with serving(*lockstep, "up", "--data", "secure", "--log-size", "16mb", "--nodes", "1", "--tls"):
        run(*status, "--cacert", "secure/tls/ca.crt", "--wait", f"{PATIENCE_S}s")
        assert attempt(*status).returncode != 0, "a certificate of an unknown CA was accepted"
        system.path(bundle).parent.mkdir(parents=True, exist_ok=True)
        with system.path(bundle).open("a") as file:
            file.write(system.path(f"{HOME}/secure/tls/ca.crt").read_text())
        run(*status, "--wait", f"{PATIENCE_S}s")


def the_laboratory_works(system):
    lockstep = [*system.enter(), "lockstep"]
    assert "2 runs, 0 violations" in run(*lockstep, "sim", "raft", "--seeds", "1..2", "--time", "2s")
    run(*lockstep, "run", "checkpoints-domino")
    run(*lockstep, "new", "exercise")
