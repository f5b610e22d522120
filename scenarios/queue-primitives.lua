-- A queue makes communication persistent: the producer's PUT returns when the message is stored, and the consumer may
-- come later, even after the node that took it has crashed. POLL never waits, GET waits for a message, and NOTIFY tells
-- that there is one without taking it.
-- Keywords: IBM Websphere, persistent asynchronous communication
-- On real nodes: lockstep up --data lesson-data --fresh --no-restart  # in another terminal
-- On real nodes: redis-cli -p 7002 QUEUE.POLL jobs  # prints nil
-- On real nodes: redis-cli -p 7001 QUEUE.PUT jobs first
-- On real nodes: kill -9 $(cat lesson-data/node-1/lock)
-- On real nodes: redis-cli -p 7002 QUEUE.GET jobs  # prints first
scenario "a message queue: put, get, poll and notify, across a crash"
chapter "messaging"
covers "CM-3"
picture { hide = "messages" }

group { protocol = "raft", nodes = 3 }
wait "S3 has commit=1"
picture { from = "here" }
ask(2, "QUEUE.POLL jobs"):answers "nil"
local handler = ask(3, "QUEUE.NOTIFY jobs")
wait "10ms"
handler:is_open()
ask(1, "QUEUE.PUT jobs first"):answers "1"
handler:answers "1"
crash(1)
wait "any leads with term>1"
expect(ask(2, "QUEUE.GET jobs"):answer()[2] == "first", "the message has outlived the node that took it")
local consumer = ask(2, "QUEUE.GET jobs")
wait "10ms"
consumer:is_open()
ask(3, "QUEUE.PUT jobs second"):answers "2"
expect(consumer:answer()[2] == "second", "GET has waited for the next message")
