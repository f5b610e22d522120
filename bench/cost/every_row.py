"""The loads of the section every-command: for each kind of value, how one is made and what is asked of it.

A row is one request. Commands that ` & ` joins are timed together, and those before a ` ; ` prepare them untimed.

  {key}, {other}   a value, and one that has half of its elements in common with it
  {copy}           a copy of {key}, which the requests of a batch share where they share the key
  {own}            a copy of {key} for this request alone
  {new}            a key that does not exist
  {i}, {j}         the number of an element, from 1, and that of the ninth after it
  {n}              the number of the request
  {size}, {half}   the number of elements or bytes, and half of it
  {text}           a string of that size
"""

import hashlib
from typing import NamedTuple

SCRIPT = "return redis.call('GET', KEYS[1])"
LIBRARY = ("#!lua name=bench\nredis.register_function{function_name='get', flags={'no-writes'}, "
           "callback=function(keys) return redis.call('GET', keys[1]) end}")
CONSTANTS = {"script": SCRIPT, "sha": hashlib.sha1(SCRIPT.encode()).hexdigest(), "library": LIBRARY,
             "ms": "4000000000000", "s": "4000000000"}


class Family(NamedTuple):
    name: str
    sizes: tuple[int, ...]
    # The command that makes {key}. What follows a ` ... ` is repeated for each element {i}, which lies at {x} {y};
    # without one, a command that has {i} is repeated as a whole.
    making: str
    rows: str
    finishing: str = ""


ELEMENTS = (16, 20000)
WHOLE = """
    DEL {own}
    UNLINK {own}
    COPY {key} {new}
    DUMP {key}
    RESTORE {new} 0 {dump}
    MEMORY USAGE {key}"""

FAMILIES = [
    Family("string", (16, 100000), "SET {key} {text}", WHOLE + """
        GET {key}
        GETEX {copy} PX 1000000
        GETDEL {own}
        GETSET {copy} {text}
        MGET {key} {other}
        SET {copy} {text}
        SETNX {new} {text}
        SETEX {copy} 1000 {text}
        PSETEX {copy} 1000000 {text}
        MSET {copy} {text} {new} {text}
        MSETNX {new} {text}
        MSETEX 1 {new} {text} EX 1000
        APPEND {copy} tail
        SETRANGE {copy} {i} patch
        GETRANGE {key} {i} {j}
        SUBSTR {key} {i} {j}
        STRLEN {key}
        DIGEST {key}
        DELEX {own} IFEQ {text}
        DELIFEQ {own} {text}
        EVAL {script} 1 {key}
        EVAL_RO {script} 1 {key}
        EVALSHA {sha} 1 {key}
        EVALSHA_RO {sha} 1 {key}
        FCALL get 1 {key}
        FCALL_RO get 1 {key}
        PUBLISH channel {text}
        SPUBLISH channel {text}
        MULTI & SET {copy} {text} & EXEC
        WATCH {key} & UNWATCH""", "SCRIPT LOAD {script} & FUNCTION LOAD REPLACE {library}"),
    Family("text", (16, 1000), "SET {key} {text}", "LCS {key} {other}"),
    Family("number", (1,), "SET {key} 1000", """
        INCR {copy}
        DECR {copy}
        INCRBY {copy} 7
        DECRBY {copy} 7
        INCRBYFLOAT {copy} 0.25
        INCREX {copy} BYINT 7
        EXISTS {key}
        TOUCH {key}
        TYPE {key}
        EXPIRE {copy} 1000
        PEXPIRE {copy} 1000000
        EXPIREAT {copy} {s}
        PEXPIREAT {copy} {ms}
        EXPIRE {copy} 1000 ; PERSIST {copy}
        EXPIRE {copy} 1000 ; TTL {copy}
        EXPIRE {copy} 1000 ; PTTL {copy}
        EXPIRE {copy} 1000 ; EXPIRETIME {copy}
        EXPIRE {copy} 1000 ; PEXPIRETIME {copy}
        RENAME {own} {new}
        RENAMENX {own} {new}
        MOVE {own} 1
        OBJECT ENCODING {key}
        OBJECT IDLETIME {key}
        OBJECT REFCOUNT {key}
        DBSIZE
        RANDOMKEY
        SCAN 0 COUNT 100
        KEYS key:001?
        SWAPDB 2 3
        SELECT 2 & SET {new} 1 & FLUSHDB & SELECT 0
        SET {new} 1 & FLUSHALL"""),
    Family("bitmap", (128, 1 << 20), "SET {key} {text}", """
        GETBIT {key} {i}
        SETBIT {copy} {i} 1
        BITCOUNT {key}
        SETRANGE {new} {size} x ; BITPOS {new} 1
        BITOP AND {new} {key} {other}
        BITOP NOT {new} {key}
        BITFIELD {copy} INCRBY u16 {i} 1
        BITFIELD_RO {key} GET u16 {i}"""),
    Family("HyperLogLog", ELEMENTS, "PFADD {key} ... e{i}", """
        PFADD {copy} new{n}
        PFCOUNT {key}
        PFADD {copy} new{n} & PFCOUNT {copy}
        PFCOUNT {key} {other}
        PFMERGE {new} {key} {other}"""),
    Family("hash", ELEMENTS, "HSET {key} ... e{i} {i}", WHOLE + """
        HGET {key} e{i}
        HMGET {key} e{i} e{j}
        HEXISTS {key} e{i}
        HSTRLEN {key} e{i}
        HLEN {key}
        HGETALL {key}
        HKEYS {key}
        HVALS {key}
        HSCAN {key} 0 COUNT 100
        HRANDFIELD {key} 5
        HSET {copy} new{n} value
        HMSET {copy} e{i} one e{j} two
        HSETNX {copy} new{n} value
        HDEL {copy} e{i}
        HINCRBY {copy} e{i} 7
        HINCRBYFLOAT {copy} e{i} 0.25
        HGETDEL {copy} FIELDS 1 e{i}
        HGETEX {copy} EX 1000 FIELDS 1 e{i}
        HSETEX {copy} EX 1000 FIELDS 1 e{i} value
        HEXPIRE {copy} 1000 FIELDS 1 e{i}
        HPEXPIRE {copy} 1000000 FIELDS 1 e{i}
        HEXPIREAT {copy} {s} FIELDS 1 e{i}
        HPEXPIREAT {copy} {ms} FIELDS 1 e{i}
        HEXPIRE {copy} 1000 FIELDS 1 e{i} ; HPERSIST {copy} FIELDS 1 e{i}
        HEXPIRE {copy} 1000 FIELDS 1 e{i} ; HTTL {copy} FIELDS 1 e{i}
        HEXPIRE {copy} 1000 FIELDS 1 e{i} ; HPTTL {copy} FIELDS 1 e{i}
        HEXPIRE {copy} 1000 FIELDS 1 e{i} ; HEXPIRETIME {copy} FIELDS 1 e{i}
        HEXPIRE {copy} 1000 FIELDS 1 e{i} ; HPEXPIRETIME {copy} FIELDS 1 e{i}"""),
    Family("list", ELEMENTS, "RPUSH {key} ... {i}", WHOLE + """
        LLEN {key}
        LINDEX {key} {i}
        LRANGE {key} {i} {j}
        LRANGE {key} 0 -1
        LPOS {key} {i}
        LPUSH {copy} value
        RPUSH {copy} value
        LPUSHX {copy} value
        RPUSHX {copy} value
        LPOP {copy}
        RPOP {copy}
        BLPOP {copy} 1
        BRPOP {copy} 1
        LMPOP 1 {copy} LEFT COUNT 4
        BLMPOP 1 1 {copy} LEFT COUNT 4
        LMOVE {copy} {new} LEFT RIGHT
        BLMOVE {copy} {new} LEFT RIGHT 1
        RPOPLPUSH {copy} {new}
        BRPOPLPUSH {copy} {new} 1
        LSET {copy} {half} value
        LINSERT {copy} BEFORE {i} value
        LREM {copy} 1 {i}
        LTRIM {own} 0 {half}
        SORT {key} DESC STORE {new}
        SORT_RO {key} ALPHA LIMIT 0 10"""),
    Family("set", ELEMENTS, "SADD {key} ... e{i}", WHOLE + """
        SCARD {key}
        SISMEMBER {key} e{i}
        SMISMEMBER {key} e{i} e{j}
        SMEMBERS {key}
        SSCAN {key} 0 COUNT 100
        SRANDMEMBER {key} 5
        SADD {copy} new{n}
        SREM {copy} e{i}
        SPOP {copy}
        SMOVE {copy} {new} e{i}
        SINTER {key} {other}
        SINTERCARD 2 {key} {other}
        SINTERSTORE {new} {key} {other}
        SUNION {key} {other}
        SUNIONSTORE {new} {key} {other}
        SDIFF {key} {other}
        SDIFFSTORE {new} {key} {other}"""),
    Family("sorted set", ELEMENTS, "ZADD {key} ... {i} e{i}", WHOLE + """
        ZCARD {key}
        ZSCORE {key} e{i}
        ZMSCORE {key} e{i} e{j}
        ZRANK {key} e{i}
        ZREVRANK {key} e{i}
        ZCOUNT {key} {i} +inf
        ZRANGE {key} 0 -1 WITHSCORES
        ZREVRANGE {key} {i} {j}
        ZRANGEBYSCORE {key} {i} {j}
        ZREVRANGEBYSCORE {key} {j} {i}
        ZSCAN {key} 0 COUNT 100
        ZRANDMEMBER {key} 5
        ZADD {copy} {i}.5 new{n}
        ZINCRBY {copy} 100 e{i}
        ZREM {copy} e{i}
        ZPOPMIN {copy}
        ZPOPMAX {copy}
        BZPOPMIN {copy} 1
        BZPOPMAX {copy} 1
        ZMPOP 1 {copy} MIN COUNT 4
        BZMPOP 1 1 {copy} MIN COUNT 4
        ZREMRANGEBYRANK {own} 0 {half}
        ZREMRANGEBYSCORE {own} 0 {half}
        ZRANGESTORE {new} {key} 0 {half}
        ZINTER 2 {key} {other}
        ZINTERCARD 2 {key} {other}
        ZINTERSTORE {new} 2 {key} {other}
        ZUNION 2 {key} {other}
        ZUNIONSTORE {new} 2 {key} {other}
        ZDIFF 2 {key} {other}
        ZDIFFSTORE {new} 2 {key} {other}"""),
    Family("sorted set of one score", ELEMENTS, "ZADD {key} ... 0 e{i}", """
        ZLEXCOUNT {key} [e{i} +
        ZRANGEBYLEX {key} [e{i} + LIMIT 0 10
        ZREVRANGEBYLEX {key} [e{i} - LIMIT 0 10
        ZREMRANGEBYLEX {own} - [e2"""),
    Family("places", ELEMENTS, "GEOADD {key} ... {x} {y} e{i}", """
        GEOADD {copy} {x} {y} new{n}
        GEOPOS {key} e{i}
        GEOHASH {key} e{i}
        GEODIST {key} e{i} e1
        GEOSEARCH {key} FROMLONLAT {x} {y} BYRADIUS 10 km ASC
        GEOSEARCH {key} FROMLONLAT {x} {y} BYBOX 20 20 km WITHDIST
        GEOSEARCHSTORE {new} {key} FROMMEMBER e{i} BYRADIUS 10 km
        GEORADIUS {key} {x} {y} 10 km
        GEORADIUS_RO {key} {x} {y} 10 km
        GEORADIUSBYMEMBER {key} e{i} 10 km
        GEORADIUSBYMEMBER_RO {key} e{i} 10 km"""),
    Family("stream", ELEMENTS, "XADD {key} {i}-0 field value", WHOLE + """
        XLEN {key}
        XRANGE {key} {i} {j}
        XREVRANGE {key} + - COUNT 1000
        XREAD COUNT 10 STREAMS {key} {i}
        XPENDING {key} busy {i} + 10
        XINFO STREAM {key}
        XINFO GROUPS {key}
        XINFO CONSUMERS {key} busy
        XADD {copy} * field value
        XDEL {copy} {i}-0
        XDELEX {copy} IDS 1 {i}-0
        XTRIM {own} MAXLEN {half}
        XSETID {copy} {ms}-0
        XCFGSET {copy} IDMP-MAXSIZE 50
        XIDMPRECORD {copy} producer request{n} {i}-0
        XREADGROUP GROUP idle worker COUNT 4 STREAMS {copy} >
        XACK {copy} busy {i}-0
        XACKDEL {copy} busy IDS 1 {i}-0
        XNACK {copy} busy FAIL IDS 1 {i}-0
        XCLAIM {copy} busy other 0 {i}-0
        XAUTOCLAIM {copy} busy other 0 {i} COUNT 4
        XGROUP CREATE {copy} group{n} 0
        XGROUP CREATECONSUMER {copy} busy worker{n}
        XGROUP SETID {copy} idle {i}
        XGROUP DELCONSUMER {own} busy worker
        XGROUP DESTROY {own} busy""",
           "XGROUP CREATE {key} idle 0 & XGROUP CREATE {key} busy 0 & XREADGROUP GROUP busy worker STREAMS {key} >"),
]
