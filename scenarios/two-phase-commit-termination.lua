-- The coordinator has crashed, and participant P is READY. It asks another participant, Q, and what it may do depends
-- on Q's state. The picture is the table that the members go by, and each run below tries one row. A Q that has not
-- voted must abort for good before it says so, or a late request could still make it vote for the commit (Bernstein,
-- Hadzilacos and Goodman 1987, 7.4).
-- Keywords: DECISION_REQUEST, NEED_DECISION, 2PC decision request handler
-- Disagrees with --break decide-alone: AC1
-- Disagrees with --break init-answers-abort-without-moving: P3 stores ABORT
scenario "what a READY participant does for each state of another"
chapter "commit"
covers "DC-3"
picture { figure = "termination", names = { "coordinator", "P", "Q" } }

-- P hears no decision. The coordinator crashes after `moment`.
local function story(state, moment, lost)
    group { protocol = "two-phase-commit", nodes = 3, title = "Q is in " .. state }
    wait "100ms"
    lose "P1 sends GLOBAL_COMMIT to P2"
    lose "P1 sends GLOBAL_ABORT to P2"
    lose "P1 sends DECISION"
    if lost then
        lose(lost)
    end
    ask("P1", "OPEN anna 100")
    wait(moment)
    crash("P1")
    expect "P2 has from1=READY(1)"
end

story("COMMIT", "P3 enters COMMIT")
wait "P2 enters COMMIT"

story("ABORT", "P3 enters ABORT", "P3 sends VOTE_COMMIT")
wait "P2 enters ABORT"

story("INIT", "P2 enters READY", "P1 sends VOTE_REQUEST to P3")
wait "P2 enters ABORT"
expect "P3 stores ABORT"

story("READY", { "P2 enters READY", "P3 enters READY" })
wait("P2 receives DECISION from P3", 2)
expect "P2 has from1=READY(1) blocked=yes"
