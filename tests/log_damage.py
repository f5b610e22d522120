"""Damage to a node's log, where its format (src/storage/wal.c, src/contract/header.h) says that something lies."""
from __future__ import annotations

import os
import struct
from typing import Iterator

from support.cluster import Node

BLOCK = 4096
HEADER = struct.Struct("<IIHBBHBBIIQQQQ")
MAGIC, OF_NODE, MARK = 0x4B4C, 3, 1


def marks(data: str) -> Iterator[tuple[int, str, int]]:
    """The beginnings of all writes: sequence, file and offset."""
    for name in os.listdir(data):
        if not name.startswith("log-"):
            continue
        path = os.path.join(data, name)
        with open(path, "rb") as file:
            content = file.read()
        for at in range(BLOCK, len(content), BLOCK):
            fields = HEADER.unpack_from(content, at)
            if (fields[2], fields[5], fields[6]) == (MAGIC, MARK, OF_NODE):
                yield fields[12], path, at


def damage_last_write(node: Node) -> None:
    """Turns the first record behind the last mark into rubbish."""
    _, path, at = max(marks(node.data))
    with open(path, "r+b") as file:
        file.seek(at + HEADER.size)
        file.write(b"\xa5" * 64)
