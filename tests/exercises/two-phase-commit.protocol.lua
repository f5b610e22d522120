-- A solution of exercises/two-phase-commit.protocol.lua. Each rule that can be broken is a typical mistake.
local protocol = {
    messages = { "PREPARE", "VOTE yes?", "DECISION commit?", "ASK" }, -- a field with ? is true or false
    requests = { "COMMIT", "WORK value" },
    timers = { "timeout" },
    faults = "crash,loss,duplicate,reorder,partition,timing",
}

protocol.state = {
    phase = "INIT", -- or "WAITING" for votes, "READY" after voting yes, "COMMITTED" or "ABORTED"
    voted = {},
    votes = 0,
}

local COORDINATOR = 1
local remember, begin -- defined below

---- given ----

local function is_decided(self)
    return self.phase == "COMMITTED" or self.phase == "ABORTED"
end

local function move(self, phase)
    lockstep.note("%s -> %s", self.phase, phase)
    self.phase = phase
    remember(self)
    if is_decided(self) then
        lockstep.decide(0, phase == "COMMITTED")
        lockstep.answer(phase == "COMMITTED")
    end
end

function protocol.on_request(self, request, value)
    if request == "WORK" and value == 1 and self.phase == "INIT" then -- this piece of work fails
        move(self, "ABORTED")
    elseif request == "COMMIT" and is_decided(self) then
        lockstep.answer(self.phase == "COMMITTED")
    elseif request == "WORK" or lockstep.self() ~= COORDINATOR then
        lockstep.answer(-1)
    elseif self.phase == "INIT" then
        begin(self)
    end
end

function protocol.print(self)
    lockstep.print("phase=%s", self.phase)
end

function protocol.check_end(node)
    if not node[COORDINATOR] then return end
    for a, state in pairs(node) do
        lockstep.require(is_decided(state) or (state.phase == "INIT" and node[COORDINATOR].phase ~= "COMMITTED"),
                         "BLOCKED node %d is still %s", a, state.phase)
    end
end

---- the solution ----

protocol.rules = { "vote-not-stored", "commit-not-stored", "abort-not-stored", "told-before-stored", "restarted-waits",
                   "restarted-is-silent", "vote-counts-twice", "waits-for-ever", "always-votes-yes", "ready-gives-up",
                   "never-asks", "waits-too-long", "late-vote-counts", "undecided-says-abort", "majority-commits",
                   "asks-once" }
local broken = lockstep.broken

local NOT_STORED = { READY = "vote-not-stored", COMMITTED = "commit-not-stored", ABORTED = "abort-not-stored" }

function remember(self)
    if not (NOT_STORED[self.phase] and broken(NOT_STORED[self.phase])) then lockstep.store(self.phase) end
end

local function decide(self, commit)
    if broken "told-before-stored" then lockstep.send(lockstep.OTHERS, "DECISION", { commit = commit }) end
    move(self, commit and "COMMITTED" or "ABORTED")
    lockstep.send(lockstep.OTHERS, "DECISION", { commit = commit })
end

function protocol.on_start(self)
    self.phase = lockstep.load() or "INIT"
    if self.phase == "WAITING" and not broken "restarted-waits" then decide(self, false) end
    if self.phase == "READY" and not broken "restarted-is-silent" then lockstep.set_timer("timeout", 1) end
end

local function count_vote(self, from)
    if not self.voted[from] or broken "vote-counts-twice" then self.votes = self.votes + 1 end
    self.voted[from] = true
    if self.votes == (broken "majority-commits" and lockstep.nodes() // 2 + 1 or lockstep.nodes()) then
        decide(self, true)
    end
end

function begin(self)
    move(self, "WAITING")
    lockstep.send(lockstep.OTHERS, "PREPARE")
    if not broken "waits-for-ever" then lockstep.set_timer("timeout", broken "waits-too-long" and 1400 or 500) end
    count_vote(self, COORDINATOR)
end

local function on_prepare(self)
    if self.phase == "INIT" or (self.phase == "ABORTED" and broken "always-votes-yes") then
        move(self, "READY")
        lockstep.set_timer("timeout", 500)
    end
    lockstep.send(COORDINATOR, "VOTE", { yes = self.phase ~= "ABORTED" })
end

function protocol.on_message(self, from, message)
    if message.type == "PREPARE" then
        on_prepare(self)
    elseif message.type == "VOTE" and (self.phase == "WAITING" or broken "late-vote-counts") and message.yes then
        count_vote(self, from)
    elseif message.type == "VOTE" and self.phase == "WAITING" then
        decide(self, false)
    elseif message.type == "DECISION" and not is_decided(self) then
        move(self, message.commit and "COMMITTED" or "ABORTED")
    elseif message.type == "ASK" and (is_decided(self) or broken "undecided-says-abort") then
        lockstep.send(from, "DECISION", { commit = self.phase == "COMMITTED" })
    end
end

function protocol.on_timer(self, timer)
    if self.phase == "WAITING" then
        decide(self, false)
    elseif self.phase == "READY" and broken "ready-gives-up" then
        move(self, "ABORTED")
    elseif self.phase == "READY" and not broken "never-asks" then
        lockstep.send(COORDINATOR, "ASK")
        if not broken "asks-once" then lockstep.set_timer("timeout", 500) end
    end
end

return protocol
