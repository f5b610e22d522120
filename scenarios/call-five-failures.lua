-- The five ways in which a call fails: no server is found, the request is lost, the server crashes, the reply is lost,
-- the client crashes. The client sees the first. The next three are the same silence to it, message for message, while
-- the server has done nothing, half, and all. Tanenbaum and van Steen, "Distributed Systems", on RPC semantics.
-- Keywords: reliable RPC, point-to-point communication, reliable client-server communication, can't find server,
-- Keywords: reliable remote procedure calls, client cannot locate server, RPC semantics in the presence of failures
-- Disagrees with --break silence-read-as-absence: UNLOCATED
scenario "five classes of failure, of which the client cannot tell the second, third and fourth apart"
chapter "calls"
covers "RPC-1"
picture { runs = { 1, 2, 3, 4, 5 }, names = { "client", "server" }, hide = "cuts,timeouts,total,times" }

local function begin(title)
    group { protocol = "remote-call", nodes = 2, title = title }
    wait "1s"
end

begin "1: no server is found"
picture { show = "LOCATE" }
ask(1, "CALL any missing at-most-once"):fails "UNLOCATED"
picture { to = "here" }
crash(2)
ask(1, "CALL 2 add at-most-once"):fails "UNLOCATED"
expect("1 sends REQUEST", 0)

-- All that the client does and hears of a call, with the times.
local function seen_by_client(title, failure)
    begin(title)
    local seen = {}
    for _, message in ipairs { "LOCATE", "HERE", "REQUEST", "POLL", "ACCEPTED", "RESULT", "FORGOTTEN" } do
        when("1 receives " .. message, function(it) seen[#seen + 1] = message .. "<" .. it.at_ns end)
        when("1 sends " .. message, function(it) seen[#seen + 1] = message .. ">" .. it.at_ns end)
    end
    local call = ask(1, "CALL 2 add at-most-once")
    failure()
    call:is_lost()
    return table.concat(seen, " ")
end

local request_lost = seen_by_client("2: the request is lost", function() lose "1 sends REQUEST" end)
expect("2 notes executes", 0)

local server_crashed = seen_by_client("3: the server crashes", function()
    wait "2 notes executes"
    cut { 2 } -- its machine goes with it, and closes no connection
    crash(2)
end)
expect("2 notes executes", 1)
picture { to = "here" }
restart(2)
wait "2 has total=0"

local reply_lost = seen_by_client("4: the reply is lost", function() lose "2 sends RESULT" end)
expect("2 notes executes", 1)
expect "2 has total=1"
expect(count "2 receives REQUEST" > 5, "the request came often, and was executed once")
expect(request_lost == server_crashed and server_crashed == reply_lost, "the client has seen the same three times")

begin "5: the client crashes"
ask(1, "CALL 2 work at-most-once")
wait "2 has locks=1"
crash(1)
never "2 receives POLL" -- nobody waits for the result any more
wait "1s"
expect "2 has locks=1" -- an orphan
wait "2 has locks=0 total=1"
