-- Why are election timeouts drawn at random? Here the script makes those of S1 and S4 equal: it holds both until their
-- timers are due, and lets them go on at one instant. Each wins its neighbour's vote, and term after term passes
-- without a leader, although no message is lost. That is a livelock, and it ends when chance is let in (Ongaro 2014,
-- 3.4).
scenario "equal election timeouts: one split vote after another"
chapter "agreement"
covers "AG-6"
picture { hide = "faults,timeouts,PRE-VOTE,PRE-CANDIDATE" }

group { protocol = "raft", nodes = 4, elections = { "200ms", "20s", "20s", "200ms" } }
wait { "1 notes START", "4 notes START" }
slow_link(1, 3, "60s", "2ms")
slow_link(4, 2, "60s", "2ms")
local leaderless = never "any leads"

for term = 1, 10 do
    pause(1, "1s")
    pause(4, "1s")
    local vote = " with asked=" .. term .. " pre=0 granted="
    wait {
        "1 receives VOTE_ACK from 2" .. vote .. "1",
        "4 receives VOTE_ACK from 3" .. vote .. "1",
        "1 receives VOTE_ACK from 3" .. vote .. "0",
        "4 receives VOTE_ACK from 2" .. vote .. "0",
    }
    expect("1 has role=candidate granted=1,2 term=" .. term)
    expect("4 has role=candidate granted=3,4 term=" .. term)
    if term == 2 then
        picture { to = "here" }
    end
end

leaderless:stop()
picture { from = "here" }
print(("after %d such terms, the timeouts are left to chance"):format(state(1).term))
expect(state(wait("any leads").node).term > 10, "a later term has a leader")
