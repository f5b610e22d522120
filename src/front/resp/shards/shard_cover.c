/* Gaps and overlaps among the answers of shards (shard_cover.h). */
#include "front/resp/shards/shard_cover.h"

#include "front/resp/core/front_rules.h"
#include "front/resp/shards/all_shards.h"
#include "front/resp/shards/cluster_share.h"
#include "front/resp/shards/shards_rules.h"
#include "service/directory/directory_transfers.h"
#include "service/kv/tx/tx_words.h"

enum slot_need { SLOT_UNWANTED, SLOT_WANTED, SLOT_COVERED };

/* The work on the ordinary keys, or on those of one prefix. */
struct covering {
    struct connection *connection;
    bool about_keys;
    struct span prefix;
    uint8_t slots[SLOT_COUNT]; /* enum slot_need */
    uint32_t missing;          /* slots, of all prefixes so far */
    bool lacks_memory;
};

static uint16_t op_of(const struct errand *errand)
{
    return load_u16(errand->command.data + COMMAND_OP_AT);
}

static bool is_about_keys(const struct errand *errand)
{
    uint16_t op = op_of(errand);
    return errand->read && (tx_is_over_database(op) || op == OP_CONTENTS || op == OP_SHARD_KEYSPACE);
}

bool shard_cover_wrap(const struct connection *connection, struct errand_part *part, struct shard_area area)
{
    const struct errand *errand = connection->errand;
    const struct shard_scope scope = {area, errand->scope.end_position};
    part->is_wrapped = true;
    return all_shards_wrap(buffer_span(&errand->command), errand->read, is_about_keys(errand) ? &scope : NULL,
                           &part->command);
}

/* ---- what the answers cover ---- */

/* `lacks` gets the areas that the answer leaves out. */
static struct shard_area area_of(const struct errand_part *part, struct span *lacks)
{
    struct shard_area area;
    *lacks = buffer_span(&part->areas);
    return shard_area_next(lacks, &area) ? area : (struct shard_area){0};
}

static void set_slots(struct covering *covering, struct shard_area area, enum slot_need need)
{
    memset(covering->slots + area.first_slot, (int)need, area.end_slot - area.first_slot);
}

static bool has_slot(const struct covering *covering, struct shard_area area, enum slot_need need)
{
    return memchr(covering->slots + area.first_slot, (int)need, area.end_slot - area.first_slot) != NULL;
}

static bool has_too_much(const struct covering *covering, struct shard_area area)
{
    return covering->about_keys && !front_rule_is_off(covering->connection->front, SHARD_OVERLAP_KEPT) &&
           (has_slot(covering, area, SLOT_COVERED) || has_slot(covering, area, SLOT_UNWANTED));
}

static void take_answers(struct covering *covering)
{
    struct errand *errand = covering->connection->errand;
    for (uint32_t i = 0; i < errand->count;) {
        struct shard_area area = area_of(&errand->parts[i], &(struct span){0});
        bool is_meant = span_equal(area.prefix, covering->prefix);
        if (is_meant && has_too_much(covering, area)) {
            errand_remove_part(errand, i);
            continue;
        }
        if (is_meant)
            set_slots(covering, area, SLOT_COVERED);
        i++;
    }
}

/* ---- asking for the gaps ---- */

static bool has_asked(const struct errand *errand, uint32_t group)
{
    for (uint32_t i = 0; i < errand->count; i++)
        if (errand->parts[i].group == group)
            return true;
    return false;
}

static bool wrap_probe(struct errand_part *part, struct shard_area gap)
{
    struct buffer probe = {.heap = part->command.heap};
    part->is_wrapped = part->is_probe = true;
    bool whole = access_compose(&probe, OP_DBSIZE, NULL, 0) &&
                 all_shards_wrap(buffer_span(&probe), true, &(struct shard_scope){.area = gap}, &part->command);
    buffer_free(&probe);
    return whole;
}

/* A flush that is no transaction is repeated, since the keys of the gap may have arrived after it. */
static void ask(struct covering *covering, uint32_t group, struct shard_area gap)
{
    struct connection *connection = covering->connection;
    bool is_again = has_asked(connection->errand, group);
    if (!node_reach_group(connection->front->node, group))
        return;
    bool probes = is_again && !covering->about_keys && !tx_is_over_database(op_of(connection->errand));
    struct errand_part *part = errand_add_part(connection, group);
    if (part != NULL)
        part->is_for_gap = true;
    covering->lacks_memory |= part == NULL ||
                              !(probes ? wrap_probe(part, gap) : shard_cover_wrap(connection, part, gap));
}

/* The directory changes a range only at the end of a transfer, so either side of one may have the slots. */
static void ask_range_owners(struct covering *covering, struct shard_area gap)
{
    const struct directory *directory = node_directory(covering->connection->front->node);
    for (struct shard_area piece = gap; piece.first_slot < gap.end_slot; piece.first_slot = piece.end_slot) {
        uint32_t owner = directory_slot_owner(directory, piece.first_slot);
        for (piece.end_slot = piece.first_slot + 1; piece.end_slot < gap.end_slot; piece.end_slot++)
            if (directory_slot_owner(directory, piece.end_slot) != owner)
                break;
        ask(covering, owner, piece);
        const struct directory_transfer *transfer = directory_transfer_of(directory, owner);
        if (transfer != NULL && transfer->prefix.size == 0)
            ask(covering, owner == transfer->giver ? transfer->receiver : transfer->giver, piece);
    }
}

static void ask_owners(struct covering *covering, struct shard_area gap)
{
    const struct directory *directory = node_directory(covering->connection->front->node);
    const struct key_prefix prefix = key_prefix_of(gap.prefix);
    const struct directory_group *keeper = directory_prefix_shard(directory, &prefix);
    if (keeper != NULL)
        ask(covering, keeper->number, gap);
    if (keeper == NULL || gap.first_slot < keeper->shard.first_slot || gap.end_slot > keeper->shard.end_slot ||
        directory_transfer_of(directory, keeper->number) != NULL)
        ask_range_owners(covering, gap);
}

static void cover(struct covering *covering)
{
    const uint8_t *slots = covering->slots, *wanted;
    take_answers(covering);
    for (uint32_t end = 0; (wanted = memchr(slots + end, SLOT_WANTED, SLOT_COUNT - end)) != NULL;) {
        uint32_t first = end = (uint32_t)(wanted - slots);
        while (end < SLOT_COUNT && slots[end] == SLOT_WANTED)
            end++;
        covering->missing += end - first;
        ask_owners(covering, (struct shard_area){first, end, covering->prefix});
    }
}

/* ---- prefixes ---- */

/* Copies the least prefix above `after` that any answer names. Returns nothing if there is none. */
static struct span next_prefix(const struct errand *errand, struct span after, uint8_t out[UINT8_MAX])
{
    struct span least = {0};
    struct shard_area area;
    for (uint32_t i = 0; i < errand->count; i++)
        for (struct span rest = buffer_span(&errand->parts[i].areas); shard_area_next(&rest, &area);)
            if (span_compare(area.prefix, after) > 0 && (least.size == 0 || span_compare(area.prefix, least) < 0))
                least = area.prefix;
    return least.size > 0 ? span_of(memcpy(out, least.data, least.size), least.size) : least;
}

/* The keys of a prefix are wanted in exactly those slots in which the answers about ordinary keys lack them. */
static void cover_prefixes(struct covering *covering)
{
    uint8_t prefix[UINT8_MAX];
    while ((covering->prefix = next_prefix(covering->connection->errand, covering->prefix, prefix)).size > 0) {
        const struct errand *errand = covering->connection->errand;
        memset(covering->slots, SLOT_UNWANTED, SLOT_COUNT);
        for (uint32_t i = 0; i < errand->count; i++) {
            struct span lacks;
            for (struct shard_area area = area_of(&errand->parts[i], &lacks); shard_area_next(&lacks, &area);)
                if (span_equal(area.prefix, covering->prefix))
                    set_slots(covering, area, SLOT_WANTED);
        }
        cover(covering);
    }
}

/* Removes the parts for gaps that have brought nothing, and follows the heirs that the others name. */
static void tidy(struct connection *connection, bool about_keys)
{
    struct errand *errand = connection->errand;
    for (uint32_t i = errand->count; i-- > 0;) {
        const struct errand_part *part = &errand->parts[i];
        struct shard_area area = area_of(part, &(struct span){0});
        node_follow_heir(connection->front->node, part->heir);
        if (part->is_for_gap && area.first_slot == area.end_slot && (about_keys || part->is_probe))
            errand_remove_part(errand, i);
    }
}

enum cover shard_cover(struct connection *connection)
{
    struct covering covering = {.connection = connection, .about_keys = is_about_keys(connection->errand)};
    tidy(connection, covering.about_keys);
    set_slots(&covering, connection->errand->scope.area, SLOT_WANTED);
    cluster_clear_others_slots(connection, covering.slots);
    cover(&covering);
    if (covering.missing == 0)
        cover_prefixes(&covering);
    struct errand *errand = connection->errand;
    if (covering.lacks_memory)
        return COVER_NO_MEMORY;
    if (covering.missing == 0)
        return COVER_WHOLE;
    bool is_stuck = covering.missing == errand->missing_slots || errand->parts[errand->count - 1].settled;
    errand->missing_slots = is_stuck ? 0 : covering.missing;
    while (is_stuck && !errand->parts[errand->count - 1].settled)
        errand_remove_part(errand, errand->count - 1);
    return is_stuck ? COVER_WAIT : COVER_ASK;
}
