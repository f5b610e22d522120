-- All nodes were down, and two come back, one of them with a clock that is behind. Nobody can tell which of the two is
-- wrong, so the group's time goes on from where it stopped. When the third node is back, it jumps to the right time.
-- A lease that began in between loses no more than an eighth of its TTL by that, and still ends.
scenario "the group's time jumps, and a lease goes on"
chapter "clocks"
picture { hide = "messages" }

group { protocol = "raft", nodes = 3 }

wait "3 follows 1"
ask(1, "SET balance 100"):answers "OK"
wait "100ms"
for node = 1, 3 do
    crash(node)
end
local BEHIND, MINUTES, OUTAGE = 2, 60, "20s"
clock_step(BEHIND, -MINUTES * 60 * 1000000000)
wait(OUTAGE)
restart(1)
restart(2)
wait "2 follows 1"

picture { from = "here" }
print(("the clock of S%d is %d minutes behind, and all were down for %s"):format(BEHIND, MINUTES, OUTAGE))
local old = ask(1, "LOCK.ACQUIRE account TTL 8000"):answer()
local waiter = ask(2, "LOCK.ACQUIRE account TTL 8000 WAIT 0")
restart(3)
wait "6900ms"
waiter:is_open()
wait "1100ms"
expect(ask(1, "LOCK.RENEW account " .. old .. " TTL 8000"):answer() == 0, "the lease has ended with its TTL")
expect(waiter:answer() - old > 20000000, "the time, which tokens show, has jumped meanwhile")
