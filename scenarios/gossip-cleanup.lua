-- A member that has failed cannot be forgotten at once. P2 hears the last counter of P3 late, and still passes it on
-- when P1 has given P3 up. If P1 has forgotten that counter, it takes it for news, and the dead member is back. So an
-- entry stays for T_cleanup, which is at least twice T_fail (van Renesse, Minsky and Hayden 1998). No T_cleanup is
-- long enough for every run, though: a member that was paused for longer passes on what it knew before.
-- Disagrees with --break forget-at-once: GOS-2
scenario "who is forgotten too soon is brought back by old gossip"
chapter "detectors"
covers "FD-5"
picture { hide = "messages,timeouts", runs = { 1, 2 } }

local function late_news_of_a_crash()
    wait "300ms"
    lose "P3 sends GOSSIP to P2"
    local late = lose "P1 sends GOSSIP to P2"
    wait("P1 receives GOSSIP from P3", 1)
    picture { from = "here" }
    crash("P3")
    wait "200ms"
    late:stop()
    wait "P2 receives GOSSIP from P1"
    print "P2 hears the last counter of P3 only now"
end

local timeouts = { "100ms", "100ms", "100ms" }

local function begin(cleanup, title)
    title = title or ("T_cleanup = %d × T_fail"):format(cleanup)
    group { protocol = "gossip", nodes = 3, with = "cleanup=" .. cleanup, elections = timeouts, title = title }
end

begin(2)
late_news_of_a_crash()
wait "P1 notes suspects with value=3"
never "any notes adds"
wait "P1 receives GOSSIP from P2"
expect "P1 has suspects=3 members=1,2,3"
wait { "P1 has members=1,2", "P2 has members=1,2" }
wait "1s"

begin(1)
late_news_of_a_crash()
violates "GOS-2"
wait "P1 notes forgets with value=3"
wait "P1 receives GOSSIP from P2"
wait "P1 notes adds with value=3"

begin(3, "a pause beyond T_cleanup")
wait "300ms"
wait("P1 receives GOSSIP from P3", 1)
picture { from = "here" }
crash("P3")
pause("P2")
violates "GOS-2"
wait "P1 notes forgets with value=3"
resume("P2")
wait "P1 notes adds with value=3"
