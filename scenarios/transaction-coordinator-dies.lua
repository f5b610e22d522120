-- A transaction over two groups loses the node that coordinates it: once when one group is prepared and nothing is
-- decided, and once after the decision. In plain two-phase commit both block. Here the decision is an entry in the log
-- of a group, which the prepared one asks (Gray and Lamport, "Consensus on Transaction Commit", 2006).
scenario "the coordinator of a transaction dies, and the groups end it by themselves"
chapter "transactions"
covers "DC-5 TX-1"
picture { hide = "command TX.LIST,STEP,times" }

local function sell_a_lamp(title, obstacle)
    group { protocol = "raft", nodes = 3, service = "kv+groups", title = title }
    wait "S1 leads"
    ask("S1", "GROUP.CREATE stock PROTOCOL raft PREFIX stock:"):answers "OK"
    wait "1500ms"
    ask("S1", "SET stock:lamp 3"):answers "OK"
    picture { from = "here" }
    ask("S2", "TX.BEGIN", 1):answers "OK"
    ask("S2", "INCR sold", 1):answers "1" -- so `default` is the home
    ask("S2", "DECR stock:lamp", 1):answers "2"
    wait "500ms"
    obstacle()
    return ask("S2", "TX.COMMIT", 1)
end

local commit = sell_a_lamp("before the decision", function() lose "S2 sends FORWARD" end)
wait "100ms"
expect(ask("S3", "TX.LIST"):answer()[2][6] == "in doubt", "stock is prepared")
local read = ask("S3", "GET stock:lamp")
wait "100ms"
read:is_open()
crash("S2")
commit:is_lost()
read:answers "3"
ask("S3", "INCRBY sold 0"):answers "0"

commit = sell_a_lamp("after the decision", function() lose "S1 sends APPEND to 2" end)
wait "S3 delivers"
crash("S2")
commit:is_lost()
ask("S3", "GET stock:lamp"):answers "2"
ask("S3", "GET sold"):answers "1"
expect "S2 is down"
