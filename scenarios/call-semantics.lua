-- The same two failures under each semantics (Birrell and Nelson 1984). First the result is lost once.
-- Then it is lost, and the callee crashes after it has stored the effect. Only a completion record that was stored
-- with the effect gives an answer and one execution in both.
-- Keywords: at-most-once-semantics
-- Disagrees with --break duplicates-not-filtered: RPC-AMO
-- Disagrees with --break life-not-checked: RPC-AMO
-- Disagrees with --break completion-not-stored: RPC-EO
scenario "maybe, at least once, at most once and exactly once, when a result is lost and when the callee crashes"
chapter "calls"
covers "RPC-2 RPC-4"
picture { runs = { 1, 2, 3, 4, 5, 6, 7, 8 }, hide = "clients,executes,timeouts,EPOCH,times" }

local function story(semantics, crashes, answer, total)
    group { protocol = "remote-call", nodes = 2, title = semantics .. (crashes and ", with a crash" or "") }
    wait "100ms"
    lose("2 sends RESULT", 1)
    local call = ask(1, "CALL 2 add " .. semantics)
    wait "2 sends RESULT"
    if crashes then
        wait "5ms"
        crash(2, "20ms")
    end
    if answer then
        call:answers(answer)
    else
        call:is_lost()
    end
    expect("2 has total=" .. total)
end

story("maybe", false, nil, 1)
story("at-least-once", false, "2", 2)
story("at-most-once", false, "1", 1)
story("exactly-once", false, "1", 1)

story("maybe", true, nil, 1)
story("at-least-once", true, "2", 2)
story("at-most-once", true, nil, 1)
story("exactly-once", true, "1", 1)
