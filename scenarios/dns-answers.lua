-- The DNS front answers TXT from the keys of one prefix. A name without a key does not exist (RFC 1035, 4.1.1), one
-- without a record of the type has no data (RFC 2308), and what does not fit a datagram must be asked for over TCP.
scenario "DNS answers from keys, with the rights of its user"
picture { hide = "messages" }

group { protocol = "raft", fronts = "dns,dns-zone=example.org,dns-prefix=txt:,dns-user=dns" }
wait "S1 leads"
ask("S1", "SET txt:motd hello"):answers "OK"
ask("S2", "dns/udp TXT motd.example.org"):fails "REFUSED"
ask("S1", "ACL SETUSER dns on +get ~txt:m* ~txt:l*"):answers "OK"
wait "200ms"

ask("S2", "dns/udp TXT motd.example.org"):answers "hello"
ask("S3", "dns/tcp TXT MoTd.EXAMPLE.org"):answers "hello"
ask("S2", "dns/udp A motd.example.org"):answers "nil"
ask("S2", "dns/udp TXT missing.example.org"):fails "NXDOMAIN"
ask("S2", "dns/udp TXT below.motd.example.org"):fails "NXDOMAIN"
ask("S2", "dns/udp TXT motd.example.com"):fails "REFUSED"
ask("S2", "dns/udp TXT secret.example.org"):fails "REFUSED"

ask("S1", "SETRANGE txt:long 599 x"):answers "600"
ask("S2", "dns/udp TXT long.example.org"):fails "TRUNCATED"
expect(ask("S2", "dns/tcp TXT long.example.org"):answer() == string.rep("\0", 599) .. "x", "TCP has all of it")
