/* SUBSCRIBE, PSUBSCRIBE, SSUBSCRIBE and their opposites (kv_listen.h). */
#include "base/compare.h"
#include "service/kv/call/kv_answer.h"
#include "service/kv/limits/kv_bound.h"
#include "contract/level.h"
#include "service/kv/limits/kv_meter.h"
#include "service/kv/store/kv_row.h"
#include "service/kv/listen/kv_listen.h"

enum { SUBSCRIPTION_HEAD_SIZE = 13, SUBSCRIPTION_ROOM = 64 /* in the heap, beside the name */ };

/* A connection that changes its subscriptions of one kind. */
struct subscriber {
    struct asker_id id;
    enum topic_kind kind;
    bool joins;
    struct kv_call *call; /* NULL: it has left, and is told nothing */
    struct kv_value subscriptions, topics;
};

struct kv_value kv_listen_topics(struct kv *kv, enum topic_kind kind)
{
    static const char *const rows[TOPIC_KINDS] = {"channels", "patterns", "shard channels"};
    return kv_value_own(kv, rows[kind]);
}

static void rows_open(struct subscriber *who, struct kv *kv)
{
    who->subscriptions = kv_value_own(kv, "subscriptions");
    who->topics = kv_listen_topics(kv, who->kind);
}

static void rows_close(struct subscriber *who)
{
    kv_value_done(&who->subscriptions, NULL);
    kv_value_done(&who->topics, NULL);
}

static struct item_key key_of(const struct subscriber *who, unsigned kind, struct span name)
{
    struct item_key key = {.tail = name};
    item_key_add(&key, who->id.node, 4);
    item_key_add(&key, who->id.connection, 8);
    item_key_add(&key, kind, 1);
    return key;
}

/* Where its subscriptions of a kind begin, and those of the kind before end. */
static uint64_t first_rank(const struct subscriber *who, unsigned kind)
{
    struct item_key key = key_of(who, kind, (struct span){0});
    uint64_t rank;
    (void)items_search(&who->subscriptions.items, &key, &rank, NULL);
    return rank;
}

/* Channels and patterns are counted together, shard channels apart. */
static uint64_t subscription_count(const struct subscriber *who)
{
    return who->kind == TOPIC_SHARD ? first_rank(who, TOPIC_KINDS) - first_rank(who, TOPIC_SHARD)
                                    : first_rank(who, TOPIC_SHARD) - first_rank(who, TOPIC_CHANNEL);
}

static void confirm(const struct subscriber *who, const struct span *name)
{
    static const char *const words[2][TOPIC_KINDS] = {{"unsubscribe", "punsubscribe", "sunsubscribe"},
                                                      {"subscribe", "psubscribe", "ssubscribe"}};
    struct kv_call *call = who->call;
    size_t begin = kv_answer_position(call);
    call->built_max = SIZE_MAX; /* a confirmation is read back below, and is no longer than its command */
    (void)reply_append(call->reply, span_string(">3\r\n"));
    kv_call_bulk(call, span_string(words[who->joins][who->kind]));
    if (name != NULL)
        kv_call_bulk(call, *name);
    else
        kv_call_null(call);
    kv_call_count(call, (int64_t)subscription_count(who));
    struct span pushed = begin > call->reply_begin ? kv_answer_since(call, begin) : (struct span){0};
    if (call->kv->asked_here && name != NULL)
        kv_notice(call->kv, who->joins ? NOTICE_SUBSCRIBED : NOTICE_UNSUBSCRIBED, who->kind, *name, pushed);
    kv_answer_cut(call, kv_answer_position(call) - pushed.size);
}

static void recount(struct subscriber *who, struct span name)
{
    struct items *topics = kv_value_edit(&who->topics);
    struct item_key key = {.tail = name};
    struct item topic;
    uint64_t rank;
    bool known = items_search(topics, &key, &rank, &topic);
    uint64_t count = known ? kv_listen_subscribers(topic) : 0;
    uint8_t bytes[sizeof count];
    store_u64(bytes, who->joins ? count + 1 : count - 1);
    if (known)
        items_erase(topics, rank, 1);
    if (who->joins || count > 1)
        items_insert(topics, rank, &key, span_of(bytes, sizeof bytes));
}

static void change(struct subscriber *who, struct span name)
{
    struct item_key key = key_of(who, who->kind, name);
    uint64_t rank;
    if (items_search(&who->subscriptions.items, &key, &rank, NULL) != who->joins) {
        if (who->joins)
            items_insert(kv_value_edit(&who->subscriptions), rank, &key, (struct span){0});
        else
            items_erase(kv_value_edit(&who->subscriptions), rank, 1);
        recount(who, name);
    }
    if (who->call != NULL)
        confirm(who, &name);
}

/* False: it had none. */
static bool leave_all(struct subscriber *who)
{
    uint64_t first = first_rank(who, who->kind), end = first_rank(who, who->kind + 1);
    struct items before = items_copy(&who->subscriptions.items); /* the names are borrowed from it */
    for (uint64_t rank = first; rank < end; rank++)
        change(who, kv_key_name(items_at(&before, rank).key, SUBSCRIPTION_HEAD_SIZE));
    items_clear(&before);
    return first < end;
}

void kv_listen_left(struct kv *kv, const struct asker_id *asker)
{
    for (struct subscriber who = {.id = *asker}; who.kind < TOPIC_KINDS; who.kind++) {
        rows_open(&who, kv);
        (void)leave_all(&who);
        rows_close(&who);
    }
}

/* What subscriptions have taken beyond the grant since one last found room. That is counted from LEVEL_CHANNEL_ROUTES
 * on, in a row of its own. Below it, all subscriptions count. */
static const char AHEAD[] = "subscribed ahead";

static bool counts_ahead(const struct kv *kv)
{
    return kv->level == 0 || kv->level >= LEVEL_CHANNEL_ROUTES;
}

static uint64_t bytes_ahead(struct kv *kv)
{
    enum { COPIES = 2 }; /* a name is also in the row of topics */
    struct span value;
    if (counts_ahead(kv))
        return kv_row_get(kv, AHEAD, (struct item_key){0}, &value) ? load_u64(value.data) : 0;
    struct kv_value subscriptions = kv_value_own(kv, "subscriptions");
    return COPIES * items_bytes(&subscriptions.items);
}

/* A write waits until the nodes have granted more memory. A subscription cannot, since a later PUBLISH would overtake
 * it. So it asks for more and goes on, unless the nodes have just refused, or those that have gone ahead would take
 * more than a small part of the share. */
static void go_ahead_of_grant(struct kv_call *call, uint64_t bytes)
{
    enum { PARTS = 32, BYTES_MAX = 8 << 20 };
    struct kv *kv = call->kv;
    if (kv->level != 0 && kv->level < LEVEL_SUBSCRIPTIONS_GROW)
        return;
    if (kv_meter_has_room(kv, bytes)) {
        if (counts_ahead(kv))
            (void)kv_row_remove(kv, AHEAD, (struct item_key){0});
        return;
    }
    uint64_t taken = bytes_ahead(kv) + bytes;
    /* A transaction may be undone, so it leaves no want. */
    if (!kv_bound_may_grow(kv, kv_bytes_in_memory(kv) + bytes, call->nested) ||
        taken > smaller(kv->memory.share / PARTS, BYTES_MAX))
        return;
    uint8_t value[sizeof taken];
    store_u64(value, taken);
    if (counts_ahead(kv))
        kv_row_put(kv, AHEAD, (struct item_key){0}, span_of(value, sizeof value));
    kv->meter.bytes_max = larger(kv->meter.bytes_max, kv_bytes_in_memory(kv) + bytes);
}

static bool has_room(struct kv_call *call)
{
    uint64_t bytes = (uint64_t)call->argc * SUBSCRIPTION_ROOM + 4 * (uint64_t)call->rest.size;
    go_ahead_of_grant(call, bytes);
    return !kv_call_failed(call, kv_call_may_grow(call, 0) ? NULL : KV_ERROR_MEMORY) && kv_call_room(call, bytes);
}

static void execute(struct kv_call *call, enum topic_kind kind, bool joins)
{
    struct kv *kv = call->kv;
    struct subscriber who = {.kind = kind, .joins = joins, .call = call};
    if (joins && !has_room(call))
        return;
    if (kv->voice == NULL || !kv->voice->listen(kv->voice->context, &who.id)) {
        kv_call_error(call,
                      "ERR this connection cannot listen: it is no member's, or 65536 of its node wait or listen");
        return;
    }
    rows_open(&who, kv);
    if (!kv_call_more(call) && !leave_all(&who))
        confirm(&who, NULL);
    while (kv_call_more(call))
        change(&who, kv_call_next(call));
    rows_close(&who);
}

void kv_subscribe(struct kv_call *call)
{
    execute(call, TOPIC_CHANNEL, true);
}

void kv_unsubscribe(struct kv_call *call)
{
    execute(call, TOPIC_CHANNEL, false);
}

void kv_psubscribe(struct kv_call *call)
{
    execute(call, TOPIC_PATTERN, true);
}

void kv_punsubscribe(struct kv_call *call)
{
    execute(call, TOPIC_PATTERN, false);
}

void kv_ssubscribe(struct kv_call *call)
{
    execute(call, TOPIC_SHARD, true);
}

void kv_sunsubscribe(struct kv_call *call)
{
    execute(call, TOPIC_SHARD, false);
}
