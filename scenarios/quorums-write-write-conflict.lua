-- With R = 7 and W = 6 among twelve servers, every read meets every write. But two writes need not meet: each locks its
-- own half, and both store version 1. Readers then cannot tell which value is the newer (Gifford 1979). With W = 7 one
-- server is asked by both, and the second writer must wait for it. This script is a model of voting with locks, since
-- lockstep refuses a group in which 2W is not more than N.
-- Keywords: conflicting operations, read-write conflict
scenario "read seven and write six of twelve: a write-write conflict (a model)"
chapter "replication"
covers "REP-4"

local N = 12

local function story(r, w)
    local servers, history = {}, ""
    for s = 1, N do
        servers[s] = { version = 0, value = "-" }
    end
    local function record(process, kind, f, value)
        local form = '{"process": %d, "type": "%s", "f": "%s", "value": "%s"}\n'
        history = history .. form:format(process, kind, f, value)
    end
    -- Client 1 asks the servers from the left, and client 2 from the right.
    local function nearest(client, count)
        local quorum = {}
        for i = 1, count do quorum[i] = servers[client == 1 and i or N + 1 - i] end
        return quorum
    end
    local function newest(quorum)
        local best = quorum[1]
        for _, server in ipairs(quorum) do best = server.version > best.version and server or best end
        return best
    end
    local function lock(client)
        local quorum = nearest(client, w)
        for _, server in ipairs(quorum) do
            if server.locked then return nil end
        end
        for _, server in ipairs(quorum) do server.locked = true end
        return newest(nearest(client, math.max(r, w))).version + 1
    end
    local function write(client, version, value)
        for _, server in ipairs(nearest(client, w)) do
            server.version, server.value, server.locked = version, value, false
        end
        record(client, "ok", "write", value)
    end

    record(1, "invoke", "write", "a")
    record(2, "invoke", "write", "b")
    local first, second = lock(1), lock(2)
    write(1, first, "a")
    write(2, second or lock(2), "b")

    local copies, reads = {}, {}
    for s, server in ipairs(servers) do
        copies[s] = server.value .. server.version
    end
    for client = 1, 2 do
        reads[client] = newest(nearest(client, r)).value
        record(client, "invoke", "read", "")
        record(client, "ok", "read", reads[client])
    end
    print(("R = %d, W = %d: the second writer %s"):format(r, w, second and "does not notice the first" or "waits"))
    print("  copies and versions: " .. table.concat(copies, " "))
    print(("  a read from the left returns %s, and one from the right %s"):format(reads[1], reads[2]))
    local rows = { { "write a" }, { "write b" }, { "value and version" }, { "a read returns " .. reads[1] },
        { "a read returns " .. reads[2] } }
    for s, server in ipairs(servers) do
        local function asked(client, count)
            local colour = server.value == "a" and "blue" or "amber"
            return (client == 1 and s or N + 1 - s) <= count and { "", colour = colour } or ""
        end
        rows[1][s + 1] = s <= w and { "a", colour = "blue" } or ""
        rows[2][s + 1] = s > N - w and { "b", colour = "amber" } or ""
        rows[3][s + 1], rows[4][s + 1], rows[5][s + 1] = { copies[s], colour = "bold" }, asked(1, r), asked(2, r)
    end
    local outcome = second and "the write quorums do not meet" or "the write quorums meet, so the second writer waits"
    draw { title = ("R = %d, W = %d: %s"):format(r, w, outcome), rows = rows }
    return lockstep_quietly("check - --model register", history).status
end

local conflict = story(7, 6)
print ""
local sound = story(7, 7)
expect(conflict == 1, "with W = 6 the history is not linearizable")
expect(sound == 0, "with W = 7 it is")
