/* The spool of routes from channels (kv_spool.h). */
#include "service/kv/route/kv_spool.h"

#include "base/compare.h"
#include "base/crc32c.h"
#include "service/directory/directory_borders.h"
#include "service/kv/call/kv_value.h"
#include "service/kv/limits/kv_meter.h"
#include "service/kv/store/kv_row.h"
#include "service/kv/route/kv_route.h"
#include "service/topic/kv_topics.h"

enum {
    KEY_SIZE_MAX = 2 + ROUTE_WORD_SIZE_MAX + 8,
    PUT_EXTRA_BYTES = 1024, /* of the command that puts a message into an inbox */
    LIMIT_PARTS = 8,        /* the spool is full at one such part of maxmemory, */
    FULL_BYTES_MIN = 1 << 20,
};

static const char SPOOL[] = "route spool";
static const char FULL[] = "OOM nothing was published: messages for routes have filled an eighth of maxmemory; free "
                           "some memory, or see lockstep doctor";
static const char TOO_LARGE[] = "ERR nothing was published: the channel has a route, for which a message must be 1 KiB "
                                "below the limit command_bytes_max";

static bool has_level(const struct kv *kv)
{
    return kv->level == 0 || kv->level >= LEVEL_CHANNEL_ROUTES;
}

/* A shard may have a copy of the routes that `default` had at the first split. */
static bool may_spool(const struct kv *kv)
{
    return kv->spec->group == 0 && has_level(kv) && kv_routes_version(kv) != 0;
}

static struct item_key key_of(struct span route, uint64_t serial, uint8_t room[KEY_SIZE_MAX])
{
    struct item_key number = {0};
    item_key_add(&number, serial, 8);
    store_u16(room, (uint16_t)route.size);
    memcpy(room + 2, route.data, route.size);
    memcpy(room + 2 + route.size, number.head, 8);
    return (struct item_key){.tail = span_of(room, 2 + route.size + 8)};
}

/* Finds the first route from that channel whose rank is not lower. */
static bool route_from(const struct kv *kv, struct span channel, uint64_t *rank, struct route *out)
{
    for (; kv_route_at(kv, *rank, out); ++*rank)
        if (out->source.kind == ROUTE_CHANNEL && span_equal(out->source.name, channel))
            return true;
    return false;
}

bool kv_spool_admits(struct kv_call *call, struct span channel, struct span message)
{
    struct kv *kv = call->kv;
    struct route route;
    uint64_t routes = 0;
    for (uint64_t rank = 0; may_spool(kv) && route_from(kv, channel, &rank, &route); rank++)
        routes++;
    if (routes == 0)
        return true;
    const struct items spool = kv_row_items(kv, SPOOL);
    const char *error = message.size + PUT_EXTRA_BYTES > kv->command_max                            ? TOO_LARGE
                        : items_bytes(&spool) > larger(kv->bytes_max / LIMIT_PARTS, FULL_BYTES_MIN) ? FULL
                                                                                                    : NULL;
    if (kv_call_failed(call, error)) {
        kv_meter_stop(kv, error);
        return false;
    }
    /* The earlier messages of a step are still among its notices. */
    uint64_t bytes = routes * (KEY_SIZE_MAX + message.size + (kv->tx.workspace != NULL ? kv->notices.size : 0));
    return !kv_call_failed(call, kv_meter_allows(kv, kv->bytes, bytes, 0) ? NULL : KV_ERROR_MEMORY);
}

static uint64_t next_serial(struct kv *kv)
{
    struct span last;
    uint8_t bytes[8];
    uint64_t serial = smaller((uint64_t)kv->now_ms * 1000, SPOOL_SERIAL_LIMIT / 16 * 15);
    if (kv_row_get(kv, SPOOL, (struct item_key){0}, &last))
        serial = larger(serial, load_u64(last.data) + 1);
    store_u64(bytes, serial);
    kv_row_put(kv, SPOOL, (struct item_key){0}, span_of(bytes, sizeof bytes));
    return serial;
}

/* False: the channel has no route. */
static bool add(struct kv *kv, struct span channel, struct span message)
{
    struct route route;
    uint8_t room[KEY_SIZE_MAX];
    bool is_added = false;
    for (uint64_t rank = 0; route_from(kv, channel, &rank, &route); rank++, is_added = true)
        kv_row_put(kv, SPOOL, key_of(route.name, next_serial(kv), room), message);
    return is_added;
}

/* Gives the last notice, which begins there, its third argument. False: the heap is full. */
static bool mark_notice(struct buffer *notices, size_t at)
{
    enum { ARGC_AT = 8 };
    if (!command_argument(notices, span_string("")))
        return false;
    store_u32(notices->data + at + ARGC_AT, 3);
    command_end(notices, at);
    return true;
}

void kv_spool_publish(struct kv *kv, enum topic_kind kind, struct span channel, struct span message)
{
    bool is_spooled = kind == TOPIC_CHANNEL && kv->tx.workspace == NULL && may_spool(kv) && add(kv, channel, message);
    if ((kv->telling.wanted & WANTS_MESSAGES) == 0)
        return;
    size_t at = kv->notices.size;
    kv_notice(kv, NOTICE_MESSAGE, kind, channel, message);
    if (is_spooled && !kv->telling.missed)
        kv->telling.missed = !mark_notice(&kv->notices, at);
}

_Static_assert(SPOOL_BORDERS_SIZE_MAX == ROUTES_MAX * BORDER_HEAD_SIZE, "each route may have a border");

size_t kv_spool_borders(struct kv *kv, uint8_t out[SPOOL_BORDERS_SIZE_MAX])
{
    struct route route;
    size_t size = 0;
    if (kv == NULL || kv_topic_count(kv) > 0) {
        memset(out, 0, BORDER_HEAD_SIZE);
        return BORDER_HEAD_SIZE;
    }
    for (uint64_t rank = 0; kv_routes_version(kv) != 0 && rank < ROUTES_MAX && kv_route_at(kv, rank, &route); rank++) {
        if (route.source.kind != ROUTE_CHANNEL)
            continue;
        store_u32(out + size, crc32c(0, route.source.name.data, route.source.name.size));
        out[size + 4] = 0;
        size += BORDER_HEAD_SIZE;
    }
    return size;
}

bool kv_spool_is_needed(const struct kv *kv, struct span borders, const struct command *command)
{
    struct span arguments = command->arguments, channel;
    if (command->op != OP_PUBLISH || kv->spec->group == 0 || !has_level(kv) || !argument_next(&arguments, &channel))
        return false;
    uint32_t crc = crc32c(0, channel.data, channel.size);
    for (size_t at = 0; at + BORDER_HEAD_SIZE <= borders.size; at += BORDER_HEAD_SIZE + borders.data[at + 4])
        if (borders.data[at + 4] == 0 && (load_u32(borders.data + at) == crc || load_u32(borders.data + at) == 0))
            return true;
    return false;
}

bool kv_spool_after(const struct kv *kv, struct span route, uint64_t serial, struct spooled *out)
{
    uint8_t room[KEY_SIZE_MAX];
    const struct item_key key = key_of(route, serial + 1, room);
    size_t head_size = key.tail.size - 8;
    struct item item;
    if (!kv_row_from(kv, SPOOL, key, &item) || item.key.size != key.tail.size ||
        memcmp(item.key.data, room, head_size) != 0)
        return false;
    *out = (struct spooled){item_key_number(item.key, head_size, 8), item.value};
    return true;
}

void kv_spool_remove(struct kv *kv, struct span route, uint64_t serial)
{
    if (route.size == 0 || route.size > ROUTE_WORD_SIZE_MAX || !has_level(kv))
        return;
    uint8_t room[KEY_SIZE_MAX];
    struct kv_value spool = kv_value_own(kv, SPOOL);
    uint64_t first, end;
    struct item_key key = key_of(route, 0, room);
    (void)items_search(&spool.items, &key, &first, NULL);
    key = key_of(route, smaller(serial, SPOOL_SERIAL_LIMIT) + 1, room);
    (void)items_search(&spool.items, &key, &end, NULL);
    if (first < end)
        items_erase(kv_value_edit(&spool), first, end - first);
    kv_value_done(&spool, NULL);
}

void kv_route_spooled(struct kv_call *call)
{
    struct span route = kv_call_next(call), serial = kv_call_next(call);
    if (kv_call_failed(call, !has_level(call->kv) ? KV_ERROR_UNKNOWN : serial.size != 8 ? KV_ERROR_SYNTAX : NULL))
        return;
    kv_spool_remove(call->kv, route, load_u64(serial.data));
    kv_call_ok(call);
}
