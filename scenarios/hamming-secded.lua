-- A Hamming code with one more parity bit corrects every single flipped bit, and reports every pair. Three flips look
-- like one, so the decoder usually flips a fourth bit and returns wrong data. All patterns are tried here. A checksum
-- over the data catches what the code lets through (Hamming 1950).
-- Keywords: error correction
scenario "information redundancy: one flipped bit is corrected, two are reported, and three deceive"
chapter "redundancy"
covers "RED-1"

local codes = lockstep "measure secded --word 1011 --flip 3,2,6":exits(0)
codes:says "(72,64) 1 72 72 0 0 (0)"
codes:says "(72,64) 2 2556 0 2556 0 (0)"
codes:says "(72,64) 3 59640 0 14336 45304 (45304) 0"
codes:says "bit 3 flips: syndrome 3, right: 1011":says "bit 2 flips: syndrome 1, reported"
codes:says "bit 6 flips: syndrome 7, wrong"
