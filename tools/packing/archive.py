"""Writes tar files that depend neither on who makes them nor on when."""
import gzip
import lzma
import shutil
import tarfile
from collections.abc import Mapping
from pathlib import Path


def write_tar(folder: Path, target: Path, time: int, owners: Mapping[str, int]) -> None:
    """Packs what is in the folder. It belongs to root, unless `owners` has a user for its relative path."""
    def neutral(entry: tarfile.TarInfo) -> tarfile.TarInfo:
        entry.uid = entry.gid = owners.get(entry.name, 0)
        entry.uname = entry.gname = ""
        entry.mode &= 0o1777  # nothing runs with its owner's rights
        entry.mtime = time
        return entry

    with tarfile.open(target, "w") as tar:
        for path in sorted(folder.iterdir()):
            tar.add(path, path.name, filter=neutral)


def compress(file: Path, target: Path) -> None:
    """With xz or gzip, as the target's name says."""
    is_xz = target.suffix == ".xz"
    packed = lzma.LZMAFile(target, "wb", preset=1) if is_xz else gzip.GzipFile(target, "wb", 6, mtime=0)
    with file.open("rb") as plain, packed:
        shutil.copyfileobj(plain, packed)
