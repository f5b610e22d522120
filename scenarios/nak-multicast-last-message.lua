-- With NAKs alone a loss shows only when something later arrives: for the last message that is a SESSION. And the
-- sender cannot know when to free its buffer, so who asks too late is told that messages are lost (Tanenbaum and van
-- Steen, 2nd edition, 8.4.2). The window is 32 here.
-- Disagrees with --break no-session: 3 sends NAK
-- Disagrees with --break lost-untold: 3 notes lost
scenario "NAKs alone: a SESSION reveals a lost last message, and a late NAK finds it gone"
chapter "multicast"
covers "MC-2"
picture { show = "SESSION", names = { "sender" } }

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
print(("%d more messages were lost, and the sender keeps only m%d to m%d"):format(away:count(), state(1).first1,
    state(1).known1))
wait "3 notes lost with value=8"
wait "3 has delivered=33 done1=41"
expect("2 sends NAK", 0)
