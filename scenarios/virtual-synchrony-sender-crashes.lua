-- A multicast whose sender dies half way is delivered by all survivors or by none, and before the view that leaves the
-- sender out (Birman and Joseph 1987). The sender comes back as a new member, which hears only what follows its view.
-- Keywords: virtually synchronous, view change, reliable atomic multicast, less simple reliable group communication
scenario "a message of a member that crashes reaches all or none"
chapter "multicast"
covers "MC-5 MC-6"

local function dies_sending(reaches_one)
    group {
        protocol = "virtual-synchrony", nodes = 4,
        title = reaches_one and "it has reached one" or "it has reached nobody",
    }
    wait { "P3 has view=1", "P4 has view=1" }
    lose "P3 sends DATA to P1"
    lose "P3 sends DATA to P2"
    if not reaches_one then
        lose "P3 sends DATA to P4"
    end
    ask("P3", "PUBLISH news partial")
    wait "2ms"
    crash("P3")
    wait { "P1 has members=1,2,4", "P2 has members=1,2,4", "P4 has members=1,2,4" }
    expect("any delivers with origin=3", reaches_one and 3 or 0)
end

dies_sending(true)
dies_sending(false)

picture { to = "here" }
ask("P1", "PUBLISH news meanwhile"):answers "OK"
restart("P3")
wait "P3 has members=1,2,3,4"
ask("P1", "PUBLISH news again"):answers "OK"
wait "P3 delivers with index=1 origin=1 number=2"
