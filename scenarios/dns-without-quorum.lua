-- DNS answers from the node's own copy. A node that is cut off goes on with what it has, until that is older than
-- --dns-max-age. A lease ends where there is a quorum, and does not end because the whole cluster was down.
scenario "DNS answers without a quorum, up to an age"
chapter "naming"
covers "NM-9"
picture { hide = "messages" }

group { protocol = "raft", service = "kv+groups", fronts = "dns,dns-max-age=20", time = "120s" }
wait "S1 leads"
wait "3s"
local function web(node) return ask(node, "dns/tcp A web.service.lockstep") end
ask("S1", 'NAME.PUT /skydns/lockstep/service/web/a {"host":"10.0.0.1"}'):answers "OK"
local LEASE_S = 5
ask("S1", 'NAME.PUT /skydns/lockstep/service/web/b {"host":"10.0.0.2"} ' .. LEASE_S):answers "OK"
wait "200ms"
picture { from = "here" }
print(("the record of 10.0.0.2 has a lease of %d s"):format(LEASE_S))
web("S3"):answers "10.0.0.1, 10.0.0.2"

cut { 3 }
wait "12s"
web("S2"):answers "10.0.0.1"
web("S3"):answers "10.0.0.1, 10.0.0.2"
wait "9s"
web("S3"):fails "SERVFAIL"
heal()
wait "8s"
web("S3"):answers "10.0.0.1"
picture { to = "here" }

ask("S2", 'NAME.PUT /skydns/lockstep/service/web/c {"host":"10.0.0.3"} 10'):answers "OK"
for node = 1, 3 do crash(node) end
wait "30s"
restart("S1")
wait "1s"
web("S1"):fails "SERVFAIL" -- it cannot know how old its disk is
restart("S2")
wait "6s"
web("S1"):answers "10.0.0.1, 10.0.0.3"
wait "12s"
web("S1"):answers "10.0.0.1"
