-- Ongaro's figure 3.7 (figure 8 of the paper): an entry of an old term that lies on a majority is not committed by
-- that, because a leader that never had it may still be elected and replace it. Only an entry of the leader's own
-- term is committed by counting, and with it everything before it (3.6.2). The figure's entry of term 3 is here the
-- empty one that begins S5's term.
-- Disagrees with --break commit-old-term: S1 has commit=0
-- Disagrees with --break vote-any-log: S3 sends VOTE_ACK to S5
scenario "an entry of an old term on a majority is not committed by counting"
chapter "agreement"
covers "AG-6"
picture { runs = { 1, 2 }, show = "logs", hide = "chart,messages,PRE-VOTE,HEARTBEAT,VOTE,APPEND,CANDIDATE,clients" }

local silenced = {}
local function only(candidate) -- from here on nobody else's requests for votes arrive
    for node = 1, 5 do
        if silenced[node] then silenced[node]:stop() end
        silenced[node] = node ~= candidate and lose("S" .. node .. " sends VOTE")
    end
end

local function entry_2_on_a_majority(title, breaks)
    group {
        protocol = "raft", nodes = 5, append_bytes = 1, breaks = breaks, title = title,
        elections = { "100ms", "1s", "1s", "1s", "150ms" },
    }
    only(1)
    wait "S1 leads with term=1"
    wait { "S2 has commit=1", "S5 has commit=1" }
    picture { from = "here" }
    print "(a) entry 2 of term 1 reaches S2 alone"
    cut { "S1", "S2" }
    ask("S1", "SET x 1")
    wait "S2 has log=[1.1,2.1]"
    wait "10ms"
    crash("S1")
    print "(b) S5 is elected, and has another entry 2"
    only(5)
    lose "S5 sends APPEND"
    wait "S5 leads with term=2"
    wait "S5 has log=[1.1,2.2] written=4 stored=4"
    crash("S5")
    wait "500ms"
    print "(c) S1 is elected again, and copies its entry 2 to S3"
    heal()
    only(1)
    lose "S1 sends APPEND to S4 with records>0"
    lose "S1 sends APPEND to S3 with prev_index=2"
    restart("S1")
    wait "S1 leads with term=3"
    wait "S1 has log=[1.1,2.1,3.3] match=1:3,2:3,3:2,4:0,5?:0"
    wait "S1 sends APPEND to S3 with prev_index=2"
end

local function entry_2_is_replaced()
    print "(d) S3 and S4 elect S5, whose entry 2 replaces it"
    cut { "S1", "S2" }
    crash("S1")
    only(5)
    restart("S5")
end
entry_2_on_a_majority "entry 2 is not committed, and is replaced"
expect "S1 has commit=0"
entry_2_is_replaced()
wait "S5 leads with term=4"
heal()
restart("S1")
wait { "S1 has log=[1.1,2.2,3.4] commit=3", "S2 has log=[1.1,2.2,3.4] commit=3" }
ask("S1", "GET x"):answers "nil"

-- (e) When S1 has an entry of its own term on a majority, entry 2 is committed with it, and S5 cannot be elected.
entry_2_on_a_majority "entry 3 commits it, and S5 cannot win"
print "(e) or entry 3 reaches a majority, and entry 2 stays"
heal()
wait "S1 has commit=3"
cut { "S1", "S2" }
crash("S1")
only(5)
restart("S5")
local elected = never "S5 leads"
wait "S4 sends VOTE_ACK to S5 with asked=4 granted=1"
expect("S3 sends VOTE_ACK to S5 with asked=4 granted=1", 0)
heal()
local leader = wait("any leads with term>3").node
ask(leader, "GET x"):answers "1"
wait "S5 has commit=4"
elected:stop()
-- The same without the rule: S1 commits entry 2 in part (c), and it is lost.
entry_2_on_a_majority("if counting commits entry 2, a committed entry is replaced", { "commit-old-term" })
expect "S1 has commit=2"
violates "RAFT-4"
entry_2_is_replaced()
wait "RAFT-4 breaks"
