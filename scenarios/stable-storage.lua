-- A block is written to one disk and verified, and only then to the other. After a crash at any step one copy is good,
-- and recovery copies it over the other, so the block has its old or its new value. It can be lost if both are written
-- at once, or if a decayed copy is not repaired before its twin decays too (Lampson and Sturgis 1979).
-- Keywords: bad checksum
scenario "stable storage: two disks, written one after the other"
chapter "recovery"
covers "REC-1"

local disks = lockstep "measure stable":exits(0)
disks:says "stable storage 30 12 18 0 never loses it"
disks:says "both copies at once 30 12 12 6 loses the block"
disks:says "without scrubbing 30 0 0 30 loses the block"
