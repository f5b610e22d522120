-- Reincarnation (Nelson 1981): a caller that has restarted tells everybody of its new epoch, and they kill what it
-- called before. It needs no disk. But it also kills a long computation that is still wanted, and a caller that never
-- comes back kills nothing.
-- Keywords: epoch number
-- Disagrees with --break epoch-ignored: locks=2
-- Disagrees with --break epoch-kills-all: ORPH-2
scenario "reincarnation kills all of an earlier epoch, wanted or not"
chapter "calls"
covers "RPC-5"
picture { hide = "command CALL,timeouts,ABORTED" }

local function call(procedure, title)
    group { protocol = "remote-call", nodes = 3, title = title }
    wait "100ms"
    ask(1, "CALL 2 " .. procedure .. " at-most-once reincarnation")
    wait "2 has locks=1"
end

call("hold", "another caller's call is spared")
ask(3, "CALL 2 work at-most-once reincarnation")
wait "2 has locks=2"
crash(1, "20ms")
wait "2 receives EPOCH from 1"
wait("2 has locks=1", "1ms")
wait "2 has locks=0 total=1" -- that of the other caller
expect("1 stores CALLING", 0)

-- Member 3 has taken over the job that it was called for.
call("work", "a claim does not help")
ask(3, "CLAIM"):answers "OK"
crash(1, "20ms")
wait "2 notes rolls back"
wait "2s"
expect "2 has total=0"

call("hold", "the caller never comes back")
crash(1)
wait "5s"
expect "2 has locks=1"
