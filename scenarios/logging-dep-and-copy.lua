-- Two sets say whether a crash leaves an orphan (Alvisi and Marzullo 1998). DEP(m) has the process that delivered m,
-- and all that have heard from it since, however indirectly. COPY(m) has those that know the order of that delivery,
-- so far only in memory. If all of COPY(m) crash, m cannot be replayed, and each survivor in DEP(m) is an orphan.
-- Pessimistic logging keeps DEP(m) to one process until m is on disk. Causal logging lets COPY(m) grow with DEP(m).
-- Optimistic logging does neither, and rolls the orphans back. Here the sets are gathered from the run's messages.
-- Keywords: nonstable message
scenario "the sets DEP(m) and COPY(m) foretell who must roll back"
chapter "recovery"
covers "REC-6"
local NAMES, Q = { "P", "Q", "R", "S" }, 2
picture { names = NAMES, hide = "STATUS,RECOVERY,LOG,clients,faults,times" }

local function written(set)
    local names = {}
    for node, name in ipairs(NAMES) do
        names[#names + 1] = set[node] and name or nil
    end
    return "{" .. table.concat(names, ",") .. "}"
end

-- Adds to the set whoever gets such a message from one that is in it.
local function spread(set, sentence)
    when(sentence, function(seen) set[seen.node] = set[seen.node] or set[seen.other] end)
    return set
end

-- P sends m1 to Q, whose disk stands still. Q passes a message on to R, and R to S. Then Q crashes.
local function story(scheme, its_sets, its_orphans)
    group { protocol = scheme .. "-logging", nodes = 4, with = "at=sender", title = scheme }
    wait "300ms"
    disk_stall(Q)
    local dep = spread({ [Q] = true }, "any receives MESSAGE")
    local copy = spread({ [Q] = true }, "any receives MESSAGE with determinants>0")
    ask(1, "RELAY 234")
    wait "2 has delivered=1"
    wait "5ms"
    local sets = "DEP(m1) = " .. written(dep) .. ", COPY(m1) = " .. written(copy)
    print(sets)

    crash(Q)
    local lost, orphans = true, {}
    for node = 1, #NAMES do
        lost = lost and not (copy[node] and state(node))
    end
    for node = 1, #NAMES do
        orphans[node] = lost and dep[node] and state(node) ~= nil
    end
    expect(sets == its_sets and written(orphans) == its_orphans, "the sets are those of " .. scheme .. " logging")

    undo("disk-stall", Q)
    wait "3ms"
    restart(Q)
    wait "2 has role=running delivered=1"
    wait "10ms"
    local rolled_back = {}
    for node = 1, #NAMES do
        rolled_back[node] = node ~= Q and state(node).rollbacks > 0
    end
    print("orphans: " .. written(orphans) .. ", rolled back: " .. written(rolled_back))
    expect(written(rolled_back) == written(orphans), "exactly the orphans have rolled back")
end

story("pessimistic", "DEP(m1) = {Q}, COPY(m1) = {Q}", "{}")
story("optimistic", "DEP(m1) = {Q,R,S}, COPY(m1) = {Q}", "{R,S}")
story("causal", "DEP(m1) = {Q,R,S}, COPY(m1) = {Q,R,S}", "{}")
