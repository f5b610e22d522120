-- A server is to print a text and to send a message of completion (M); it may do the printing (P) first or last, and it
-- crashes (C) at some point. When it is back, the client asks again: always, never, or depending on whether M has come.
-- Each of the 24 cells is a run of its own, and counts what was printed. Tanenbaum and van Steen, "Distributed
-- Systems", on server crashes. An effect outside cannot be stored with its completion record, so nothing helps.
-- Keywords: transparent server recovery, six possible orderings, reliable RPC, impossible server recovery
scenario "the order of a crash against the strategy of reissue: none prints exactly once in all cases"
chapter "calls"
covers "RPC-3"
picture { runs = { 24 }, names = { "client", "server" }, hide = "executes,total,locks,timeouts,EPOCH,times,chart" }

local events = { M = "1 receives RESULT", P = "2 notes prints" }
local strategies = {
    { "always", function() return true end },
    { "never", function() return false end },
    { "when-acked", function(acked) return acked end },
    { "when-not-acked", function(acked) return not acked end },
}

-- order: what the server does, such as { "M", "P" }; done: how much of that comes before its crash.
local function cell(order, done, reissues, title)
    group { protocol = "remote-call", nodes = 2, clients = 2, title = title }
    wait "100ms"
    local call = "CALL 2 " .. (order[1] == "P" and "print-first" or "print-last") .. " maybe"
    ask(1, call)
    wait "1 sends REQUEST"
    for step = 1, done do
        wait(events[order[step]])
    end
    crash(2)
    wait "20ms"
    restart(2)
    wait "700ms"
    if reissues(count(events.M) > 0) then
        ask(1, call):answers "0"
        wait "200ms"
    end
    local printed = count(events.P)
    return printed == 0 and "ZERO" or printed == 1 and "OK" or "DUP"
end

local function name(order, done)
    local before, after = table.concat(order, "", 1, done), table.concat(order, "", done + 1)
    return before .. "C" .. (after == "" and "" or "(" .. after .. ")")
end

local head, rows, cells, perfect = string.format("%-16s", "reissue"), {}, {}, 0
for row, strategy in ipairs(strategies) do
    rows[row] = string.format("%-16s", strategy[1])
    for _, order in ipairs { { "M", "P" }, { "P", "M" } } do
        local right = 0
        for done = 2, 0, -1 do
            local outcome = cell(order, done, strategy[2], name(order, done) .. ", reissue " .. strategy[1])
            cells[#cells + 1] = outcome
            right = right + (outcome == "OK" and 1 or 0)
            rows[row] = rows[row] .. string.format("%-7s", outcome)
            head = head .. (row == 1 and string.format("%-7s", name(order, done)) or "")
        end
        perfect = perfect + (right == 3 and 1 or 0)
    end
end

print "M: the message of completion, P: the printing, C: the crash"
print("| " .. head)
local COLOURS, boxes = { OK = "green", DUP = "amber", ZERO = "red" }, {}
for r, row in ipairs(rows) do
    print("| " .. row)
    boxes[r] = {}
    for i, word in ipairs(split(row, " ")) do
        boxes[r][i] = { word, colour = COLOURS[word] }
    end
end
draw {
    head = split(head, " "), rows = boxes,
    remarks = { "M: the completion message; P: printing; C: crash", "OK: printed once; DUP: twice; ZERO: never" },
}
expect(perfect == 0, "no pair of strategies prints once after every crash")
expect(table.concat(cells, " ") == "DUP OK OK DUP DUP OK OK ZERO ZERO OK OK ZERO " ..
    "DUP OK ZERO DUP OK ZERO OK ZERO OK OK DUP OK", "the table is the textbook's")
