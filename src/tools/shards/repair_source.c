/* Where a repair gets the shard's state, and the other groups' logs (repair_internal.h). */
#include "tools/rebuild/sources/saved.h"
#include "tools/shards/repair_internal.h"

enum { OFFER_CHECKPOINT = 3, OFFER_INDEX }; /* places in the reply to BACKUP.OFFER */

struct offered {
    struct archive_base base;
    uint64_t index;
};

static struct span bytes_of(const struct resp_value *value)
{
    return span_of(value->text, value->size);
}

static void fetch(struct witness *witness, const char *command, const uint64_t *numbers, uint32_t count,
                  struct resp_value *out)
{
    if (witness_ask(witness, command, numbers, count, NULL, out) != CLUSTER_OK)
        moving_fail("the copy of node %u cannot be read: %s. Nothing was changed", witness->id, witness->link.why);
}

static bool ask_offer(struct witness *witness, uint32_t group, struct offered *out)
{
    struct resp_value answer;
    if (!witness->answers || witness_ask(witness, "BACKUP.OFFER", &(uint64_t){group}, 1, NULL, &answer) != CLUSTER_OK)
        return false;
    *out = (struct offered){0};
    if (answer.count <= OFFER_INDEX || !origin_decode(bytes_of(&answer.items[0]), &out->base.origin))
        moving_fail("node %u has a format that this build does not know; use the one that it runs", witness->id);
    out->base.index = (uint64_t)answer.items[OFFER_CHECKPOINT].integer;
    out->index = (uint64_t)answer.items[OFFER_INDEX].integer;
    resp_value_free(&answer);
    return true;
}

/* ---- a surviving copy ---- */

static void fetch_tail(struct witness *witness, uint32_t group, struct buffer *out)
{
    for (uint64_t count = 0, before = UINT64_MAX; count != before;) {
        struct resp_value piece;
        struct stream_delivery entry;
        before = count;
        fetch(witness, "REPAIR.TAIL", (const uint64_t[]){group, witness->copy.index, count}, 3, &piece);
        for (struct span rest = bytes_of(&piece); stream_next(&rest, &entry); count++)
            moving_append(out, entry.whole);
        resp_value_free(&piece);
    }
}

struct witness *repair_best_copy(struct repair *repair, struct buffer *best_tail)
{
    struct witness *best = NULL;
    struct log_tail best_log = {0};
    for (struct witness *at = repair->witnesses; at < repair->witnesses + repair->witness_count; at++) {
        struct buffer tail = {.heap = moving_heap()};
        struct log_tail log;
        if (!at->answers || !at->has_copy)
            continue;
        fetch_tail(at, repair->shard->number, &tail);
        moving_require_memory(repair_describe_tail(&at->copy, buffer_span(&tail), moving_heap(), &log));
        at->has_copy = at->copy.index > 0 || log.count > 0;
        bool is_better = at->has_copy && (best == NULL || log_tail_is_ahead(&log, &best_log));
        buffer_free(is_better ? best_tail : &tail);
        heap_free(moving_heap(), is_better ? best_log.entries : log.entries);
        if (is_better) {
            best = at;
            best_log = log;
            *best_tail = tail;
        }
    }
    heap_free(moving_heap(), best_log.entries);
    return best;
}

/* Only its first piece tells the sizes of a checkpoint. */
static void fetch_checkpoint(struct reviver *reviver, struct witness *source, struct archive_base *base)
{
    if (base->index == 0)
        reviver_begin(reviver, base);
    for (uint64_t offset = 0; reviver->revival == NULL || offset < base->size;) {
        struct resp_value piece;
        fetch(source, "BACKUP.STATE", (const uint64_t[]){base->origin.group, base->index, offset}, 3, &piece);
        struct span bytes = bytes_of(&piece);
        const uint8_t *head = span_take(&bytes, STATE_PIECE_HEAD_SIZE);
        reviver_require(reviver, head == NULL || bytes.size == 0 ? "a piece of its checkpoint is malformed" : NULL);
        if (reviver->revival == NULL) {
            base->size = load_u64(head);
            base->table_size = load_u64(head + 8);
            reviver_begin(reviver, base);
        }
        reviver_load(reviver, bytes);
        offset += bytes.size;
        resp_value_free(&piece);
    }
}

static struct reviver fetch_state(const struct repair *repair, struct witness *source, struct offered offer)
{
    uint32_t group = offer.base.origin.group;
    struct reviver reviver = {.repaired = repair->shard->name};
    fetch_checkpoint(&reviver, source, &offer.base);
    if (group != 0)
        revival_keep_history(reviver.revival, moving_heap());
    for (uint64_t after = offer.base.index; after < offer.index;) {
        struct resp_value piece;
        struct stream_delivery delivery;
        fetch(source, "BACKUP.LOG", (const uint64_t[]){group, after, offer.index}, 3, &piece);
        reviver_require(&reviver, piece.size == 0 ? "its log has a gap" : NULL);
        for (struct span rest = bytes_of(&piece); rest.size > 0; after = delivery.last) {
            reviver_require(&reviver, stream_next(&rest, &delivery) ? NULL : "a piece of its log is malformed");
            reviver_apply(&reviver, &delivery);
        }
        resp_value_free(&piece);
    }
    return reviver;
}

struct revival *repair_revive_copy(struct repair *repair, struct witness *source, struct span tail)
{
    struct offered offer;
    if (!ask_offer(source, repair->shard->number, &offer) || offer.index != source->copy.index)
        moving_fail("the copy of node %u has changed meanwhile; repeat the command", source->id);
    struct reviver reviver = fetch_state(repair, source, offer);
    reviver_require(&reviver, repair_apply_tail(reviver.revival, tail));
    return reviver.revival;
}

/* ---- a backup, or nothing ---- */

static struct witness *find_default(struct repair *repair, struct offered *out)
{
    for (uint32_t i = 0; i < repair->witness_count; i++)
        if (ask_offer(&repair->witnesses[i], 0, out))
            return &repair->witnesses[i];
    moving_fail("no node that answers has a copy of the group default");
}

struct revival *repair_revive_backup(struct repair *repair, char **arguments, int count, struct secret *secret)
{
    struct saved saved;
    struct offered offer;
    saved_open(&saved, arguments, count, secret);
    (void)find_default(repair, &offer);
    secret_read(secret);
    struct revival *revival = saved_last_state(&saved, offer.base.origin.cluster, repair->shard->number);
    if (revival == NULL)
        moving_fail("%s has no state of %s", saved.paths.list[0], repair->shard->name);
    revival_keep_history(revival, moving_heap());
    return revival;
}

struct revival *repair_revive_default(struct repair *repair)
{
    struct offered offer;
    struct witness *source = find_default(repair, &offer);
    return fetch_state(repair, source, offer).revival;
}

/* ---- the other groups ---- */

static int64_t search_log_of(struct witness *witness, const struct offered *offer, struct torn_search *search)
{
    uint32_t group = offer->base.origin.group;
    int64_t begin_ns = offer->base.index == 0 ? 0 : INT64_MAX;
    for (uint64_t after = offer->base.index, before; after < offer->index;) {
        struct resp_value piece;
        struct stream_delivery delivery;
        if (witness_ask(witness, "BACKUP.LOG", (const uint64_t[]){group, after, offer->index}, 3, NULL, &piece) !=
            CLUSTER_OK)
            return INT64_MAX;
        before = after;
        for (struct span rest = bytes_of(&piece); stream_next(&rest, &delivery); after = delivery.last)
            begin_ns = delivery.time_ns < begin_ns ? delivery.time_ns : begin_ns;
        moving_require_memory(torn_search_add(search, group, bytes_of(&piece)));
        resp_value_free(&piece);
        if (after == before)
            return INT64_MAX;
    }
    return begin_ns;
}

/* Each member cuts its log at another moment. */
int64_t repair_search_log(struct repair *repair, uint32_t group, struct torn_search *search)
{
    int64_t begin_ns = INT64_MAX;
    for (uint32_t i = 0; i < repair->witness_count && begin_ns > search->from_ns; i++) {
        struct offered offer;
        int64_t own_ns = ask_offer(&repair->witnesses[i], group, &offer)
                             ? search_log_of(&repair->witnesses[i], &offer, search)
                             : INT64_MAX;
        begin_ns = own_ns < begin_ns ? own_ns : begin_ns;
    }
    return begin_ns;
}
