-- An (n, k) block erasure code turns k pieces into n, of which any k rebuild the data. That is forward recovery, and at
-- the same cost in space it loses data far less often than copies do. The code needs the right matrix: one that is
-- often used works for small codes and fails for 6+5. And it must be told which pieces are bad, by a checksum on each.
scenario "erasure codes: any k of n pieces are enough"
chapter "redundancy"
covers "RED-3"

local codes = lockstep "measure erasure --quick":exits(0)
codes:says "10+4 1001 0 (0)"
codes:says "6+5 462 0 (0) 2 (some)"
codes:says "Decoding gives wrong data and no error"

local SPACE, LOST_AT_20_PERCENT = 1, 4
local copies, code = codes:numbers "2 copies", codes:numbers "4+4"
expect(code[SPACE] == copies[SPACE], "4+4 takes as much space as two copies")
expect(3 * code[LOST_AT_20_PERCENT] < copies[LOST_AT_20_PERCENT], "and loses the data less than a third as often")
