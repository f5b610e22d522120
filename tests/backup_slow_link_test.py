#!/usr/bin/python3
# test: long
"""Backups over a slow link: a relay lets things happen in the cluster between one question of a save and the next."""
import os
import pathlib
import re
import sys
import time

from backup_test import ask, create_group, digest, relay, tried
from gateway_cluster import connect, refused
from support.waiting import until

HOLD = ("--hold", "1s")


def asks(request, command, group):
    return f"{command}\r\n$1\r\n{group}\r\n".encode() in request


def make_round(port, groups):
    """Returns when a new round of markers is whole in so many groups."""
    before = ask(port, "BACKUP.OFFER", 0)[6]

    def is_whole():
        rounds, ends = zip(*(ask(port, "BACKUP.OFFER", group)[6:8] for group in range(groups)))
        if min(rounds) == max(rounds) > before and all(ends):
            return True
        ask(port, "BACKUP.MARK", rounds[0] + 1, 1000)
        return False

    until("a round is whole", is_whole)


def two_groups(site):
    port = site.serve(site.folder())
    create_group(port, "a", "raft")
    return port


def write(port, value):
    for key in ("word", "a:word"):
        ask(port, "SET", key, value)


def check_restored(site, value, *options):
    port = site.restored(1, *options)
    assert [ask(port, "GET", key) for key in ("word", "a:word")] == [value] * 2


def the_last_rounds_never_agree(site):
    port, passes = two_groups(site), []

    def meanwhile(request):
        if asks(request, "BACKUP.OFFER", 1):
            make_round(port, 2)
            passes.append(request)
        return request

    slow = relay(site, port, meanwhile)
    for value in (b"full", b"added"):
        write(port, value)
        site.save(slow, *HOLD)
        check_restored(site, value)
    follower = site.start("backup", "save", site.file, "-p", str(slow), "--follow")
    until("it follows", lambda: follower.said("following"))
    passes.clear()
    until("it has had time to warn", lambda: len(passes) > 6)
    assert not follower.said("cannot be restored")


def a_group_is_created_before_the_round(site):
    """The save's first request for a round has no effect, as when it comes too soon after another."""
    port, events = two_groups(site), []

    def meanwhile(request):
        if b"BACKUP.MARK" in request and not events:
            events.append("ignored")
            return b"PING\r\n"
        if asks(request, "BACKUP.OFFER", 0) and events == ["ignored"]:
            events.append("created")
            create_group(port, "b", "raft")
            make_round(port, 3)
        return request

    make_round(port, 2)
    write(port, b"acknowledged")
    site.save(relay(site, port, meanwhile), *HOLD)
    assert "created" in events
    check_restored(site, b"acknowledged")


def a_checkpoint_is_replaced_while_another_is_copied(site):
    port, copies = two_groups(site), []

    def meanwhile(request):
        if asks(request, "BACKUP.STATE", 0):
            copies.append(request)
            write(port, b"late")
            ask(port, "SAVE")
        return request

    write(port, b"early")
    ask(port, "SAVE")
    site.save(relay(site, port, meanwhile), *HOLD)
    assert copies
    check_restored(site, b"late")


def the_last_round_is_no_point(site):
    """A whole round is followed by one that group a does not end. The save learns of both more than a second later."""
    port, events = two_groups(site), []

    def meanwhile(request):
        if b"BACKUP.MARK" in request and not events:
            make_round(port, 2)
            events.append(ask(port, "BACKUP.OFFER", 1))
            make_round(port, 2)
            time.sleep(1.2)
            return b"PING\r\n"
        return b"ECHO stalled\r\n" if events and asks(request, "BACKUP.OFFER", 1) else request

    def stalled(answer):
        if answer != b"$7\r\nstalled\r\n":
            return answer
        origin, *numbers = events[0]
        return b"*%d\r\n$%d\r\n%s\r\n" % (len(events[0]), len(origin), origin) + b"".join(
            b":%d\r\n" % field if isinstance(field, int) else b"$%d\r\n%s\r\n" % (len(field), field)
            for field in numbers)

    write(port, b"acknowledged")
    site.file = series = site.folder()
    printed = re.search(r"saved up to (\S+Z)", site.save(relay(site, port, meanwhile, stalled), *HOLD))[1]
    assert events
    check_restored(site, b"acknowledged", "--at", printed)

    def check_hint(*words):
        hint = re.search(r"(?:before that is|reaches up to) (\S+Z)", refused(*words))[1]
        check_restored(site, b"acknowledged", "--at", hint)

    [file] = pathlib.Path(series).iterdir()
    for site.file in (series, str(file)):
        check_hint("restore", site.file, "--data", site.folder(), "--at", "2200-01-01T00:00Z")
    sound = file.stat().st_size
    site.save(port, *HOLD)
    damaged = bytearray(file.read_bytes())
    damaged[sound + 30] ^= 1
    file.write_bytes(damaged)
    for site.file in (series, str(file)):
        check_hint("restore", site.file, "--data", site.folder())
    check_hint("backup", "check", site.file)


def pieces_of_a_checkpoint_share_a_round_trip(site):
    port, windows = site.serve(site.folder()), []

    def far(request):
        windows.append(request.count(b"BACKUP.STATE"))
        time.sleep(0.08)
        return request

    for number in range(100):
        ask(port, "SET", number, os.urandom(100_000))
    ask(port, "SAVE")
    for output_max in (256 << 20, 1 << 20):  # the second is less than a window
        ask(port, "CONFIG", "SET", "client-output-buffer-max", output_max)
        site.save(relay(site, port, far))
        assert max(windows) > 1, windows
        assert digest(site.restored(1)) == digest(port)
        os.remove(site.file)


def pieces_of_a_log_share_a_round_trip(site):
    port, widths = site.serve(site.folder()), []

    def far(request):
        words = request.split()[2::2]
        if words[0] == b"BACKUP.LOG":
            widths.append(int(words[4]) if len(words) == 5 else 1)
            time.sleep(0.08)
        return request

    def earlier_release(request):
        return b"BACKUP.LOG\r\n" if far(request).startswith(b"*5\r\n$10\r\nBACKUP.LOG") else request

    for number in range(50):
        ask(port, "SET", number, os.urandom(100_000))
    for link, output_max in ((far, 256 << 20), (earlier_release, 256 << 20), (far, 1 << 20)):
        ask(port, "CONFIG", "SET", "client-output-buffer-max", output_max)
        widths.clear()
        site.save(relay(site, port, link))
        assert max(widths) > 1, widths
        assert digest(site.restored(1)) == digest(port)
        os.remove(site.file)
    with connect(port) as client:
        log = ("BACKUP.LOG", 0, 0, ask(port, "BACKUP.OFFER", 0)[4])
        assert len(ask(port, *log)) < 512 << 10 <= len(ask(port, *log, 2))
        for more, text in (([0], "out of range"), ([17], "out of range"), ([1, 1], "wrong number")):
            [answer] = client.pipeline(transaction=False).execute_command(*log, *more).execute(raise_on_error=False)
            assert text in str(answer), answer


if __name__ == "__main__":
    for test in (the_last_rounds_never_agree, a_group_is_created_before_the_round,
                 a_checkpoint_is_replaced_while_another_is_copied, the_last_round_is_no_point,
                 pieces_of_a_checkpoint_share_a_round_trip, pieces_of_a_log_share_a_round_trip):
        if test.__name__ in sys.argv or len(sys.argv) == 1:
            tried(test)
