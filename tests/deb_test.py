#!/usr/bin/python3
# test: long unsanitized with=plain needs=lockstep_mpi timeout=900
"""Packs this build for Debian, and uses the packages on machines with a real systemd (machines.py).

usage: deb_test.py [FOLDER]    with the packages that `make deb` left there, instead

One machine lives through a package's life, one has the database alone, one builds programs, and four follow
docs/operating/installing.md as it is written.
Where there can be no machines, only lintian judges, and the status is 77.
"""
import contextlib
import os
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import machines

SOURCE = Path(__file__).resolve().parent.parent
STEP = re.compile(r"deb_test.py on (each|the first|the client's) machine -->\n```sh\n(.*?)^```$", re.M | re.S)
NAMED_STEP = re.compile(r'deb_test.py as "(\w+)" -->\n```sh\n(.*?)^```$', re.M | re.S)
TLS = "--tls --cacert tls/ca.crt --cert tls/client.crt --key tls/client.key"
SCP = re.compile(r"^scp (.*) 10\.0\.0\.(\d):(\S+)$", re.M)
INSTALL = "apt-get install -y --reinstall ./lockstep_*.deb"
ASK = "redis-cli -e -p 7001"
LOG = "/var/log/lockstep/lockstep.log"
EXAMPLES = "/usr/share/doc/liblockstep-dev/examples"
PROJECT = f"""cmake_minimum_required(VERSION 3.25)
project(outside LANGUAGES C)
find_package(lockstep 0.1 REQUIRED)
foreach(kind lockstep static)
  add_executable(${{kind}} {EXAMPLES}/embed.c)
  target_link_libraries(${{kind}} PRIVATE lockstep::${{kind}})
endforeach()
"""


def run(*command, **environment):
    result = subprocess.run(command, env={**os.environ, **environment}, text=True, stdout=subprocess.PIPE,
                            stderr=subprocess.STDOUT)
    assert result.returncode == 0, f"{command[0]} failed:\n{result.stdout}"


@contextlib.contextmanager
def machine_with(packages, number):
    with machines.Machine(number) as machine:
        machine.boot()
        for package in packages:
            shutil.copy(package, machine.path("."))
        try:
            yield machine
        except Exception:
            print(machine.attempt("journalctl -u lockstep -n 30").stdout, file=sys.stderr)
            raise


def service(machine, name):
    return machine.run(f"systemctl show --value -p {name} lockstep")


def installing_starts_nothing(machine):
    machine.run(INSTALL)
    assert (service(machine, "ActiveState"), service(machine, "UnitFileState")) == ("inactive", "disabled")
    assert machine.run("ls -A /var/lib/lockstep") == ""


def all_parts_are_found(machine):
    assert machine.run("dpkg-query -W -f '${Version}' lockstep").split("+")[0] in machine.run("lockstep version")
    assert "mpi" not in machine.run("dpkg-query -W -f '${Depends}' lockstep")
    machine.run("man -w 1 lockstep; man -w 5 lockstep.conf; test -f /usr/share/doc/lockstep/operating/installing.md")
    machine.run(f"lockstep run {min(SOURCE.glob('scenarios/raft*.lua')).stem}")
    assert machine.run("""set +e; . /usr/share/bash-completion/bash_completion; _completion_loader lockstep
        COMP_WORDS=(lockstep server --logf) COMP_CWORD=2; _lockstep lockstep; echo ${COMPREPLY[*]}""") == "--logfile"


def a_wrong_line_is_named(machine):
    machine.run("echo 'heartbeat soon' >/etc/lockstep/conf.d/wrong.conf; ! systemctl start lockstep")
    assert service(machine, "ActiveState") == "failed"
    machine.insist("journalctl -u lockstep | grep wrong.conf:1")
    machine.run("rm /etc/lockstep/conf.d/wrong.conf")


def the_service_is_confined(machine):
    machine.run(f"""printf 'listen 0.0.0.0:7001\nprotected-mode no\nhttp-port 8081\n' >/etc/lockstep/conf.d/all.conf
        systemctl enable --now lockstep; {ASK} PING""")
    machine.insist(f"""{ASK} EVAL 'return redis.call("SET", KEYS[1], "yes")' 1 kept""")
    machine.insist("curl --fail --silent http://127.0.0.1:8081/readyz")
    assert machine.run("systemd-analyze verify --recursive-errors=no lockstep.service") == ""
    machine.run("systemd-analyze security --threshold=16 lockstep")
    process = f"/proc/{service(machine, 'MainPID')}"
    assert machine.run(f"awk '/^(Uid|CapBnd|Seccomp):/ {{ print $2 + 0 }}' {process}/status").split() == [
        machine.run("id -u lockstep"), "0", "2"]
    assert machine.run(f"awk '$5 == \"/\" {{ print $6 }}' {process}/mountinfo").startswith("ro,")
    for folder in ("/etc/lockstep", "/var/lib/lockstep", "/var/log/lockstep"):
        assert machine.run(f"stat -c %A {folder}").endswith("---"), folder


def the_log_is_rotated(machine):
    machine.run(f"logrotate --force /etc/logrotate.d/lockstep; grep 'has started' {LOG}.1")
    machine.run(f"systemctl stop lockstep; grep SIGTERM {LOG}; ! grep SIGTERM {LOG}.1")
    assert service(machine, "Result") == "success"
    machine.run("systemctl start lockstep")


def a_killed_node_comes_back(machine):
    machine.run(f"{ASK} CONFIG SET timeout 777; {ASK} CONFIG REWRITE; kill -KILL {service(machine, 'MainPID')}")
    machines.until("it is restarted", lambda: service(machine, "NRestarts") == "1")
    assert machine.insist(f"{ASK} GET kept") == "yes"
    assert "777" in machine.run(f"{ASK} CONFIG GET timeout")
    assert "lockstep.conf" not in machine.run("dpkg --verify lockstep || true"), "an upgrade would ask about that file"


def an_upgrade_keeps_connections(machine):
    before = service(machine, "MainPID")
    with socket.create_connection((machine.address, 7001), machines.PATIENCE_S) as client:
        client.sendall(b"CLIENT SETNAME early\r\n")
        assert client.recv(100) == b"+OK\r\n"
        machine.run(INSTALL)
        assert service(machine, "MainPID") not in (before, "0")
        client.sendall(b"CLIENT GETNAME\r\n")
        assert client.recv(100) == b"$5\r\nearly\r\n"
    assert "777" in machine.run(f"{ASK} CONFIG GET timeout")


def it_looks_like_a_single_redis(machine):
    assert "cluster_enabled:0" in machine.insist(f"{ASK} INFO cluster")


def port_53_needs_a_capability(machine):
    page = (SOURCE / "docs/operating/installing.md").read_text()
    machine.run("echo 'dns-port 53' >/etc/lockstep/conf.d/dns.conf; ! systemctl restart lockstep")
    machine.insist("journalctl -u lockstep | grep 'Permission denied.*CAP_NET_BIND_SERVICE'")
    machine.run(dict(NAMED_STEP.findall(page))["capability"])
    machine.run("ss -Hlun sport 53 | grep :53")


def removing_keeps_the_data(machine):
    machine.run("dpkg --remove lockstep; ! pgrep --exact lockstep")
    machine.run("dpkg --purge lockstep; test ! -e /etc/lockstep/lockstep.conf; test ! -e /var/log/lockstep")
    machine.run("dpkg --install lockstep_*.deb; systemctl start lockstep")
    assert machine.insist(f"{ASK} GET kept") == "yes"
    machine.run("dpkg --purge lockstep")


def a_second_node_runs_beside_the_first(machine):
    page = (SOURCE / "docs/operating/shards.md").read_text()
    settings = re.search(r'as "instance" -->\n```\n(.*?)^```$', page, re.M | re.S)[1]
    machine.path("/etc/lockstep/b.conf").write_text(re.sub(r"10\.0\.0\.\d", "127.0.0.1", settings))
    machine.run("systemctl start lockstep; lockstep shard split --into 2; systemctl enable --now lockstep@b")
    assert machine.run("systemd-analyze verify --recursive-errors=no lockstep@b.service") == ""
    machine.insist("lockstep shard status | grep -E '^ +2 +2 .* 12288 +east +up'")
    machine.run("systemctl restart lockstep@b; test -n \"$(ls /var/lib/lockstep-b)\"")
    assert machine.insist("redis-cli -e -p 7002 GET kept") == "yes"
    assert "cluster_enabled:0" in machine.run("redis-cli -p 7002 INFO cluster")


def purging_leaves_nothing_enabled(machine):
    machine.run("""cp /usr/share/lockstep/systemd/lockstep.socket /etc/systemd/system; systemctl enable lockstep.socket
        touch /var/log/lockstep/b.log; dpkg --remove lockstep; ! pgrep --exact lockstep""")
    machine.run("dpkg --purge lockstep; test -e /etc/lockstep/b.conf; test -e /var/lib/lockstep-b/identity")
    assert machine.run("find /etc/systemd/system -type l -name 'lockstep*'; test ! -e /var/log/lockstep") == ""


def life_of_a_package(packages):
    with machine_with(packages, 6) as machine:
        installing_starts_nothing(machine)
        all_parts_are_found(machine)
        a_wrong_line_is_named(machine)
        the_service_is_confined(machine)
        the_log_is_rotated(machine)
        a_killed_node_comes_back(machine)
        an_upgrade_keeps_connections(machine)
        it_looks_like_a_single_redis(machine)
        removing_keeps_the_data(machine)
        machine.run("dpkg --install lockstep_*.deb")
        a_second_node_runs_beside_the_first(machine)
        port_53_needs_a_capability(machine)
        purging_leaves_nothing_enabled(machine)


def the_other_package_starts_what_ran(machine):
    """It begins with the package lockstep, whose node runs. The node b is never enabled."""
    def states():
        return machine.attempt("systemctl is-active lockstep lockstep@b").stdout.split()

    machine.path("/etc/lockstep/b.conf").write_text("listen 127.0.0.1:7002\ndata /var/lib/lockstep-b\n")
    machine.run("systemctl start lockstep@b; dpkg --install lockstep-server_*.deb")
    assert states() == ["active", "active"]
    assert machine.insist(f"{ASK} GET kept") == "yes"
    machine.run(f"systemctl stop lockstep; {INSTALL}")
    assert states() == ["inactive", "active"]
    machine.run("apt-get remove -y lockstep")
    machine.run("apt-get install -y ./lockstep-server_*.deb")
    assert states() == ["inactive", "inactive"], "a removal is no replacement"


def the_database_alone(packages):
    with machine_with(packages, 7) as machine:
        machine.run("apt-get install -y ./lockstep-server_*.deb; systemctl enable --now lockstep")
        machine.insist(f"{ASK} SET kept yes")
        machine.run("test -f /usr/share/doc/lockstep/operating/installing.md; test -f /etc/logrotate.d/lockstep")
        assert "lua5.4" not in machine.run("dpkg-query -W -f '${Depends}' lockstep-server")
        assert "Install the package lockstep" in machine.attempt("lockstep sim raft 2>&1").stdout
        assert "is not started" not in machine.run(INSTALL)
        machine.run("dpkg --purge lockstep-server; test -e /etc/lockstep/lockstep.conf")
        assert (service(machine, "ActiveState"), service(machine, "UnitFileState")) == ("active", "enabled")
        machine.run("lockstep sim raft --time 1s")
        assert "pbft" in machine.run("lockstep complete up --protocol pb")
        assert machine.insist(f"{ASK} GET kept") == "yes"
        the_other_package_starts_what_ran(machine)


def library(packages):
    with machine_with(packages, 5) as machine:
        machine.run("dpkg --install liblockstep0_*.deb liblockstep-dev_*.deb")
        of_program = "systemd|jansson|nghttp2|protobuf|ldns|llhttp|zstd"
        assert not re.search(of_program, machine.run("dpkg-query -W -f '${Depends}' liblockstep0"))
        machine.path("CMakeLists.txt").write_text(PROJECT)
        machine.run(f"""man -w 3 $(nm -D --defined-only --just-symbols /usr/lib/*/liblockstep*.so)
            man lockstep_open | sed '1,/^EXAMPLES/d; /^SEE ALSO/,$d' >manual.c
            cc -Wall -Werror -o manual manual.c $(pkg-config --cflags --libs lockstep)
            cc -o archive {EXAMPLES}/embed.c -Wl,--as-needed -l:liblockstep.a $(pkg-config --static --libs lockstep)
            cc -o check {EXAMPLES}/check_history.c $(pkg-config --cflags --libs lockstep-check)
            cmake -G Ninja -B build; ninja -C build
            dpkg --remove liblockstep-dev""")
        assert ":1" in machine.run("./manual").splitlines()
        assert "sequential: ok" in machine.run("./check")
        assert "run number 1" in machine.run("build/lockstep counted")
        assert "run number 3" in machine.run("dpkg --remove liblockstep0; build/static counted; ./archive counted")


def type_step(machine, script, three):
    """The machines have no sshd, so what a step ends with by scp is copied from here."""
    machine.run(SCP.sub("", script).replace("N=1\n", f"N={machine.number}\n"))
    for files, number, folder in SCP.findall(script):
        for file in machine.run(f"realpath -e {files}").split():
            shutil.copy(machine.path(file), three[int(number) - 1].path(folder))


def reload_takes_a_new_certificate(machine):
    before = service(machine, "MainPID")
    machine.run("lockstep certificates --renew node-1 --days 3; cp tls/node-1.crt /etc/lockstep")
    machine.run("systemctl reload lockstep")
    machine.insist(f"{ASK} -h {machine.address} --tls --cacert tls/ca.crt --cert tls/client.crt --key tls/client.key "
                   r"INFO tls | grep -E 'expires_in_seconds:[0-9]{6}\b'")
    assert service(machine, "MainPID") == before


def a_machine_is_replaced(page, first, fourth):
    steps = dict(NAMED_STEP.findall(page))
    first.run(f"""{ASK} {TLS} -h 10.0.0.2 ACL SETUSER admin on '>change-me' allkeys allcommands
        {ASK} {TLS} -h 10.0.0.2 ACL SETUSER default off; lockstep certificates node-4 --hosts 10.0.0.4""")
    fourth.run(f"dpkg --install lockstep_*.deb\n{steps['login']}")
    for name in ("ca.crt", "node-4.crt", "node-4.key"):
        shutil.copy(first.path(f"tls/{name}"), fourth.path("/etc/lockstep"))
    configure = next(script for _, script in STEP.findall(page) if "init yes" in script)
    type_step(fourth, re.sub(r"(?m)^(id|peers) .*\n", "", configure).replace("init yes", "join 10.0.0.2:7001"), [])
    fourth.run("rm /etc/default/lockstep")
    first.run(f"TLS='{TLS}'\n{steps['replace']}")
    machines.until("the old node has ended", lambda: service(first, "ActiveState") == "inactive")
    assert service(first, "Result") == "success"
    fourth.run("systemctl restart lockstep")


def a_backup_is_restored(page, client, members):
    ask = f"REDISCLI_AUTH=change-me {ASK} {TLS} --user admin -h 10.0.0.4"
    client.run(f"""REDISCLI_AUTH=change-me lockstep backup save saved {TLS} --user admin --address 10.0.0.2:7001
        lockstep restore saved --data restored""")
    client.insist(f"{ask} FLUSHALL")
    for machine in members:
        machine.run("systemctl stop lockstep")
    for number, machine in enumerate(members, 1):
        shutil.copytree(client.path(f"restored/node-{number}"), machine.path(f"node-{number}"))
        machine.run(dict(NAMED_STEP.findall(page))["restore"].replace("N=1\n", f"N={number}\n"))
    assert client.insist(f"{ask} GET greeting") == "again"


def the_page(packages):
    with contextlib.ExitStack() as stack:
        three = [stack.enter_context(machine_with(packages, number)) for number in (1, 2, 3)]
        first = three[0]
        page = (SOURCE / "docs/operating/installing.md").read_text()
        for where, script in STEP.findall(page):
            if where == "the client's":
                trial = f'redis-cli() {{ command redis-cli -e "$@"; }}\n{script}'
                assert first.insist(trial).endswith("OK\nhello")
            else:
                for machine in three if where == "each" else [first]:
                    type_step(machine, script, three)
        dashboard = dict(NAMED_STEP.findall(page))["dashboard"]
        assert first.insist(f"TLS='{TLS}'\n{dashboard}").count('"uptime_ms"') == 3
        reload_takes_a_new_certificate(first)
        assert first.insist(trial.replace("hello", "again")).endswith("OK\nagain")
        assert "PONG" not in first.attempt(f"{ASK} -h {three[1].address} PING").stdout
        fourth = stack.enter_context(machine_with(packages, 4))
        a_machine_is_replaced(page, first, fourth)
        a_backup_is_restored(page, first, [*three[1:], fourth])


def lintian(packages):
    run("lintian", "--fail-on", "error,warning", *packages)


def pack(folder):
    run(SOURCE / "tools/deb", "--pack", os.environ["LOCKSTEP_BUILD"], "--output", folder,
        DEB_BUILD_OPTIONS="noautodbgsym", DPKG_DEB_COMPRESSOR_LEVEL="0")


def timed(part, argument):
    began = time.monotonic()
    part(argument)
    print(f"{part.__name__}: right, {time.monotonic() - began:.1f} s", flush=True)


def main():
    obstacle = machines.enter()
    with tempfile.TemporaryDirectory() as folder, ThreadPoolExecutor(4) as pool:
        if len(sys.argv) == 1:
            timed(pack, folder)
        packages = [path for path in Path(*sys.argv[1:] or [folder]).glob("*.deb") if "dbgsym" not in path.name]
        assert len(packages) == 4, packages
        parts = [lintian] if obstacle else [lintian, life_of_a_package, the_database_alone, library, the_page]
        failures = [started.exception() for started in [pool.submit(timed, part, packages) for part in parts]]
    if any(failures):
        raise ExceptionGroup("the packages", [failure for failure in failures if failure])
    if obstacle:
        print(f"nothing was installed, for want of machines: {obstacle}")
    return 77 if obstacle else 0


if __name__ == "__main__":
    sys.exit(main())
