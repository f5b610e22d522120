-- A log alone must be replayed from its first record, and a checkpoint alone loses all that came after it. With both, a
-- node loads its last checkpoint and replays only the records behind it, and the log before it can go.
-- Keywords: hybrid, update logging
scenario "a checkpoint and the rest of the log rebuild the state"
chapter "recovery"
covers "REC-7"
picture { names = { "server" }, hide = "timeouts,CANDIDATE,PRE-CANDIDATE,LEADER" }

local function story(title, log_bytes)
    group { protocol = "raft", nodes = 1, checkpoint_bytes = log_bytes, title = title }
    wait "S1 has commit=1"
    for _ = 1, 12 do
        ask(1, "INCR n"):answer()
    end
    wait "10ms"
    picture { from = "here" }
    local before = count "S1 delivers with index>1 index<14" -- the first entry of the log is no command
    crash(1, "5ms")
    wait "S1 leads with term=2"
    wait "5ms"
    ask(1, "GET n"):answers "12"
    local replayed = count "S1 delivers with index>1 index<14" - before
    print(replayed .. " of 12 commands are replayed")
    return replayed
end

expect(story("the log alone", 128 * 1024) == 12, "all of them")
local rest = story("a checkpoint after each KiB of log", 1024)
expect(rest > 0 and rest < 12, "only those behind the checkpoint")
