"""The commands that compare_sequences.py draws.

A line is a command, after its weight if that is not 1. [ ] is optional, { } comes one to four times, ( | ) is a choice.
A word in lower case is drawn from WORDS, or is a key of that kind. No command's effect depends on the clock or on a
server's own chance: deadlines are long past or weeks away, only absolute ones have conditions, SPOP takes all or
nothing, and streams are told their times.
"""
import functools
import re

import compare_streams

FAR_S = 8000000000  # absolute deadlines lie from here on
KINDS = ["string", "list", "hash", "set", "zset", "stream", "bits"]
LARGEST, SMALLEST = str(2**63 - 1), str(-2**63)
JUNK = ["x", "", "-1", "99999999999999999999"]

WORDS = {name: words.split(" ") for name, words in {
    "value": f"a b c a b 0 1 2 -7 300 007  \0\xff\r\n mediumsized {'long' * 20} {'huge' * 450}",
    "name": f"a b c d e a b c 1 2 3  ab mediumsized {'long' * 20}",
    "integer": f"0 1 2 3 1 2 3 -1 128 -129 70000 5000000000 {LARGEST} {SMALLEST}",
    "fraction": "1 0.5 -2.25 1e3 0 inf 0.1 -1.1 1e-7 9007199254740993",
    "index": "0 0 1 2 3 5 -1 -1 -2 -4 100 -100",
    "count": "0 1 1 2 2 3 5 1000",
    "draws": "0 1 2 -1 -5 1000",
    "db": "0 0 1 2",
    "glob": "* a* ? [a-c1] *[^1] *s*",
    "seconds": "2000000 3000000 0",
    "ms": "2000000000 3000000000 0",
    "at": f"{FAR_S} {FAR_S + 1} {FAR_S + 2}",
    "at_ms": f"{FAR_S}000 {FAR_S}499 {FAR_S + 1}500",
    "score": "0 1 1 2 3 -1 1.5 0.1 -2.75 1e20 1e-7 123456789012 inf -inf",
    "exact": "0 1 2 -1 0.5 inf",
    "bound": "-inf +inf -inf +inf 0 1 (1 2 (3 1.5 (-inf -1",
    "lex": "- + - + [a (a [c (d [ab [ (1",
    "longitude": "13.361389 15.087269 13.4 14 -0.1 179.9 -179.9",
    "latitude": "38.115556 37.502669 38.1 37 51.5 -70 0.3",
    # Vertices. Valkey misses points in a polygon that spans much of the globe.
    "east": "-2 5 13.38 14.5 16 20",
    "north": "30 37.2 38.11 39 45 53",
    "distance": "1 50 200 3000 100000",
    "unit": "m km km mi ft",
    "id": "0 1 1-1 1-2 1-3 2-0 2-1 2-2 3 3-1",
    "new_id": "1-* 1-* 1-* 1-2 2-* 2-* 2-* 2-* 2-* 2-* 2-2 0-0",
    "start": "- - - 1 1-2 (1-1 2-1 +",
    "end": "+ + + 1 2-1 (2-1 3 -",
    "group": "g g g h",
    "consumer": "ann bob",
    "offset": "0 1 7 8 13 63 64 100 1000",
    "slot": "0 1 7 13 64 #0 #1 #3",
    "width": "u1 u4 u8 i8 i5 i16 u31 u63 i64",
    "amount": "0 1 -1 100 -129 255 70000 5000000000",
    # Keys that no other family writes: what Redis makes of a damaged HyperLogLog or of any score is not defined.
    "hll": "hll1 hll2 hll3",
    "geo": "geo1 geo1 geo2 geo3",
    "many": " ".join(map(str, range(3000))),
    "pattern": "string* string* hash*->a hash*-> none*",
    "constant": "nosort",
    "digest": "e6c632b61e964e1f 575A0B1C44D8843F 8c40219a46b9f81b",  # of a, b and c
    "small": "0 1 1 2 -1 -3 10",
    "type": "string list hash set zset stream",
    **compare_streams.WORDS,
}.items()}

FAMILIES = {
    "string": """
        4 SET string (value|integer) [NX|XX] [GET] [EX seconds|PX ms|EXAT at|PXAT at_ms|KEEPTTL]
        2 (GET|GETDEL|STRLEN|INCR|DECR) string
        2 (SETNX|GETSET|APPEND) string value
        (SETEX string seconds|PSETEX string ms) value
        GETEX string [EX seconds|PXAT at_ms|PERSIST]
        (INCRBY|DECRBY) string integer
        (MSET|MSETNX) {string value}
        MGET {key}
        GETRANGE string index index
        SETRANGE string offset value
        INCRBYFLOAT FLOAT fraction
        LCS string string [LEN] [IDX] [MINMATCHLEN count] [WITHMATCHLEN]""",
    "msetex": """
        (SET string value|RPUSH list value)
        3 MSETEX (1|2 key value|3 string value string value) string value [NX|XX] [EX seconds|PXAT at_ms|KEEPTTL]
        SET string value IFEQ value [EX seconds|KEEPTTL] [GET]""",
    "compare": """
        3 SET string name [EXAT at]
        3 SET string name ((IFEQ|IFNE) name|(IFDEQ|IFDNE) digest) [PXAT at_ms|KEEPTTL] [GET]
        3 DELEX string [(IFEQ|IFNE) name|(IFDEQ|IFDNE) digest|IFEQ name|IFDEQ digest]
        2 DIGEST string
        SET string value""",
    "increx": """
        SET string (integer|small) [EXAT at]
        5 INCREX string [BYINT (small|integer)] [LBOUND (small|integer)] [UBOUND (small|integer)] [SATURATE] \
            [EX seconds|PXAT at_ms|EXAT (at|1)|PERSIST] [ENX]
        3 INCREX FLOAT BYFLOAT fraction [LBOUND exact] [UBOUND exact] [SATURATE] [PX ms|PERSIST]""",
    "bitop": """
        2 (SETBIT bits offset 1|SET bits value)
        3 BITOP (DIFF|DIFF1|ANDOR|ONE) bits {bits}""",
    "tally": """
        2 (ZADD zset {score name}|SADD set {name})
        2 (ZUNION|ZINTER) 2 zset (zset|set) [WEIGHTS exact exact] [AGGREGATE MIN] AGGREGATE COUNT [WITHSCORES]
        (ZUNIONSTORE|ZINTERSTORE) zset 3 (zset|set) zset zset [WEIGHTS exact exact exact] AGGREGATE COUNT""",
    "polygon": """
        3 GEOADD geo {longitude latitude name}
        3 GEOSEARCH geo BYPOLYGON (3|4 east north) east north east north east north \
            [COUNT 1000 [ANY]] [WITHCOORD] [WITHDIST] [WITHHASH]
        GEOSEARCH geo BYPOLYGON 4 10 30 20 30 21 60 east north (ASC|DESC) [WITHDIST] [FROMMEMBER name]
        GEOSEARCHSTORE geo geo BYPOLYGON 3 east north east north east north""",
    "key": """
        (DEL|UNLINK|EXISTS|TOUCH) {key}
        2 (TYPE|TTL|PTTL|EXPIRETIME|PEXPIRETIME|PERSIST) key
        (RENAME|RENAMENX) key key
        (EXPIRE key seconds|PEXPIRE key ms) [NX|XX]
        2 (EXPIREAT key (at|at|1)|PEXPIREAT key at_ms) [NX|XX|GT|LT] [XX]
        COPY key key [REPLACE]
        KEYS glob
        SCAN 0 COUNT 1000 [MATCH glob] [TYPE type]""",
    "database": """
        SELECT db
        MOVE key db
        COPY key key DB db [REPLACE]
        (SWAPDB db db|DBSIZE|FLUSHDB)""",
    "list": """
        8 (LPUSH|RPUSH|RPUSH|LPUSHX|RPUSHX) list {value}
        (LPOP|RPOP) list [count]
        (LLEN list|LINDEX list index)
        2 (LRANGE|LTRIM) list index index
        2 (LSET|LREM) list index value
        LINSERT list (BEFORE|AFTER) value value
        LPOS list value [RANK index] [COUNT count] [MAXLEN count]
        (RPOPLPUSH list list|LMOVE list list (LEFT|RIGHT) (LEFT|RIGHT))
        LMPOP (1 list|2 list list) (LEFT|RIGHT) [COUNT count]
        MULTI ; ((BLPOP|BRPOP) {list}|BRPOPLPUSH list list|BLMOVE list list (LEFT|RIGHT) (LEFT|RIGHT)) 0 ; EXEC
        MULTI ; BLMPOP 0 2 list list (LEFT|RIGHT) [COUNT count] ; EXEC""",
    "hash": """
        5 (HSET|HMSET) hash {name value}
        HSETNX hash name value
        2 (HDEL|HMGET) hash {name}
        2 (HGET|HEXISTS|HSTRLEN) hash name
        2 (HLEN|HKEYS|HVALS|HGETALL) hash
        HINCRBY hash name integer
        HINCRBYFLOAT hash FLOAT fraction
        HRANDFIELD hash [draws [WITHVALUES]]
        HSCAN hash 0 COUNT 1000 [MATCH glob]""",
    "field": """
        2 HSET hash {name value}
        3 HSETEX hash [NX|XX] [FNX|FXX] [EX seconds|PXAT at_ms|EXAT at|KEEPTTL] FIELDS (1|2 name value) name value
        (HEXPIRE hash seconds|HPEXPIRE hash ms) [NX|XX] FIELDS 2 name name
        3 (HEXPIREAT hash (at|at|1)|HPEXPIREAT hash at_ms) [NX|XX|GT|LT] [XX] FIELDS 3 name name name
        3 (HTTL|HPTTL|HEXPIRETIME|HPEXPIRETIME|HPERSIST|HGETDEL) hash FIELDS 2 name name
        HGETEX hash [PX ms|EXAT at|PXAT 1|PERSIST] FIELDS 2 name name
        HSCAN hash 0 COUNT 1000 NOVALUES""",
    "set": """
        6 SADD set ({name}|{integer}|{integer})
        2 (SREM|SMISMEMBER) set {(name|integer)}
        2 (SISMEMBER|SMOVE set) set (name|integer)
        (SCARD|SMEMBERS) set
        3 (SINTER|SUNION|SDIFF|(SINTERSTORE|SUNIONSTORE|SDIFFSTORE) set) {set}
        SINTERCARD (1|2 set|3 set set) set [LIMIT count]
        (SRANDMEMBER set [draws]|SPOP set (0|1000))
        SSCAN set 0 COUNT 1000 [MATCH glob]""",
    "zset": """
        8 ZADD zset {score name}
        3 ZADD zset [NX|XX] [GT|LT] [CH] ({score name}|INCR score name)
        ZINCRBY zset score name
        (ZREM|ZMSCORE) zset {name}
        2 ((ZSCORE|ZRANK|ZREVRANK) zset name|ZCARD zset)
        (ZCOUNT|ZREMRANGEBYSCORE) zset bound bound
        (ZREMRANGEBYRANK|ZREVRANGE) zset index index [WITHSCORES]
        3 (ZRANGE|ZRANGESTORE zset) zset (index index|bound bound BYSCORE [LIMIT index index]) [REV] [WITHSCORES]
        (ZRANGEBYSCORE|ZREVRANGEBYSCORE) zset bound bound [WITHSCORES] [LIMIT index index]
        2 ZADD LEX {0 name}
        (ZLEXCOUNT|ZREMRANGEBYLEX) LEX lex lex
        2 ((ZRANGEBYLEX|ZREVRANGEBYLEX) LEX lex lex|ZRANGE LEX lex lex BYLEX [REV]) [LIMIT index index]
        2 (ZUNION|ZINTER) 2 zset (zset|set) [WEIGHTS exact exact] [AGGREGATE (SUM|MIN|MAX)] [WITHSCORES]
        (ZUNIONSTORE|ZINTERSTORE) zset 2 (zset|set) zset [WEIGHTS exact exact] [AGGREGATE (SUM|MIN|MAX)]
        (ZDIFF|ZDIFFSTORE zset) (1|2 zset|3 zset set) zset [WITHSCORES]
        ZINTERCARD 2 zset (zset|set) [LIMIT count]
        ((ZPOPMIN|ZPOPMAX) zset [count]|ZMPOP 2 zset zset (MIN|MAX) [COUNT count])
        MULTI ; ((BZPOPMIN|BZPOPMAX) {zset} 0|BZMPOP 0 2 zset zset (MIN|MAX) [COUNT count]) ; EXEC
        ZRANDMEMBER zset [draws [WITHSCORES]]
        ZSCAN zset 0 COUNT 1000 [MATCH glob]""",
    "geo": """
        5 GEOADD geo [NX|XX] [CH] {longitude latitude name}
        (GEOPOS|GEOHASH) geo {name}
        GEODIST geo name name [unit]
        (ZREM geo {name}|DEL {geo}|SET geo name)
        3 GEOSEARCH geo (FROMMEMBER name|FROMLONLAT longitude latitude) (BYRADIUS|BYBOX distance) distance unit \
            [ASC|DESC] [COUNT 1000 [ANY]] [WITHCOORD] [WITHDIST] [WITHHASH]
        GEOSEARCHSTORE geo geo FROMLONLAT longitude latitude (BYRADIUS|BYBOX distance) distance unit
        2 ((GEORADIUS|GEORADIUS_RO) geo longitude latitude|(GEORADIUSBYMEMBER|GEORADIUSBYMEMBER_RO) geo name) \
            distance unit [WITHDIST] [ASC|DESC] [STORE geo]""",
    "stream": """
        8 XADD stream new_id {name value}
        XADD stream [NOMKSTREAM] [MAXLEN [=] count|MINID id] new_id name value
        XTRIM stream (MAXLEN [=] count|MINID id)
        2 (XLEN stream|XDEL stream {id})
        2 (XRANGE stream start end|XREVRANGE stream end start) [COUNT count]
        XREAD [COUNT count] STREAMS (stream|stream stream id) (id|$)
        (XSETID stream id [ENTRIESADDED count] [MAXDELETEDID id]|DEL stream)
        4 XGROUP CREATE stream group (0|id|$) [MKSTREAM] [ENTRIESREAD count]
        2 XGROUP (SETID stream group (id|$)|DESTROY stream group|(CREATECONSUMER|DELCONSUMER) stream group consumer)
        5 XREADGROUP GROUP group consumer [COUNT count] [NOACK] STREAMS (stream|stream|stream stream >) (>|>|id)
        MULTI ; XREAD BLOCK 0 STREAMS stream (id|$) ; EXEC
        XACK stream group {id}
        2 XPENDING stream group [start end count [consumer]]
        2 XCLAIM stream group consumer (0|0|ms) {id} [RETRYCOUNT count] [FORCE] [JUSTID] [LASTID id]
        XAUTOCLAIM stream group consumer (0|0|ms) start [COUNT count] [JUSTID]
        2 XINFO (STREAM stream [FULL [COUNT count]]|GROUPS stream|CONSUMERS stream group)""",
    "bits": """
        3 SETBIT bits offset (0|1|1)
        (GETBIT bits offset|SET bits value)
        BITCOUNT bits [index index [BYTE|BIT]]
        2 BITPOS bits (0|1) [index [index [BYTE|BIT]]]
        BITOP ((AND|OR|XOR) bits {bits}|NOT bits bits)
        3 BITFIELD bits {(GET width slot|[OVERFLOW (WRAP|SAT|FAIL)] (SET|INCRBY) width slot amount)}
        BITFIELD_RO bits {GET width slot}""",
    "hll": """
        6 PFADD hll ([name]|{{{many}}})
        (DEL {hll}|(SET|RPUSH) hll name)
        4 (PFCOUNT|PFMERGE) {hll}""",
    "sort": """
        3 (RPUSH list|SADD set) ({count}|{count}|{integer}|{name})
        2 (SET string (score|name)|HSET hash {name score}|ZADD zset {score count})
        4 (SORT|SORT|SORT_RO) (list|set|zset) [BY pattern|ALPHA] [LIMIT index index] [{GET (pattern|#)}] \
            [ASC|DESC] [STORE list]
        SORT (list|zset) BY constant [LIMIT index index] [GET pattern] [DESC] STORE list""",
    "batch": """
        4 RPUSH list {value}
        4 LMOVEM list list (LEFT|RIGHT) (LEFT|RIGHT) [(COUNT|EXACTLY) count (OBO|BULK)]
        MULTI ; BLMOVEM list list (LEFT|RIGHT) (LEFT|RIGHT) 0 [(COUNT|EXACTLY) count (OBO|BULK)] ; EXEC""",
    "cardinality": """
        3 SADD set ({name}|{integer})
        2 SUNIONCARD (1|2 set|3 set set) set [APPROX] [LIMIT count]
        2 SDIFFCARD (1|2 set|3 set set) set [LIMIT count]""",
    "cap": """
        6 XADD stream new_id name value
        2 XGROUP CREATE stream group 0 MKSTREAM
        XDEL stream {id}
        3 XREAD [COUNT count] [MAXCOUNT count] [MAXSIZE (1|60|100|150|300)] STREAMS stream stream (0|id) (0|id)
        3 XREADGROUP GROUP group consumer [MAXCOUNT count] [MAXSIZE (1|60|100)] STREAMS stream stream (>|0) (>|0)""",
    **compare_streams.FAMILIES,
}


# The families that not every server has: from which version on Redis and Valkey do.
SINCE = {
    "field": {"valkey": (9,)},
    **compare_streams.SINCE,
    "msetex": {"redis": (8, 4), "valkey": (9, 1)},
    "compare": {"redis": (8, 4)},
    "increx": {"redis": (8, 8)},
    "bitop": {"redis": (8, 2)},
    "tally": {"redis": (8, 8)},
    "batch": {"redis": (8, 10)},
    "cardinality": {"redis": (8, 10)},
    "cap": {"redis": (8, 10)},
    "polygon": {"valkey": (9,)},
}


def has_family(server, family):
    return family not in SINCE or server.name == "lockstep" or server.version >= SINCE[family].get(server.name, (1000,))


def parse(tokens):
    """Up to a closing bracket, as alternatives; each is a list of words and of (opening bracket, alternatives)."""
    alternatives = [[]]
    for token in tokens:
        if token in ")]}":
            break
        if token == "|":
            alternatives.append([])
        else:
            alternatives[-1].append((token, parse(tokens)) if token in "([{" else token)
    return alternatives


@functools.cache
def lines_of(family):
    """As alternatives, each as often as it weighs."""
    lines = []
    for line in FAMILIES[family].strip().splitlines():
        tokens = re.findall(r"\w+(?:-[A-Z]+)*|\S", line)
        weight = int(tokens.pop(0)) if tokens[0].isdigit() else 1
        lines += weight * parse(iter(tokens))
    return lines


def expand(rng, alternatives, kinds):
    for part in rng.choice(alternatives):
        if isinstance(part, tuple):
            bracket, inner = part
            for _ in range(rng.randint(1, 4) if bracket == "{" else bracket == "(" or rng.random() < 0.4):
                yield from expand(rng, inner, kinds)
        elif part == "key" or part in KINDS:
            yield (rng.choice(kinds) if part == "key" or rng.random() < 0.04 else part) + rng.choice("111223")
        else:
            yield rng.choice(WORDS[part]) if part.islower() else part


def spoil(rng, words):
    """No word moves, so none becomes a deadline that is near; nor is an answer left to the layout of a value."""
    if "BY" in words or words[:2] == ["ZADD", "LEX"]:
        return
    place = rng.randrange(1, len(words))
    how = rng.randrange(4)
    if words[0].endswith(("SPOP", "SCAN")):
        words[place] = "x"
    elif how == 0:
        del words[place:]
    elif how == 1:
        words.append(rng.choice(JUNK))
    else:
        words[place] = rng.choice(JUNK)


def draw(rng, families):
    """The commands of one line. A few have a bad argument, or a key of another family."""
    commands = [[]]
    kinds = [family for family in families if family in KINDS] + ["string"]
    for word in expand(rng, lines_of(rng.choice(families)), kinds):
        if word == ";":
            commands.append([])
        else:
            commands[-1].append(word)
    for words in commands:
        if len(words) > 1 and rng.random() < 0.08:
            spoil(rng, words)
    return [[word.encode("latin-1") for word in words] for words in commands]
