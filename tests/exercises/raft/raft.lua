-- A solution of the term project. Unlike the one in Python, a new leader adds an empty entry, and a message has at most
-- eight entries.
local node = { role = "follower", waiting = {}, others = {} }

local function copy(fields)
    local result = {}
    for name, value in pairs(fields) do result[name] = value end
    return result
end

function node:on_start()
    self.term, self.vote = self:load("term", 0), self:load("vote")
    self.snapshot = self:load("snapshot", { index = 0, term = 0, values = {}, numbers = {} })
    self.log = self:load("log", {})
    for _, other in ipairs(self.nodes) do
        if other ~= self.id then table.insert(self.others, other) end
    end
    self:restore()
    self:await_leader()
end

function node:restore()
    self.values, self.numbers, self.commit = copy(self.snapshot.values), copy(self.snapshot.numbers), self.snapshot.index
end

function node:last() return self.snapshot.index + #self.log end

function node:term_at(index)
    return index > self.snapshot.index and self.log[index - self.snapshot.index].term or self.snapshot.term
end

function node:between(first, last)
    return { table.unpack(self.log, first - self.snapshot.index, math.min(last - self.snapshot.index, #self.log)) }
end

function node:set_term(term, vote)
    self.term, self.vote = term, vote
    self:store("term", term)
    self:store("vote", vote)
end

function node:await_leader() self:set_timer("election", 150 + self:random(150)) end

function node:is_current(body)
    if body.term > self.term then
        if self.role == "leader" then self:await_leader() end
        self.role = "follower"
        self:set_term(body.term, nil)
    end
    return body.term == self.term
end

---- elections ----

function node:on_timer(name)
    if name == "heartbeat" and self.role == "leader" then
        self:replicate(self.others)
        self:set_timer("heartbeat", 50)
    elseif name == "election" and self.role ~= "leader" then
        self.role, self.voters, self.votes = "candidate", {}, 1
        self:set_term(self.term + 1, self.id)
        self:await_leader()
        for _, other in ipairs(self.others) do
            self:send(other, { type = "request_vote", term = self.term, last_log_index = self:last(),
                               last_log_term = self:term_at(self:last()) })
        end
    end
end

function node:on_request_vote(sender, body)
    local term = self:term_at(self:last())
    local is_fresh = body.last_log_term > term or (body.last_log_term == term and body.last_log_index >= self:last())
    local grants = self:is_current(body) and (self.vote or sender) == sender and is_fresh
    if grants then
        self:set_term(self.term, sender)
        self:await_leader()
    end
    self:send(sender, { type = "request_vote_reply", term = self.term, vote_granted = grants })
end

function node:on_request_vote_reply(sender, body)
    if not self:is_current(body) or self.role ~= "candidate" or not body.vote_granted or self.voters[sender] then return end
    self.voters[sender], self.votes = true, self.votes + 1
    if 2 * self.votes <= #self.nodes then return end
    self.role, self.next, self.match = "leader", {}, {}
    for _, other in ipairs(self.others) do self.next[other], self.match[other] = self:last() + 1, 0 end
    self:add(nil)
    self:set_timer("heartbeat", 50)
end

---- replication ----

function node:replicate(nodes)
    for _, other in ipairs(nodes) do
        local before = self.next[other] - 1
        if before < self.snapshot.index then
            self:send(other, { type = "install_snapshot", term = self.term, snapshot = self.snapshot,
                               last_included_index = self.snapshot.index, last_included_term = self.snapshot.term })
        else
            self:send(other, { type = "append_entries", term = self.term, prev_log_index = before,
                               prev_log_term = self:term_at(before), leader_commit = self.commit,
                               entries = self:between(before + 1, before + 8) })
        end
    end
end

function node:add(request)
    table.insert(self.log, { term = self.term, request = request })
    self:store("log", self.log)
    self:replicate(self.others)
end

function node:acknowledge(leader, success, index)
    self:send(leader, { type = "append_entries_reply", term = self.term, success = success, match_index = index })
end

function node:follows(sender, body)
    if not self:is_current(body) then return self:acknowledge(sender, false, 0) end
    self.role = "follower"
    self:await_leader()
    return true
end

function node:lacks(index, term)
    return index > self:last() or (index > self.snapshot.index and self:term_at(index) ~= term)
end

function node:on_append_entries(sender, body)
    if not self:follows(sender, body) then return end
    local index = body.prev_log_index
    if self:lacks(index, body.prev_log_term) then return self:acknowledge(sender, false, self.commit) end
    for _, entry in ipairs(body.entries) do
        index = index + 1
        if self:lacks(index, entry.term) then
            while self:last() >= index do table.remove(self.log) end
            table.insert(self.log, entry)
        end
    end
    if #body.entries > 0 then self:store("log", self.log) end
    self:acknowledge(sender, true, index)
    self:apply(math.min(body.leader_commit, index))
end

function node:on_append_entries_reply(sender, body)
    if not self:is_current(body) or self.role ~= "leader" then return end
    if body.success then self.match[sender] = math.max(self.match[sender], body.match_index) end
    self.next[sender] = math.max(self.match[sender], body.match_index) + 1
    if not body.success then self:replicate { sender } end
    local matches = { self:last() }
    for _, match in next, self.match do table.insert(matches, match) end
    table.sort(matches)
    local index = matches[(#matches + 1) // 2]
    if index > self.commit and self:term_at(index) == self.term then self:apply(index) end
end

---- clients ----

function node:on_append(sender, body)
    if self.role ~= "leader" then return self:reply(sender, body, { type = "error", code = 11 }) end
    self.waiting[self:last() + 1] = self.term
    self:add(body)
end

node.on_get = node.on_append

function node:apply(index)
    while self.commit < index do
        self.commit = self.commit + 1
        local entry = self.log[self.commit - self.snapshot.index]
        local request = entry.request or {}
        if request.type == "append" and request.number > (self.numbers[request.client] or 0) then
            self.values[request.key] = (self.values[request.key] or "") .. request.value
            self.numbers[request.client] = request.number
        end
        if self.waiting[self.commit] == entry.term then
            self:reply(request.client, request, { type = request.type .. "_ok",
                                                  value = request.type == "get" and (self.values[request.key] or "") or nil })
        end
        self.waiting[self.commit] = nil
    end
    if self.commit - self.snapshot.index > 20 then
        self:keep { index = self.commit, term = self:term_at(self.commit), values = copy(self.values),
                    numbers = copy(self.numbers) }
    end
end

---- snapshots ----

function node:keep(snapshot)
    self.log = self:lacks(snapshot.index, snapshot.term) and {} or self:between(snapshot.index + 1, self:last())
    self.snapshot = snapshot
    self:store("snapshot", snapshot)
    self:store("log", self.log)
end

function node:on_install_snapshot(sender, body)
    if not self:follows(sender, body) then return end
    if body.last_included_index > self.commit then
        self:keep(body.snapshot)
        self:restore()
    end
    self:acknowledge(sender, true, body.last_included_index)
end

return node
