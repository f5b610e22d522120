/* The commands of routes (kv_route.h). */
#include "service/kv/route/kv_route.h"

#include "base/compare.h"
#include "proto/mqtt/mqtt_packet.h"
#include "service/kv/store/kv_row.h"
#include "service/kv/types/queue/kv_queue.h"
#include "service/kv/route/kv_spool.h"
#include "service/kv/types/stream/kv_stream_call.h"
#include "service/topic/kv_topics.h"

enum { RECORD_HEAD_SIZE = 3, RECORD_SIZE_MAX = RECORD_HEAD_SIZE + 4 * (ARGUMENT_HEADER_SIZE + ROUTE_WORD_SIZE_MAX) };

static const char ROUTES[] = "routes";
static const char *const KINDS[ROUTE_KIND_COUNT] = {"queue", "channel", "stream", "mqtt"};
static const char USAGE[] = "ERR syntax error; it is ROUTE.SET name FROM QUEUE|CHANNEL|MQTT source TO "
                            "QUEUE|STREAM|CHANNEL|MQTT target [MAXLEN n] [CONVERT function]";

struct route route_of(struct span name, struct span record)
{
    struct route route = {.name = name,
                          .record = record,
                          .db = record.data[0],
                          .source.kind = (enum route_kind)record.data[1],
                          .target.kind = (enum route_kind)record.data[2]};
    struct span rest = kv_key_name(record, RECORD_HEAD_SIZE);
    (void)argument_next(&rest, &route.source.name);
    (void)argument_next(&rest, &route.target.name);
    (void)argument_next(&rest, &route.function);
    (void)argument_next(&rest, &route.length_max);
    return route;
}

bool route_chooses_topic(const struct route *route)
{
    return route->target.kind == ROUTE_MQTT && !mqtt_is_topic(route->target.name);
}

bool route_may_choose(const struct route *route, struct span topic)
{
    return topic.size <= ROUTE_TOPIC_SIZE_MAX && mqtt_is_string(topic) && mqtt_is_topic(topic) &&
           mqtt_filter_matches(route->target.name, topic);
}

static bool has_level_of_results(const struct kv *kv)
{
    return kv->level == 0 || kv->level >= LEVEL_ROUTE_RESULTS;
}

uint64_t kv_routes_version(const struct kv *kv)
{
    return kv != NULL && kv_has_own_rows(kv) ? kv_store_version(kv, KV_OWN, span_string(ROUTES)) : 0;
}

bool kv_route_at(const struct kv *kv, uint64_t rank, struct route *out)
{
    struct items row = kv_row_items(kv, ROUTES);
    if (rank >= items_count(&row))
        return false;
    struct item item = items_at(&row, rank);
    *out = route_of(item.key, item.value);
    return true;
}

uint64_t kv_routes_last_serial(const struct kv *kv, uint64_t limit)
{
    uint64_t last = 0;
    for (uint32_t db = 0; db < KV_DATABASES; db++) {
        struct items_cursor queues = items_from(&kv->databases[db]->queues, 0);
        for (struct item item; items_next(&queues, &item);) {
            struct table_cursor cursor;
            kv_table_seek(kv->databases[db]->table, item_key_number(item.key, 0, 8), &cursor);
            const struct entry *entry = kv_table_next(kv->databases[db]->table, &cursor);
            if (entry == NULL || entry->type != TYPE_QUEUE || !span_begins_with(entry_key(entry), ROUTE_INBOX_PREFIX))
                continue;
            const struct items row = entry_items_view(kv, entry);
            uint64_t serial = kv_queue_head(&row).last_serial;
            if (serial > last && serial < limit)
                last = serial;
        }
    }
    return last;
}

/* ---- cycles ---- */

static bool is_inbox(struct span key, const struct route *route)
{
    return span_begins_with(key, ROUTE_INBOX_PREFIX) &&
           span_equal(kv_key_name(key, strlen(ROUTE_INBOX_PREFIX)), route->name);
}

static bool leads_to(const struct route *one, const struct route *next)
{
    if (one->target.kind == ROUTE_QUEUE && one->db != next->db)
        return false;
    if (one->target.kind == ROUTE_QUEUE && next->source.kind != ROUTE_QUEUE)
        return is_inbox(one->target.name, next);
    if (one->target.kind == ROUTE_MQTT && next->source.kind == ROUTE_MQTT)
        return next->source.name.data[0] != '$' && mqtt_filters_overlap(next->source.name, one->target.name);
    return one->target.kind == next->source.kind && span_equal(one->target.name, next->source.name);
}

/* A message in a channel or in MQTT carries no count of its hops, so nothing would end such a cycle. */
static bool has_endless_cycle(const struct route *routes, uint32_t count)
{
    _Static_assert(ROUTES_MAX <= 64, "a set of routes is one word");
    uint64_t reached[ROUTES_MAX] = {0};
    for (uint32_t from = 0; from < count; from++)
        for (uint32_t to = 0; to < count; to++)
            reached[from] |= (uint64_t)leads_to(&routes[from], &routes[to]) << to;
    for (uint32_t by = 0; by < count; by++)
        for (uint32_t from = 0; from < count; from++)
            reached[from] |= (reached[from] >> by & 1) != 0 ? reached[by] : 0;
    for (uint32_t i = 0; i < count; i++)
        if (routes[i].target.kind != ROUTE_QUEUE && (reached[i] >> i & 1) != 0)
            return true;
    return false;
}

static const char *objection_to(struct kv *kv, const struct route *added)
{
    if (added->target.kind == ROUTE_CHANNEL && kv_topic_of(kv, added->target.name, &(struct topic){0}))
        return "ERR the target channel belongs to a topic, to which a route cannot publish; choose another channel";
    struct route routes[ROUTES_MAX + 1] = {*added};
    uint32_t count = 1;
    for (uint64_t rank = 0; count <= ROUTES_MAX && kv_route_at(kv, rank, &routes[count]); rank++)
        count += !span_equal(routes[count].name, added->name);
    if (count > ROUTES_MAX)
        return "ERR a cluster has at most 64 routes; delete one first";
    kv_work(kv, (uint64_t)count * count);
    return has_endless_cycle(routes, count)
               ? "ERR this route would close a cycle through a channel or MQTT, where hops are not counted; use queues"
               : NULL;
}

/* ---- commands ---- */

static bool read_end(struct kv_call *call, const char *word, struct route_end *out)
{
    bool introduced = kv_argument_is(kv_call_next(call), word);
    out->kind = (enum route_kind)kv_argument_place(kv_call_next(call), KINDS, ROUTE_KIND_COUNT);
    out->name = kv_call_next(call);
    return introduced && out->kind != ROUTE_KIND_COUNT;
}

static bool word_suits(struct span word)
{
    return word.size > 0 && word.size <= ROUTE_WORD_SIZE_MAX;
}

static const char *check_ends(const struct kv *kv, const struct route *route)
{
    struct span filter = route->source.name, topic = route->target.name, group, inner;
    if (route->source.kind == ROUTE_CHANNEL &&
        (span_begins_with(route->source.name, "__keyspace@") || span_begins_with(route->source.name, "__keyevent@")))
        return "ERR keyspace notifications cannot be a source: a route causes them itself, and might never end";
    bool to_stream = route->target.kind == ROUTE_STREAM;
    if ((to_stream || route->target.kind == ROUTE_QUEUE) && span_begins_with(topic, ROUTE_OUTBOX_PREFIX))
        return "ERR keys whose names begin with " ROUTE_OUTBOX_PREFIX " belong to routes; choose another target";
    if (to_stream && span_begins_with(topic, ROUTE_INBOX_PREFIX))
        return "ERR keys whose names begin with " ROUTE_INBOX_PREFIX
               " belong to routes and are queues; choose another target";
    if (route->source.kind == ROUTE_MQTT &&
        (!mqtt_is_string(filter) || !mqtt_is_filter(filter) || mqtt_filter_is_shared(filter, &group, &inner)))
        return "ERR the source must be an MQTT topic filter that is not shared, such as sensors/+/temperature";
    bool may_choose = route->function.size > 0 && has_level_of_results(kv);
    if (route->target.kind == ROUTE_MQTT && (!mqtt_is_string(topic) || topic.data[0] == '$' ||
                                             !(may_choose ? mqtt_is_filter(topic) : mqtt_is_topic(topic))))
        return has_level_of_results(kv)
                   ? "ERR the target must be an MQTT topic that has no wildcard and does not begin with $; with CONVERT it may be a filter, within which the function chooses"
                   : "ERR the target must be an MQTT topic that has no wildcard and does not begin with $";
    int64_t length;
    if (route->length_max.data != NULL && (!to_stream || !number_parse_i64(route->length_max, &length) || length < 1))
        return "ERR MAXLEN is for a target stream, and is a number of entries from 1 to 2^63 - 1";
    return NULL;
}

static const char *read_route(struct kv_call *call, struct route *out)
{
    *out = (struct route){.name = kv_call_next(call), .db = call->db};
    if (!read_end(call, "FROM", &out->source) || !read_end(call, "TO", &out->target) ||
        out->source.kind == ROUTE_STREAM)
        return USAGE;
    while (kv_call_more(call)) {
        struct span option = kv_call_next(call);
        struct span *value = kv_argument_is(option, "CONVERT")                                    ? &out->function
                             : kv_argument_is(option, "MAXLEN") && has_level_of_results(call->kv) ? &out->length_max
                                                                                                  : NULL;
        if (value == NULL || value->data != NULL || !kv_call_more(call))
            return USAGE;
        *value = kv_call_next(call);
    }
    bool suits = word_suits(out->name) && word_suits(out->source.name) && word_suits(out->target.name) &&
                 (out->function.data == NULL || word_suits(out->function));
    return suits ? check_ends(call->kv, out)
                 : "ERR the name, the source, the target and the function of a route have 1 to 256 bytes each";
}

static struct span record_of(const struct route *route, uint8_t out[RECORD_SIZE_MAX])
{
    const struct span words[] = {route->source.name, route->target.name, route->function, route->length_max};
    uint8_t *at = out;
    *at++ = (uint8_t)route->db;
    *at++ = (uint8_t)route->source.kind;
    *at++ = (uint8_t)route->target.kind;
    for (size_t i = 0; i < (route->length_max.size > 0 ? 4 : 3); i++) {
        store_u32(at, (uint32_t)words[i].size);
        if (words[i].size > 0)
            memcpy(at + ARGUMENT_HEADER_SIZE, words[i].data, words[i].size);
        at += ARGUMENT_HEADER_SIZE + words[i].size;
    }
    return span_of(out, (size_t)(at - out));
}

void kv_route_set(struct kv_call *call)
{
    struct route route;
    uint8_t record[RECORD_SIZE_MAX];
    if (kv_call_failed(call, read_route(call, &route)) || kv_call_failed(call, objection_to(call->kv, &route)))
        return;
    kv_row_put(call->kv, ROUTES, (struct item_key){.tail = route.name}, record_of(&route, record));
    if (route.source.kind != ROUTE_CHANNEL)
        kv_spool_remove(call->kv, route.name, UINT64_MAX);
    kv_call_ok(call);
}

void kv_route_del(struct kv_call *call)
{
    struct span name = kv_call_next(call);
    kv_spool_remove(call->kv, name, UINT64_MAX);
    kv_call_count(call, kv_row_remove(call->kv, ROUTES, (struct item_key){.tail = name}));
}

void kv_route_list(struct kv_call *call)
{
    struct route route;
    kv_call_array(call, kv_row_count(call->kv, ROUTES));
    for (uint64_t rank = 0; kv_route_at(call->kv, rank, &route); rank++) {
        const struct {
            const char *name;
            struct span text;
        } fields[] = {
            {"name", route.name},          {"from", span_string(KINDS[route.source.kind])},
            {"source", route.source.name}, {"to", span_string(KINDS[route.target.kind])},
            {"target", route.target.name}, {"convert", route.function},
        };
        (void)reply_map(call->reply, sizeof fields / sizeof fields[0] + 1 + (route.length_max.size > 0));
        for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++) {
            kv_call_bulk(call, span_string(fields[i].name));
            kv_call_bulk(call, fields[i].text);
        }
        kv_call_bulk(call, span_string("db"));
        kv_call_count(call, route.db);
        int64_t length;
        if (number_parse_i64(route.length_max, &length)) {
            kv_call_bulk(call, span_string("maxlen"));
            kv_call_count(call, length);
        }
    }
}

static const char ENTRY_TOO_LARGE[] = "ERR the entry is too large: streams whose names begin with " ROUTE_OUTBOX_PREFIX
                                      " belong to routes, and their entries may have at most 5 MiB";

static bool is_outbox(const struct kv *kv, struct span key)
{
    return span_begins_with(key, ROUTE_OUTBOX_PREFIX) && (kv->level == 0 || kv->level >= LEVEL_SHARDS);
}

const char *kv_route_entry_error(const struct kv *kv, struct span key, struct span fields)
{
    return fields.size > ROUTE_OUTBOX_ENTRY_BYTES_MAX && is_outbox(kv, key) ? ENTRY_TOO_LARGE : NULL;
}

const char *kv_route_stream_error(const struct kv *kv, struct span key, const struct items *stream)
{
    if (!is_outbox(kv, key))
        return NULL;
    struct stream_walk walk = kv_stream_entries(stream, STREAM_ID_MIN, STREAM_ID_MAX);
    for (struct stream_entry entry; kv_stream_next_entry(&walk, &entry);) {
        uint64_t bytes = 0;
        for (struct span name, value; kv_stream_next_field(&entry, &name, &value);)
            bytes += 2 * ARGUMENT_HEADER_SIZE + name.size + value.size;
        if (bytes > ROUTE_OUTBOX_ENTRY_BYTES_MAX)
            return ENTRY_TOO_LARGE;
    }
    return NULL;
}

void kv_route_append(struct kv_call *call)
{
    struct kv_call ahead = *call;
    (void)kv_call_next(&ahead);
    struct span id = kv_call_next(&ahead);
    if (kv_argument_is(id, "MAXLEN") && has_level_of_results(call->kv)) {
        (void)kv_call_next(&ahead);
        id = kv_call_next(&ahead);
    }
    if (!kv_call_failed(call, kv_argument_is(id, "*") ? NULL : KV_ERROR_SYNTAX))
        kv_xadd(call);
}

void kv_route_next(struct kv_call *call)
{
    struct span key = kv_call_next(call), name, value = {0};
    struct stream_id first;
    struct kv_value stream;
    if (!kv_stream_id_read(call, kv_call_next(call), &first) || !kv_value_find(call, key, TYPE_STREAM, &stream))
        return;
    struct stream_walk walk = stream_id_raise(&first) ? kv_stream_entries(&stream.items, first, STREAM_ID_MAX)
                                                      : (struct stream_walk){0};
    struct stream_entry entry;
    if (!kv_stream_next_entry(&walk, &entry)) {
        kv_call_null_array(call);
        return;
    }
    (void)kv_stream_next_field(&entry, &name, &value);
    kv_call_array(call, 2);
    kv_stream_answer_id(call, entry.id);
    kv_call_count(call, (int64_t)value.size);
}
