#!/usr/bin/python3
# test: long computes
"""`lockstep measure stream` from outside: Python's own reader of WAV files judges what it writes."""
import re
import subprocess
import tempfile
import unittest
import wave
from pathlib import Path
from xml.etree import ElementTree

from support.program import PROGRAM

LOSSY = ["bucket", "priority", "buffer", "interleaving", "parity"]
FRAME = 8000 // 200 * 2  # bytes of 5 ms


def measure(*words):
    return subprocess.run([PROGRAM, "measure", *map(str, words)], capture_output=True, text=True, timeout=250)


def samples(path):
    with wave.open(str(path)) as file:
        return file.readframes(file.getnframes())


class Stream(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.wav, self.out = self.folder / "in.wav", self.folder / "out"
        self.sound = bytes(1 + i % 251 for i in range(2001 * FRAME - 6))  # never silent, and ends inside a frame
        with wave.open(str(self.wav), "wb") as file:
            file.setparams((1, 2, 8000, 0, "NONE", ""))
            file.writeframes(self.sound)

    def missing(self, name):
        """A letter for each frame: x if it is silent. All others must be as they were sent."""
        heard, letters = samples(self.out / name), ""
        self.assertEqual(len(heard), len(self.sound))
        for at in range(0, len(heard), FRAME):
            frame = heard[at:at + FRAME]
            self.assertIn(frame, (self.sound[at:at + FRAME], bytes(len(frame))))
            letters += "." if any(frame) else "x"
        return letters

    def test_the_files_are_as_the_table_says_and_each_remedy_helps(self):
        done = measure("stream", "--quick", "--wav", self.wav, "--output", self.out)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertEqual(samples(self.out / "sent.wav"), self.sound)
        for remedy in LOSSY:
            longest, lost = [], []
            for name in (f"{remedy}-without.wav", f"{remedy}-with.wav"):
                gaps = [len(gap) for gap in re.findall("x+", self.missing(name))]
                longest.append(max(gaps, default=0))
                lost.append(sum(gaps))
                self.assertRegex(done.stdout, rf"\n{name} .* {lost[-1] / 20.01:.1f} +{len(gaps)} +{5 * longest[-1]}\n")
            before, after = longest if remedy == "interleaving" else lost
            self.assertGreater(before, 2 * after, remedy)
        for name, most in (("substreams-without.wav", range(120, 130)), ("substreams-with.wav", [0])):
            both = memoryview(samples(self.out / name)).cast("h")
            left, right = both[0::2].tolist(), both[1::2].tolist()
            self.assertEqual(left, memoryview(self.sound).cast("h").tolist())
            self.assertTrue(any(right[-50:] == left[-50 - lag:][:50] for lag in most), name)
        for remedy in [*LOSSY, "substreams"]:
            ElementTree.parse(self.out / f"{remedy}.svg")

    def test_a_seed_decides_what_arrives_of_the_tone(self):
        def files(seed):
            self.assertEqual(measure("stream", "--quick", "--seed", seed, "--output", self.out).returncode, 0)
            return {path.name: path.read_bytes() for path in self.out.iterdir()}
        self.assertTrue(files(2) == files(2) != files(3))

    def test_mistakes_are_named_before_anything_is_written(self):
        (self.folder / "song.wav").write_bytes(b"ID3" + bytes(100))
        (self.folder / "cut.wav").write_bytes(self.wav.read_bytes()[:1000])
        for words, says in [
            (["stream", "--wav", self.folder / "none.wav"], "none.wav cannot be read: No such file"),
            (["stream", "--wav", self.wav, "--plot", self.wav], "would destroy"),
            (["stream", "--wav", self.folder], "cannot be read: Is a directory"),
            (["stream", "--wav", self.folder / "song.wav"], "song.wav does not begin with RIFF and WAVE"),
            (["stream", "--wav", self.folder / "cut.wav"], "cut short: a chunk should have 160074 bytes, and 956 are"),
            (["stream", "--wav", "/dev/zero"], "is larger than 64 MiB"),
            (["stream", "--output", self.wav], "cannot make the folder"),
            (["raid"], "only for `lockstep measure stream`"),
        ]:
            done = measure("--output", self.out, *words)
            self.assertEqual((done.returncode, done.stdout, self.out.exists()), (2, "", False))
            self.assertIn(says, done.stderr)


if __name__ == "__main__":
    unittest.main()
