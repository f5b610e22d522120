-- The textbook's figure of a conit with x and y (Tanenbaum and van Steen, "Distributed Systems", after Yu and Vahdat
-- 2002). A has got B's first write and committed it, and has three tentative writes of its own. B has two tentative
-- writes, and has seen none of A's. conits_test.c repeats this with the figure's times and numerical deviations.
-- Keywords: pending operations
-- Disagrees with --break commits-early: CON-C
scenario "conits: two replicas with order deviations of 3 and 2"
chapter "replication"
covers "REP-8"

group { protocol = "conits", nodes = 2, with = "numerical=100 order=10 staleness=1000", title = "far from all bounds" }
picture { names = { "A", "B" }, show = "tentative,vector", hide = "ACK,chart" }
wait "100ms"

local NAMES, writes = { "A", "B" }, {}

local function clock(node, of)
    return tonumber(split(state(node).vector, "[,]")[of])
end

-- The writes are kept in the order of their Lamport times.
local function write(node, command)
    ask(node, command):answers "OK"
    local time, at = clock(node, node) - 1, #writes + 1
    while at > 1 and (writes[at - 1].time > time or writes[at - 1].time == time and writes[at - 1].node > node) do
        at = at - 1
    end
    table.insert(writes, at, { node = node, time = time, words = split(command, " ") })
end

local function execute(values, words)
    local add = words[1] == "ADD"
    values[words[2]] = add and (values[words[2]] or 0) + words[3] or (values[words[3]] or 0) * words[4]
    return ("%s := %s %s %s"):format(words[2], words[add and 2 or 3], add and "+" or "*", words[#words])
end

-- The numerical deviation is the number of writes that the replica has not seen, and the most by which they would
-- change one of its committed values.
local function deviation(node)
    local committed, seen, with_unseen = {}, {}, {}
    local copies = split(state(node).copies, "[:,]")
    for i = 1, #copies, 2 do
        committed[copies[i]], with_unseen[copies[i]] = tonumber(copies[i + 1]), tonumber(copies[i + 1])
    end
    local rows, unseen, weight = {}, 0, 0
    for _, w in ipairs(writes) do
        if w.time <= clock(node, w.node) then
            local operation = execute(seen, w.words)
            local result = w.words[2] .. " = " .. seen[w.words[2]]
            rows[#rows + 1] = { ("<%d,%s>"):format(w.time, NAMES[w.node]), operation, result }
        else
            unseen = unseen + 1
            execute(with_unseen, w.words)
        end
    end
    for key, value in pairs(with_unseen) do
        weight = math.max(weight, math.abs(value - (committed[key] or 0)))
    end
    local order, numerical = tonumber(state(node).tentative), ("(%d, %d)"):format(unseen, weight)
    for i, row in ipairs(rows) do
        row[4] = i > #rows - order and { "tentative", colour = "amber" } or { "committed", colour = "green" }
    end
    print(NAMES[node] .. " has the numerical deviation " .. numerical)
    draw {
        title = "replica " .. NAMES[node], head = { "time", "operation", "result" }, rows = rows,
        remarks = { "vector clock " .. state(node).vector, "order deviation " .. order,
            "numerical deviation " .. numerical },
    }
    return numerical
end

write(2, "ADD x 2")
ask(1, "GET x"):answers "2"
wait "5ms"
write(1, "ADD y 2")
write(2, "ADD y 5")
write(1, "ADD y 1")
write(1, "MULTIPLY x y 2")
ask(1, "GET x"):answers "6"
expect "1 has copies=[x:2] tentative=3 vector=[5,1]"
expect "2 has copies=[] tentative=2 vector=[0,3]"
expect(deviation(1) == "(1, 5)", "A has not seen one write, of weight 5")
expect(deviation(2) == "(3, 6)", "B has not seen three writes, of weight 6")
