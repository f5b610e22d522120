-- Exercise 2: broadcast reliably, although messages are lost and senders crash.
--
-- A client asks a node to BROADCAST a value from 1 to 5. A value is its own identity: to broadcast it again, at any
-- node, changes nothing. With DELIVERED, a client asks how often the node has delivered a value. These must hold:
--
--   - If a node that stays up gets a value, from a client or another node, all nodes that stay up deliver it.
--   - No node delivers a value twice, or one that nobody has broadcast.
--   - When all nodes have all values, and messages get through, the nodes fall silent within two seconds.
--
-- Messages can be lost, duplicated and reordered, and the network can be cut for any time. A node that crashes does not
-- come back. DATA carries a value, and ACK confirms it. Try again at least twice a second.
--
-- Fill in the TODOs. You are judged by your answers and messages, so keep their names and meanings. Then try
--
--     lockstep run reliable-broadcast.lua --diagram broadcast.svg
--     lockstep sim reliable-broadcast.protocol.lua
--     lockstep explore reliable-broadcast.protocol.lua --requests 1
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
    -- TODO: what else must a node remember?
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

---- yours ----

function broadcast(self, value)
    -- TODO: for example, lockstep.send(2, "DATA", { value = value }) and lockstep.set_timer("retry", 200).
end

function protocol.on_message(self, from, message)
    -- TODO
end

function protocol.on_timer(self, timer)
    -- TODO
end

return protocol
