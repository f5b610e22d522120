-- S1 and S2 have stored a command and the client has its answer when the power fails, and S2's disk damages that write.
-- It looks like a torn one (Alagappan et al., FAST 2018). S2 and S3 are a majority that knows nothing of the command,
-- so S2 doubts: its vote counts only where all vote. Only if a member stays away does the write count as torn.
-- Disagrees with --break damaged-end-cut: never any leads
scenario "a damaged last write is not taken for a torn one while another member can tell"
chapter "agreement"
covers "AG-6"
picture { runs = { 1 } }

local function power_cut(left_out, stop_third)
    group {
        protocol = "raft", nodes = 3,
        title = left_out and "only S1 and S2 have it"
            or stop_third == damage_end and "S3 is damaged too" or "S1 stays away",
    }
    wait "S1 leads"
    ask("S1", "SET x old"):answers "OK"
    wait "200ms"
    picture { from = "here" }
    if left_out then
        lose "S1 sends APPEND to S3"
    end
    local entries = count "S3 stores ENTRY"
    ask("S1", "SET x new"):answers "OK"
    expect((count "S3 stores ENTRY" == entries) == left_out, left_out and "S3 lacks the command" or "S3 has it too")
    crash("S1")
    stop_third("S3", "10ms", 1)
    damage_end("S2", "10ms", 1)
    heal()
end

local function intact(node, outage)
    crash(node, outage)
end

power_cut(true, intact)
local early = never "any leads"
wait "2s"
expect("S3 starts", 2)
-- S1 answers and votes, and at first nobody hears it ask for votes.
lose "S1 sends VOTE"
early:stop()
restart("S1")
wait "2s"
heal()
ask("S2", "GET x"):answers "new"
picture { to = "here" }
wait "100ms"
crash("S1")
ask("S3", "INCR n"):answers "1"
expect "S1 is down"
expect("S2 notes a member is missing: the last write counts as torn", 0)

-- A majority doubts: all three elect.
power_cut(false, damage_end)
restart("S1")
wait("any leads", "4s")
ask("S2", "GET x"):answers "new"

-- S1 stays away.
power_cut(false, intact)
wait "S2 notes a member is missing: the last write counts as torn"
wait "any leads"
ask("S2", "GET x"):answers "new"
