-- The DNS front answers from the keys of the name service. A name with nothing at or below it does not exist
-- (RFC 8020), one without a record of the type has no data (RFC 2308), and a delegated zone is other servers'
-- (RFC 1034, 4.3.2).
-- On real nodes: lockstep up --data lesson-data --fresh --dns-port 7053  # in another terminal
-- On real nodes: redis-cli -p 7001 NAME.PUT /skydns/lockstep/service/web/a '{"host":"10.0.0.1"}'
-- On real nodes: dig @127.0.0.1 -p 7053 web.service.lockstep  # prints 10.0.0.1
-- On real nodes: dig @127.0.0.1 -p 7053 db.service.lockstep  # prints NXDOMAIN
scenario "DNS answers from keys, and delegates"
chapter "naming"
covers "NM-9"
picture { hide = "messages,S1,S3" }

group { protocol = "raft", service = "kv+groups", fronts = "dns,dns-domain=example.org" }
wait "S1 leads"
wait "3s"
local function put(path, value)
  ask("S1", "NAME.PUT /skydns/org/example/" .. path .. " " .. value):answers "OK"
end
put("service/web/a", '{"host":"10.0.0.1","port":80,"tags":["new"]}')
put("service/web/b", '{"host":"10.0.0.2","port":81}')
for _, letter in ipairs { "x", "y", "z" } do
  put("long/." .. letter, '{"text":"' .. string.rep(letter, 180) .. '"}')
end
put("near/.ns", '{"host":"10.9.0.1"}')
put("closed/.ns", '{"host":"10.9.0.1","recursive":true}')
put("silent/.ns", '{"host":"10.9.0.2","recursive":true}')
wait "200ms"

picture { from = "here" }
ask("S2", "dns/udp A web.service.example.org"):answers "10.0.0.1, 10.0.0.2"
ask("S3", "dns/tcp SRV NEW.web.service.example.org"):answers "10 100 80 a.web.service.example.org."
ask("S2", "dns/udp A service.example.org"):answers "nil"
ask("S2", "dns/udp A db.service.example.org"):fails "NXDOMAIN"
ask("S2", "dns/udp A example.com"):fails "REFUSED"
ask("S2", "dns/udp TXT long.example.org"):fails "TRUNCATED"
expect(#ask("S2", "dns/tcp TXT long.example.org"):answer() > 3 * 180, "TCP has all of it")
ask("S2", "dns/udp A www.near.example.org"):fails "REFERRAL"
ask("S2", "dns/tcp A www.closed.example.org"):fails "SERVFAIL"
local query = ask("S2", "dns/udp A www.silent.example.org")
wait "3s"
query:is_open()
query:fails "SERVFAIL"
