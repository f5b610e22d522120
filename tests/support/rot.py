"""Damage to the files of a data directory, as a bad disk or bad memory would do it."""
import os
import pathlib
import struct

HEADER_SIZE = 56  # of a record; see src/contract/header.h


def flip(path, offset):
    """Flips one bit on the disk."""
    with open(path, "r+b") as file:
        file.seek(offset)
        byte = file.read(1)[0]
        file.seek(offset)
        file.write(bytes([byte ^ 1]))
        file.flush()
        os.fsync(file.fileno())


def places(directory, pattern, text):
    """The first place of that text in each of those files, as (path, offset)."""
    found = [(path, path.read_bytes().find(text)) for path in sorted(pathlib.Path(directory).glob(pattern))]
    return [(path, offset) for path, offset in found if offset >= 0]


def crc_of_change(change):
    """By how much a CRC32C changes when its bytes change by these. A CRC is linear, so its seed does not matter."""
    crc = 0
    for byte in change:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return crc


def falsify_log(directory, text):
    """Flips a bit of that text in the log of a stopped node, as if it had flipped before the checksum was made."""
    (path, offset), = places(directory, "log-*", text)
    data = bytearray(path.read_bytes())
    at = offset // 4096 * 4096  # the write is a small one, and so begins in this block
    while (end := at + HEADER_SIZE + struct.unpack_from("<I", data, at + 4)[0]) <= offset:
        at = (end + 7) // 8 * 8
    data[offset] ^= 1
    crc = struct.unpack_from("<I", data, at)[0] ^ crc_of_change(b"\1" + bytes(end - offset - 1))
    struct.pack_into("<I", data, at, crc)
    with open(path, "r+b") as file:
        file.seek(at)
        file.write(data[at:end])
