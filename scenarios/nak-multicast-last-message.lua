-- With NAKs alone a loss shows only when something later arrives: for the last message that is a SESSION. And the
-- sender cannot know when to free its buffer, so who asks too late is told that messages are lost (Tanenbaum and van
-- Steen, 2nd edition, 8.4.2). The window is 32 here.
-- Disagrees with --break no-session: 3 sends NAK
-- Disagrees with --break lost-untold: 3 notes lost
scenario "a session shows that the last message is missing; what has left the buffer is said to be lost"
chapter "multicast"
covers "MC-2"
picture { show = "SESSION" }

group { protocol = "nak-multicast", nodes = 3 }

wait "50ms"
lose("1 sends DATA to 3", 1)
ask(1, "PUBLISH news last"):answers "OK"
wait "3 sends NAK"
wait "3 has delivered=1"

picture { to = "here" }
local away = lose "1 sends DATA to 3"
for i = 1, 40 do
    ask(1, "PUBLISH news " .. i):answers "OK"
end
away:stop()
picture { from = "here" }
local kept = state(1).known1 - state(1).first1 + 1
print(("P3 has missed %d more messages, of which the sender keeps %d"):format(away:count(), kept))
wait "3 notes lost with value=8"
wait "3 has delivered=33 done1=41"
expect("2 sends NAK", 0)
