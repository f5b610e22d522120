-- Clayton tunnel: one signalman asked whether the train was out, and meant the second; the other said "clear",
-- and meant the first. Here a call is a train, and its result says that it has left. The word for the first is late,
-- and comes while the second is still inside. Only the number in it keeps a third from being let in.
-- Disagrees with --break result-not-matched: CALL 2 work
scenario "an answer names what it answers"
chapter "calls"
covers "RPC-8"

local function story(breaks)
    group {
        protocol = "remote-call", nodes = 2, breaks = breaks,
        title = #breaks > 0 and "results are not matched" or "results are matched by number",
    }
    wait "100ms"
    local late = delay("2 sends RESULT", "400ms")
    local first = ask(1, "CALL 2 add at-most-once")
    wait "2 sends RESULT"
    wait "10ms"
    late:stop()
    first:answers "1" -- it has asked again
    return ask(1, "CALL 2 work at-most-once")
end

local second = story {}
wait "1 receives RESULT with number=1"
expect "2 has locks=1"
second:is_open()
second:answers "2"

story { "result-not-matched" }
violates "RPC-CORR"
