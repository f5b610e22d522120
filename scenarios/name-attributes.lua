-- Often a user knows what a thing should be like, and not what it is called: a colour printer on the second floor. A
-- directory service finds entities by such pairs of attribute and value, as LDAP does. With only a record for each
-- entity, a search has to read them all. An index has a set of names for each pair, and a search intersects a few sets.
-- The price is paid by every change, which must update the index together with the record.
scenario "attribute-based naming: a search reads every record, unless there is an index"
chapter "naming"
covers "NM-8"
picture { names = { "directory" }, hide = "timeouts,deliveries" }

local PRINTERS = {
    ada = { ink = "colour", floor = "1" },
    bob = { ink = "colour", floor = "2" },
    cyd = { ink = "black", floor = "2" },
    dan = { ink = "black", floor = "1" },
}
local requests = 0

local function call(command)
    requests = requests + 1
    return ask(1, command, 0):answer()
end

local function by_records(ink, floor)
    local found = {}
    for _, name in ipairs(call "SORT printers ALPHA") do
        local values = call("HMGET " .. name .. " ink floor")
        found[#found + 1] = values[1] == ink and values[2] == floor and name or nil
    end
    return found
end

local function by_index(ink, floor)
    return call("SINTER ink=" .. ink .. " floor=" .. floor)
end

-- Returns the names, and the number of requests.
local function search(way, title)
    requests = 0
    local names = table.concat(way("colour", "2"), " ")
    print(("%s: %s, after %d %s"):format(title, names == "" and "none" or names, requests,
        requests == 1 and "request" or "requests"))
    return names, requests
end

group { protocol = "raft", nodes = 1, title = "a colour printer on the second floor" }
wait "S1 has commit=1"
local printers = 0
for name, attributes in pairs(PRINTERS) do
    printers = printers + call("SADD printers " .. name)
    for attribute, value in pairs(attributes) do
        call(("HSET %s %s %s"):format(name, attribute, value))
        call(("SADD %s=%s %s"):format(attribute, value, name))
    end
end

picture { from = "here" }
local read, reads = search(by_records, "by the records")
local indexed, lookups = search(by_index, "by the index")
expect(read == "bob" and indexed == read, "both searches find bob")
expect(reads == 1 + printers and lookups == 1, "one reads every record, and the other none")

ask(1, "HSET bob floor 1"):answers "0"
expect(search(by_index, "the index is stale") == "bob", "bob has moved, and the index still offers it")
ask(1, "SMOVE floor=2 floor=1 bob"):answers "1"
expect(search(by_index, "the index is updated") == "", "now no printer fits")
