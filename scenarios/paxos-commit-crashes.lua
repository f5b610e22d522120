-- The coordinator, P1, or a participant dies at each step. P1 and P2 get the votes; P3 is the acceptor in reserve. The
-- survivors decide without the dead: commit if they can find every vote (Gray and Lamport 2006, section 4.2).
-- Disagrees with --break reports-ignored: TOTAL
scenario "any member crashes at each step: the other two acceptors decide"
chapter "commit"
covers "DC-5"

local CHART = 4 -- the picture has a table of all steps, and the messages of this one
local steps = {
    { "P1", "P1 enters coordinator: WAIT", total = "0" },
    { "P1", "P2 receives VOTE_REQUEST", lost = "P1 sends VOTE_REQUEST to P3", total = "0" },
    { "P1", "P3 receives VOTE_REQUEST", lost = "P1 sends VOTE_COMMIT", total = "0" },
    { "P1", "P3 receives VOTE_REQUEST", total = "100" },
    { "P1", "P1 stores ACCEPTOR", total = "100" },
    { "P1", "P1 enters coordinator: COMMIT", total = "100" },
    { "P1", "P3 receives GLOBAL_COMMIT", lost = "P1 sends GLOBAL_COMMIT to P2", total = "100" },
    { "P2", "P2 receives VOTE_REQUEST", total = "0" },
    { "P2", "P2 enters READY", total = "0" },
    { "P2", "P2 stores ACCEPTOR", total = "100" },
    { "P2", "P1 receives ACCEPTED from P2", total = "100" },
    { "P2", "P2 enters COMMIT", total = "100" },
    { "P3", "P3 enters READY", total = "0" },
    { "P3", "P1 receives VOTE_COMMIT from P3", total = "100" },
    { "P3", "P3 enters COMMIT", total = "100" },
}

local function story(step)
    local victim, at = step[1], step[2]
    group { protocol = "paxos-commit", nodes = 3, clients = 5, title = victim .. " crashes when " .. at }
    wait "100ms"
    if step.lost then
        lose(step.lost)
    end
    ask("P1", "OPEN anna 100")
    wait(at)
    crash(victim)

    wait "3s"
    picture { to = "here" }
    for _, node in ipairs { "P1", "P2", "P3" } do
        if node ~= victim then
            expect(node .. " has role=idle")
            ask(node, "TOTAL"):answers(step.total)
        end
    end
    heal()
    restart(victim)
    wait "2s"
    ask(victim, "TOTAL"):answers(step.total)
    local commits = tonumber(ask(victim, "TOTAL"):answer()) > 0
    ask(victim == "P2" and "P1" or "P2", "OPEN bert 7"):answers "OK"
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
