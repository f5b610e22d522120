-- A solution of exercises/reliable-broadcast.protocol.lua. Each rule that can be broken is a typical mistake.
local protocol = {
    messages = { "DATA value", "ACK value" },
    requests = { "BROADCAST value", "DELIVERED value" },
    timers = { "retry" },
    faults = "loss,duplicate,reorder,partition,omission",
    dead = 1,
    falls_silent = true,
}

protocol.state = {
    asked = {},     -- by value: a client has asked this node to broadcast it
    delivered = {}, -- by value: how often, or nil
    lacks = { {}, {}, {}, {}, {} }, -- by value and node: it has not confirmed it
    retries = 0,                    -- counted only by a mistake
}

local VALUES = 5
local broadcast -- defined below

---- given ----

local function deliver(self, value)
    lockstep.note("delivers %d", value)
    lockstep.require(not self.delivered[value], "ONCE %d is delivered twice", value)
    self.delivered[value] = (self.delivered[value] or 0) + 1
end

function protocol.on_request(self, request, value)
    if request == "DELIVERED" then return lockstep.answer(self.delivered[value] or 0) end
    self.asked[value] = true
    broadcast(self, value)
    lockstep.answer(value)
end

function protocol.print(self)
    lockstep.print("delivered=")
    for value = 1, VALUES do lockstep.print("%s", self.delivered[value] and value or "-") end
end

function protocol.check_end(node)
    for value = 1, VALUES do
        for a, state in pairs(node) do
            if state.asked[value] or state.delivered[value] then
                for b, other in pairs(node) do
                    lockstep.require(other.delivered[value], "ALL node %d has %d, but node %d never delivers it",
                                     a, value, b)
                end
            end
        end
    end
end

---- the solution ----

protocol.rules = { "delivered-again", "not-relayed", "relayed-once", "never-silent", "acked-once", "not-resent",
                   "gives-up", "ack-of-all", "one-ack-suffices", "any-ack-stops-timer" }
local broken = lockstep.broken

local function send_lacking(self, value)
    for node in pairs(self.lacks[value]) do
        lockstep.send(node, "DATA", { value = value })
        lockstep.set_timer("retry", 200)
    end
end

function broadcast(self, value)
    if self.delivered[value] and not broken "delivered-again" then return end
    deliver(self, value)
    if not self.asked[value] and broken "not-relayed" then return end
    for node = 1, lockstep.nodes() do self.lacks[value][node] = node ~= lockstep.self() or nil end
    send_lacking(self, value)
    if not self.asked[value] and broken "relayed-once" then self.lacks[value] = {} end
end

function protocol.on_message(self, from, message)
    if message.type == "ACK" then
        self.lacks[message.value][from] = broken "never-silent" or nil
        if broken "ack-of-all" then
            for value = 1, VALUES do self.lacks[value][from] = nil end
        end
        if broken "one-ack-suffices" then self.lacks[message.value] = {} end
        if broken "any-ack-stops-timer" then lockstep.cancel_timer("retry") end
        return
    end
    if not self.delivered[message.value] or not broken "acked-once" then
        lockstep.send(from, "ACK", { value = message.value })
    end
    broadcast(self, message.value)
end

function protocol.on_timer(self, timer)
    if broken "gives-up" then self.retries = self.retries + 1 end
    if broken "not-resent" or self.retries > 10 then return end
    for value = 1, VALUES do send_lacking(self, value) end
end

return protocol
