-- One message is lost near its sender. With ACKs, and with plain NAKs, the feedback grows with the number of receivers
-- and all of it reaches the sender: the feedback implosion. Suppression lets a few speak for all, and a tree of
-- coordinators bounds what any one member hears.
-- Keywords: scalability in reliable multicasting
scenario "feedback implosion, and two ways to avoid it"
chapter "multicast"
covers "MC-1 MC-2 MC-3 MC-4"

local feedback = lockstep "measure feedback --quick":exits(0)
feedback:says "sender ack-multicast 100 20 100.00 100.00 100.00"
feedback:says "sender hierarchical-multicast 30 20 30.00 30.00 8.00"
feedback:says "sender nak-multicast 100 20 100.00 100.00 100.00"

local AT_THE_SENDER = 4
expect(feedback:numbers("sender srm 100 ")[AT_THE_SENDER] < 15, "with suppression, a few of 100 speak for all")
