-- When all G - 1 receivers of a star miss a message, about 1 + (G - 2) / C2 of them ask for it: 5.8 for G = 50 and C2 =
-- 10, and 2.0 for G = 100 and C2 = 100. The wait for the first request grows with C2. In a chain the distances alone
-- put the timers in order, and one request is enough (Floyd et al. 1997).
scenario "SRM's requests in a star and in a chain, beside the formula"
chapter "multicast"
covers "MC-3"

local out = lockstep "measure suppression --quick"
out:exits(0) -- every mean agrees with its formula, as far as chance allows

local REQUESTS, WAIT = 1, 3
local few, many = out:numbers "star 50 10 ", out:numbers "star 100 100 "
expect(math.abs(few[REQUESTS] - 5.8) < 2, "about 5.8 of 49 ask with C2 = 10")
expect(math.abs(many[REQUESTS] - 2.0) < 1, "about 2 of 99 ask with C2 = 100")
out:says "star 50 1 49.0"
out:says "chain 50 0 1.0"
expect(out:numbers("star 50 100 ")[WAIT] > few[WAIT], "with a larger C2 the first request comes later")
