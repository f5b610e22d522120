/* Making the state of a repaired shard (repair_state.h). */
#include "node/repair/repair_state.h"

#include "base/array.h"
#include "base/crc32c.h"
#include "base/time.h"
#include "node/backup/former.h"
#include "node/repair/repair_rules.h"
#include "node/speech/speech.h"
#include "node/succession/succession.h"
#include "service/kv/kv_state.h"
#include "service/kv/transfer/transfer_settle.h"

/* ---- surviving copies ---- */

/* Takes the entry that follows that index. */
static bool tail_next(struct span *rest, uint64_t after, struct stream_delivery *out, uint64_t *term)
{
    if (!stream_next(rest, out))
        return false;
    *term = out->index;
    out->last = after + 1 + (out->last - out->index);
    out->index = after + 1;
    return true;
}

bool repair_describe_tail(const struct repair_copy *copy, struct span tail, struct heap *heap, struct log_tail *out)
{
    struct stream_delivery next = {.last = copy->index};
    *out =
        (struct log_tail){.instance = copy->instance, .decided_index = copy->index, .decided_time_ns = copy->time_ns};
    for (uint64_t term; tail_next(&tail, next.last, &next, &term);) {
        const struct tail_entry entry = {next.last, next.time_ns, term,
                                         .checksum = crc32c(0, next.bundle.data, next.bundle.size)};
        if (!array_append(heap, &out->entries, &out->count, &out->capacity, entry))
            return false;
    }
    return true;
}

/* What a core has ordered behind a STOP executes nowhere. */
const char *repair_apply_tail(struct revival *revival, struct span tail)
{
    const struct member *member = revival_member(revival);
    const struct roster *roster = member->instance.roster;
    uint32_t instance = roster->instance;
    struct stream_delivery next;
    const char *failure = NULL;
    for (uint64_t term;
         failure == NULL && roster->instance == instance && tail_next(&tail, member->state_index, &next, &term);) {
        next.time_ns = next.time_ns > roster->time_ns ? next.time_ns : roster->time_ns;
        failure = revival_apply(revival, &next);
    }
    return failure;
}

/* ---- the new state ---- */

int64_t repair_end_state(struct revival *revival)
{
    revival_give_up_round(revival);
    const struct revival_status status = revival_status(revival);
    return status.time_ns > status.keyspace_ns ? status.time_ns : status.keyspace_ns;
}

uint64_t repair_state_bytes(const struct revival *revival)
{
    const struct member *member = revival_member(revival);
    return member->service->bytes_used(member->service_self);
}

static void make_roster(const struct repair_record *record, int64_t time_ns, struct roster *out)
{
    *out = (struct roster){.version = record->index,
                           .instance = record->instance,
                           .index = record->index,
                           .time_ns = time_ns,
                           .k = (record->count - 1) / 2,
                           .founder_k = (record->count - 1) / 2,
                           .first = record->nodes[0]};
    for (uint32_t i = 0; i < record->count; i++)
        *roster_seat(out, record->nodes[i]) =
            (struct seat){.node = record->nodes[i], .flags = SEAT_MEMBER, .start = record->starts[i]};
    out->founder_count = roster_list(out, SEAT_MEMBER, out->founders);
}

/* The lost members may have called any group, but not as often as they have executed commands. */
static void skip_calls(struct member *member, const struct directory *directory, uint64_t number)
{
    member_speech_skip_calls(member, 0, number);
    for (uint32_t i = 0; i < directory->count; i++)
        if (directory_group_has_keys(&directory->groups[i]))
            member_speech_skip_calls(member, directory->groups[i].number, number);
}

/* Has the shard of a prefix taken keys of the shard's slots in between? */
static bool has_lost_prefix(const struct kv_shard *before, const struct kv_shard *now)
{
    for (const struct prefix_claim *claim = now->claims.claims; claim < now->claims.claims + now->claims.count;
         claim++) {
        uint32_t first_kept = now->first_slot;
        for (uint32_t i = 0; i < before->claims.count; i++)
            if (key_prefix_equal(&before->claims.claims[i].prefix, &claim->prefix) &&
                before->claims.claims[i].end_slot > first_kept)
                first_kept = before->claims.claims[i].end_slot;
        if (first_kept < claim->end_slot && first_kept < now->end_slot)
            return true;
    }
    return false;
}

/* A transaction that is prepared here had ended before its keys left. */
static void abort_transactions(struct kv *kv, const struct kv_shard *before)
{
    const struct kv_shard *now = kv_shard_of(kv);
    tx_abort_open_parts(kv);
    if (before->first_slot < now->first_slot || before->end_slot > now->end_slot || has_lost_prefix(before, now))
        tx_abort_parts(kv);
}

/* The generation must be above any that the lost members have had. The time in microseconds is, since each slice of a
 * transfer raises it only by one. */
static bool take_slots(struct revival *revival, const struct repair_slots *slots, int64_t time_ns)
{
    struct kv *kv = member_keyspace(revival_member(revival));
    const struct directory_transfer *transfer = &slots->transfer;
    uint64_t own = kv_shard_generation(kv_shard_of(kv)), time_us = (uint64_t)(time_ns / NS_PER_US);
    uint64_t highest = own > slots->partner_generation ? own : slots->partner_generation;
    const struct refounding refounding = {.directory = slots->directory,
                                          .generation = (highest > time_us ? highest : time_us) + 1};
    if (!revival_become_shard(revival, directory_find_number(&slots->directory, slots->group), &refounding))
        return false;
    if (transfer->number != 0)
        kv_shard_stop_at(kv, transfer->edge, transfer->receiver, slots->handed_attempt, time_ns);
    return true;
}

bool repair_renew_state(struct revival *revival, const struct repair_record *record, const struct repair_slots *slots,
                        const char *const *rules_off)
{
    struct member *member = revival_member(revival);
    const struct refounding refounding = {.directory = slots->directory};
    int64_t time_ns = repair_end_state(revival);
    const struct kv_shard before = *kv_shard_of(member_keyspace(member));
    if (record->time_ns > time_ns && !rules_include(rules_off, REPAIR_TIME_KEPT))
        time_ns = record->time_ns;
    struct roster roster;
    make_roster(record, time_ns, &roster);
    if (!rules_include(rules_off, REPAIR_SLOTS_KEPT) && !take_slots(revival, slots, time_ns))
        return false;
    if (member->spec->group != record->group &&
        !(revival_drop_keys(revival) && revival_refound(revival, &roster, &refounding, &(struct tx_settled){0})))
        return false;
    member->state_index = record->index;
    if (!rules_include(rules_off, REPAIR_OPEN_PARTS_KEPT)) {
        member_speech_forget_nodes(member);
        abort_transactions(member_keyspace(member), &before);
    }
    if (!rules_include(rules_off, REPAIR_CALLS_RENUMBERED))
        skip_calls(member, &slots->directory, record->index);
    if (member->sessions.level < LEVEL_SERVED_MIN)
        member->sessions.level = LEVEL_SERVED_MIN;
    member_found_roster(member, &roster);
    return true;
}

struct upload_client {
    struct repair_piece piece;
    bool (*put)(void *context, const struct repair_piece *piece);
    void *context;
};

static bool put_piece(struct upload_client *client, struct span bytes)
{
    struct repair_piece *piece = &client->piece;
    piece->offset += piece->bytes.size;
    piece->bytes = bytes;
    piece->checksum = crc32c(piece->checksum, bytes.data, bytes.size);
    return client->put(client->context, piece);
}

static bool put_all(struct upload_client *client, struct buffer *bytes)
{
    bool good = true;
    for (struct span rest = buffer_span(bytes); good && rest.size > 0;) {
        size_t size = rest.size < REPAIR_PIECE_BYTES_MAX ? rest.size : REPAIR_PIECE_BYTES_MAX;
        good = put_piece(client, span_of(span_take(&rest, size), size));
    }
    buffer_clear(bytes);
    return good;
}

bool repair_put_state(struct revival *revival, const struct repair_record *record,
                      bool (*put)(void *context, const struct repair_piece *piece), void *context)
{
    struct member *member = revival_member(revival);
    struct buffer bytes = {.heap = member->node->heap};
    bool good = member_tables_write(member, &bytes);
    struct upload_client client = {{record->group, record->ticket, .table_size = bytes.size}, put, context};
    member->service->checkpoint_begin(member->service_self);
    for (bool more = true; more && good; good = put_all(&client, &bytes))
        more = revival_next_piece(revival, &bytes, REPAIR_PIECE_BYTES_MAX / 2);
    member->service->checkpoint_end(member->service_self);
    buffer_free(&bytes);
    return good && heap_refused(member->service_heap) == 0 && put_piece(&client, (struct span){0});
}
