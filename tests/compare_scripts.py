"""The scripts of compare_sequences.py that make several calls.

All are the same Lua program, which finds its calls in its arguments and returns their replies. It is sent with EVAL or
EVALSHA, or is a function. It declares some of the keys that it uses, or all, or none.
"""
import collections
import hashlib
import re

from compare_grammar import KINDS, WORDS, draw

# Each call is a way, a count and so many words. `each` and `walk` use keys that the script has found by itself.
PROGRAM = b"""local ways, replies, at = {call = redis.call, pcall = redis.pcall}, {}, 1
function ways.caught(...) return (select(2, pcall(redis.call, ...))) end
function ways.raise(text) error(text) end
local function with_each(keys, name, ...)
    table.sort(keys)
    for i, key in ipairs(keys) do keys[i] = {key, redis.pcall(name, key, ...)} end
    return keys
end
function ways.each(pattern, ...) return with_each(redis.call('KEYS', pattern), ...) end
function ways.walk(pattern, ...)
    local keys, cursor = {}, '0'
    repeat
        local found = redis.call('SCAN', cursor, 'MATCH', pattern, 'COUNT', 3)
        for _, key in ipairs(found[2]) do keys[#keys + 1] = key end
        cursor = found[1]
    until cursor == '0'
    return with_each(keys, ...)
end
while at <= #ARGV do
    local last = at + 1 + ARGV[at + 1]
    replies[#replies + 1] = ways[ARGV[at]](unpack(ARGV, at + 2, last))
    at = last + 1
end
return replies"""
LIBRARY = b"""#!lua name=compare
local function run(KEYS, ARGV) %s end
redis.register_function('run', run)
redis.register_function{function_name = 'look', callback = run, flags = {'no-writes'}}""" % PROGRAM
LOADS = [[b"SCRIPT", b"LOAD", PROGRAM], [b"FUNCTION", b"LOAD", b"REPLACE", LIBRARY]]
SHA = hashlib.sha1(PROGRAM).hexdigest().encode()
HEADS = 3 * [(b"EVAL", PROGRAM), (b"EVALSHA", SHA), (b"FCALL", b"run")] + [(b"EVALSHA_RO", SHA), (b"FCALL_RO", b"look")]
WITH_EACH = ["TYPE", "TYPE", "DEL", "PERSIST", "APPEND a", "RENAME string1", "LMOVE list1 LEFT RIGHT"]

Script = collections.namedtuple("Script", "head keys calls")  # a call is a way and its words


def draw_calls(rng, families):
    drawn = rng.random()
    if drawn < 0.03:
        return [(b"raise", [b"halfway"])]
    if drawn < 0.08:
        pattern = rng.choice([*WORDS["glob"], *(kind + "*" for kind in KINDS)])
        return [(rng.choice([b"each", b"walk"]), f"{pattern} {rng.choice(WITH_EACH)}".encode().split())]
    return [(rng.choice([b"call", b"pcall", b"pcall", b"caught"]), words)
            for words in draw(rng, families) if len(words) > 1 or words[0] not in (b"MULTI", b"EXEC")]


def draw_script(rng, families):
    calls = [call for _ in range(rng.randint(1, 6)) for call in draw_calls(rng, families)]
    keys = sorted({word for _, words in calls for word in words if re.fullmatch(rb"[a-z]{3,}\d", word)})
    return Script(rng.choice(HEADS), rng.sample(keys, min(len(keys), rng.choice([0, 1, 1, 2, 100]))), calls)


class ScriptWords(list):
    """A script as it is sent. `called` has the words of each call, by which its reply is judged."""

    def __init__(self, script, sent_for):
        calls = [(way, each) for way, words in script.calls for each in sent_for(words)]
        super().__init__([*script.head, b"%d" % len(script.keys), *script.keys])
        for way, words in calls:
            self += [way, b"%d" % len(words), *words]
        self.called = [words for _, words in calls]
