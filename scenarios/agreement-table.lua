-- Whether processes can agree although one may crash depends on four things: bounds on their speed, bounds on the
-- delay, the order of messages, and whether one step can send to all. Eight of the sixteen cases are solvable (Dolev,
-- Dwork and Stockmeyer 1987). Here ordered means the real-time order of sending, which is more than FIFO. Three
-- protocols solve all eight, and the lessons that are named below the table show them.
-- Keywords: unicast, message transmission, process behavior, distributed consensus, bounded communication delay,
-- Keywords: realizing fault tolerance, agreement in faulty systems, synchronous versus asynchronous systems,
-- Keywords: limitations on reaching consensus, formal requirements for consensus
scenario "the sixteen cases in which agreement is possible or is not"
chapter "agreement"
covers "AG-10"

-- What each of the three protocols needs. A cell names the first whose needs are met.
local PROTOCOLS = {
    { "rounds that end by time: flooding-chain-of-crashes", needs = { "synchronous", "bounded" } },
    { "the first message wins: agreement-ordered-multicast", needs = { "ordered", "multicast" } },
    { "a crash is seen in the order of messages: agreement-ordered-unicast", needs = { "synchronous", "ordered" } },
}
local solved, as_proved = 0, 0

local function cell(processes, delay, order, send)
    local given, found = { [processes] = true, [delay] = true, [order] = true, [send] = true }, nil
    for number, protocol in ipairs(PROTOCOLS) do
        found = found or given[protocol.needs[1]] and given[protocol.needs[2]] and number
    end
    local question = "plan --processes %s --delay %s --messages %s --send %s"
    local theorem = lockstep_quietly(question:format(processes, delay, order, send))
    solved = solved + (found and 1 or 0)
    as_proved = as_proved + (theorem:line(found and "possible: yes" or "possible: no") and 1 or 0)
    return found and "yes(" .. found .. ")" or "no"
end

local LINE = "%-14s%-11s%-12s%-12s%-12s%s"
print(LINE:format("", "", "unordered", "unordered", "ordered", "ordered"))
print(LINE:format("processes", "delay", "unicast", "multicast", "unicast", "multicast"))
print ""
for _, processes in ipairs { "synchronous", "asynchronous" } do
    for _, delay in ipairs { "bounded", "unbounded" } do
        local cells = {}
        for _, order in ipairs { "unordered", "ordered" } do
            for _, send in ipairs { "unicast", "multicast" } do
                cells[#cells + 1] = cell(processes, delay, order, send)
            end
        end
        print(LINE:format(processes, delay, table.unpack(cells)))
    end
end
print ""
for number, protocol in ipairs(PROTOCOLS) do
    print(("(%d) %s"):format(number, protocol[1]))
end
print "no: none of them fits, and the theorem says that no other does; see flp-duelling-proposers"
expect(solved == 8, "the three protocols solve eight cases")
expect(as_proved == 16, "those are exactly the cases that the theorem allows")
