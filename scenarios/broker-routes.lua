-- A broker stands between applications that know nothing of each other. Here a route moves each order from the shop's
-- queue to the store's. Two routes that feed each other would pass a message round for ever, so a message counts its
-- hops, and after 16 it becomes a dead letter, which somebody can look at.
-- Keywords: application gateway, subject-based routing
-- On real nodes: lockstep up --data lesson-data --fresh  # in another terminal
-- On real nodes: redis-cli -p 7001 ROUTE.SET orders FROM QUEUE shop TO QUEUE store
-- On real nodes: redis-cli -p 7001 QUEUE.PUT shop order-17
-- On real nodes: redis-cli -p 7002 QUEUE.GET store  # prints order-17
scenario "a message broker routes messages, and ends a cycle of routes"
chapter "messaging"
covers "CM-4"
picture { names = { "broker" } }
picture { layers = { "shop|store", "its queue|its queue", "broker: routes between queues", "network" } }

group { protocol = "raft", service = "kv+groups", nodes = 1, title = "a route" }
wait "S1 has commit=1"
picture { from = "here" }
ask(1, "ROUTE.SET orders FROM QUEUE shop TO QUEUE store"):answers "OK"
ask(1, "QUEUE.PUT shop order-17"):answers "1"
local message = ask(1, "QUEUE.GET store"):answer()
expect(message[2] == "order-17" and message[6] == 1, "the order has arrived by one hop")

group { protocol = "raft", service = "kv+groups", nodes = 1, title = "a cycle" }
wait "S1 has commit=1"
picture { from = "here" }
ask(1, "ROUTE.SET there FROM QUEUE a TO QUEUE b"):answers "OK"
ask(1, "ROUTE.SET back FROM QUEUE b TO QUEUE a"):answers "OK"
ask(1, "QUEUE.PUT a order-18"):answers "1"
message = ask(1, "QUEUE.GET a DEAD"):answer()
expect(message[2] == "order-18" and message[6] == 16, "after 16 hops it is a dead letter")
