-- Version c of a calendar program thinks that 2100 is a leap year. Three copies of it agree on the wrong day, and the
-- voter has no reason to doubt them. Beside one version that was written differently, the fault is noticed. Beside two,
-- it is outvoted. Replication masks only faults that strike the replicas independently.
-- Keywords: software bugs, independent programmers
-- Disagrees with --break first-believed: saw: Sunday
-- On real nodes: LOCKSTEP_LAB=yes lockstep up --data lesson-data --fresh  # in another terminal
-- On real nodes: redis-cli -p 7001 GROUP.CREATE demo PROTOCOL n-version SERVICE shapes WITH versions cc
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo WEEKDAY 2024  # prints Monday
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo WEEKDAY 2101  # prints Sunday, which is wrong
-- On real nodes: redis-cli -p 7001 GROUP.CREATE mixed PROTOCOL n-version SERVICE shapes WITH versions ca
-- On real nodes: redis-cli -p 7001 GROUP.ASK mixed WEEKDAY 2101  # prints DISAGREE
scenario "three copies of one bug, and replicas that were written independently"
chapter "dependability"
covers "RED-6"

local function story(versions, title)
    group { protocol = "n-version", nodes = 1 + #versions, with = "versions=" .. versions, title = title }
    local names = { "voter" }
    for place = 1, #versions do
        names[1 + place] = string.sub(versions, place, place)
    end
    picture { names = names }
    wait "100ms"
    ask(1, "WEEKDAY 2024"):answers "Monday" -- no test with a year of our time finds the fault
    wait "10ms"
    picture { from = "here" }
    return ask(1, "WEEKDAY 2101")
end

story("ca", "two versions: noticed"):fails "DISAGREE"
story("cab", "c beside two others: masked"):answers "Saturday"
story("ccc", "three copies: believed")
violates "TMR-1"
wait "TMR-1 breaks"
