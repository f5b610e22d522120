-- The coordinator, P1, or a participant, P3, dies at each step. The survivors decide without it: commit if one of them
-- has reached PRECOMMIT. It agrees when it is back (Skeen 1981; Bernstein, Hadzilacos and Goodman 1987, 7.5).
-- Disagrees with --break timeout-table: AC1
scenario "any member crashes at each step: the others decide without it"
chapter "commit"
covers "DC-4"

local CHART = 5 -- the picture has a table of all steps, and the messages of this one
local steps = {
    { "P1", "P1 enters coordinator: WAIT", total = "0" },
    { "P1", "P2 receives VOTE_REQUEST", lost = "P1 sends VOTE_REQUEST to P3", total = "0" },
    { "P1", "P3 receives VOTE_REQUEST", total = "0" },
    { "P1", "P1 enters coordinator: PRECOMMIT", total = "0" },
    { "P1", "P2 receives PREPARE_COMMIT", lost = "P1 sends PREPARE_COMMIT to P3", total = "100" },
    { "P1", "P3 receives PREPARE_COMMIT", lost = "P1 sends PREPARE_COMMIT to P2", total = "100" },
    { "P1", "P1 enters coordinator: COMMIT", total = "100" },
    { "P1", "P3 receives GLOBAL_COMMIT", lost = "P1 sends GLOBAL_COMMIT to P2", total = "100" },
    { "P1", "P1 receives ACK", total = "100" },
    { "P3", "P3 receives VOTE_REQUEST", total = "0" },
    { "P3", "P3 enters READY", total = "0" },
    { "P3", "P1 receives VOTE_COMMIT from P3", total = "100" },
    { "P3", "P3 enters PRECOMMIT", total = "100" },
    { "P3", "P1 receives READY_COMMIT from P3", total = "100" },
    { "P3", "P3 enters COMMIT", total = "100" },
    { "P3", "P1 receives ACK from P3", total = "100" },
}

local function story(step)
    local victim, at = step[1], step[2]
    group { protocol = "three-phase-commit", nodes = 3, clients = 5, title = victim .. " crashes when " .. at }
    wait "100ms"
    if step.lost then
        lose(step.lost)
    end
    ask("P1", "OPEN anna 100")
    wait(at)
    crash(victim)

    wait "3s"
    picture { to = "here" }
    for _, survivor in ipairs { "P2", victim == "P1" and "P3" or "P1" } do
        expect(survivor .. " has role=idle")
        ask(survivor, "TOTAL"):answers(step.total)
    end
    heal()
    restart(victim)
    wait "2s"
    ask(victim, "TOTAL"):answers(step.total)
    local commits = tonumber(ask(victim, "TOTAL"):answer()) > 0
    ask("P2", "OPEN bert 7"):answers "OK"
    local outcome = commits and { "commit", colour = "green" } or { "abort", colour = "red" }
    return { victim, at .. (step.lost and " *" or ""), outcome }
end

local rows = {}
for row, step in ipairs(steps) do
    rows[row] = story(step)
end

story(steps[CHART] or steps[1])
picture { runs = { #steps + 1 } }
draw { head = { "who", "crashes when", "outcome" }, rows = rows, remarks = { "*: a message is lost too" } }
