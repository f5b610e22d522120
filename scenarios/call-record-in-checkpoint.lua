-- A call has taken effect and its result is lost. Other calls make the callee take a checkpoint and cut its log, and
-- then it crashes. The completion record is a part of the state (Lee et al. 2015): left out of the
-- checkpoint, the effect would be there without it, and the call would be executed again.
-- Disagrees with --break completion-not-in-checkpoint: RPC-EO
scenario "a completion record outlasts the log that it was written to"
chapter "calls"
covers "RPC-2 REC-7"

group { protocol = "remote-call", nodes = 3 }
wait "100ms"
lose "2 sends RESULT to 1"
local first = ask(1, "CALL 2 add exactly-once")
wait "2 has total=1"
picture { to = "here" }
local checkpointed = false
for total = 2, 12 do
    ask(3, "CALL 2 add exactly-once"):answers(tostring(total))
    checkpointed = checkpointed or state(2).checkpointing == "yes"
end
picture { from = "here" }
wait "2 has checkpointing=no"
expect(checkpointed, "a checkpoint was taken meanwhile")
wait "100ms"
print "eleven more calls have run, and a checkpoint has replaced the log"
crash(2, "20ms")
heal()
first:answers "1"
expect("2 starts", 2)
expect "2 has total=12"
