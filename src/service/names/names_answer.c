/* Walking answers (names_answer.h). */
#include "service/names/names_answer.h"

#include "contract/reply_read.h"
#include "service/names/names_wire.h"

const char *names_error_text(enum names_error error)
{
    switch (error) {
    case NAMES_OK:
        return "there is no error";
    case NAMES_EMPTY_KEY:
        return "a key must not be empty";
    case NAMES_KEY_NOT_FOUND:
        return "the key whose value or lease is to be kept does not exist";
    case NAMES_VALUE_PROVIDED:
        return "a put that keeps the value must not have one";
    case NAMES_LEASE_PROVIDED:
        return "a put that keeps the lease must not name one";
    case NAMES_TOO_MANY_OPS:
        return "the transaction has too many operations or looks at too many keys; split it";
    case NAMES_DUPLICATE_KEY:
        return "the transaction writes one key twice";
    case NAMES_INVALID_SORT:
        return "there is no such way to sort";
    case NAMES_COMPACTED:
        return "that revision has been compacted";
    case NAMES_FUTURE_REVISION:
        return "that revision has not come yet";
    case NAMES_NO_SPACE:
        return "the name service has no memory for this; delete keys and compact the history";
    case NAMES_LEASE_NOT_FOUND:
        return "the lease does not exist";
    case NAMES_LEASE_EXISTS:
        return "a lease with that id exists already";
    case NAMES_TTL_TOO_LARGE:
        return "a lease may last 9000000000 seconds at most";
    case NAMES_TOO_LARGE:
        return "a request may have 4 MiB at most";
    case NAMES_LEASE_CHANGED:
        return "a key of the lease was put meanwhile; try again";
    case NAMES_BUSY:
        return "nothing was executed, because an earlier deletion of many keys is still being finished; try again";
    case NAMES_MALFORMED:
    case NAMES_ERROR_COUNT:
        break;
    }
    return "the request is malformed";
}

static bool taken(const struct wire *wire, struct span *rest)
{
    if (!wire->bad)
        *rest = wire->rest;
    return !wire->bad;
}

bool names_answer_open(struct span bytes, struct names_answer *out)
{
    struct wire wire = {.rest = resp_bulk(bytes)};
    uint8_t error = wire_u8(&wire);
    out->error = error < NAMES_ERROR_COUNT ? (enum names_error)error : NAMES_MALFORMED;
    out->revision = wire_i64(&wire);
    out->compacted = wire_i64(&wire);
    out->rest = wire.rest;
    return !wire.bad && error < NAMES_ERROR_COUNT;
}

bool names_take_result(struct span *rest, struct names_result *out)
{
    struct wire wire = {.rest = *rest};
    uint8_t kind = wire_u8(&wire), flag = wire_u8(&wire);
    if (kind < NAMES_RANGE || kind > NAMES_TXN)
        return false;
    out->kind = (enum names_kind)kind;
    out->postponed = flag == WIRE_POSTPONED;
    out->more = kind == NAMES_RANGE && flag == 1;
    out->succeeded = kind == NAMES_TXN && flag != 0;
    out->revision = wire_i64(&wire);
    out->count = wire_i64(&wire);
    out->kv_count = wire_u32(&wire);
    out->kvs = wire_bytes(&wire);
    return out->kv_count <= out->kvs.size / WIRE_KV_SIZE && taken(&wire, rest);
}

bool names_take_kv(struct span *kvs, struct names_kv *out)
{
    struct wire wire = {.rest = *kvs};
    wire_kv(&wire, out);
    return taken(&wire, kvs);
}

bool names_take_postponed(struct span kvs, struct names_range *range, struct names_moment *moment)
{
    struct wire wire = {.rest = kvs};
    *moment = wire_moment(&wire);
    wire_range(&wire, range);
    return wire_is_used_up(&wire);
}

bool names_take_piece(struct span *rest, struct span *next, struct names_result *out)
{
    return argument_next(rest, next) && names_take_result(rest, out) && out->kind == NAMES_RANGE && !out->postponed;
}

bool names_take_lease(struct span *rest, struct names_lease *out)
{
    struct wire wire = {.rest = *rest};
    out->id = wire_i64(&wire);
    out->ttl = wire_i64(&wire);
    out->granted_ttl = wire_i64(&wire);
    out->key_count = wire_u32(&wire);
    out->keys = wire_bytes(&wire);
    return out->key_count <= out->keys.size / 4 && taken(&wire, rest);
}

bool names_take_key(struct span *keys, struct span *out)
{
    return argument_next(keys, out);
}

bool names_take_lease_count(struct span *rest, uint32_t *out)
{
    struct wire wire = {.rest = *rest};
    *out = wire_u32(&wire);
    return *out <= wire.rest.size && taken(&wire, rest);
}

bool names_take_next(struct span *rest, struct span *out)
{
    return argument_next(rest, out) && out->size > 0;
}

bool names_take_status(struct span *rest, struct names_status *out)
{
    struct wire wire = {.rest = *rest};
    out->keys = (uint64_t)wire_i64(&wire);
    out->leases = (uint64_t)wire_i64(&wire);
    out->bytes = (uint64_t)wire_i64(&wire);
    out->refuses = wire.rest.size > 0 && wire_u8(&wire) != 0;
    return taken(&wire, rest);
}

bool names_take_events(struct span *rest, struct names_events *out)
{
    struct wire wire = {.rest = *rest};
    out->next = wire_i64(&wire);
    out->count = wire_u32(&wire);
    out->skip = (out->count & WIRE_HAS_SKIP) != 0 ? (uint64_t)wire_i64(&wire) : 0;
    out->count &= ~WIRE_HAS_SKIP;
    return out->count <= wire.rest.size / WIRE_KV_SIZE && taken(&wire, rest);
}

bool names_take_event(struct span *rest, struct names_event *out)
{
    struct wire wire = {.rest = *rest};
    out->has_previous = wire_u8(&wire) != 0;
    wire_kv(&wire, &out->kv);
    out->deleted = out->kv.version == 0;
    out->previous = (struct names_kv){.version = 0};
    if (out->has_previous)
        wire_kv(&wire, &out->previous);
    return taken(&wire, rest);
}
