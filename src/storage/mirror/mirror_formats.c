/* The files of a data directory, and how each format tells the better of two copies.
 *
 * The mirror has no checksums of its own: they would have to be written with every write of the log, to another place.
 * Every format has them already, so a difference is judged by those. Where both copies are right, a crash came between
 * the two sides' writes, and either will do; or one side has lost a write, so the later one is taken. */
#include <string.h>

#include "base/crc32c.h"
#include "base/error.h"
#include "storage/checkpoint_internal.h"
#include "storage/identity.h"
#include "storage/mirror/mirror_internal.h"
#include "storage/note.h"
#include "storage/value_format.h"
#include "storage/wal_internal.h"

enum {
    SEALED_BLOCKS_MAX = 48, /* of a long copy of the inventory */
    MIXED_BLOCKS_MAX = 6,
};

/* ---- the identity and the inventory: copies that begin with their checksum, and have their number at byte 16 ---- */

/* They stand at byte 8. The blocks of other files have the same checksum. */
static const char identity_magic[] = "LKIDENTI", inventory_magic[] = "LKINVENT";

/* The size of the copy that begins there; 0 if none does. */
static uint64_t sealed_size(const char *magic, const uint8_t *bytes, uint64_t left)
{
    if (memcmp(bytes + 8, magic, 8) != 0)
        return 0;
    uint32_t crc = crc32c(0, bytes + 4, MIRROR_BLOCK - 4);
    for (uint64_t size = MIRROR_BLOCK;; size += MIRROR_BLOCK) {
        if (crc == load_u32(bytes))
            return size;
        if (size == left || size == SEALED_BLOCKS_MAX * MIRROR_BLOCK)
            return 0;
        crc = crc32c(crc, bytes + size, MIRROR_BLOCK);
    }
}

static uint64_t sealed_number(const char *magic, const uint8_t *bytes, uint64_t left)
{
    return sealed_size(magic, bytes, left) > 0 ? load_u64(bytes + 16) : 0;
}

/* Whose a whole copy says it is. An inventory of an older build names node 0. */
static struct note_owner sealed_owner(const char *magic, const uint8_t *copy)
{
    if (magic == inventory_magic)
        return (struct note_owner){load_u64(copy + 40), load_u32(copy + 36)};
    uint64_t tag = load_u64(copy + 48);
    return (struct note_owner){tag != 0 ? tag : load_u64(copy + 24), load_u32(copy + 40)};
}

static bool owners_are_same(struct note_owner one, struct note_owner other)
{
    return one.cluster == other.cluster && one.node == other.node;
}

/* Does the note "groups" name another owner, and on neither side this one? */
static bool is_stranger(const struct mirror *mirror, struct note_owner owner)
{
    struct buffer note = {.heap = mirror->heap};
    bool denied = false, confirmed = owner.node == 0;
    for (unsigned side = 0; side < MIRROR_SIDES && !confirmed; side++) {
        if (!mirror_is_current(mirror, side))
            continue;
        int result = note_read(mirror->sides[side].disk, "groups", owner.cluster, owner.node, &note);
        denied |= result == ERROR_WRONG_CLUSTER || result == ERROR_WRONG_NODE;
        confirmed = result == OK;
    }
    buffer_free(&note);
    return denied && !confirmed;
}

/* The later one is better, unless it is another node's: their numbers say nothing about each other. */
static bool copy_is_better(const struct mirror *mirror, const char *magic, const uint8_t *copy, const uint8_t *other,
                           uint64_t left)
{
    uint64_t number = sealed_number(magic, copy, left), other_number = sealed_number(magic, other, left);
    struct note_owner owner = sealed_owner(magic, copy), other_owner = sealed_owner(magic, other);
    if (number == 0 || other_number == 0 || owners_are_same(owner, other_owner))
        return number > other_number;
    bool other_is_strange = is_stranger(mirror, other_owner);
    return is_stranger(mirror, owner) != other_is_strange ? other_is_strange : number > other_number;
}

static bool merge_copies(const char *magic, const struct mirror_extent *extent, uint8_t *merged)
{
    for (uint64_t at = 0; at < extent->size;) {
        uint64_t left = extent->size - at;
        const uint8_t *second = extent->copies[1] + at;
        if (copy_is_better(extent->mirror, magic, second, merged + at, left))
            memcpy(merged + at, second, (size_t)sealed_size(magic, second, left));
        uint64_t size = sealed_size(magic, merged + at, left);
        at += size > 0 ? size : MIRROR_BLOCK;
    }
    return true;
}

static bool merge_identity(const struct mirror_extent *extent, uint8_t *merged)
{
    return merge_copies(identity_magic, extent, merged);
}

static bool merge_inventory(const struct mirror_extent *extent, uint8_t *merged)
{
    return merge_copies(inventory_magic, extent, merged);
}

static uint64_t identity_number(const uint8_t *blocks, size_t copy)
{
    return sealed_number(identity_magic, blocks + copy * MIRROR_BLOCK, MIRROR_BLOCK);
}

bool mirror_identity_is_ahead(const struct mirror *mirror, const uint8_t *one, const uint8_t *other)
{
    uint64_t first = identity_number(other, 0), second = identity_number(other, 1);
    return first > 0 && first == second && identity_number(one, 0) > first && identity_number(one, 1) > first &&
           copy_is_better(mirror, identity_magic, one, other, MIRROR_BLOCK) &&
           copy_is_better(mirror, identity_magic, one + MIRROR_BLOCK, other + MIRROR_BLOCK, MIRROR_BLOCK);
}

/* Whose the directory's files are. */
static bool owner_from_identity(const struct mirror *mirror, uint64_t *cluster, uint32_t *node)
{
    struct identity identity;
    for (unsigned side = 0; side < MIRROR_SIDES; side++)
        if (mirror_is_current(mirror, side) && identity_read(mirror->sides[side].disk, mirror->heap, &identity) == OK) {
            *cluster = identity.tag;
            *node = identity.node;
            return true;
        }
    return false;
}

/* ---- a record or frame that has decayed on both sides, in different blocks ---- */

struct unit {
    uint64_t first, end; /* in the extent */
    bool (*is_whole)(const void *context, const uint8_t *merged);
    const void *context;
};

/* Tries each way to take the blocks in which the sides differ from one or the other. */
static bool mix_blocks(const struct mirror_extent *extent, uint8_t *merged, const struct unit *unit)
{
    struct {
        uint64_t at;
        size_t size;
    } parts[MIXED_BLOCKS_MAX];
    unsigned count = 0;
    for (uint64_t at = unit->first, end; at < unit->end; at = end) {
        end = (at / MIRROR_BLOCK + 1) * MIRROR_BLOCK < unit->end ? (at / MIRROR_BLOCK + 1) * MIRROR_BLOCK : unit->end;
        if (memcmp(extent->copies[0] + at, extent->copies[1] + at, (size_t)(end - at)) == 0)
            continue;
        if (count == MIXED_BLOCKS_MAX)
            return false;
        parts[count].at = at;
        parts[count++].size = (size_t)(end - at);
    }
    for (unsigned choice = 1u << count; choice-- > 0;) { /* the last choice is the first side's bytes again */
        for (unsigned i = 0; i < count; i++)
            memcpy(merged + parts[i].at, extent->copies[choice >> i & 1] + parts[i].at, parts[i].size);
        if (count > 1 && unit->is_whole(unit->context, merged))
            return true;
    }
    return false;
}

/* ---- notes, checkpoints and value files ---- */

static bool take_whole(const struct mirror_extent *extent, uint8_t *merged, bool first_is_whole, bool second_is_whole)
{
    if (!first_is_whole && second_is_whole)
        memcpy(merged, extent->copies[1], (size_t)extent->size);
    return first_is_whole || second_is_whole;
}

/* A note does not hold its name, but "joined" has no owner, and "groups" has the directory's. */
static bool merge_note(const struct mirror_extent *extent, uint8_t *merged, bool has_owner)
{
    struct note_owner owners[MIRROR_SIDES], own;
    bool fits[MIRROR_SIDES];
    for (unsigned side = 0; side < MIRROR_SIDES; side++)
        fits[side] = note_is_whole(span_of(extent->copies[side], (size_t)extent->size), &owners[side]) &&
                     has_owner != owners_are_same(owners[side], (struct note_owner){0});
    if (!fits[0] || !fits[1] || owners_are_same(owners[0], owners[1]))
        return take_whole(extent, merged, fits[0], fits[1]);
    return owner_from_identity(extent->mirror, &own.cluster, &own.node) &&
           take_whole(extent, merged, owners_are_same(owners[0], own), owners_are_same(owners[1], own));
}

static bool merge_groups(const struct mirror_extent *extent, uint8_t *merged)
{
    return merge_note(extent, merged, true);
}

static bool merge_joined(const struct mirror_extent *extent, uint8_t *merged)
{
    return merge_note(extent, merged, false);
}

struct frame_place {
    const struct mirror_extent *extent;
    uint32_t seed;
};

static bool frame_is_whole(const void *context, const uint8_t *frame)
{
    const struct frame_place *place = context;
    uint32_t content = load_u32(frame + 4);
    uint64_t number = (place->extent->offset - FILE_HEAD_SIZE) / FRAME_SIZE;
    return content <= FRAME_CONTENT && checkpoint_frame_size(content) <= place->extent->size &&
           checkpoint_frame_check(frame, place->seed, number, content) == OK;
}

/* The head of another checkpoint has a right checksum too. A file that was removed has no name to tell that by. */
static bool head_is_own(const struct mirror_extent *extent, unsigned side, struct checkpoint_head *out)
{
    uint64_t index;
    bool temporary;
    if (checkpoint_head_decode(extent->heads[side], out) != OK)
        return false;
    return extent->name[0] == '\0' ||
           (checkpoint_name_parse(extent->name, out->group, &index, &temporary) && index == out->index);
}

static bool merge_checkpoint(const struct mirror_extent *extent, uint8_t *merged)
{
    struct checkpoint_head head;
    bool first = head_is_own(extent, 0, &head);
    if (!first && !head_is_own(extent, 1, &head))
        return false;
    if (extent->offset == 0)
        return take_whole(extent, merged, first, true);
    const struct frame_place place = {extent, checkpoint_seed(&head)};
    return take_whole(extent, merged, frame_is_whole(&place, extent->copies[0]),
                      frame_is_whole(&place, extent->copies[1])) ||
           mix_blocks(extent, merged, &(struct unit){0, extent->size, frame_is_whole, &place});
}

static bool merge_values(const struct mirror_extent *extent, uint8_t *merged)
{
    uint32_t seed = value_seed(extent->name);
    return take_whole(extent, merged, value_blocks_are_whole(seed, extent->offset, extent->copies[0], MIRROR_BLOCK),
                      value_blocks_are_whole(seed, extent->offset, extent->copies[1], MIRROR_BLOCK));
}

/* ---- the log ---- */

/* Of two valid items at one place, one was misdirected there, or is left from a write that an earlier start cut. */
static bool is_better(const struct wal_item *item, const struct wal_item *other, uint64_t expected)
{
    if ((item->header.sequence == expected) != (other->header.sequence == expected))
        return item->header.sequence == expected;
    return item->header.incarnation > other->header.incarnation;
}

/* Only at the beginning of a block can the log go on behind a hole. Elsewhere such an item was misdirected. */
static bool item_at(const struct wal_view *view, uint64_t at, uint64_t expected, struct wal_item *out)
{
    return wal_item_at(view, at, out) && (at % WAL_BLOCK_SIZE == 0 || out->header.sequence == expected);
}

struct item_place {
    struct wal_view view;
    uint64_t at, expected;
    struct wal_item *out;
};

static bool item_is_whole(const void *context, const uint8_t *merged)
{
    const struct item_place *place = context;
    struct wal_view view = place->view;
    view.bytes = merged;
    return item_at(&view, place->at, place->expected, place->out);
}

/* Of an item that no side has whole, one of the two headers may still tell the length. */
static bool item_mix(const struct mirror_extent *extent, const struct wal_view views[MIRROR_SIDES], uint8_t *merged,
                     uint64_t at, uint64_t expected, struct wal_item *out)
{
    const struct item_place place = {views[0], at, expected, out};
    for (unsigned side = 0; side < MIRROR_SIDES; side++) {
        uint64_t size = wal_view_torn_size(&views[side], at);
        if (size > 0 && mix_blocks(extent, merged, &(struct unit){at, at + size, item_is_whole, &place}))
            return true;
    }
    return false;
}

/* Walks as recovery does, and takes each item from a side that has it. */
static void merge_items(const struct mirror_extent *extent, const struct wal_view views[MIRROR_SIDES], uint8_t *merged,
                        uint64_t expected)
{
    static const uint8_t zeros[WAL_BLOCK_SIZE];
    for (uint64_t at = WAL_BLOCK_SIZE; at < views[0].size;) {
        struct wal_item item, second;
        bool found = item_at(&views[0], at, expected, &item);
        if (item_at(&views[1], at, expected, &second) && (!found || is_better(&second, &item, expected))) {
            item = second;
            found = true;
            memcpy(merged + at, views[1].bytes + at, (size_t)(item.end - at));
        }
        if (found || item_mix(extent, views, merged, at, expected, &item)) {
            expected = item.header.sequence + item.record;
            at = item.end;
            continue;
        }
        /* A write ends with zeros, and recovery takes anything else there for damage. */
        size_t rest = (size_t)(WAL_BLOCK_SIZE - at % WAL_BLOCK_SIZE);
        if (rest < WAL_BLOCK_SIZE && memcmp(views[1].bytes + at, zeros, rest) == 0)
            memset(merged + at, 0, rest);
        at += rest;
    }
}

/* Records may outlast their segment's head. What their checksums depend on is in the identity too. */
static bool head_from_identity(const struct mirror *mirror, struct wal_head *out)
{
    *out = (struct wal_head){0};
    return owner_from_identity(mirror, &out->cluster, &out->node);
}

/* Bytes outside valid items mean nothing, so the first side's are as good as any. */
static bool merge_log(const struct mirror_extent *extent, uint8_t *merged)
{
    struct wal_head heads[MIRROR_SIDES];
    unsigned worth[MIRROR_SIDES];
    uint32_t number;
    if (!wal_name_parse(extent->name, "log", &number))
        return false;
    for (unsigned side = 0; side < MIRROR_SIDES; side++) {
        int result = wal_head_decode(extent->copies[side], &heads[side]);
        if (result == ERROR_VERSION)
            return false;
        worth[side] = result == ERROR_NOT_FOUND ? 1 : result != OK ? 0 : heads[side].number != number ? 2 : 3;
    }
    unsigned best = worth[1] > worth[0];
    if (worth[best] <= 1 && !head_from_identity(extent->mirror, &heads[best]))
        return false;
    memcpy(merged, extent->copies[best], WAL_BLOCK_SIZE);
    const struct wal_head *head = &heads[best];
    uint32_t seed = wal_seed(&(struct wal_options){.cluster = head->cluster, .node = head->node}, number);
    const struct wal_view views[MIRROR_SIDES] = {{extent->copies[0], extent->size, seed, head->node, NULL},
                                                 {extent->copies[1], extent->size, seed, head->node, NULL}};
    merge_items(extent, views, merged, head->first_sequence);
    return true;
}

/* ---- by name ---- */

/* What follows the word in a file's name. */
enum ending { ENDS_NUMBER, ENDS_ANYHOW, ENDS_THERE /* or with ".new" */ };

static const struct format {
    const char *word;
    enum ending ending;
    bool (*merge)(const struct mirror_extent *extent, uint8_t *merged); /* NULL: nobody can tell */
} formats[] = {
    {"log", ENDS_NUMBER, merge_log},
    {"new", ENDS_NUMBER, NULL},
    {"checkpoint-", ENDS_ANYHOW, merge_checkpoint},
    {"damaged-", ENDS_ANYHOW, NULL},
    {"values-", ENDS_ANYHOW, merge_values},
    {"groups", ENDS_THERE, merge_groups},
    {"joined", ENDS_THERE, merge_joined},
    {"identity", ENDS_THERE, merge_identity},
    {"inventory", ENDS_THERE, merge_inventory},
};

static bool ends_with(const char *name, const char *end)
{
    size_t size = strlen(name), end_size = strlen(end);
    return size >= end_size && strcmp(name + size - end_size, end) == 0;
}

static const struct format *format_of(const char *name)
{
    uint32_t number;
    for (const struct format *format = formats; format < formats + sizeof formats / sizeof formats[0]; format++) {
        size_t size = strlen(format->word);
        if (strncmp(name, format->word, size) != 0)
            continue;
        if (format->ending == ENDS_NUMBER
                ? wal_name_parse(name, format->word, &number)
                : format->ending == ENDS_ANYHOW || name[size] == '\0' || strcmp(name + size, ".new") == 0)
            return format;
    }
    return NULL;
}

bool mirror_holds(const char *name)
{
    return format_of(name) != NULL;
}

bool mirror_is_unfinished(const char *name)
{
    return strncmp(name, "new-", 4) == 0 || ends_with(name, ".tmp") || ends_with(name, ".new");
}

/* A checkpoint may be larger than the memory, so it is judged frame by frame, and a value file block by block. */
void mirror_extent_at(struct mirror_extent *extent, uint64_t offset, uint64_t file_size)
{
    const struct format *format = format_of(extent->name);
    extent->offset = 0;
    extent->size = file_size;
    if (format != NULL && format->merge == merge_values) {
        extent->offset = offset - offset % MIRROR_BLOCK;
        extent->size = MIRROR_BLOCK;
    }
    if (format != NULL && format->merge != NULL && format->merge != merge_checkpoint)
        return;
    extent->size = FILE_HEAD_SIZE;
    if (offset < FILE_HEAD_SIZE)
        return;
    extent->offset = checkpoint_frame_offset((offset - FILE_HEAD_SIZE) / FRAME_SIZE);
    extent->size = file_size - extent->offset < FRAME_SIZE ? file_size - extent->offset : FRAME_SIZE;
}

bool mirror_merge(const struct mirror_extent *extent, uint8_t *merged)
{
    /* A file that was removed while it is open has no name. Only checkpoints are read then. */
    const struct format *format = format_of(extent->name[0] != '\0' ? extent->name : "checkpoint-");
    return format != NULL && format->merge != NULL && format->merge(extent, merged);
}
