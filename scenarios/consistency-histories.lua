-- Three histories of one variable. In the first, both readers see b and then a: that is sequentially consistent. In the
-- second they see the two writes in different orders, which only causal consistency allows. In the third, P2 has read a
-- before it writes b, so b may depend on a, and a reader that sees b first breaks causal consistency too.
-- Keywords: consistency models
scenario "which histories are sequentially consistent, and which causally"
chapter "replication"
covers "REP-9 REP-10"

-- Each process is a list such as { "Ra", "Wb" }.
local function history(processes)
    local lines, form = {}, '{"process": %d, "type": "ok", "f": "%s", "value": "%s"}\n'
    for process, operations in ipairs(processes) do
        for _, operation in ipairs(operations) do
            lines[#lines + 1] = form:format(process, operation:sub(1, 1) == "W" and "write" or "read", operation:sub(2))
        end
    end
    return table.concat(lines)
end

local LINE = "%-8s%-14s%-14s%-14s%-12s%s"
print(LINE:format("P1", "P2", "P3", "P4", "sequential", "causal"))
print ""

local function judge(processes)
    local cells = {}
    for process, operations in ipairs(processes) do
        for _, operation in ipairs(operations) do
            cells[process] = (cells[process] or "") .. operation:sub(1, 1) .. "(x)" .. operation:sub(2) .. " "
        end
    end
    for _, level in ipairs { "sequential", "causal" } do
        local check = lockstep_quietly("check - --model register --consistency " .. level, history(processes))
        cells[#cells + 1] = check.status == 0 and "yes" or check.status == 1 and "no" or check.text
    end
    print(LINE:format(table.unpack(cells)))
    local rows, column = {}, 0
    for process, operations in ipairs(processes) do
        local row = { { "P" .. process, colour = "bold" } }
        for i = 1, math.min(column, 3) do
            row[i + 1] = ""
        end
        for _, operation in ipairs(operations) do
            local colour = operation:sub(2) == "a" and "blue" or "amber"
            row[#row + 1] = { operation:sub(1, 1) .. "(x)" .. operation:sub(2), colour = colour }
        end
        rows[process], column = row, process <= 2 and column + #operations or column
    end
    draw { title = ("sequential: %s; causal: %s"):format(cells[5], cells[6]), rows = rows }
    return cells[5] .. " " .. cells[6]
end

local first = judge { { "Wa" }, { "Wb" }, { "Rb", "Ra" }, { "Rb", "Ra" } }
local second = judge { { "Wa" }, { "Wb" }, { "Rb", "Ra" }, { "Ra", "Rb" } }
local third = judge { { "Wa" }, { "Ra", "Wb" }, { "Rb", "Ra" }, { "Ra", "Rb" } }
expect(first == "yes yes", "the first history is sequentially consistent, and so causally")
expect(second == "no yes", "the second is only causally consistent")
expect(third == "no no", "the third is neither")
