-- Twelve servers have one vote each (Gifford 1979). With R = 3 and W = 10 any three readers include one of the ten that
-- have the write. With R = 1 and W = 12, read one and write all, a read is local and one absent server stops all
-- writes. R = 7 and W = 6 is no choice, since two halves could each accept a write; lockstep refuses such a group.
scenario "twelve servers: read three and write ten, or read one and write all"
chapter "replication"
covers "REP-4"
picture { hide = "timeouts" }

local quorums

-- The servers that have a value, and those that the reader has heard.
local function show(reader)
    local head, written, read = { "" }, { "written" }, { "read" }
    for node = 1, 12 do
        local heard = node == reader or count(reader .. " receives HAVE from " .. node) > 0
        head[node + 1], read[node + 1] = "P" .. node, { "", colour = heard and "green" or nil }
        written[node + 1] = not state(node) and { "down", colour = "red" }
            or { "", colour = state(node).copies ~= "[]" and "blue" or nil }
    end
    draw { title = quorums, head = head, rows = { written, read } }
end

local function begin(r, w)
    quorums = "R=" .. r .. " W=" .. w
    group { protocol = "weighted-quorums", nodes = 12, with = quorums .. " write-back=no", title = quorums }
    wait "100ms"
end

begin(3, 10)
picture { from = "here", hide = "timeouts,QUERY from P1,HAVE to P1,QUERY to P1,INSTALLED,cuts,times,chart" }
cut { 11, 12 }
ask(1, "SET x a"):answers "OK"
heal()
cut { 10, 11, 12 }
ask(12, "GET x"):answers "a"
local written, read, both = 0, 0, {}
for node = 1, 12 do
    local has, is_read = state(node).copies ~= "[]", node == 12 or count("12 receives HAVE from " .. node) > 0
    written, read = written + (has and 1 or 0), read + (is_read and 1 or 0)
    both[#both + 1] = has and is_read and "P" .. node or nil
end
print(("%d servers have the write, and %d are read: %s is in both quorums"):format(written, read, both[1]))
expect(written == 10 and read == 3 and #both == 1, "the quorums are as small as they may be, and meet in one server")

show(12)
begin(1, 12)
ask(1, "SET x a"):answers "OK"
wait "5ms"
picture { from = "here" }
crash(12)
ask(2, "GET x"):answers "a"
show(2)
picture { hide = "timeouts,QUERY,HAVE,INSTALLED,times" }
local write = ask(1, "SET x b")
wait "20ms"
write:is_open()
print "one server is enough to read, but the write waits for the one that is down"
