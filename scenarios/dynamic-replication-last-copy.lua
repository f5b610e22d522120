-- P and Q each have a copy that nobody asks for, and each knows of the other's. Both decide to drop theirs at the same
-- time. The directory takes the two decisions one after the other, and refuses the second.
-- Disagrees with --break last-copy-unchecked: DYN-1
scenario "two hosts each drop their copy because the other has one"
chapter "replication"
covers "REP-7"
picture { names = { "directory", "P", "Q" }, hide = "clients,timeouts,GET,FORWARD,DATA" }

local function story(title, breaks)
    group { protocol = "dynamic-replication", nodes = 3, with = "drop=1 replicate=6", breaks = breaks, title = title }
    wait "100ms"
    ask(1, "SET x a"):answers "OK"
    while state(1).copies ~= "[]" do -- it migrates to P
        ask(2, "GET x")
        wait "50ms"
    end
    while state(3).copies == "[]" do -- and is replicated at Q
        ask(2, "GET x")
        ask(3, "GET x")
        wait "50ms"
    end
    delay("any sends DROP", "20ms")
    for _ = 1, 12 do
        ask(2, "GET x")
        ask(3, "GET x")
        wait "50ms"
    end
    picture { from = "here" }
end

story "the directory keeps the last copy"
wait { "1 notes refuses: it is the last copy", "any notes drops its copy" }
wait "5ms"
picture { to = "here" }
ask(1, "GET x"):answers "a"

story("it does not check", { "last-copy-unchecked" })
violates "DYN-1"
