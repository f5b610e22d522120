-- For a second P5 hears nothing, and accuses the healthy, whose objections do not reach it. Under plain SWIM it takes
-- them for dead. Under Lifeguard it notices that its helpers are silent too, and that nobody confirms what it says
-- (Dadgar, Phillips and Currey 2018).
-- Disagrees with --break no-confirmations: P5 notes suspects
scenario "one ill member takes the healthy for dead, unless it doubts itself"
chapter "detectors"
covers "FD-6"
picture { hide = "messages,PING_REQ,PING,ACK,timeouts,accuses P5,suspects P5,trusts" }

for _, breaks in ipairs { { "no-local-health", "no-confirmations", "no-buddy" }, {} } do
    group {
        protocol = "swim", nodes = 5, breaks = breaks, elections = { "100ms", "100ms", "100ms", "100ms", "100ms" },
        title = #breaks > 0 and "plain SWIM" or "with Lifeguard",
    }
    wait "300ms"
    cut({ 5 }, "1s", 2)
    wait "4s"
    expect("P5 has suspects=none")
    if #breaks > 0 then
        expect("P5 notes suspects", 4)
        print "P5 has taken all four for dead"
    else
        expect("P5 notes suspects", 0)
        print "P5 has taken nobody for dead"
    end
end
