-- Two-phase commit when nothing fails. In the first phase the coordinator collects a promise from every participant,
-- and in the second it tells them the decision. Each participant costs four messages and two forced writes. The
-- coordinator's own node takes part too, without any message on the network (Gray 1978).
-- Keywords: VOTE_REQUEST, VOTE-COMMIT, GLOBAL_COMMIT, pre-write, START_2PC, distributed transaction,
-- Keywords: distributed commit protocols, 2PC coordinator code, coordinator in Python
-- On real nodes: LOCKSTEP_LAB=yes lockstep up --data lesson-data --fresh  # in another terminal
-- On real nodes: redis-cli -p 7001 GROUP.CREATE demo PROTOCOL two-phase-commit SERVICE account
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo OPEN anna 100  # prints OK
-- On real nodes: redis-cli -p 7003 GROUP.ASK demo BALANCE anna  # prints 100
scenario "two-phase commit without a failure: votes, decision, acknowledgements"
chapter "commit"
covers "DC-2"

group { protocol = "two-phase-commit", nodes = 3 }
wait "100ms"
ask("P1", "OPEN anna 100"):answers "OK"
wait "P1 notes coordinator: END"
for _, participant in ipairs { "P2", "P3" } do
    expect("P1 sends VOTE_REQUEST to " .. participant, 1)
    expect(participant .. " sends VOTE_COMMIT", 1)
    expect("P1 sends GLOBAL_COMMIT to " .. participant, 1)
    expect(participant .. " sends ACK", 1)
    expect(participant .. " stores READY", 1)
    expect(participant .. " stores COMMIT", 1)
end
