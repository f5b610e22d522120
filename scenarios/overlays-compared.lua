-- Thirty members look up 2,000 keys in each overlay. Chord needs about 1 + log2(N) / 2 hops, and saves time if it picks
-- near fingers. A CAN needs fewer hops with more dimensions, but has more neighbours to keep up with. Superpeers need
-- the least upkeep, and pay with more messages for each lookup.
scenario "what a lookup costs in Chord, in a CAN and among superpeers"
chapter "naming"
covers "NM-4 NM-5 NM-6"

local found = lockstep "measure overlays --brief":exits(0)

local function row(name)
    return found:numbers(name .. " ")
end

local HOPS, MESSAGES, TIME, UPKEEP = 2, 5, 6, 7
local chord, flat, deep, super = row "chord", row "can, d=2", row "can, d=3", row "superpeers"
expect(row("chord, proximity")[TIME] < chord[TIME], "near fingers save time")
expect(deep[HOPS] < flat[HOPS] and deep[UPKEEP] > flat[UPKEEP], "a third dimension trades upkeep for hops")
expect(super[UPKEEP] < flat[UPKEEP] and super[MESSAGES] > chord[MESSAGES], "superpeers trade messages for upkeep")
