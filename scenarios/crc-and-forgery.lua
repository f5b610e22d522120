-- A CRC of 32 bits notices every accident of a few bits in a frame, and every burst of up to 32. It is no defence
-- against somebody who changes the frame on purpose, not even with a secret in it, because a CRC is linear. That takes
-- a message authentication code.
-- Keywords: error detection, deliberate failures, dependability versus security
scenario "a CRC detects accidents, and only a MAC stops a forger"
chapter "redundancy"
covers "RED-2"

local checks = lockstep "measure crc --quick":exits(0)
checks:says "any 3 of the 224 bits 1848224 0 0"
checks:says "a CRC 1000 0 1000 1000 1000"
checks:says "a MAC 1000 0 0 0 0"
