-- A participant dies at each step, under each variant. Before its READY is on disk its vote is missed, and all abort.
-- From then on it comes back READY or decided, and does what the others did, once (Bernstein, Hadzilacos and Goodman
-- 1987, 7.4).
-- Keywords: temporary workspaces, two-phase commit recovery, 2PC failing participant
scenario "a participant crashes at each step: it aborts the transaction before READY is stored, and follows it after"
chapter "commit"
covers "DC-2"
picture { runs = { 3, 5 } }

local steps = {
    { at = "P1 enters coordinator: WAIT", total = "0" },
    { at = "P2 receives VOTE_REQUEST", total = "0" },
    { at = "P2 enters READY", total = "0" },
    { at = "P2 enters ABORT", lost = "P3 sends VOTE_COMMIT", total = "0" },
    { at = "P1 receives VOTE_COMMIT from P2", total = "100" },
    { at = "P2 notes blocked: asks for the decision", lost = "P1 sends GLOBAL_COMMIT to P2", total = "100" },
    { at = "P2 enters COMMIT", total = "100" },
    { at = "P1 receives ACK from P2", acknowledged = true, total = "100" },
}

local function story(protocol, step)
    group { protocol = protocol, nodes = 3, title = "when " .. step.at }
    wait "100ms"
    if step.lost then
        lose(step.lost)
    end
    local opening = ask("P1", "OPEN anna 100")
    wait(step.at)
    crash("P2")
    if step.total == "0" then
        opening:fails "ABORTED"
    else
        opening:answers "OK"
    end

    wait "10ms"
    heal()
    restart("P2")
    wait "3s"
    picture { to = "here" }
    for node = 1, 3 do
        ask(node, "TOTAL"):answers(step.total)
    end
    ask("P2", "OPEN bert 7"):answers "OK"
end

for _, protocol in ipairs { "two-phase-commit", "presumed-abort", "presumed-commit" } do
    for _, step in ipairs(steps) do
        if not (step.acknowledged and protocol == "presumed-commit") then
            story(protocol, step)
        end
    end
end
