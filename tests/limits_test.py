# test: long unsanitized
"""Each limit of clients and users, with ten times what it allows, at a node whose address space is capped."""
import contextlib
import pathlib
import resource
import subprocess
import tempfile
import time

from rights_client import Session
from support.ports import free_ports
from support.program import PROGRAM
from support.resp import ask
from support.waiting import until

MIB = 1 << 20
ADDRESS_SPACE = 1536 * MIB
RESIDENT_MAX = 200 * MIB


def user(admin, name, limits):
    admin.expect(f"ACL SETUSER {name} on nopass ~* &* +@all {limits}", "OK")
    return f"{name} x"


def connections(port, admin):
    login = user(admin, "few", "maxconnections=20")
    sessions = [Session(port, login) for _ in range(20)]
    for _ in range(180):
        Session(port).expect(f"AUTH {login}", "-maxconnections=20").close()
    assert admin.figure("limit_refused_connections") == 180
    sessions[0].expect(f"AUTH {login}", "OK").expect("RESET", "RESET")
    Session(port, login)

    admin.expect("CONFIG SET maxclients-per-address 20", "OK")
    sessions = [Session(port, source="127.0.0.2").expect("PING", "PONG") for _ in range(20)]
    for _ in range(180):
        assert b"maxclients-per-address 20" in Session(port, source="127.0.0.2").rest()
    Session(port, source="127.0.0.20").expect("PING", "PONG")
    assert admin.expect("CONFIG SET maxclients-per-address 0", "OK").figure("limit_refused_connections") == 360


def rate(port, admin):
    login = user(admin, "slow", "maxrate=1000")
    sessions, began = [Session(port, login) for _ in range(10)], time.monotonic()
    for session in sessions:
        session.send(*["INCR n"] * 1000)
    refusals = [answer for session in sessions for _ in range(1000) if isinstance(answer := session.read(), str)]
    done = int(admin("GET n"))
    assert 1000 <= done <= 1000 * (1 + time.monotonic() - began) and all("maxrate=1000" in each for each in refusals)
    assert admin.figure("limit_refused_rate") == len(refusals) == 10000 - done


def size(port, admin):
    login = user(admin, "small", "maxrequest=10kb")
    for session, announced, name in (Session(port, login), 100 << 10, b"maxrequest 10240"), (
            Session(port), 640 * MIB, b"proto-max-bulk-len"):
        session.socket.sendall(b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$%d\r\n" % announced)
        assert name in session.rest()
    session = Session(port, login).expect("MULTI", "OK").expect("SET k " + "x" * 6000, "QUEUED")
    session.expect("SET k " + "x" * 6000, "-maxrequest").expect("EXEC", "-EXECABORT")
    session.socket.sendall(b"SET k " + b"x" * 20000 + b"\r\n")
    assert "maxrequest=10240" in session.read()
    assert admin.expect("EXISTS k", 0).figure("limit_refused_size") == 4


def flood(session, piece, count):
    """True when the node has taken all of it."""
    with contextlib.suppress(ConnectionError):
        for _ in range(count):
            session.socket.sendall(piece)
        return True
    return False


def output(port, admin):
    admin.expect(f"SETRANGE large {MIB - 1} x", MIB)
    login = user(admin, "brief", "maxoutput=100kb")
    Session(port, login).expect("GET large", "-maxoutput 102400").expect("PING", "PONG")
    listener = Session(port, login).expect("SUBSCRIBE a", ["subscribe", "a", 1])
    admin.expect("EVAL \"return redis.call('publish', 'a', redis.call('get', 'large'))\" 0", 1)
    assert listener.rest() == b""
    deaf = Session(port, user(admin, "deaf", "maxoutput=24mb maxrequest=1mb"))
    assert not flood(deaf, b"GET large\r\n" * 100000, 250)
    assert admin.figure("limit_refused_output") >= 3


def memory(port, admin):
    admin.expect("CONFIG SET maxmemory-clients 32mb", "OK")
    sessions = [Session(port) for _ in range(320)]
    for session in sessions:
        flood(session, b"*2\r\n$4\r\nECHO\r\n$%d\r\n" % (2 * MIB) + bytes(MIB), 1)
    until("most are closed", lambda: admin.figure("limit_refused_memory") >= 320 - 32)
    assert "maxmemory-clients" in sessions[0].read()


def main():
    port = free_ports(1)
    with tempfile.TemporaryDirectory() as data:
        node = subprocess.Popen(
            [PROGRAM, "server", "--listen", f"127.0.0.1:{port}", "--data", data, "--request-timeout", "30s"],
            preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_AS, (ADDRESS_SPACE, ADDRESS_SPACE)))
        try:
            until("it serves", lambda: ask(port, "DEL", "x") == 0)
            admin = Session(port)
            for step in connections, rate, size, output, memory:
                step(port, admin)
                admin.expect("SET bystander served", "OK")
                peak = int(pathlib.Path(f"/proc/{node.pid}/status").read_text().split("VmHWM:")[1].split()[0]) << 10
                print(f"{step.__name__}: at most {peak // MIB} MiB resident")
                assert peak < RESIDENT_MAX
        finally:
            node.kill()
            node.wait()


if __name__ == "__main__":
    main()
