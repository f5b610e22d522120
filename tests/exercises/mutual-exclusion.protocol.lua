-- A solution of exercises/mutual-exclusion.protocol.lua. Each rule that can be broken is a typical mistake.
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
    clock = 0,
    stamp = 0, -- the time of its own request
    replies = 0,
    deferred = {},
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

---- the solution ----

protocol.rules = { "majority-suffices", "old-replies-count", "deferred-for-ever", "clock-for-stamp", "lowest-node-wins",
                   "tie-defers", "tie-yields", "clock-not-merged", "replies-while-inside", "one-is-deferred",
                   "later-goes-first" }
local broken = lockstep.broken

local function enter_if_allowed(self)
    local needed = broken "majority-suffices" and lockstep.nodes() // 2 or lockstep.nodes() - 1
    if self.phase == "WAITING" and self.replies >= needed then enter(self) end
end

function want(self)
    self.clock = self.clock + 1
    self.stamp = self.clock
    if not broken "old-replies-count" then self.replies = 0 end
    lockstep.send(lockstep.OTHERS, "REQUEST", { time = self.stamp })
    enter_if_allowed(self)
end

function release(self)
    for node in pairs(self.deferred) do lockstep.send(node, "REPLY") end
    if not broken "deferred-for-ever" then self.deferred = {} end
end

local function goes_first(self, other, time)
    local own = broken "clock-for-stamp" and self.clock or self.stamp
    if own ~= time and not broken "lowest-node-wins" then return (own < time) ~= broken "later-goes-first" end
    return broken "tie-defers" or (not broken "tie-yields" and lockstep.self() < other)
end

function on_message(self, from, message)
    if message.type == "REPLY" then
        self.replies = self.replies + 1
        enter_if_allowed(self)
        return
    end
    if not broken "clock-not-merged" then self.clock = math.max(self.clock, message.time) + 1 end
    local inside = self.phase == "INSIDE" and not broken "replies-while-inside"
    if not inside and (self.phase ~= "WAITING" or not goes_first(self, from, message.time)) then
        lockstep.send(from, "REPLY")
        return
    end
    if broken "one-is-deferred" then self.deferred = {} end
    self.deferred[from] = true
end

return protocol
