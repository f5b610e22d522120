-- Six disks are striped (level 0), mirrored (1), given one or two rotating parities (5 and 6), or striped over mirrored
-- pairs (10). The table tries every loss of disks. It also cuts the power between the write of a block and that of its
-- parity. A later rebuild then returns data that nobody wrote. That is the write hole, and a journal closes it.
-- Keywords: RAID-0, RAID-1, RAID-5, RAID-6, RAID-10
scenario "RAID levels: what each survives, and the write hole"
chapter "redundancy"
covers "RED-4"

local levels = lockstep "measure raid --lose 2,5":exits(0)
levels:says "0 6 0 + 1 0 (0)"
levels:says "5 5 2 + 2 6 (6) 0 (0) 0 (0) 240 of 720 0"
levels:says "6 4 3 + 3 6 (6) 15 (15) 0 (0)"
levels:says "10 3 0 + 2 6 (6) 12 (12) 8 (8)"
levels:says "RAID 5 loses 7 of":says "RAID 6 loses 0 of":says "RAID 10 loses 0 of"
