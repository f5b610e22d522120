-- A caller need not wait for the result (Tanenbaum and van Steen, "Distributed Systems", on RPC). One-way,
-- it hears nothing, so a lost request looks like any other. Asynchronous, it hears that the call was accepted, which
-- outlasts a crash only if the callee has stored it. Deferred, it goes on and polls.
-- Keywords: request-reply, deferred synchronous RPCs
-- Disagrees with --break promise-not-stored: total=1
scenario "one-way, asynchronous and deferred calls"
chapter "calls"
covers "RPC-6"
picture { show = "ACCEPTED", names = { "client", "server" }, hide = "locks,timeouts,EPOCH,times" }

local function begin(title)
    group { protocol = "remote-call", nodes = 2, title = title }
    wait "100ms"
end

begin "one-way: the first request is lost"
lose("1 sends REQUEST", 1)
ask(1, "CALL 2 add maybe one-way"):answers "sent"
ask(1, "CALL 2 add maybe one-way"):answers "sent"
wait "500ms"
expect "2 has total=1"

for _, case in ipairs { { "at-most-once", 0 }, { "exactly-once", 1 } } do
    begin("asynchronous, " .. case[1])
    ask(1, "CALL 2 work " .. case[1] .. " asynchronous"):answers "accepted"
    expect "2 has total=0 locks=1"
    crash(1)
    crash(2, "20ms")
    wait "2s"
    expect("2 has total=" .. case[2])
    expect "1 is down"
end

begin "deferred: a quick call overtakes"
local slow = ask(1, "CALL 2 work at-most-once")
wait "1 sends POLL"
ask(1, "CALL 2 add at-most-once"):answers "1"
slow:is_open()
slow:answers "2"
