-- Exercise 3: mutual exclusion without a coordinator (Ricart and Agrawala).
--
-- A client asks a node to LOCK. The node then wants the critical section, and calls enter() when it may. After 10 ms it
-- leaves again, and the client gets its answer. These must hold:
--
--   - At most one node is inside at any time.
--   - Every node that wants to enter does so in the end.
--   - A node that has received another's REQUEST, and only then comes to want the lock, enters after that other node.
--   - On n nodes, each entry takes n - 1 REQUEST and n - 1 REPLY messages.
--
-- REQUEST carries the time of a Lamport clock. Messages can be slow and overtake each other, but none is lost or
-- duplicated, and no node crashes. There may be only one node.
--
-- Fill in the TODOs. You are judged by your answers and messages, so keep their names and meanings. Then try
--
--     lockstep run mutual-exclusion.lua --diagram lock.svg
--     lockstep sim mutual-exclusion.protocol.lua
--     lockstep explore mutual-exclusion.protocol.lua --requests 3 --timers hold=any --progress
local protocol = {
    messages = { "REQUEST time", "REPLY" },
    requests = { "LOCK" },
    timers = { "hold" },
    faults = "reorder,timing",
}

protocol.state = {
    phase = "IDLE", -- or "WAITING" or "INSIDE"
    counted = {     -- for the checks
        wishes = 0, entries = 0, replies = 0,
        requests = {}, -- by sender
        before = {},   -- the same, when this node began to wait
    },
    -- TODO: what else must a node remember?
}

local want, release, on_message -- defined below

---- given ----

local function move(self, phase)
    lockstep.note("%s -> %s", self.phase, phase)
    self.phase = phase
end

function protocol.on_request(self, request, value)
    self.counted.wishes = self.counted.wishes + 1
    for node, count in pairs(self.counted.requests) do self.counted.before[node] = count end
    move(self, "WAITING")
    want(self)
end

function protocol.on_message(self, from, message)
    local counted = self.counted
    if from ~= lockstep.self() and message.type == "REQUEST" then
        counted.requests[from] = (counted.requests[from] or 0) + 1
    elseif from ~= lockstep.self() then
        counted.replies = counted.replies + 1
    end
    lockstep.require(counted.replies <= counted.wishes * (lockstep.nodes() - 1),
                     "COST a node gets more replies than it has asked for")
    on_message(self, from, message)
end

local function enter(self)
    lockstep.require(self.phase == "WAITING", "UNASKED a node enters while it is %s", self.phase)
    self.counted.entries = self.counted.entries + 1
    move(self, "INSIDE")
    lockstep.set_timer("hold", 10)
end

function protocol.on_timer(self, timer)
    move(self, "IDLE")
    release(self)
    lockstep.answer(1)
end

function protocol.print(self)
    lockstep.print("phase=%s", self.phase)
end

local function check_pair(node, a, b)
    local inside, ours, theirs = node[a].phase == "INSIDE", node[a].counted, node[b].counted
    lockstep.require(not inside or node[b].phase ~= "INSIDE", "EXCLUSION nodes %d and %d are both inside", a, b)
    lockstep.require((ours.requests[b] or 0) <= theirs.wishes, "COST node %d asks node %d twice", b, a)
    lockstep.require(not inside or (ours.before[b] or 0) <= theirs.entries,
                     "ORDER node %d enters before node %d, whose REQUEST it had before it asked", a, b)
end

function protocol.check(node)
    for a = 1, lockstep.nodes() do
        for b = 1, lockstep.nodes() do
            if a ~= b and node[a] and node[b] then check_pair(node, a, b) end
        end
    end
end

---- yours ----

-- The node has begun to wait.
function want(self)
    -- TODO: for example, lockstep.send(lockstep.OTHERS, "REQUEST", { time = 1 }).
end

-- The node has left the critical section.
function release(self)
    -- TODO
end

function on_message(self, from, message)
    -- TODO
end

return protocol
