-- Member 10 joins, and its successor 12 fails before 10 has stabilized. As Chord was published, a newcomer learns only
-- its successor, so 10 is cut off for good. The corrected join gives it a whole list, and the ring heals (Zave 2017).
-- Disagrees with --break lists-late: successors=12,20
scenario "Chord: the published maintenance loses a member, and the corrected one does not"
chapter "naming"
covers "NM-4"
picture { names = { "4", "12", "20", "10" }, hide = "timeouts,SEEN,FIX,FINGER,STABILIZE,STATE,NOTIFY" }

local function story(title, breaks)
    group { protocol = "chord", nodes = 4, with = "bits=5 ids=4,12,20,10 successors=2 rescue=no", breaks = breaks,
        title = title }
    if #breaks > 0 then
        violates "CH-4"
    end
    wait "20ms"
    picture { from = "here" }
    wait "4 notes joins"
    wait "2ms"
    crash(2)
end

story("as published", { "lists-late" })
expect "4 has successors=12"
wait "CH-4 breaks"

story("as corrected", {})
expect "4 has successors=12,20"
wait { "1 has successors=10,20", "3 has successors=4,10 predecessor=10", "4 has successors=20,4" }
