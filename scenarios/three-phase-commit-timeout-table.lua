-- Courses print a table for timeouts: who is READY aborts, who is in PRECOMMIT commits. That is right for two sites
-- only. Here the coordinator dies when 0, 1, … n of its n participants have PREPARE_COMMIT: by the table n-1 of these
-- n+1 runs end both ways, with no message late. With the termination protocol of Skeen 1981 none does.
-- Disagrees with --break timeout-table: AC1
scenario "the table of timeouts splits the outcome, and the termination protocol does not"
chapter "commit"
covers "DC-4"
picture { runs = { 5, 6 }, hide = "clients,VOTE_REQUEST,VOTE_COMMIT,P3,P5" }

local N = 4

local function story(breaks, reached)
    group {
        protocol = "three-phase-commit", nodes = 1 + N, clients = 1, breaks = breaks,
        title = #breaks > 0 and "by the table of timeouts" or "by the termination protocol",
    }
    wait "100ms"
    for node = 2 + reached, 1 + N do
        lose("P1 sends PREPARE_COMMIT to P" .. node)
    end
    ask("P1", "OPEN anna 100")
    wait("P1 sends PREPARE_COMMIT", N)
    wait "500us"
    crash("P1")

    if #breaks > 0 and reached > 0 and reached < N then
        violates "AC1"
        wait "AC1 breaks"
        expect(count "any enters COMMIT" > 0 and count "any enters ABORT" > 0, "one commits and one aborts")
    else
        wait(reached > 0 and "any enters COMMIT" or "any enters ABORT", N)
    end
end

for reached = 0, N do
    story({ "timeout-table" }, reached)
    story({}, reached)
end
