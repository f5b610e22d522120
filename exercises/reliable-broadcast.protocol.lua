-- Exercise 2: broadcast reliably, although messages are lost and senders crash.
--
-- A client asks a node to BROADCAST a value from 1 to 5. A value is its own identity: to broadcast it again, at any
-- node, changes nothing. These must hold:
--
--   - If the node that was asked stays up, it delivers the value.
--   - If any node that stays up delivers a value, all nodes that stay up do.
--   - No node delivers a value twice, or one that nobody has broadcast.
--   - When all nodes have all values, and messages get through, the nodes fall silent within two seconds.
--
-- Messages can be lost, duplicated and reordered, and the network can be cut for any time. A node that crashes does not
-- come back. DATA carries a value, and ACK confirms it. Try again at least twice a second.
--
-- Fill in the TODOs, and keep the names of messages and notes. Then try
--
--     lockstep run reliable-broadcast.lua --diagram broadcast.svg
--     lockstep sim reliable-broadcast.protocol.lua
--     lockstep explore reliable-broadcast.protocol.lua --requests 1
local protocol = {
    messages = { "DATA value", "ACK value" },
    requests = { "BROADCAST value" },
    timers = { "retry" },
    faults = "loss,duplicate,reorder,partition,omission",
    dead = 1,
    falls_silent = true,
}

protocol.state = {
    asked = {},     -- by value: a client has asked this node to broadcast it
    delivered = {}, -- by value
    -- TODO: what else must a node remember?
}

local VALUES = 5
local broadcast -- defined below

---- given ----

local function deliver(self, value)
    lockstep.note("delivers %d", value)
    lockstep.require(not self.delivered[value], "ONCE %d is delivered twice", value)
    self.delivered[value] = true
end

function protocol.on_request(self, request, value)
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
