/* The repair of a shard in a simulated cluster (repairer.h). */
#include "lab/world/sites/repairer.h"

#include "base/crc32c.h"
#include "base/error.h"
#include "base/heap_system.h"
#include "base/panic.h"
#include "lab/world/world_cache.h"
#include "base/time.h"
#include "node/node_balance.h"
#include "service/directory/directory_transfers.h"

enum { PIECE_BYTES = 2048, PROPOSE_AGAIN_MS = 300 };
static const uint64_t UNHEARD_COOKIE = (uint64_t)(NODE_DOORS_MAX - 1) << NODE_DOOR_SHIFT;

static struct process *first_of(const struct repairer *repairer, struct world *world)
{
    return &world->processes[repairer->wish.nodes[0] - 1];
}

/* ---- the state ---- */

/* All deliveries behind the checkpoint. */
static struct buffer read_log(struct world *world, struct node *node, const struct backup_offer *offer)
{
    struct buffer log = {.heap = world->heap};
    invariant(
        node_backup_deliveries(node, offer->origin.group, offer->checkpoint_index, offer->index, SIZE_MAX, &log) == OK,
        "a copy has the log behind its checkpoint");
    return log;
}

static struct heap *make_region(size_t size)
{
    return heap_create_system(size < 32 << 20 ? size : 32 << 20);
}

static struct revival *load_checkpoint(struct world *world, struct node *node, const struct backup_offer *offer)
{
    struct archive_base base = {.origin = offer->origin, .index = offer->checkpoint_index};
    struct buffer state = {.heap = world->heap}, piece = state;
    while (base.index > 0 && (state.size == 0 || state.size < base.size)) {
        buffer_clear(&piece);
        invariant(node_backup_state(node, base.origin.group, base.index, state.size, &piece) == OK &&
                      buffer_append(&state, piece.data + STATE_PIECE_HEAD_SIZE, piece.size - STATE_PIECE_HEAD_SIZE),
                  "a copy's checkpoint can be read");
        base.size = load_u64(piece.data);
        base.table_size = load_u64(piece.data + 8);
    }
    struct revival_memory memory = {.region_make = make_region, .region_free = heap_destroy_system};
    if (world->options.cold)
        memory = cache_for_revival(memory);
    struct revival *revival = revival_create(&base, &memory);
    invariant(revival != NULL && (state.size == 0 || revival_load(revival, buffer_span(&state)) == NULL),
              "a copy's checkpoint can be loaded");
    buffer_free(&state);
    buffer_free(&piece);
    return revival;
}

static struct node *best_copy(struct world *world, uint32_t group, struct buffer *best_tail)
{
    struct node *best = NULL;
    struct log_tail best_log = {0}, log;
    for (struct process *at = world->processes; at < world->processes + world->member_count; at++) {
        struct buffer tail = {.heap = world->heap};
        struct repair_copy copy;
        if (!at->up || !node_repair_copy(at->node, group, &copy))
            continue;
        invariant(node_repair_tail(at->node, group, copy.index, 0, SIZE_MAX, &tail) == OK &&
                      repair_describe_tail(&copy, buffer_span(&tail), world->heap, &log),
                  "a copy's tail can be read");
        if (best == NULL || log_tail_is_ahead(&log, &best_log)) {
            best = at->node;
            best_log = log;
            *best_tail = tail;
        }
    }
    return best;
}

struct revival *repairer_revive(struct world *world, uint32_t group)
{
    struct buffer tail = {0};
    struct backup_offer offer;
    struct node *node = best_copy(world, group, &tail);
    if (node == NULL || node_backup_offer(node, group, &offer) != OK)
        return NULL;
    struct revival *revival = load_checkpoint(world, node, &offer);
    struct buffer log = read_log(world, node, &offer);
    struct stream_delivery delivery;
    revival_keep_history(revival, world->heap);
    for (struct span rest = buffer_span(&log); stream_next(&rest, &delivery);)
        invariant(revival_apply(revival, &delivery) == NULL, "a copy's log can be executed");
    invariant(repair_apply_tail(revival, buffer_span(&tail)) == NULL, "a copy's tail can be executed");
    buffer_free(&log);
    return revival;
}

void repairer_begin(struct repairer *out, struct world *world, struct revival *revival, struct repair_wish wish)
{
    struct repair_record last;
    *out = (struct repairer){.revival = revival, .wish = wish, .state.heap = world->heap};
    (void)node_repair_record(first_of(out, world)->node, wish.group, &last);
    out->wish.after = last.index;
}

/* ---- torn transactions ---- */

static bool search_logs(struct world *world, uint32_t group, struct torn_search *search)
{
    bool reaches = false;
    for (struct process *at = world->processes; at < world->processes + world->member_count; at++) {
        struct backup_offer offer;
        struct stream_delivery first;
        if (!at->up || node_backup_offer(at->node, group, &offer) != OK)
            continue;
        struct buffer log = read_log(world, at->node, &offer);
        struct span rest = buffer_span(&log);
        invariant(torn_search_add(search, group, rest), "the clues have room");
        reaches |= offer.checkpoint_index == 0 || (stream_next(&rest, &first) && first.time_ns <= search->from_ns);
        buffer_free(&log);
    }
    return reaches;
}

bool repairer_find_torn(struct repairer *repairer, struct world *world,
                        void (*found)(void *context, const struct tx_clue *clue))
{
    const struct directory *directory = node_directory(first_of(repairer, world)->node);
    struct torn_search search;
    bool is_complete = true;
    invariant(torn_search_begin(&search, repairer->wish.group, repairer->revival, repair_end_state(repairer->revival),
                                world->heap),
              "the clues have room");
    for (const struct directory_group *at = directory->groups; at < directory->groups + directory->count; at++)
        if (at->number != repairer->wish.group)
            is_complete &= search_logs(world, at->number, &search);
    (void)torn_search_end(&search, found, NULL);
    buffer_free(&search.clues);
    return is_complete;
}

/* ---- steps ---- */

static bool keep_piece(void *context, const struct repair_piece *piece)
{
    struct repairer *repairer = context;
    repairer->piece = (struct repair_piece){piece->group, piece->ticket, .table_size = piece->table_size};
    return piece->bytes.size == 0 || buffer_append(&repairer->state, piece->bytes.data, piece->bytes.size);
}

static void take_error(struct repairer *repairer, const char *error)
{
    if (error != NULL && strncmp(error, "TRYAGAIN", 8) != 0)
        repairer->phase = REPAIRER_FAILED;
}

/* False: the shard's partner in a transfer has no leader, or may yet move its edge. */
static bool find_partner(struct world *world, const struct directory_transfer *transfer, uint32_t group,
                         struct repair_progress *out)
{
    uint32_t partner = transfer->giver == group ? transfer->receiver : transfer->giver;
    for (struct process *at = world->processes; at < world->processes + world->member_count; at++) {
        struct repair_copy copy;
        if (at->up && node_repair_copy(at->node, partner, &copy) && copy.leads) {
            *out = node_repair_progress(at->node, partner);
            return !out->may_decide;
        }
    }
    return false;
}

static void make_state(struct repairer *repairer, struct world *world, const struct repair_record *record)
{
    const struct directory *directory = node_directory(first_of(repairer, world)->node);
    const struct directory_transfer *transfer = directory_transfer_of(directory, record->group);
    struct repair_progress partner;
    struct repair_slots slots;
    if (transfer != NULL && !find_partner(world, transfer, record->group, &partner))
        return;
    invariant(
        repair_settle_slots(repairer->revival, record->group, directory, transfer != NULL ? &partner : NULL, &slots) &&
            repair_find_gaps(repairer->revival, &slots, world->heap, &repairer->gaps) &&
            repair_renew_state(repairer->revival, record, &slots, world->options.rules_off) &&
            repair_put_state(repairer->revival, record, keep_piece, repairer),
        "the new state has room");
    repairer->handed_over = slots.handed_attempt != 0;
    directory_free(&slots.directory);
    repairer->phase = REPAIRER_UPLOADS;
}

static void propose(struct repairer *repairer, struct world *world, struct node *node)
{
    struct repair_record record;
    if (node_repair_record(node, repairer->wish.group, &record) && record.ticket == repairer->wish.ticket) {
        make_state(repairer, world, &record);
        return;
    }
    if (repairer->propose_ns > world->now_ns || !node_request_room(node, 0, false))
        return;
    repairer->propose_ns = world->now_ns + PROPOSE_AGAIN_MS * NS_PER_MS;
    struct buffer goals = {.heap = world->heap};
    const char *error = node_repair_propose(node, &repairer->wish, &goals);
    take_error(repairer, error);
    if (error == NULL) {
        invariant(goals_command(node_request_begin(node, 0, false), buffer_span(&goals)), "the record has room");
        node_request_commit(node, 0, false, UNHEARD_COOKIE);
    }
    buffer_free(&goals);
}

static void upload(struct repairer *repairer, struct node *node)
{
    struct repair_piece piece = repairer->piece;
    size_t left = repairer->state.size - (size_t)piece.offset;
    piece.bytes = span_of(repairer->state.data + piece.offset, left < PIECE_BYTES ? left : PIECE_BYTES);
    piece.checksum = crc32c(piece.checksum, piece.bytes.data, piece.bytes.size);
    const char *error = node_repair_put(node, &piece);
    take_error(repairer, error);
    if (error != NULL)
        return;
    repairer->piece.offset += piece.bytes.size;
    repairer->piece.checksum = piece.checksum;
    if (left == 0)
        repairer->phase = REPAIRER_DONE;
}

bool repairer_step(struct repairer *repairer, struct world *world)
{
    struct process *first = first_of(repairer, world);
    if (repairer->phase < REPAIRER_DONE && first->up) {
        if (repairer->phase == REPAIRER_PROPOSES)
            propose(repairer, world, first->node);
        else
            upload(repairer, first->node);
        process_wake(first, world->now_ns);
    }
    return repairer->phase >= REPAIRER_DONE;
}

void repairer_free(struct repairer *repairer)
{
    revival_free(repairer->revival);
    repairer->revival = NULL;
}
