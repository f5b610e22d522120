-- Chord prescribes each finger: the first member of an interval. Pastry and others let any member of the interval do,
-- and take the nearest. That is proximity neighbour selection. The choice is made once, when the table is filled, so
-- the table is no larger; proximity routing (chord-proximity) keeps several members and chooses at each hop. The far
-- intervals offer the most to choose from, and the last hops nothing. This script is a model.
-- Keywords: proximity neighbor selection
scenario "proximity neighbour selection: as many hops, but shorter ones (a model)"
chapter "naming"
covers "NM-4"

-- A hash has chosen the identifiers, so they say nothing about a member's place on a line, which is in milliseconds.
local MEMBERS, BITS = 30, 10
local SIZE, ring, draw = 1 << BITS, {}, 1
local function drawn(bound)
    draw = draw * 48271 % 2147483647
    return draw % bound
end
for at = 1, MEMBERS do
    ring[at] = { id = (at - 1) * SIZE // MEMBERS + drawn(SIZE // MEMBERS), place = drawn(100) }
end

local function ms_between(one, other)
    return math.abs(one.place - other.place)
end

-- Finger i is the nearest of the first `choices` members that are 2^(i - 1) ahead or more, but less than twice that.
local function fingers_of(at, choices)
    local member, fingers = ring[at], {}
    for i = 1, BITS do
        local seen = 0
        for step = 1, MEMBERS - 1 do
            local other = ring[(at + step - 1) % MEMBERS + 1]
            if ((other.id - member.id) % SIZE) >> (i - 1) == 1 and seen < choices then
                seen = seen + 1
                if seen == 1 or ms_between(member, other) < ms_between(member, fingers[#fingers]) then
                    fingers[#fingers + (seen == 1 and 1 or 0)] = other
                end
            end
        end
    end
    return fingers
end

-- The furthest finger that does not pass the key, or else the successor, which owns it.
local function next_hop(member, key)
    local best = member.successor
    for _, finger in ipairs(member.fingers) do
        best = (finger.id - member.id) % SIZE <= (key - member.id) % SIZE and finger or best
    end
    return best
end

local LINE = "%-22s%-8s%-12s%s"
print(LINE:format("a finger is", "hops", "ms a hop", "ms a lookup"))

-- Each member looks up one key of each.
local function row(choices)
    local title = choices == 1 and "the first" or "the nearest of " .. (choices == MEMBERS and "all" or choices)
    for at, member in ipairs(ring) do
        member.fingers, member.successor = fingers_of(at, choices), ring[at % MEMBERS + 1]
    end
    local hops, ms = 0, 0
    for lookup = 0, MEMBERS * MEMBERS - 1 do
        local member, owner = ring[lookup // MEMBERS + 1], ring[lookup % MEMBERS + 1]
        while member ~= owner do
            local to = member.successor == owner and owner or next_hop(member, owner.id - 1)
            hops, ms, member = hops + 1, ms + ms_between(member, to), to
        end
    end
    hops, ms = hops / MEMBERS ^ 2, ms / MEMBERS ^ 2
    print(LINE:format(title, ("%.2f"):format(hops), ("%.1f"):format(ms / hops), ("%.1f"):format(ms)))
    return { hops = hops, ms = ms }
end

local first, two, all = row(1), row(2), row(MEMBERS)
expect(all.hops < 1.1 * first.hops, "chosen fingers take hardly more hops than Chord's own")
expect(all.ms < two.ms and two.ms < first.ms, "the more choice there is, the quicker a lookup")

local real = lockstep_quietly "measure overlays --brief":numbers("chord " .. MEMBERS .. " ")[1]
expect(math.abs(first.hops / real - 1) < 0.1, "the real protocol takes " .. real .. " hops, about as the first row")
