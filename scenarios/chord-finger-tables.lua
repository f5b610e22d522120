-- Nine members stand on a ring of 32 identifiers, and a key belongs to the first member at or after it. Finger i of
-- member p is the owner of p + 2^(i - 1). The members have found these tables themselves, by joining and stabilizing,
-- and the picture follows two lookups through them (Stoica et al. 2003).
-- Keywords: successor, logical ring, structured peer-to-peer architectures
scenario "the Chord ring with its finger tables"
chapter "naming"
covers "NM-4"

local ring = lockstep "measure ring":exits(0)
ring:says "1 4 4 9 9 18"
ring:says "18 20 20 28 28 4"
ring:says "28 1 1 1 4 14"
