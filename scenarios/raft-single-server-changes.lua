-- If members are added or removed one at a time, old and new majorities meet. But two such changes of different leaders
-- are two apart. S1 adds S5, and S2 removes S1: {1,4,5} and {2,3} are then both majorities, and a committed write is
-- lost. So a leader must first commit an entry of its own term (Ongaro, on the list raft-dev, 2015). This script is a
-- model of Raft's rules, since lockstep changes members in another way: see raft-succession.
scenario "two single-server changes across a change of leader (a model)"
chapter "agreement"
covers "AG-6"

local logs, terms

local function members(server) -- the latest configuration in a log holds, committed or not
    local latest
    for _, entry in ipairs(logs[server]) do latest = entry.members or latest end
    return latest
end

local function is_majority(server, set)
    local found = 0
    for _, member in ipairs(members(server)) do found = found + (set[member] and 1 or 0) end
    return 2 * found > #members(server)
end

local function elect(candidate, term, reached)
    local votes, own = {}, logs[candidate]
    for _, voter in ipairs(reached) do
        local log = logs[voter]
        local lead = own[#own].term - log[#log].term
        votes[voter] = term > terms[voter] and (lead > 0 or lead == 0 and #own >= #log)
        terms[voter] = math.max(terms[voter], term)
    end
    local wins = is_majority(candidate, votes)
    print(("  S%d asks %s for term %d: %s"):format(candidate, table.concat(reached, ","), term,
                                                   wins and "elected" or "refused"))
    return wins
end

local function append(leader, entry, reached)
    local holders = {}
    entry.term = terms[leader]
    table.insert(logs[leader], entry)
    for _, server in ipairs(reached) do
        holders[server] = entry.term >= terms[server]
        if holders[server] then logs[server], terms[server] = { table.unpack(logs[leader]) }, entry.term end
    end
    local commits = is_majority(leader, holders)
    print(("  S%d stores %q at %s, with the members %s: %s"):format(leader, entry[1], table.concat(reached, ","),
          table.concat(members(leader), ","), commits and "committed" or "not committed"))
    return commits
end

local function story(title, waits)
    print(title)
    logs, terms = {}, {}
    for server = 1, 5 do logs[server], terms[server] = { { term = 1, members = { 1, 2, 3, 4 } } }, 1 end
    append(1, { "add S5", members = { 1, 2, 3, 4, 5 } }, { 1, 5 })
    assert(elect(2, 2, { 2, 3, 4 }))
    assert(not waits or append(2, { "no-op" }, { 2, 3, 4 })) -- 2 and 3 alone would not commit it
    assert(append(2, { "remove S1", members = { 2, 3, 4 } }, { 2, 3 }) and append(2, { "x=1" }, { 2, 3 }))
    local leader = elect(1, 3, { 1, 4, 5 }) and append(1, { "no-op" }, { 1, 4, 5 }) and 1 or 2
    local kept = false
    for _, entry in ipairs(logs[leader]) do kept = kept or entry[1] == "x=1" end
    print(("  S%d leads, and its log %s x=1"):format(leader, kept and "has" or "LACKS"))
    local COLOURS, rows = { "blue", "amber", "purple" }, {}
    for server, log in ipairs(logs) do
        rows[server] = { "S" .. server .. (server == leader and " leads" or "") }
        for index = 2, #log do
            rows[server][index] = { log[index].term .. ": " .. log[index][1], colour = COLOURS[log[index].term] }
        end
    end
    local outcome = { "the leader " .. (kept and "has" or "lacks") .. " x=1", colour = not kept and "red" or nil }
    draw { title = title, rows = rows, remarks = { "the logs, with terms", outcome } }
    local form = '{"process": 1, "type": "%s", "f": "%s", "value": %s}\n'
    local history = form:format("invoke", "write", 1) .. form:format("ok", "write", 1) ..
        form:format("invoke", "read", "null") .. form:format("ok", "read", kept and 1 or "null")
    return lockstep_quietly("check - --model register", history).status
end

local hasty = story("S2 changes the members at once", false)
print ""
local careful = story("S2 first commits an entry of its own term", true)
expect(hasty == 1, "without the rule, a client that writes x and reads it has no linearizable history")
expect(careful == 0, "with the rule it has one")
