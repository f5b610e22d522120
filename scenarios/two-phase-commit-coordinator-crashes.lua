-- The coordinator dies at each step, under each variant. Until its commit is on disk a restart aborts, and from then
-- on it commits. Meanwhile the others are blocked exactly if all are READY (Bernstein, Hadzilacos and Goodman 1987,
-- 7.4; Mohan, Lindsay and Obermarck 1986).
-- Keywords: 2PC failing coordinator
-- Disagrees with --break send-before-decision-stored: AC2
scenario "the coordinator crashes at each step: its log decides, and only those who are all READY wait for it"
chapter "commit"
covers "DC-2"
picture { hide = "DECISION_REQUEST from P1,UNDECIDED to P1" }

local CHART = 3 -- the picture has a table of all steps, and the messages of this one
local steps = {
    { at = "P1 enters coordinator: WAIT", total = "0" },
    { at = "P2 receives VOTE_REQUEST", lost = "P1 sends VOTE_REQUEST to P3", total = "0" },
    { at = "P3 receives VOTE_REQUEST", blocked = true, total = "0" },
    { at = "P1 receives VOTE_COMMIT from P2", lost = "P3 sends VOTE_COMMIT", blocked = true, total = "0" },
    { at = "P1 enters coordinator: ABORT", lost = "P3 sends VOTE_COMMIT", blocked = true, total = "0" },
    { at = "P2 enters ABORT", lost = "P3 sends VOTE_COMMIT", total = "0" },
    { at = "P1 enters coordinator: COMMIT", blocked = true, total = "0" },
    { at = "P1 enters COMMIT", lost = "P1 sends GLOBAL_COMMIT", blocked = true, total = "100" },
    { at = "P2 enters COMMIT", lost = "P1 sends GLOBAL_COMMIT to P3", total = "100" },
    { at = "P1 receives ACK from P2", lost = "P3 sends ACK", acknowledged = true, total = "100" },
    { at = "P1 notes coordinator: END", acknowledged = true, total = "100" },
}

local function story(protocol, step)
    group { protocol = protocol, nodes = 3, title = "when " .. step.at }
    wait "100ms"
    if step.lost then
        lose(step.lost)
    end
    ask("P1", "OPEN anna 100")
    wait(step.at)
    crash("P1")

    wait "3s"
    local blocked = false
    for node = 2, 3 do
        expect(node .. " is up")
        blocked = blocked or state(node).blocked
        expect((state(node).blocked ~= nil) == (step.blocked == true), "blocked, or not, after: " .. step.at)
    end
    heal()
    restart("P1")
    wait "3s"
    picture { to = "here" }
    for node = 1, 3 do
        ask(node, "TOTAL"):answers(step.total)
    end
    local outcome = tonumber(ask("P1", "TOTAL"):answer()) > 0 and "commit" or "abort"
    ask("P1", "OPEN bert 7"):answers "OK"
    return { (blocked and "blocked, " or "") .. outcome, colour = blocked and "amber" or "green" }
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
draw { head = { "the crash comes when", "plain", "presumed abort", "presumed commit" }, rows = rows,
    remarks = { "*: a message is lost too; blocked: until the restart" } }
