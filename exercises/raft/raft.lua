-- The term project: a replicated key-value store on Raft. raft.md states the task.
local node = {}

-- The node starts, or restarts after a crash with only what it has stored.
function node:on_start()
    self.others = {}
    for _, other in ipairs(self.nodes) do
        if other ~= self.id then table.insert(self.others, other) end
    end
    self.role, self.term, self.log, self.values = "follower", 0, {}, {}
    -- TODO stage 1: set a timer for the election, with self:set_timer(name, milliseconds) and self:random(count).
    -- TODO stage 3: self:load(key, default) returns what was given to self:store(key, value).
end

function node:on_timer(name)
    -- TODO stage 1: stand for election, or send heartbeats. For example:
    -- self:send(other, { type = "request_vote", term = self.term, last_log_index = 0, last_log_term = 0 })
end

function node:on_request_vote(sender, body)
    -- TODO stage 1: send a request_vote_reply. In stage 2, compare the logs too.
end

function node:on_request_vote_reply(sender, body)
    -- TODO stage 1
end

function node:on_append_entries(sender, body)
    -- TODO stage 1: send an append_entries_reply. In stage 2, take the entries.
end

function node:on_append_entries_reply(sender, body)
    -- TODO stage 1: the term. In stage 2, commit entries or go back in the log.
end

function node:on_append(client, request)
    -- TODO stage 2: a leader adds the request to its log, and replies once it has applied that entry.
    self:reply(client, request, { type = "error", code = 11 })
end

function node:on_get(client, request)
    -- TODO stage 2
    self:reply(client, request, { type = "error", code = 11 })
end

function node:on_install_snapshot(sender, body)
    -- TODO stage 5
end

return node
