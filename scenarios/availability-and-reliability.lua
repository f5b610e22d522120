-- Availability is the share of time in which a system works: MTTF / (MTTF + MTTR). Reliability is the chance that it
-- works without a break for a given time. A node that is away for a millisecond in each hour has six nines, and hardly
-- gets through a day. One that rests for two weeks in a year has one nine, and nearly always gets through the day.
-- Maintainability, the ease of repair, is the MTTR in this formula.
-- The sum of MTTF and MTTR is the mean time between failures (MTBF).
-- Keywords: dependable systems, long-term availability, traditional metrics, fault tolerance, related requirements
scenario "a node can be available and unreliable, or reliable and often unavailable"
chapter "dependability"
covers "FM-1"

local rows = {}
local function node(mttf, mttr)
    local plan = lockstep_quietly("plan --k 0 --protocol raft --mission 1d --mttf " .. mttf .. " --mttr " .. mttr)
    print("a node works for " .. mttf .. ", and is then down for " .. mttr)
    print("    " .. plan:line "availability of one member")
    print("    " .. plan:line "an outage within")
    print ""
    local available = split(plan:line "availability of one member", " ")
    local outage = split(plan:line "an outage within", " ")
    rows[#rows + 1] = { mttf, mttr, { available[5] .. " %", colour = "blue" }, { outage[#outage], colour = "amber" } }
    return plan
end

local flickers, rests = node("1h", "1ms"), node("50w", "2w")
flickers:says "one member 99.99997":says "an outage within 1 day probability 1\n"
rests:says "one member 96.15 %":says "an outage within 1 day probability 0.0028"
draw { head = { "works for", "is down for", "availability", "chance of an outage in a day" }, rows = rows }
