#!/usr/bin/python3
"""`lockstep status` over a slow link: the cluster commits writes while the first node's answer is on its way."""
import json

from backup_test import ask, relay, tried
from gateway_cluster import run

WRITES = 50


def writes_between_two_answers_are_no_lag(site):
    port = site.serve(site.folder(), 3, "--init")
    run("status", "-p", str(port), "--wait", "30s")
    delayed = [ask(port, "LOCKSTEP", "STATUS")]
    for number in range(WRITES):
        ask(port, "SET", "word", number)

    def first_answer_is_old(request):
        if b"STATUS" not in request or not delayed:
            return request
        status = delayed.pop()
        return b"*2\r\n$4\r\nECHO\r\n$%d\r\n%s\r\n" % (len(status), status)

    slow = relay(site, port, first_answer_is_old)
    first = json.loads(run("status", "-p", str(slow), "--wait", "30s", "-o", "json"))[0]["groups"][0]
    assert not delayed and first["applied"] >= WRITES and first["lag"] < WRITES / 2, first


if __name__ == "__main__":
    tried(writes_between_two_answers_are_no_lag)
