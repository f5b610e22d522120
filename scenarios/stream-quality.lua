-- Sound must arrive evenly and in time. A token bucket and priorities keep it from the queues of routers, and a buffer
-- at the receiver removes jitter. Interleaving turns a burst of losses into small gaps, which parity can fill.
-- Timestamps or multiplexing keep two substreams synchronised. With --output DIR the command writes what one would
-- hear.
-- Keywords: isochronous, MPEG, audio, video, stream-oriented communication, continuous media, transmission modes,
-- Keywords: complex stream, enforcing QoS, bit rate, end-to-end delay, differentiated services, stream management
scenario "six remedies for a stream: bucket, priority, jitter buffer, interleaving, parity and timestamps"
chapter "messaging"
covers "CM-5"

local playout = lockstep "measure playout --delays 4,6,3,9,7,4,8,19,6,5 --buffer 12 --lose 9,10,11,12":exits(0)
playout:says "8 35 54 never":says "in order, the longest gap in frames is 4"
playout:says "interleaved, the longest gap in frames is 1"

local stream = lockstep "measure stream --quick":exits(0)
stream:says "no bucket 80 (80)"
stream:says "through a bucket of 8 0.0 0 0"
stream:says "played after 80 ms 0.0 0 0"
stream:says "at depth 8, with m = 2 0.0 0 0"
stream:says "due in 10 ms 0.0 0 0"

local LONGEST_GAP, COMMON_START, BY_TIMESTAMPS = 3, 1, 2
local plain, interleaved = stream:numbers "in order", stream:numbers "interleaving-with.wav at depth 8"
expect(interleaved[LONGEST_GAP] < plain[LONGEST_GAP], "interleaving makes the longest gap shorter")
local skew_us = stream:numbers "100 25000.0"
expect(skew_us[COMMON_START] > 30 and skew_us[BY_TIMESTAMPS] < 30, "timestamps keep the skew below 30 µs")
