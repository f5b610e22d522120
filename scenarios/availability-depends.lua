-- A component works only while those that it needs work, so it is less available than any of them. A second disk helps
-- against the failure of a disk. It does not help against the power supply that both disks share: the store can never
-- be more available than that.
-- Keywords: single point of failure
scenario "the availability of a component that depends on others"
chapter "dependability"

local SYSTEM = [[
shop   99.99%  needs store power
store          needs 1 of disk1 disk2
disk1  99%     needs power
disk2  99%     needs power
power  99.9%
]]
local out = lockstep("plan depends -", SYSTEM)
out:says "99.880021 %" -- 0.9999 * 0.999 * (1 - 0.01 * 0.01)
out:says "Single points of failure of shop: shop, power"

local nodes, arrows, single = {}, {}, {}
for _, name in ipairs(split(out:line "Single points" or "", ":, ")) do
    single[name] = true
end
for _, line in ipairs(split(SYSTEM, "\n")) do
    local words, needs, label = split(line, " "), false, nil
    nodes[#nodes + 1] = { words[1], colour = single[words[1]] and "red" or "blue" }
    for i, word in ipairs(words) do
        label = words[i + 1] == "of" and word .. " of" or label
        if needs and word ~= "of" and words[i + 1] ~= "of" then
            arrows[#arrows + 1] = { words[1], word, label }
        end
        needs = needs or word == "needs"
    end
end
draw { title = "what needs what", nodes = nodes, arrows = arrows, remarks = { "red: a single point of failure" } }
local rows = {}
for _, line in ipairs(split(out.text, "\n")) do
    local words = split(line, " ")
    if words[3] == "%" then
        rows[#rows + 1] = { words[1], words[2] .. " %", words[4] .. " %", table.concat(words, " ", 6) }
    end
end
draw { title = "availability", head = { "", "by itself", "with its needs", "down a year" }, rows = rows }
