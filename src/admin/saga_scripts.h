/* The Lua scripts of saga_store.c, whose header describes the keys. KEYS[1] is the set of stuck sagas. It selects the
 * shard, and the other keys share its hash tag. `inspect` returns a saga, or nil if there is none, or nil and a
 * sentence if its hash is damaged. */
#ifndef LOCKSTEP_SAGA_SAGA_SCRIPTS_H
#define LOCKSTEP_SAGA_SAGA_SCRIPTS_H

/* Some scripts are longer than the 4,095 bytes that ISO C promises for a string. gcc and clang have no such limit. */
#pragma GCC diagnostic ignored "-Woverlength-strings"

/* clang-format off */
#define LUA_READING                                                                                                    \
    "local call, stuck = redis.call, KEYS[1]\n"                                                                        \
    "local base, clock = stuck:sub(1, -6), call('TIME')\n"                                                             \
    "local now = clock[1] * 1000 + math.floor(clock[2] / 1000)\n"                                                      \
    "local fields = {'format', 'version', 'nonce', 'keep', 'state', 'stuck', 'fence', 'writes', 'worker',\n"           \
    "  'ticket', 'order', 'entries', 'doing', 'failures', 'reason'}\n"                                                 \
    "local shapes = {format = '^%d+$', version = '^%d+$', keep = '^%d+$', stuck = '^[01]$', fence = '^%d+$',\n"        \
    "  writes = '^%d+$', entries = '^%d+$', failures = '^%d+$', nonce = '^' .. ('%x'):rep(32) .. '$'}\n"               \
    "local states = {running = 1, compensating = 1, done = 1, compensated = 1, abandoned = 1}\n"                       \
    "local function damage(s, what)\n"                                                                                 \
    "  return nil, s.key .. what .. '; repair it and retry, or delete it with `lockstep saga abandon ' ..\n"           \
    "    base:sub(7, -3) .. ' ' .. s.id .. '`'\n"                                                                      \
    "end\n"                                                                                                            \
    "local function inspect(id)\n"                                                                                     \
    "  local s = {id = id, key = base .. 'id:' .. id}\n"                                                               \
    "  local values = redis.pcall('HMGET', s.key, unpack(fields))\n"                                                   \
    "  if values.err and values.err:find('^WRONGTYPE') then return damage(s, ' is no hash') end\n"                     \
    "  if values.err then error(values) end\n"                                                                         \
    "  if not values[1] and not values[2] then return nil end\n"                                                       \
    "  if values[1] and values[1] ~= '1' and values[1]:find(shapes.format) then\n"                                     \
    "    error({err = 'SAGAFORMAT ' .. s.key .. ' has format ' .. values[1] .. '; upgrade this program'})\n"           \
    "  end\n"                                                                                                          \
    "  for i, field in ipairs(fields) do\n"                                                                            \
    "    s[field] = values[i]\n"                                                                                       \
    "    if not values[i] then return damage(s, ' lacks ' .. field) end\n"                                             \
    "    if shapes[field] and not values[i]:find(shapes[field]) then return damage(s, ' has a bad ' .. field) end\n"   \
    "  end\n"                                                                                                          \
    "  if not states[s.state] then return damage(s, ' has a bad state') end\n"                                         \
    "  if call('HEXISTS', s.key, 'input') == 0 then return damage(s, ' lacks input') end\n"                            \
    "  return s\n"                                                                                                     \
    "end\n"                                                                                                            \
    "local function load(id)\n"                                                                                        \
    "  local s, fault = inspect(id)\n"                                                                                 \
    "  return fault and error({err = 'ERR ' .. fault}) or s\n"                                                         \
    "end\n"                                                                                                            \
    "local function whole(s) return {s.id, call('HGETALL', s.key)} end\n"

#define LUA_EARLIEST                                                                                                   \
    "local function earliest(low, high)\n"                                                                             \
    "  local id, at, set\n"                                                                                            \
    "  for _, version in ipairs(call('SMEMBERS', base .. 'versions')) do\n"                                            \
    "    if tonumber(version) >= tonumber(low) and tonumber(version) <= tonumber(high) then\n"                         \
    "      local first = call('ZRANGE', base .. 'due:' .. version, 0, 0, 'WITHSCORES')\n"                              \
    "      if first[1] and (not at or tonumber(first[2]) < at) then\n"                                                 \
    "        id, at, set = first[1], tonumber(first[2]), version\n"                                                    \
    "      end\n"                                                                                                      \
    "    end\n"                                                                                                        \
    "  end\n"                                                                                                          \
    "  return id, at, set\n"                                                                                           \
    "end\n"

#define LUA_WRITING                                                                                                    \
    LUA_READING                                                                                                        \
    "local function save(s, ...)\n"                                                                                    \
    "  local words = {}\n"                                                                                             \
    "  for i, field in ipairs({...}) do words[2 * i - 1], words[2 * i] = field, s[field] end\n"                        \
    "  call('HSET', s.key, unpack(words))\n"                                                                           \
    "end\n"                                                                                                            \
    "local function append(s, entry)\n"                                                                                \
    "  s.entries, s.failures = s.entries + 1, 0\n"                                                                     \
    "  call('HSET', s.key, s.entries, entry)\n"                                                                        \
    "end\n"                                                                                                            \
    "local function schedule(s, at) call('ZADD', base .. 'due:' .. s.version, at, s.id) end\n"                         \
    "local function offer(s, at)\n"                                                                                    \
    "  local bell = base .. 'bell'\n"                                                                                  \
    "  schedule(s, at)\n"                                                                                              \
    "  call('SADD', base .. 'versions', s.version)\n"                                                                  \
    "  if call('LLEN', bell) < 8 then call('LPUSH', bell, '') end\n"                                                   \
    "end\n"                                                                                                            \
    "local function unschedule(s)\n"                                                                                   \
    "  local due = base .. 'due:' .. s.version\n"                                                                      \
    "  call('ZREM', due, s.id)\n"                                                                                      \
    "  if call('EXISTS', due) == 0 then call('SREM', base .. 'versions', s.version) end\n"                             \
    "end\n"                                                                                                            \
    "local function release(s)\n"                                                                                      \
    "  call('DEL', base .. 'ticket:' .. s.ticket)\n"                                                                   \
    "  s.worker, s.ticket = '', ''\n"                                                                                  \
    "end\n"

/* An error does not undo a script's earlier writes, so a command that is denied halfway would leave a saga that no
 * worker takes and no list shows. A worker's writes are covered by the check of its take. */
#define LUA_PERMITTED                                                                                                  \
    LUA_WRITING                                                                                                        \
    "for name in ('HSET ZADD ZREM ZSCORE SADD SREM LLEN LPUSH SET DEL EXISTS PEXPIRE'):gmatch('%u+') do\n"             \
    "  if not redis.acl_check_cmd(name, stuck) then return {err = 'NOPERM the user may not run ' .. name} end\n"       \
    "end\n"

/* id, input, version, keep, nonce. An earlier saga with that id may have been deleted while it was stuck. */
#define LUA_START                                                                                                      \
    LUA_PERMITTED                                                                                                      \
    "local s = load(ARGV[1])\n"                                                                                        \
    "if s then return call('HGET', s.key, 'input') == ARGV[2] and 1 or 0 end\n"                                        \
    "call('HSET', base .. 'id:' .. ARGV[1], 'format', 1, 'input', ARGV[2], 'version', ARGV[3], 'keep', ARGV[4],\n"     \
    "  'nonce', ARGV[5], 'state', 'running', 'stuck', 0, 'fence', 0, 'writes', 0, 'worker', '', 'ticket', '',\n"       \
    "  'order', '', 'entries', 0, 'doing', '', 'failures', 0, 'reason', '')\n"                                         \
    "call('ZREM', stuck, ARGV[1])\n"                                                                                   \
    "offer({id = ARGV[1], version = ARGV[3]}, now)\n"                                                                  \
    "return 1\n"

/* id */
#define LUA_READ                                                                                                       \
    LUA_READING                                                                                                        \
    "local s = load(ARGV[1])\n"                                                                                        \
    "return s and whole(s) or 0\n"

/* lowest version, highest version */
#define LUA_PEEK                                                                                                       \
    LUA_READING                                                                                                        \
    LUA_EARLIEST                                                                                                       \
    "local id, at = earliest(ARGV[1], ARGV[2])\n"                                                                      \
    "return id and math.max(at - now, 0) or -1\n"

/* lowest version, highest version, lease, worker, ticket. A saga that cannot be run leaves the schedule, so that it
 * holds up no other, and the reply is a sentence about it. */
#define LUA_TAKE                                                                                                       \
    LUA_PERMITTED                                                                                                      \
    LUA_EARLIEST                                                                                                       \
    "local ticket = base .. 'ticket:' .. ARGV[5]\n"                                                                    \
    "local again = call('GET', ticket)\n"                                                                              \
    "local s = again and inspect(again)\n"                                                                             \
    "if s and s.ticket == ARGV[5] then return whole(s) end\n"                                                          \
    "local id, at, version = earliest(ARGV[1], ARGV[2])\n"                                                             \
    "if not id or at > now then return 0 end\n"                                                                        \
    "local fault\n"                                                                                                    \
    "s, fault = inspect(id)\n"                                                                                         \
    "if not s or s.version ~= version then unschedule({id = id, version = version}) end\n"                             \
    "if fault then\n"                                                                                                  \
    "  call('ZADD', stuck, now, id)\n"                                                                                 \
    "  redis.pcall('HSET', base .. 'id:' .. id, 'stuck', 1)\n"                                                         \
    "  return 'the saga ' .. id .. ' is stuck, because ' .. fault\n"                                                   \
    "end\n"                                                                                                            \
    "if not s then\n"                                                                                                  \
    "  return 'the saga ' .. id .. ' of ' .. base:sub(7, -3) ..\n"                                                     \
    "    ' is lost, because its key was deleted or evicted before its end'\n"                                          \
    "end\n"                                                                                                            \
    "if s.version ~= version then\n"                                                                                   \
    "  local runs = s.stuck == '0' and (s.state == 'running' or s.state == 'compensating')\n"                          \
    "  if runs and not call('ZSCORE', base .. 'due:' .. s.version, id) then offer(s, at) end\n"                        \
    "  return 0\n"                                                                                                     \
    "end\n"                                                                                                            \
    "if s.worker ~= '' then\n"                                                                                         \
    "  s.failures, s.reason = s.failures + 1, 'the lease of the worker ' .. s.worker .. ' ran out'\n"                  \
    "end\n"                                                                                                            \
    "s.fence, s.writes, s.worker, s.ticket = s.fence + 1, 0, ARGV[4], ARGV[5]\n"                                       \
    "call('SET', ticket, id, 'PX', ARGV[3])\n"                                                                         \
    "save(s, 'fence', 'writes', 'worker', 'ticket', 'failures', 'reason')\n"                                           \
    "schedule(s, now + ARGV[3])\n"                                                                                     \
    "return whole(s)\n"

/* id, nonce, fence, number, next, ms, state, doing, reason, entries... */
#define LUA_WRITE                                                                                                      \
    LUA_WRITING                                                                                                        \
    "local s, next = load(ARGV[1]), ARGV[5]\n"                                                                         \
    "if not s or s.nonce ~= ARGV[2] or s.fence ~= ARGV[3] then return 0 end\n"                                         \
    "if tonumber(ARGV[4]) <= tonumber(s.writes) then return 1 end\n"                                                   \
    "if s.stuck == '1' then return 0 end\n"                                                                            \
    "for i = 10, #ARGV do append(s, ARGV[i]) end\n"                                                                    \
    "if #ARGV >= 10 or ARGV[9] ~= '' then s.reason = ARGV[9] end\n"                                                    \
    "s.writes, s.state, s.doing = ARGV[4], ARGV[7], ARGV[8]\n"                                                         \
    "if next ~= 'hold' then release(s) end\n"                                                                          \
    "if next == 'retry' then s.failures = s.failures + 1 end\n"                                                        \
    "if next == 'stuck' then\n"                                                                                        \
    "  s.stuck = 1\n"                                                                                                  \
    "  call('ZADD', stuck, now, s.id)\n"                                                                               \
    "end\n"                                                                                                            \
    "save(s, 'writes', 'state', 'doing', 'reason', 'entries', 'failures', 'worker', 'ticket', 'stuck')\n"              \
    "if next == 'hold' then schedule(s, now + ARGV[6])\n"                                                              \
    "elseif next == 'stuck' or next == 'end' then unschedule(s)\n"                                                     \
    "else offer(s, now + ARGV[6]) end\n"                                                                               \
    "if next == 'end' then call('PEXPIRE', s.key, s.keep) end\n"                                                       \
    "return 1\n"

/* id, order, text, nonce of the order. A cancelled saga is not due before its worker's lease ends, so that the
 * compensation does not overtake an action that keeps to its lease. A hash that was put back from a copy does not say
 * that it is stuck, so the set decides. */
#define LUA_ORDER                                                                                                      \
    LUA_PERMITTED                                                                                                      \
    "local order, at, s, fault = ARGV[2], now, inspect(ARGV[1])\n"                                                     \
    "if fault then\n"                                                                                                  \
    "  if order ~= 'abandon' then return {err = 'ERR ' .. fault} end\n"                                                \
    "  for _, version in ipairs(call('SMEMBERS', base .. 'versions')) do\n"                                            \
    "    unschedule({id = ARGV[1], version = version})\n"                                                              \
    "  end\n"                                                                                                          \
    "  call('ZREM', stuck, ARGV[1])\n"                                                                                 \
    "  return call('DEL', base .. 'id:' .. ARGV[1])\n"                                                                 \
    "end\n"                                                                                                            \
    "if not s then return order == 'abandon' and call('ZREM', stuck, ARGV[1]) or 0 end\n"                              \
    "if s.order == ARGV[4] then return 1 end\n"                                                                        \
    "if call('ZSCORE', stuck, s.id) then s.stuck = '1' end\n"                                                          \
    "if order == 'cancel' and s.state:sub(1, 9) == 'compensat' then\n"                                                 \
    "  return s.stuck == '0' and 1 or 'it is being compensated already, and stuck; retry, skip or abandon it'\n"       \
    "end\n"                                                                                                            \
    "if s.state ~= 'running' and s.state ~= 'compensating' then return 'it has ended, and is ' .. s.state end\n"       \
    "if (order == 'retry' or order == 'skip') and s.stuck == '0' then return 'it is not stuck' end\n"                  \
    "if order == 'skip' then\n"                                                                                        \
    "  if s.doing == '' then return 'it is not in a step' end\n"                                                       \
    "  append(s, (s.state == 'running' and 'done ' or 'undone ') .. s.doing .. ' ' .. ARGV[3])\n"                      \
    "elseif order == 'cancel' then\n"                                                                                  \
    "  append(s, 'cancelled ' .. s.doing .. ' ' .. ARGV[3])\n"                                                         \
    "  s.state = 'compensating'\n"                                                                                     \
    "  if s.worker ~= '' then at = call('ZSCORE', base .. 'due:' .. s.version, s.id) or now end\n"                     \
    "end\n"                                                                                                            \
    "if order == 'abandon' then s.state, s.reason = 'abandoned', ARGV[3] else s.reason = '' end\n"                     \
    "if order == 'skip' or order == 'cancel' then s.doing = '' end\n"                                                  \
    "s.fence, s.stuck, s.failures, s.order = s.fence + 1, 0, 0, ARGV[4]\n"                                             \
    "release(s)\n"                                                                                                     \
    "save(s, unpack(fields))\n"                                                                                        \
    "call('ZREM', stuck, s.id)\n"                                                                                      \
    "if order ~= 'abandon' then offer(s, at) return 1 end\n"                                                           \
    "unschedule(s)\n"                                                                                                  \
    "call('PEXPIRE', s.key, s.keep)\n"                                                                                 \
    "return 1\n"

/* overdue, all, limit */
#define LUA_LIST                                                                                                       \
    LUA_READING                                                                                                        \
    "local unfinished, matching, rows = 0, 0, {}\n"                                                                    \
    "local function add(set, to)\n"                                                                                    \
    "  unfinished, matching = unfinished + call('ZCARD', set), matching + call('ZCOUNT', set, '-inf', to)\n"           \
    "  if ARGV[2] == '1' then to = '+inf' end\n"                                                                       \
    "  local found = call('ZRANGEBYSCORE', set, '-inf', to, 'WITHSCORES', 'LIMIT', 0, ARGV[3] - #rows)\n"              \
    "  for i = 1, #found, 2 do\n"                                                                                      \
    "    local s, fault = inspect(found[i])\n"                                                                         \
    "    s = s or {version = '0', state = 'running', stuck = '1', doing = '', failures = '0',\n"                       \
    "      reason = fault or 'its journal was deleted or evicted', worker = ''}\n"                                     \
    "    rows[#rows + 1] = {found[i], s.version, s.state, s.stuck, s.doing, s.failures, s.reason, s.worker,\n"         \
    "      now - found[i + 1]}\n"                                                                                      \
    "  end\n"                                                                                                          \
    "end\n"                                                                                                            \
    "add(stuck, '+inf')\n"                                                                                             \
    "for _, version in ipairs(call('SMEMBERS', base .. 'versions')) do\n"                                              \
    "  add(base .. 'due:' .. version, now - ARGV[1])\n"                                                                \
    "end\n"                                                                                                            \
    "return {unfinished, matching, rows}\n"
/* clang-format on */

#endif
