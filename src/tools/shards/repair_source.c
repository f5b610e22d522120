/* Where a repair gets the shard's state, and the other groups' logs (repair_internal.h). */
#include "tools/backup/points.h"
#include "tools/backup/series.h"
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

static void require(const struct repair *repair, const char *failure)
{
    if (failure != NULL)
        moving_fail("%s cannot be rebuilt here: %s", repair->shard->name, failure);
}

static struct revival *create(const struct archive_base *base)
{
    struct revival *revival = revival_create(base, &backup_memory);
    moving_require_memory(revival != NULL);
    return revival;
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

static struct revival *fetch_checkpoint(const struct repair *repair, struct witness *source, struct archive_base *base)
{
    struct revival *revival = base->index == 0 ? create(base) : NULL;
    for (uint64_t offset = 0; revival == NULL || offset < base->size;) {
        struct resp_value piece;
        fetch(source, "BACKUP.STATE", (const uint64_t[]){base->origin.group, base->index, offset}, 3, &piece);
        struct span bytes = bytes_of(&piece);
        const uint8_t *head = span_take(&bytes, STATE_PIECE_HEAD_SIZE);
        require(repair, head == NULL || bytes.size == 0 ? "a piece of its checkpoint is malformed" : NULL);
        if (revival == NULL) {
            base->size = load_u64(head);
            base->table_size = load_u64(head + 8);
            revival = create(base);
        }
        require(repair, revival_load(revival, bytes));
        offset += bytes.size;
        resp_value_free(&piece);
    }
    return revival;
}

static struct revival *fetch_state(const struct repair *repair, struct witness *source, struct offered offer)
{
    uint32_t group = offer.base.origin.group;
    struct revival *revival = fetch_checkpoint(repair, source, &offer.base);
    if (group != 0)
        revival_keep_history(revival, moving_heap());
    for (uint64_t after = offer.base.index; after < offer.index;) {
        struct resp_value piece;
        struct stream_delivery delivery;
        fetch(source, "BACKUP.LOG", (const uint64_t[]){group, after, offer.index}, 3, &piece);
        require(repair, piece.size == 0 ? "its log has a gap" : NULL);
        for (struct span rest = bytes_of(&piece); rest.size > 0; after = delivery.last) {
            require(repair, stream_next(&rest, &delivery) ? NULL : "a piece of its log is malformed");
            require(repair, revival_apply(revival, &delivery));
        }
        resp_value_free(&piece);
    }
    return revival;
}

struct revival *repair_revive_copy(struct repair *repair, struct witness *source, struct span tail)
{
    struct offered offer;
    if (!ask_offer(source, repair->shard->number, &offer) || offer.index != source->copy.index)
        moving_fail("the copy of node %u has changed meanwhile; repeat the command", source->id);
    struct revival *revival = fetch_state(repair, source, offer);
    require(repair, repair_apply_tail(revival, tail));
    return revival;
}

/* ---- a backup, or nothing ---- */

static struct witness *find_default(struct repair *repair, struct offered *out)
{
    for (uint32_t i = 0; i < repair->witness_count; i++)
        if (ask_offer(&repair->witnesses[i], 0, out))
            return &repair->witnesses[i];
    moving_fail("no node that answers has a copy of the group default");
}

/* A backup that went on while the shard was down may have its last state in an earlier chapter. */
static struct revival *revive_from_file(const struct repair *repair, const struct backup_paths *paths,
                                        const struct secret *secret, uint64_t cluster)
{
    struct backup_reader reader;
    struct revival *revival = NULL;
    bool has_saves = backup_try_read(&reader, paths, secret);
    if (reader.damaged)
        moving_warn("%s %s; what follows that is left out", reader.name, reader.damage);
    if (has_saves && reader.saved.cluster != cluster)
        moving_fail("%s is the backup of another cluster", reader.name);
    for (uint32_t place = reader.chapter_count; revival == NULL && place > 0; place--)
        revival = chapter_revive(&reader.chapters[place - 1], repair->shard->number, INT64_MAX);
    backup_read_end(&reader);
    return revival;
}

struct revival *repair_revive_backup(struct repair *repair, char **arguments, int count, struct secret *secret)
{
    const struct backup_paths paths = backup_paths_of(arguments, count, secret);
    const struct series *series = series_open(&paths, true, 0);
    struct offered offer;
    (void)find_default(repair, &offer);
    uint64_t cluster = offer.base.origin.cluster;
    secret_read(secret);
    struct revival *revival = series == NULL ? revive_from_file(repair, &paths, secret, cluster) : NULL;
    struct backup_paths files = {0};
    for (uint32_t place = series != NULL ? series->count : 0; revival == NULL && place > 0; place--) {
        series_paths(series, series->times[place - 1], &files);
        revival = revive_from_file(repair, &files, secret, cluster);
    }
    series_paths_free(&files);
    if (revival == NULL)
        moving_fail("%s has no state of %s", paths.list[0], repair->shard->name);
    revival_keep_history(revival, moving_heap());
    return revival;
}

struct revival *repair_revive_default(struct repair *repair)
{
    struct offered offer;
    struct witness *source = find_default(repair, &offer);
    return fetch_state(repair, source, offer);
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
