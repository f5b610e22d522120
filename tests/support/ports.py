"""Ports for the servers under test."""

import random
import socket

PEERS_ABOVE = 10000
# Linux' ip_local_port_range begins here: any connection could take the port of a node that is down.
OUTGOING_FROM = 32768


def free_ports(count):
    """The first of `count` ports in a row that are free, with those 10000 above, where `lockstep up` has the peers'."""
    while True:
        first = random.randrange(10100, OUTGOING_FROM - PEERS_ABOVE - count)
        sockets = []
        try:
            for port in range(first, first + count):
                for each in (port, port + PEERS_ABOVE):
                    sockets.append(socket.socket())
                    sockets[-1].bind(("127.0.0.1", each))
            return first
        except OSError:
            continue
        finally:
            for each in sockets:
                each.close()
