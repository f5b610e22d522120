-- A session token has an index for each group that its client has used (Terry and others 1994, section 5). Three more
-- things keep a node that is cut off from answering with an older value: a transaction adds all its groups, a node
-- must know the groups by which the session was routed, and a copy of a shard must have finished the transfers
-- that are listed for it.
-- Disagrees with --break consistency:transaction-unnoted: GET g:x
-- Disagrees with --break consistency:directory-unchecked: GET x
-- Disagrees with --break consistency:transfer-unchecked: GET x
scenario "a session reads its writes across groups, transactions and splits"
chapter "replication"
covers "REP-12"
picture { hide = "messages,deliveries", runs = { 1 } }

local writer, reader = 0, 1

local function begin(title)
    group { protocol = "raft", nodes = 3, service = "kv+groups", title = title }
    wait "S1 leads"
    ask("S1", "SET x old", writer):answers "OK"
    ask("S3", "CLIENT CONSISTENCY session", reader):answers "OK"
    wait "100ms"
end

local function create(name)
    ask("S1", "GROUP.CREATE " .. name .. " PROTOCOL raft PREFIX " .. name .. ":", writer):answers "OK"
    wait "1500ms"
end

local function read_with_token(key)
    local token = ask("S1", "CLIENT TOKEN", writer):answer()
    ask("S3", "CLIENT TOKEN " .. token, reader):answers "OK"
    ask("S3", "GET " .. key, reader):fails "CLUSTERDOWN"
    heal()
    wait "2s"
    ask("S3", "GET " .. key, reader):answers "new"
end

begin "a transaction writes to the groups f and g"
create "f"
create "g"
picture { from = "here" }
cut { "S3" }
wait "1500ms"
ask("S1", "MULTI", writer):answers "OK"
ask("S1", "SET f:x new", writer):answers "QUEUED"
ask("S1", "SET g:x new", writer):answers "QUEUED"
ask("S1", "EXEC", writer):answers "[OK, OK]"
read_with_token "g:x"

local function begin_with_shard()
    begin()
    ask("S1", "GROUP.SPLIT default 0", writer):answers "shard-1"
    wait "1s"
end

-- The key moves to a shard of which S3 has never heard.
begin_with_shard()
cut { "S3" }
ask("S1", "GROUP.SPLIT shard-1 8192", writer):answers "shard-2"
wait "4s"
ask("S1", "SET x new", writer):answers "OK"
read_with_token "x"

-- S3 hears that the shard is planned, and nothing more. The shard serves already, but the directory cannot say so.
begin_with_shard()
ask("S1", "GROUP.SPLIT shard-1 8192", writer):answers "shard-2"
wait "S3 delivers"
cut { "S3" }
lose "any sends APPEND with records>0"
wait "4s"
ask("S1", "SET x new", writer):answers "OK"
read_with_token "x"
