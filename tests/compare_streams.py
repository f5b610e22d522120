"""The stream commands of Redis 8.8, as families and words of compare_grammar.py.

The order in which CLAIM 0 takes entries follows their delivery times. Those differ between the servers, so it is only
compared on keys that are never restored or copied. An idempotent XADD must let the server choose the ID, so its streams
begin far in the future: then the IDs are the same on both servers, and no iid expires.
"""
FAR_MS = "9000000000000"

WORDS = {
    "jobs": "jobs1 jobs1 jobs1 jobs2",
    "policy": "KEEPREF DELREF DELREF ACKED ACKED",
    "days": "2000000000",
    "feed": "feed1 feed1 feed2",
    "far_id": " ".join(f"{FAR_MS}-{sequence}" for sequence in range(1, 7)),
    "producer": "p p p q r",
    "iid": "1 2 3 4 5",
}

GROUPS = """
    8 XADD KEY new_id name iid
    2 XADD KEY [policy] (MAXLEN 0|MINID id) [policy] new_id name iid
    2 XTRIM KEY [policy] (MAXLEN 0|MINID id) [policy]
    XTRIM KEY MAXLEN count [KEEPREF|DELREF]
    2 XDELEX KEY [policy] IDS (1 id|2 id id|3 id id id) [policy]
    3 XACKDEL KEY group [policy] IDS (1 id|2 id id|3 id id id) [policy]
    4 XNACK KEY group (SILENT|FAIL|FATAL) [FORCE] IDS (1 id|2 id id|3 id id id) [RETRYCOUNT count]
    4 XGROUP CREATE KEY group (0|0|id|$) [MKSTREAM] [ENTRIESREAD count]
    XGROUP (SETID KEY group (id|$) [ENTRIESREAD count]|DESTROY KEY group|DELCONSUMER KEY group consumer)
    4 XREADGROUP GROUP group consumer [COUNT count] [NOACK] STREAMS KEY (>|>|>|id)
    4 XREADGROUP GROUP group consumer CLAIM IDLE [COUNT count] [NOACK] STREAMS (KEY|KEY|KEY KEY (>|0)) (>|>|>|id)
    MULTI ; XREADGROUP GROUP group consumer BLOCK 0 CLAIM IDLE STREAMS KEY > ; EXEC
    (XACK KEY group|XDEL KEY) {id}
    XSETID KEY id [ENTRIESADDED count] [MAXDELETEDID id]
    2 XCLAIM KEY group consumer (0|days) {id} [TIME count] [FORCE] [JUSTID]
    XAUTOCLAIM KEY group consumer (0|days) start [COUNT count] [JUSTID]
    2 XPENDING KEY group [[IDLE days] start end count [consumer]]
    2 XINFO (STREAM KEY FULL|GROUPS KEY|GROUPS KEY|CONSUMERS KEY group)"""

FAMILIES = {
    "references": GROUPS.replace("CLAIM IDLE", "CLAIM days").replace("KEY", "stream"),
    "claims": GROUPS.replace("CLAIM IDLE", "CLAIM (0|0|days)").replace("KEY", "jobs") + """
    2 (XTRIM jobs MAXLEN count ACKED|XADD jobs ACKED MAXLEN count new_id name iid)""",
    "idempotent": """
    8 XADD feed [NOMKSTREAM] (IDMP producer iid|IDMPAUTO producer) [MAXLEN count] * iid iid
    3 XADD feed IDMPAUTO producer * (A 1 B 2|B 2 A 1|A 1 A 1|name value)
    XADD feed {(IDMP producer iid|IDMPAUTO producer)} (*|far_id|new_id) name value
    2 XCFGSET feed {(IDMP-DURATION (count|count|100|86401)|IDMP-MAXSIZE (count|count|100|10001))}
    2 XIDMPRECORD feed producer iid far_id
    (XDEL feed far_id|XTRIM feed MAXLEN count|DEL feed|(COPY|RENAME) feed feed)
    3 XINFO STREAM feed [FULL]""",
}

# The keys of these families that are dumped, restored and watched.
KEYS_OF = {"references": "stream", "idempotent": "feed"}

SINCE = {family: {"redis": (8, 8)} for family in FAMILIES}
