-- A TP monitor stands between clients and servers. It takes a request into its queue and lets the client go. Then it
-- runs the request as a transaction over the servers, and spreads the work that any of them can do. The request leaves
-- the queue only with the end of its transaction, so a crash of the monitor neither loses nor repeats it.
-- Disagrees with --break dequeued-early: 1 has queue=2
-- Disagrees with --break commit-repeated: MON-1
-- On real nodes: LOCKSTEP_LAB=yes lockstep up --data lesson-data --fresh  # in another terminal
-- On real nodes: redis-cli -p 7001 GROUP.CREATE demo PROTOCOL tp-monitor SERVICE shapes
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo TRANSFER 2 3 30  # prints 1, the request's number
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo RESULT 1  # prints committed
-- On real nodes: redis-cli -p 7003 GROUP.ASK demo BALANCE  # prints 130
scenario "a TP monitor queues requests, and runs each once over its servers"
chapter "transactions"
covers "TX-3"
picture { names = { "monitor", "A", "B", "C", "D" }, hide = "timeouts,ACK,WAIT,READY", runs = { 1 } }
picture { layers = { "clients", "TP monitor with its queue", "server A|server B", "database|database" } }

group { protocol = "tp-monitor", nodes = 3, title = "the monitor crashes with two requests in its queue" }
wait "100ms"
lose("3 sends VOTE_COMMIT", 1)
ask(1, "TRANSFER 2 3 30"):answers "1"
ask(1, "TRANSFER 2 3 90"):answers "2"
wait "5ms"
expect "1 has queue=2"
crash(1, "20ms")
wait "1 notes request # stays in the queue with value=1"
wait "1 notes request # is done with value=1"
picture { to = "here" }
wait "1 notes request # is refused with value=2"
ask(1, "RESULT 1"):answers "committed"
ask(1, "RESULT 2"):answers "aborted" -- only 70 were left
ask(3, "BALANCE"):answers "130"

group { protocol = "tp-monitor", nodes = 3, title = "it crashes after the decision" }
wait "100ms"
ask(1, "TRANSFER 2 3 30"):answers "1"
wait "3 enters COMMIT"
crash(1, "20ms")
wait "1 notes request # is done"
expect("1 starts", 2)
ask(3, "BALANCE"):answers "130"

group { protocol = "tp-monitor", nodes = 5, title = "two servers share the checks" }
wait "100ms"
for number = 1, 4 do
    ask(1, "TRANSFER 2 3"):answers(tostring(number))
end
wait "1 has queue=0"
expect("4 sends VOTE_READ", 2)
expect("5 sends VOTE_READ", 2)
