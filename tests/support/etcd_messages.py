"""etcd's messages as dictionaries. The field numbers are kept apart from the server's, so that each checks the other.

A decoded message has no fields with default values, and enumerations are numbers.
"""
from typing import Any, Iterator

# A field is NUMBER:NAME:TYPE. Before the type, * means repeated, and ? that a default value is sent too.
TEXTS = {
    "Empty": "",
    "Header": "1:cluster_id:int 2:member_id:int 3:revision:int 4:raft_term:int",
    "KeyValue": "1:key:bytes 2:create_revision:int 3:mod_revision:int 4:version:int 5:value:bytes 6:lease:int",
    "Event": "1:type:int 2:kv:KeyValue 3:prev_kv:KeyValue",
    "Range": "1:key:bytes 2:range_end:bytes 3:limit:int 4:revision:int 5:sort_order:int 6:sort_target:int "
             "7:serializable:int 8:keys_only:int 9:count_only:int 10:min_mod_revision:int 11:max_mod_revision:int "
             "12:min_create_revision:int 13:max_create_revision:int",
    "RangeStreamReply": "1:range:RangeReply",
    "RangeReply": "1:header:Header 2:kvs:*KeyValue 3:more:int 4:count:int",
    "Put": "1:key:bytes 2:value:bytes 3:lease:int 4:prev_kv:int 5:ignore_value:int 6:ignore_lease:int",
    "PutReply": "1:header:Header 2:prev_kv:KeyValue",
    "DeleteRange": "1:key:bytes 2:range_end:bytes 3:prev_kv:int",
    "DeleteRangeReply": "1:header:Header 2:deleted:int 3:prev_kvs:*KeyValue",
    "Op": "1:range:Range 2:put:Put 3:delete:DeleteRange 4:txn:Txn",
    "OpReply": "1:range:RangeReply 2:put:PutReply 3:delete:DeleteRangeReply 4:txn:TxnReply",
    "Compare": "1:result:int 2:target:int 3:key:bytes 4:version:?int 5:create_revision:?int 6:mod_revision:?int "
               "7:value:?bytes 8:lease:?int 64:range_end:bytes",
    "Txn": "1:compare:*Compare 2:success:*Op 3:failure:*Op",
    "TxnReply": "1:header:Header 2:succeeded:int 3:responses:*OpReply",
    "Compact": "1:revision:int 2:physical:int",
    "CompactReply": "1:header:Header",
    "WatchCreate": "1:key:bytes 2:range_end:bytes 3:start_revision:int 4:progress_notify:int 5:filters:*int "
                   "6:prev_kv:int 7:watch_id:int 8:fragment:int",
    "WatchCancel": "1:watch_id:int",
    "Watch": "1:create:WatchCreate 2:cancel:WatchCancel 3:progress:Empty",
    "WatchReply": "1:header:Header 2:watch_id:int 3:created:int 4:canceled:int 5:compact_revision:int "
                  "6:cancel_reason:bytes 7:fragment:int 11:events:*Event",
    "LeaseGrant": "1:ttl:int 2:id:int",
    "LeaseGrantReply": "1:header:Header 2:id:int 3:ttl:int 4:error:bytes",
    "LeaseRevoke": "1:id:int",
    "LeaseRevokeReply": "1:header:Header",
    "LeaseKeepAlive": "1:id:int",
    "LeaseKeepAliveReply": "1:header:Header 2:id:int 3:ttl:int",
    "LeaseTimeToLive": "1:id:int 2:keys:int",
    "LeaseTimeToLiveReply": "1:header:Header 2:id:int 3:ttl:int 4:granted_ttl:int 5:keys:*bytes",
    "LeaseLeases": "",
    "LeaseStatus": "1:id:int",
    "LeaseLeasesReply": "1:header:Header 2:leases:*LeaseStatus",
    "Lock": "1:name:bytes 2:lease:int",
    "LockReply": "1:header:Header 2:key:bytes",
    "Unlock": "1:key:bytes",
    "UnlockReply": "1:header:Header",
    "LeaderKey": "1:name:bytes 2:key:bytes 3:rev:int 4:lease:int",
    "Campaign": "1:name:bytes 2:lease:int 3:value:bytes",
    "CampaignReply": "1:header:Header 2:leader:LeaderKey",
    "Proclaim": "1:leader:LeaderKey 2:value:bytes",
    "ProclaimReply": "1:header:Header",
    "Leader": "1:name:bytes",
    "LeaderReply": "1:header:Header 2:kv:KeyValue",
    "Observe": "1:name:bytes",
    "ObserveReply": "1:header:Header 2:kv:KeyValue",
    "Resign": "1:leader:LeaderKey",
    "ResignReply": "1:header:Header",
    "MemberList": "",
    "Member": "1:id:int 2:name:bytes 3:peer_urls:*bytes 4:client_urls:*bytes 5:is_learner:int",
    "MemberListReply": "1:header:Header 2:members:*Member",
    "Status": "",
    "StatusReply": "1:header:Header 2:version:bytes 3:db_size:int 4:leader:int 5:raft_index:int 6:raft_term:int",
}
FIELDS = {message: [field.split(":") for field in text.split()] for message, text in TEXTS.items()}
BY_NAME = {message: {name: (int(number), kind) for number, name, kind in fields} for message, fields in FIELDS.items()}
BY_NUMBER = {message: {int(number): (name, kind) for number, name, kind in fields}
             for message, fields in FIELDS.items()}

Message = dict[str, Any]


def varint(number: int) -> bytes:
    number %= 1 << 64
    out = bytearray()
    while number > 127:
        out.append(number & 127 | 128)
        number >>= 7
    return bytes(out) + bytes([number])


def encode(message: str, fields: Message) -> bytes:
    out = []
    for name, given in fields.items():
        number, marked = BY_NAME[message][name]
        kind = marked.lstrip("*?")
        if marked in ("int", "bytes") and not given:
            continue
        for value in given if marked[0] == "*" else [given]:
            if kind == "int":
                out += [varint(number << 3), varint(value)]
            else:
                body = value if kind == "bytes" else encode(kind, value)
                out += [varint(number << 3 | 2), varint(len(body)), body]
    return b"".join(out)


def take_varint(data: bytes, at: int) -> tuple[int, int]:
    number = shift = 0
    while data[at] > 127:
        number |= (data[at] & 127) << shift
        shift, at = shift + 7, at + 1
    return number | data[at] << shift, at + 1


def wire_fields(data: bytes) -> Iterator[tuple[int, Any]]:
    at = 0
    while at < len(data):
        tag, at = take_varint(data, at)
        number, at = take_varint(data, at)
        if tag & 7 == 0:
            yield tag >> 3, number - (number >> 63 << 64)
        else:
            assert tag & 7 == 2 and at + number <= len(data), f"not a message of etcd: {data!r}"
            yield tag >> 3, data[at:at + number]
            at += number


def decode(message: str, data: bytes) -> Message:
    """A field that is not listed above appears under its number."""
    fields: Message = {}
    for number, value in wire_fields(data):
        name, marked = BY_NUMBER[message].get(number, (str(number), "bytes"))
        kind = marked.lstrip("*?")
        if kind in TEXTS:
            value = decode(kind, value)
        if marked[0] == "*":
            fields.setdefault(name, []).append(value)
        elif value or kind in TEXTS:
            fields[name] = value
    return fields
