-- Each entry of a vector clock counts the multicasts of one member, and nothing else: not receptions, and not the
-- protocol's own messages. P2 stands at [0,2,2] when a message of P0 with [1,3,0] arrives. It is the next one from P0,
-- but P0 had seen three from P1, and P2 has only two. So it waits for the third (Birman, Schiper and Stephenson 1991).
-- Keywords: vector timestamp
-- Disagrees with --break causal-not-held: VC=0,2,2
scenario "at [0,2,2], a message with [1,3,0] is held back"
chapter "multicast"
covers "MC-7 CLK-6"
picture { names = { "P0", "P1", "P2" }, show = "VC", hide = "NAK,clients,faults,timeouts" }

group { protocol = "causal-multicast", nodes = 3 }

local P0, P1, P2 = "1", "2", "3" -- the nodes are numbered from 1

wait { P1 .. " has view=1", P2 .. " has view=1" }
lose "any sends NAK"
delay(P1 .. " sends DATA to " .. P2 .. " with number=3", "30ms")
delay(P2 .. " sends DATA", "50ms")
for i, sender in ipairs { P1, P1, P2, P2, P1 } do
    if i == 5 then
        picture { from = "here" }
        local clocks = "P0 is at [%s], P1 at [%s] and P2 at [%s]; the two messages of P2 are slow"
        print(clocks:format(state(1).VC, state(2).VC, state(3).VC))
    end
    ask(sender, "PUBLISH news x"):answers "OK"
    wait "2ms"
end
expect(P0 .. " has VC=0,3,0")
expect(P2 .. " has VC=0,2,2")

ask(P0, "PUBLISH news m"):answers "OK"
expect(P0 .. " has VC=1,3,0")
wait "2ms"
expect(P2 .. " has VC=0,2,2 held=1,2,2")

wait(P2 .. " delivers with index=5 origin=2 number=3")
wait(P2 .. " delivers with index=6 origin=1")
expect(P2 .. " has VC=1,3,2")
print "P2 has held [1,3,0] back until the third message of P1 had come"
picture { to = "here" }
wait(P0 .. " has VC=1,3,2")
