-- A's first write makes it the owner of x, and its further writes cost no message. When B reads, the server recalls the
-- key, and A flushes only the last value. If A crashes before that, writes are lost that it has acknowledged.
-- Keywords: data modified at the cache
scenario "a write-back cache saves messages, and loses what it has not flushed"
chapter "replication"
covers "REP-5"
picture { names = { "server", "A", "B" } }

local function write_twice(title)
    group { protocol = "cache-invalidation", nodes = 3, with = "writes=back lease=0", title = title }
    wait "100ms"
    ask(2, "SET x a"):answers "OK"
    ask(2, "SET x b"):answers "OK"
    expect("2 sends WRITE", 1)
    expect "2 has cache=[x:b*]"
end

write_twice "the server recalls the key"
ask(3, "GET x"):answers "b"

write_twice "the owner crashes"
crash(2, "10ms")
wait "300ms"
ask(3, "GET x")
violates "CCH-1"
