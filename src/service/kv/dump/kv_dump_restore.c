/* RESTORE. The value is built part by part under no key, so no foreign byte becomes structure, and a payload that is
 * wrong at its end has changed nothing. */
#include "service/kv/dump/kv_dump.h"
#include "service/kv/dump/rdb_foreign.h"
#include "service/kv/dump/rdb_queue.h"
#include "service/kv/store/kv_snapshot.h"
#include "service/kv/types/hash/kv_hash.h"
#include "service/kv/store/kv_use.h"
#include "service/kv/types/list/kv_list.h"
#include "service/kv/route/kv_route.h"
#include "service/kv/types/set/kv_set.h"
#include "service/kv/types/zset/kv_zset.h"

/* A short payload can stand for much: what is unpacked and what is built is counted. */
enum { WORK_BYTES_MAX = 1 << 30, PART_BYTES = 64, WORK_BYTES_A_STEP = 8 };
#define ERROR_FORMAT "ERR Bad data format"

struct restoring {
    struct kv_call *call;
    struct span key;
    bool replace, absolute;
    bool pays; /* in steps, for all that it unpacks and reads, even if that is not stored */
    int64_t deadline_ms, idle_s, frequency; /* the last two: -1 unless they are given */
    struct kv_lead lead;                    /* over the times that it names */

    struct rdb_reader reader;
    unsigned tag;
    struct kv_draft draft;
    struct items_layer *layer; /* of a list */
    uint64_t parts, work_bytes;
    uint64_t group, consumer; /* the last ones of a stream */
    const char *error;        /* NULL: if the reading fails, the payload is to blame */
};

static bool next_between(struct kv_call *call, int64_t max, const char *error, int64_t *out)
{
    return kv_call_integer(call, kv_call_next(call), out) &&
           !kv_call_failed(call, *out < 0 || *out > max ? error : NULL);
}

static bool take_option(struct restoring *restoring)
{
    struct kv_call *call = restoring->call;
    struct span option = kv_call_next(call);
    if (kv_argument_is(option, "IDLETIME") && kv_call_more(call) && restoring->frequency < 0)
        return next_between(call, INT64_MAX, "ERR Invalid IDLETIME value, must be >= 0", &restoring->idle_s);
    if (kv_argument_is(option, "FREQ") && kv_call_more(call) && restoring->idle_s < 0)
        return next_between(call, USE_COUNT_MAX, "ERR Invalid FREQ value, must be >= 0 and <= 255",
                            &restoring->frequency);
    if (kv_argument_is(option, "REPLACE"))
        restoring->replace = true;
    else if (kv_argument_is(option, "ABSTTL"))
        restoring->absolute = true;
    else
        return !kv_call_failed(call, KV_ERROR_SYNTAX);
    return true;
}

static const char *take_deadline(struct restoring *restoring, struct span text)
{
    int64_t ms, from_ms = restoring->absolute ? 0 : restoring->call->kv->now_ms;
    if (!number_parse_i64(text, &ms))
        return KV_ERROR_INTEGER;
    if (ms < 0)
        return "ERR Invalid TTL value, must be >= 0";
    if (ms > INT64_MAX - from_ms)
        return "ERR invalid expire time in 'restore' command";
    restoring->deadline_ms = ms == 0               ? KV_NEVER
                             : restoring->absolute ? kv_lead_to_agreed_ms(restoring->lead, ms)
                                                   : from_ms + ms;
    return NULL;
}

static bool afford(void *context, uint64_t bytes)
{
    struct restoring *restoring = context;
    struct kv_call *call = restoring->call;
    struct kv *kv = call->kv;
    uint64_t steps = restoring->pays ? 1 + bytes / WORK_BYTES_A_STEP : 0;
    restoring->work_bytes += bytes;
    kv_work(kv, steps);
    if (restoring->work_bytes > WORK_BYTES_MAX)
        restoring->error = "ERR payload is too large for RESTORE: the limit is 1 GiB unpacked";
    else if (kv->bytes + items_bytes(&restoring->draft.value.items) > call->bytes_max || !kv_call_room(call, 2 * bytes))
        restoring->error = restoring->pays && kv->meter.end != METER_GOES_ON ? kv->meter.error : KV_ERROR_MEMORY;
    if (restoring->error != NULL)
        kv->pool.usage.work -= steps; /* they are not taken, and must not keep the group busy */
    return restoring->error == NULL;
}

static bool is_over(const struct restoring *restoring, int64_t deadline_ms)
{
    return deadline_ms <= kv_expired_until_ms(restoring->call->kv);
}

/* A string is its only part, and is stored at once. */
static bool put_string(struct restoring *restoring, struct span string)
{
    struct spot spot = kv_call_find(restoring->call, restoring->key);
    if (restoring->reader.rest.size > 0)
        return false;
    if (!is_over(restoring, restoring->deadline_ms))
        restoring->error = kv_call_put(restoring->call, &spot, string, restoring->deadline_ms);
    return restoring->error == NULL;
}

static bool put_group(struct restoring *restoring, struct items *row, struct stream_group group)
{
    if (kv_stream_group_find(row, group.name, &(struct stream_group){0}))
        return false;
    if (restoring->tag == RDB_STREAM_1)
        group.read = kv_stream_added_until(row, group.delivered);
    group.turn = kv_has_redis_8(restoring->call->kv);
    kv_stream_group_put(row, &group);
    restoring->group = group.number;
    return true;
}

static bool put_consumer(struct restoring *restoring, struct items *row, struct stream_consumer consumer)
{
    if (kv_stream_consumer_find(row, restoring->group, consumer.name, &(struct stream_consumer){0}))
        return false;
    kv_stream_consumer_put(row, restoring->group, &consumer);
    restoring->consumer = consumer.number;
    return true;
}

static void put_pending(const struct restoring *restoring, struct items *row, struct stream_pending pending)
{
    pending.consumer = restoring->consumer;
    kv_stream_pending_put(row, restoring->group, &pending);
}

static void put_idmp(struct items *row, const struct rdb_part *part)
{
    struct stream_head head = kv_stream_head(row);
    if (part->kind == PART_IID) {
        kv_stream_iid_put(row, &head.idmp, part->name, (struct stream_iid){part->value, part->id});
    } else {
        uint64_t newest_ms = head.idmp.newest_ms;
        head.idmp = part->idmp;
        head.idmp.newest_ms = newest_ms;
    }
    kv_stream_head_set(row, &head);
}

static bool put_part(void *context, const struct rdb_part *part)
{
    struct restoring *restoring = context;
    struct kv_call *call = restoring->call;
    struct kv_draft *draft = &restoring->draft;
    struct kv_value *value = &draft->value;
    struct items *row = kv_value_edit(value);
    if (!afford(restoring, PART_BYTES + part->name.size + part->value.size))
        return false;
    if (restoring->parts++ == 0 && value->type == TYPE_STREAM)
        kv_stream_head_set(row, &(struct stream_head){0});
    switch (part->kind) {
    case PART_STRING:
        return put_string(restoring, part->name);
    case PART_ELEMENT:
        if (value->encoding == ENCODING_INDEXED && kv_works_in_bulk(call->kv))
            items_lay(restoring->layer, (struct item){.value = part->name});
        else
            kv_list_append(value, part->name);
        break;
    case PART_MEMBER:
        kv_set_draft(call, draft, part->name, NULL);
        return !draft->has_repeats;
    case PART_SCORED:
        return kv_zset_pile(call, draft, (struct kv_scored){part->name, part->score}) ||
               kv_zset_put(value, part->name, part->score);
    case PART_FIELD: {
        int64_t deadline_ms = kv_lead_to_agreed_ms(restoring->lead, part->deadline_ms);
        if (!is_over(restoring, deadline_ms))
            kv_hash_draft(call, draft, (struct kv_field){part->name, part->value, deadline_ms});
        return !draft->has_repeats;
    }
    case PART_ENTRY:
        kv_stream_append(row, part->id, part->value);
        break;
    case PART_HEAD:
        kv_stream_head_set(row, &part->head);
        break;
    case PART_GROUP:
        return put_group(restoring, row, part->group);
    case PART_CONSUMER:
        return put_consumer(restoring, row, part->consumer);
    case PART_PENDING:
        put_pending(restoring, row, part->pending);
        break;
    case PART_RELEASED:
        kv_stream_pending_release(row, restoring->group, part->pending.id, part->pending.deliveries);
        break;
    case PART_IDMP:
    case PART_IID:
        put_idmp(row, part);
        break;
    }
    return true;
}

/* Reads the type of the value. Returns NULL, or the error for a type that cannot be restored. */
static const char *take_tag(struct restoring *restoring)
{
    struct rdb_reader *reader = &restoring->reader;
    unsigned tag = (unsigned)rdb_read_unsigned(reader, 1);
    if (!kv_has_redis_8(restoring->call->kv)) {
        bool draft = reader->version == RDB_VERSION_FIELDS &&
                     (tag == RDB_HASH_TIMED || tag == RDB_HASH_TIMED_LISTPACK_DRAFT);
        restoring->tag = tag;
        return draft ? ERROR_FORMAT : NULL;
    }
    if (tag == RDB_KEY_METADATA && rdb_version_is_of_redis_8(reader->version)) {
        if (rdb_skip_key_metadata(reader))
            return ERROR_FORMAT ": a module has attached data to this key, and lockstep has no modules";
        tag = (unsigned)rdb_read_unsigned(reader, 1);
    }
    restoring->tag = tag;
    switch (rdb_foreign_of(tag, *reader)) {
    case FOREIGN_ARRAY:
        return ERROR_FORMAT ": this is an array, and lockstep has no arrays";
    case FOREIGN_PATH_HASH:
        return ERROR_FORMAT ": this is a path hash, and lockstep has no path hashes";
    case FOREIGN_VECTOR_SET:
        return ERROR_FORMAT ": this is a vector set, and lockstep has no vector sets";
    case FOREIGN_MODULE:
        return ERROR_FORMAT ": this value has a module's type, and lockstep has no modules";
    case FOREIGN_NOT:
        break;
    }
    return NULL;
}

bool kv_dump_open(const struct kv *kv, struct span payload, struct rdb_reader *out)
{
    if (!rdb_open_payload(payload, out))
        return false;
    if (out->version == RDB_VERSION_TEMPLATES || out->version == RDB_VERSION_PATHS)
        return kv_has_redis_8_10(kv);
    return kv_has_redis_8(kv) || !rdb_version_is_of_redis_8(out->version);
}

static const char *build(struct restoring *restoring, struct span payload)
{
    struct kv *kv = restoring->call->kv;
    struct rdb_reader *reader = &restoring->reader;
    if (!kv_dump_open(kv, payload, reader))
        return RDB_ERROR_PAYLOAD;
    const char *refusal = take_tag(restoring);
    if (refusal != NULL)
        return refusal;
    bool older = kv->level != 0 && kv->level < LEVEL_SHARDS, is_queue = restoring->tag == RDB_QUEUE && !older;
    reader->refuses_overflow = older;
    restoring->draft = kv_draft_begin(kv, is_queue ? TYPE_QUEUE : rdb_type_of(restoring->tag, reader->version));
    struct items_layer layer;
    items_lay_begin(restoring->layer = &layer, &restoring->draft.value.items);
    struct rdb_visitor visitor = {put_part, afford, restoring, kv->heap};
    bool whole = is_queue ? rdb_read_queue(reader, &visitor, kv_value_edit(&restoring->draft.value))
                          : rdb_read_value(reader, restoring->tag, &visitor) && restoring->parts > 0;
    items_lay_end(&layer);
    restoring->layer = NULL;
    if (whole && restoring->draft.value.type == TYPE_ZSET)
        kv_zset_settle(&restoring->draft);
    else if (whole)
        kv_draft_lay(&restoring->draft, NULL);
    if (whole && reader->rest.size == 0 && !restoring->draft.has_repeats)
        return NULL;
    kv_draft_free(&restoring->draft);
    return restoring->error != NULL ? restoring->error : ERROR_FORMAT;
}

/* Each option counts under its kind of policy only. The longest idle time leaves room to grow before it wraps. */
static uint32_t use_of(const struct restoring *restoring)
{
    const struct kv *kv = restoring->call->kv;
    int64_t idle_s = restoring->idle_s < USE_SECONDS_MASK / 2 ? restoring->idle_s : USE_SECONDS_MASK / 2;
    if (kv_use_is_counted(kv))
        return kv_use_of(kv, 0, restoring->frequency < 0 ? USE_COUNT_FIRST : (uint32_t)restoring->frequency);
    return kv_use_of(kv, idle_s < 0 ? 0 : (uint32_t)idle_s, USE_COUNT_FIRST);
}

static void store(struct restoring *restoring)
{
    struct kv_call *call = restoring->call;
    bool over = is_over(restoring, restoring->deadline_ms);
    if (over)
        kv_draft_free(&restoring->draft);
    if (over || restoring->draft.value.type != TYPE_STRING)
        kv_value_store(call, restoring->key, &restoring->draft.value, restoring->deadline_ms, NULL);
    struct spot spot = kv_call_find(call, restoring->key);
    if (spot.entry != NULL) {
        kv_snapshot_set_use(call->kv, &spot, use_of(restoring));
        kv_notify(call->kv, &spot, NOTIFY_GENERIC, "restore");
    }
}

const char *kv_dump_restore(struct kv_call *call, struct span key, struct span payload, int64_t deadline_ms)
{
    struct restoring restoring = {.call = call, .key = key, .deadline_ms = deadline_ms, .idle_s = -1, .frequency = -1};
    const char *error = build(&restoring, payload);
    if (error == NULL)
        store(&restoring);
    return error;
}

/* Only for a client's payload. A transaction must get back whatever value it has taken. */
static const char *check_outbox(struct restoring *restoring)
{
    if (restoring->draft.value.type != TYPE_STREAM)
        return NULL;
    const char *error = kv_route_stream_error(restoring->call->kv, restoring->key, &restoring->draft.value.items);
    if (error != NULL)
        kv_draft_free(&restoring->draft);
    return error;
}

void kv_restore(struct kv_call *call)
{
    struct restoring restoring = {.call = call, .key = kv_call_next(call), .idle_s = -1, .frequency = -1};
    struct span time = kv_call_next(call), payload = kv_call_next(call);
    restoring.lead = call->kv->lead;
    restoring.pays = call->kv->level == 0 || call->kv->level >= LEVEL_SHARDS;
    while (kv_call_more(call))
        if (!take_option(&restoring))
            return;
    if (!restoring.replace && kv_call_find(call, restoring.key).entry != NULL) {
        kv_call_error(call, "BUSYKEY Target key name already exists.");
    } else if (!kv_call_failed(call, take_deadline(&restoring, time)) &&
               !kv_call_failed(call, build(&restoring, payload)) && !kv_call_failed(call, check_outbox(&restoring))) {
        store(&restoring);
        kv_call_ok(call);
    }
}
