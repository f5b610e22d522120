-- The coordinator is down, and a blocked server keeps an account locked. Its operator loses patience and decides by
-- hand. That is a guess: here the coordinator had committed. A wrong guess breaks atomicity, and no protocol can mend
-- that. All it can do is remember the guess, compare it with the decision, and tell somebody.
-- Disagrees with --break mismatch-hidden: RESULT 1 with mixed
scenario "an operator decides for a blocked participant, and the mismatch is reported"
chapter "commit"
covers "DC-3"
picture { names = { "monitor", "payer", "payee" }, hide = "timeouts" }

local function story(guess, result, balance)
    group { protocol = "tp-monitor", nodes = 3, title = "the operator guesses " .. guess }
    wait "100ms"
    lose("1 sends GLOBAL_COMMIT to 2", 1)
    ask(1, "TRANSFER 2 3 30"):answers "1"
    wait "1 receives ACK from 3"
    wait "2ms"
    crash(1)
    ask(2, "BALANCE"):fails "TRYAGAIN"
    ask(2, "FORCE " .. guess):answers "OK"
    expect "1 is down"
    restart(1)
    wait "1 has queue=0"
    ask(1, "RESULT 1"):answers(result)
    picture { to = "here" }
    ask(2, "BALANCE"):answers(balance)
    ask(3, "BALANCE"):answers "130"
end

story("commit", "committed", "70")
story("abort", "mixed", "100") -- 30 have come from nowhere
