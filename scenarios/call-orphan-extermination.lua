-- Extermination (Nelson 1981): the caller logs each call before it sends it, and after a crash kills what the log
-- names. Each call waits for a disk, a callee that is cut off is not reached, and what an orphan has called in turn is
-- in nobody's log but its own.
-- Keywords: grand-orphans, client crashes, orphan computation, dangling resources, reliable RPC
-- Disagrees with --break call-not-logged: CALLING
scenario "extermination kills what the log names, and nothing else"
chapter "calls"
covers "RPC-5"
picture { hide = "clients,timeouts,EPOCH,ABORTED,KILLED,total" }

local function call(procedure, title)
    group { protocol = "remote-call", nodes = 3, title = title }
    wait "100ms"
    ask(1, "CALL 2 " .. procedure .. " at-most-once extermination")
    wait "1 stores CALLING"
    wait "2 has locks=1"
    wait "20ms"
end

call("work", "the log names the orphan")
crash(1, "20ms")
wait "2 receives KILL from 1"
wait("2 has locks=0", "1ms")
wait "1 stores SETTLED"
wait "2s"
expect "2 has total=0"

-- The price.
picture { to = "here" }
disk_stall(1)
ask(1, "CALL 2 add at-most-once extermination")
wait "300ms"
expect("1 sends REQUEST with number=1", 1) -- that of the former life
ask(1, "CALL 2 add at-most-once"):answers "1"

-- A partition.
call("hold", "a partition protects it")
cut { 1 }
crash(1, "20ms")
wait "3s"
expect "2 has locks=1"
heal()
wait "2 has locks=0"
expect("1 starts", 2)

-- A grand-orphan.
call("relay", "a grandorphan lives on")
crash(1, "20ms")
wait "2 has locks=0"
expect "3 has locks=1"
expect "2 receives KILL from 1"
wait "3 has total=1"
