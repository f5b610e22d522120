-- A participant dies at each step, under each variant. Before its READY is on disk its vote is missed, and all abort.
-- From then on it comes back READY or decided, and does what the others did, once (Bernstein, Hadzilacos and Goodman
-- 1987, 7.4).
-- Keywords: temporary workspaces, two-phase commit recovery, 2PC failing participant
scenario "a participant crashes at each step: it aborts the transaction before READY is stored, and follows it after"
chapter "commit"
covers "DC-2"

local CHART = 5 -- the picture has a table of all steps, and the messages of this one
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
    local commits = tonumber(ask("P2", "TOTAL"):answer()) > 0
    ask("P2", "OPEN bert 7"):answers "OK"
    return commits and { "commit", colour = "green" } or { "abort", colour = "red" }
end

local rows, runs = {}, 0
for column, protocol in ipairs { "two-phase-commit", "presumed-abort", "presumed-commit" } do
    for row, step in ipairs(steps) do
        rows[row] = rows[row] or { step.at .. (step.lost and " *" or "") }
        if not (step.acknowledged and protocol == "presumed-commit") then
            rows[row][column + 1], runs = story(protocol, step), runs + 1
        end
    end
end

story("two-phase-commit", steps[CHART] or steps[1])
picture { runs = { runs + 1 } }
draw { head = { "the crash comes when", "plain", "pr. abort", "pr. commit" }, rows = rows,
    remarks = { "*: a message is lost too; pr.: presumed" } }
