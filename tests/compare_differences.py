"""Everything that compare_sequences.py lets differ.

A rule names its commands and the servers and versions for which it holds, and says why. It turns an answer into
a normal form, and is applied to the answers of both servers. Where the states would part, a detour says what both are
sent in place of a command. lockstep follows Redis 7.2, and Valkey where its suite asks for more.
"""
import collections
import itertools
import re
import time

from compare_grammar import FAR_S
from compare_streams import FAR_MS
from support.resp import Error, Map

RULES = collections.defaultdict(list)
DETOURS = collections.defaultdict(list)
NESTED_MULTI = [b"multi"]  # its case tells it from one that begins a transaction
SCORED = """ZADD ZINCRBY ZSCORE ZMSCORE ZRANGE ZREVRANGE ZRANGEBYSCORE ZREVRANGEBYSCORE ZUNION ZINTER ZDIFF ZPOPMIN
    ZPOPMAX ZMPOP BZPOPMIN BZPOPMAX BZMPOP ZRANDMEMBER ZSCAN"""


Server = collections.namedtuple("Server", "name version")  # "redis", "valkey" or "lockstep"; a tuple of numbers


def concerns(only=None, since=(0,), before=(1000,)):
    return lambda server: only in (None, server.name) and since <= server.version < before


def rule(names, of=list, **servers):
    """`of`: the type of the answers that it concerns. `servers`: as for `concerns`."""
    def enter(function):
        for name in names.encode().split():
            RULES[name].append((function, of, concerns(**servers)))
        return function
    return enter


def normal(server, words, answer):
    """Every script calls the command that its arguments are."""
    for function, of, holds in RULES[words[0]]:
        if isinstance(answer, of) and holds(server):
            answer = function(words, answer)
    return normal(server, words[3:], answer) if words[0] == b"EVAL" else answer


def detour(names, **servers):
    def enter(function):
        for name in names.encode().split():
            DETOURS[name].append((function, concerns(**servers)))
        return function
    return enter


def sent_for(server, words):
    if words[0] == b"EVAL":
        return [words[:3] + called for called in sent_for(server, words[3:])]
    for function, holds in DETOURS[words[0]]:
        if holds(server) and function(words) != [words]:
            return function(words)
    return [words]


def each_leaf(answer, function):
    return type(answer)(each_leaf(part, function) for part in answer) if isinstance(answer, list) else function(answer)


def in_order(answer, width=1):
    return type(answer)(sorted((answer[at:at + width] for at in range(0, len(answer), width)), key=repr))


def without(answer, names):
    """Takes these fields out of maps at any depth, also out of RESP2's flat ones."""
    if not isinstance(answer, list):
        return answer
    return type(answer)(without(part, names) for at, part in enumerate(answer) if answer[at - at % 2] not in names)


# --- between Redis 7.0 and 7.2 ---

@rule("ZSCAN", since=(7, 2))
@rule(SCORED, of=object, before=(7, 2))
def seventeen_digits(words, answer):
    """7.0 prints scores with 17 digits, later versions only in ZSCAN; and it keeps -0 in more places."""
    def reprint(leaf):
        try:
            return type(leaf)(b"%r" % (float(leaf) + 0)) if isinstance(leaf, bytes) else leaf
        except ValueError:
            return leaf
    return each_leaf(answer, reprint)


@rule("EVAL", before=(7, 2))
def coordinates_through_a_script(words, answer):
    """They are printed again, as scores."""
    return seventeen_digits(words, answer) if words[3].startswith(b"GEO") else answer


@detour("ZRANK ZREVRANK", before=(7, 2))
def no_withscore(words):
    """7.0 has another arity."""
    return [words[:3]]


@rule("XREAD XREADGROUP", of=Error, before=(7, 2))
def unbalanced_streams(words, answer):
    """7.2 names the command and its special ID."""
    return re.sub("Unbalanced .*", "Unbalanced", answer)


@detour("XREADGROUP XCLAIM XAUTOCLAIM", before=(7, 2))
def consumers_without_entries(words):
    """7.0 creates a consumer only when it gets an entry."""
    keys = words[words.index(b"STREAMS") + 1:][:2] if b"STREAMS" in words else words[1:2]
    return [[b"XGROUP", b"CREATECONSUMER", key, *words[2:4]] for key in keys] + [words]


@detour("XSETID", before=(7, 2))
def behind_a_deleted_entry(words):
    """7.0 lets the last ID go back there. The grammar has none above this one."""
    return [words] if words[2:3] == [b"3-1"] else []


@rule("BLPOP BRPOP BRPOPLPUSH BLMOVE BLMPOP BZPOPMIN BZPOPMAX BZMPOP", of=Error, before=(7, 2))
def huge_timeout(words, answer):
    """In 7.0 it overflows."""
    return answer.replace("timeout is out of range", "timeout is negative")


# --- between Redis and Valkey ---

@rule("EVAL", of=Error, only="redis")
def name_of_the_server(words, answer):
    """Valkey's errors do without."""
    return Error(answer.replace("Redis command", "command"))


@rule("EVAL", of=Error, only="valkey")
def unknown_subcommand_in_a_script(words, answer):
    """Valkey names it. Redis reports it like an unknown command."""
    return Error(re.sub(r"unknown subcommand '.*'\. Try \w+ HELP\.", "Unknown command called from script", answer))


@detour("BITCOUNT BITPOS", only="redis")
def bad_ranges_of_bits(words):
    """Redis 7 does not read the range if the key is absent, and its BITCOUNT wants an end."""
    form = rb"BITCOUNT,\w*((,-?\d{1,9}){2}(,BYTE|,BIT)?)?|BITPOS,\w*,\w*(,-?\d{1,9}(,-?\d{1,9}(,BYTE|,BIT)?)?)?"
    return [words] if re.fullmatch(form, b",".join(words)) else []


@rule("GEOSEARCH GEORADIUSBYMEMBER GEORADIUSBYMEMBER_RO", of=Error, only="valkey")
def absent_member(words, answer):
    """Valkey names it."""
    return re.sub("member .* does not exist", "could not decode requested zset member", answer)


@detour("ZRANGE ZRANGESTORE ZRANGEBYSCORE ZREVRANGEBYSCORE ZRANGEBYLEX ZREVRANGEBYLEX", only="valkey")
def negative_offset(words):
    """Valkey counts it from the end, in a skiplist alone."""
    return [] if b" LIMIT -" in b" ".join(words) else [words]


@rule("PSUBSCRIBE", only="valkey")
def deadline_in_the_past(words, answer):
    """Valkey calls the event "expired"."""
    return [[channel.replace(b":expired", b":del"), key] for channel, key in answer]


@detour("SCAN", only="valkey")
def unknown_type(words):
    """Valkey refuses it."""
    return [] if words[-2:] == [b"TYPE", b"x"] else [words]


@detour("SORT SORT_RO", since=(8,))
def empty_number(words):
    """It is 0 for Redis 7, an error for Valkey and Redis 8."""
    return [words] if b"ALPHA" in words or b"nosort" in words else []


@rule("XINFO", only="valkey")
@rule("XINFO", only="redis", before=(8, 8))
def streams_of_redis_8(words, answer):
    """The others count otherwise around deleted and trimmed entries, and lack some fields."""
    return without(answer, b"""entries-read lag nacked-count idmp-duration idmp-maxsize pids-tracked iids-tracked
        iids-added iids-duplicates""".split())


@rule("XINFO", only="redis", since=(8, 8))
def unused_idempotence(words, answer):
    """lockstep leaves these fields out while they have their first values."""
    first = {b"idmp-duration": 100, b"idmp-maxsize": 100, b"pids-tracked": 0, b"iids-tracked": 0, b"iids-added": 0,
             b"iids-duplicates": 0}
    pairs = list(zip(answer[::2], answer[1::2]))
    return without(answer, list(first)) if all(pair in pairs for pair in first.items()) else answer


@rule("XREAD", of=Error, only="redis", since=(8,))
def special_ids_of_xread(words, answer):
    """Redis 8 also names "+"."""
    return answer.replace("an ID, '+', or '$'", "an ID or '$'")


@rule("XREAD XREADGROUP", only="redis", since=(8, 10))
def stream_whose_name_reaches_maxsize(words, answer):
    """Redis lists it without entries."""
    if b"MAXSIZE" not in words:
        return answer
    pairs = zip(answer[::2], answer[1::2]) if isinstance(answer, Map) else answer
    return [list(pair) for pair in pairs if pair[1]]


@detour("GETEX", only="valkey")
def bad_expiry_without_a_string(words):
    """Valkey reads the expiry first."""
    return [[b"SET", *words[1:2], b"a", b"KEEPTTL"], words]


@detour("multi", only="redis")
def nested_multi(words):
    """Redis goes on with the transaction. lockstep aborts it, as Valkey does."""
    return []


@rule("MSETEX", of=Error, only="valkey")
def bad_count_of_pairs(words, answer):
    """Valkey has other texts."""
    return answer.replace(" or out of range", "").replace("wrong number of key-value pairs", "syntax error")


@rule("GEOSEARCH GEOSEARCHSTORE", of=Error, only="valkey")
def shapes_of_a_search(words, answer):
    """Valkey lists the polygon among them."""
    return answer.replace(", BYBOX and BYPOLYGON", " and BYBOX")


# --- between Redis 7 and 8 ---

@rule("GEOPOS GEOSEARCH GEORADIUS GEORADIUS_RO GEORADIUSBYMEMBER GEORADIUSBYMEMBER_RO", only="redis", since=(8,))
def shortest_coordinates(words, answer):
    """Redis 8 prints the fewest digits that give the same number, where Redis 7 and Valkey print 17 decimals."""
    def as_number(leaf):
        return round(float(leaf), 13) if isinstance(leaf, bytes) and re.fullmatch(rb"-?\d+\.\d{5,}", leaf) else leaf
    return each_leaf(answer, as_number)


@rule("PSUBSCRIBE", only="redis", since=(8, 4))
def events_of_msetex(words, answer):
    """Redis sends "expire" before "set" there. Valkey has the order of SET."""
    def run_of(event):
        return event[1] if event[0].endswith((b":set", b":expire")) else object()
    return [event for _, run in itertools.groupby(answer, run_of) for event in sorted(run)]


@detour("SET", only="redis", since=(8, 4))
def bad_digest_with_get(words):
    """Redis sends two replies: the value and an error."""
    digests = [digest for option, digest in zip(words, words[1:]) if option in (b"IFDEQ", b"IFDNE")]
    return [] if b"GET" in words and any(len(digest) != 16 for digest in digests) else [words]


# --- where lockstep differs on purpose ---

@detour("SELECT")
def refused_select(words):
    """After one, lockstep refuses all commands until another succeeds."""
    return [words] if len(words) == 2 and words[1] in (b"0", b"1", b"2") else []


@detour("PFCOUNT")
def cached_count(words):
    """Redis writes the count of a single key into its string; here PFCOUNT is a read."""
    return [[b"COPY", words[1], b"copy"], [b"PFCOUNT", b"copy"], [b"DEL", b"copy"]] if len(words) == 2 else [words]


@detour("BITFIELD")
def growth_without_a_write(words):
    """If all writes FAIL, Redis lengthens the string and tells nobody."""
    return [[b"SETBIT", words[1], b"255", b"1"], words] if b"FAIL" in words else [words]


@detour("SORT SORT_RO")
def alphabet_with_zero_bytes(words):
    """Unless it stores, Redis compares only up to the first. The grammar has them in lists."""
    if b"ALPHA" not in words or not words[1].startswith(b"list"):
        return [words]
    return [[b"SORT", words[1], b"STORE", b"copy", *words[2:]], [b"LRANGE", b"copy", b"0", b"-1"], [b"DEL", b"copy"]]


@detour("WATCH")
def watched_consumer_groups(words):
    """Here a change of a stream's groups or iids is one of its key."""
    return [] if words[1].startswith((b"stream", b"feed")) else [words]


# --- between any two servers ---

@rule("KEYS HKEYS HVALS HGETALL SMEMBERS SINTER SUNION SDIFF SPOP")
def order_of_a_table(words, answer):
    """It follows a keyed hash."""
    return in_order(answer, 2 if words[0] == b"HGETALL" else 1)


@rule("SCAN HSCAN SSCAN ZSCAN")
def order_of_a_scan(words, answer):
    """The same."""
    paired = words[0] in (b"HSCAN", b"ZSCAN") and b"NOVALUES" not in words
    return [answer[0], in_order(answer[1], 2 if paired else 1)]


@rule("EVAL")
def order_of_a_lua_table(words, answer):
    """The maps of XINFO and LCS lose theirs in a script that speaks RESP3."""
    if words[3] == b"LCS" and isinstance(answer, list):
        return in_order(answer, 2)
    if words[3] != b"XINFO" or not isinstance(answer, list):
        return answer
    parts = [order_of_a_lua_table(words, part) for part in answer]
    return type(answer)(sum(in_order(parts, 2), []) if b"name" in parts or b"length" in parts else parts)


@rule("EVAL")
def order_of_streams_in_a_lua_table(words, answer):
    """The same holds for the map of streams that were read."""
    is_map = words[3].startswith(b"XREAD") and answer and isinstance(answer[0], bytes)
    return type(answer)(sum(in_order(answer, 2), [])) if is_map else answer


@rule("GEOSEARCH GEORADIUS GEORADIUS_RO GEORADIUSBYMEMBER GEORADIUSBYMEMBER_RO")
def order_of_places(words, answer):
    """Unless one is asked for, it follows the cells that were searched."""
    return answer if b"ASC" in words or b"DESC" in words else in_order(answer)


@rule("HRANDFIELD SRANDMEMBER ZRANDMEMBER", of=(list, bytes))
def chance(words, answer):
    """Unless all members are drawn, only the shape is certain."""
    return in_order(answer) if words[2:3] == [b"1000"] else each_leaf(answer, type)


@rule("TTL PTTL EXPIRETIME PEXPIRETIME HTTL HPTTL HEXPIRETIME HPEXPIRETIME", of=(list, int))
def clock(words, answer):
    """What went through a server's clock is compared in units of about a day, of which the grammar's are multiples."""
    left, now = words[0].endswith(b"TTL"), time.time()

    def coarse(number):
        at = number / (1000 if words[0].startswith((b"P", b"HP")) else 1) + (now if left else 0)
        if number < 0 or (at >= FAR_S and not left):
            return number
        return ("at", round(at, -5)) if round(at, -5) >= FAR_S else ("in", round(at - now, -5))
    return each_leaf(answer, coarse)


def coarse_idle(ms):
    """It is -1 for a released entry, a moment, or the decades since 1970."""
    return round(ms, -11) if ms >= 0 else ms


@rule("XPENDING")
def idle_time(words, answer):
    """It is the third of an entry."""
    return [[*entry[:2], coarse_idle(entry[2]), *entry[3:]] for entry in answer] if len(words) > 3 else answer


@rule("XREADGROUP")
def idle_time_of_a_claim(words, answer):
    """The same."""
    if len(answer) == 4 and isinstance(answer[2], int):
        return [*answer[:2], coarse_idle(answer[2]), answer[3]]
    return type(answer)(idle_time_of_a_claim(words, part) if isinstance(part, list) else part for part in answer)


@detour("XADD")
def id_from_the_clock(words):
    """A stream whose last ID is in the future only counts on."""
    return [[b"XADD", words[1], f"{FAR_MS}-1".encode(), b"a", b"b"], words] if b"*" in words else [words]


@rule("XINFO")
def times_and_layout_of_a_stream(words, answer):
    """Times are the clock's (in a pending entry the last but one), and lockstep has no radix tree."""
    def timeless(part):
        if not isinstance(part, list):
            return part
        return type(part)([entry[:-2] + entry[-1:] for entry in inner]
                          if part[at - 1] == b"pending" and isinstance(inner, list) else timeless(inner)
                          for at, inner in enumerate(part))
    names = [b"idle", b"inactive", b"seen-time", b"active-time", b"radix-tree-keys", b"radix-tree-nodes"]
    return timeless(without(answer, names))
