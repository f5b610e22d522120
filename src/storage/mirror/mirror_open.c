/* Which sides are current at a start, and which disks may be filled (mirror.h).
 *
 *   one side            the other
 *   paired              paired, at most one round apart        both are current
 *   alone               paired, filling, empty or not there    the first is current
 *   paired              an old copy, filling, empty, not there the first may be stale: its partner may have gone on
 *   data, never paired  empty                                  a new pair
 *   alone               alone, or paired with a third disk     refused: each has writes that the other lacks
 *   anything            other files, or of another pair        refused
 *
 * Paired sides write their notes in turns, each with a round that is one above the other's. So they are one round
 * apart wherever a crash comes, and a side that was put back from a snapshot is further behind. */
#include <stdio.h>
#include <string.h>

#include "base/error.h"
#include "base/panic.h"
#include "base/time.h"
#include "storage/mirror/mirror_internal.h"

enum { PIECE_BYTES = 256 << 10, SCRATCH_BYTES_MIN = 4 * MIRROR_BLOCK, ROUND_S = 5 };

/* ---- what a disk holds ---- */

enum content { CONTENT_UNREADABLE, CONTENT_EMPTY, CONTENT_UNPAIRED, CONTENT_NOTED };

struct finding {
    enum content content;
    int error; /* of an unreadable one */
    struct mirror_note note;
};

static struct finding look_at(struct disk *disk, struct heap *heap, uint8_t *blocks)
{
    struct finding found = {.error = ERROR_IO};
    struct mirror_names names;
    if (disk == NULL)
        return found;
    found.error = mirror_note_read(disk, blocks, &found.note);
    if (found.error == OK)
        found.content = CONTENT_NOTED;
    if (found.error != ERROR_NOT_FOUND)
        return found;
    found.error = mirror_names_read(disk, heap, &names);
    if (found.error == OK)
        found.content = names.count == 0 ? CONTENT_EMPTY : CONTENT_UNPAIRED;
    heap_free(heap, names.list);
    return found;
}

static bool says(const struct finding *found, enum mirror_word word)
{
    return found->content == CONTENT_NOTED && found->note.word == word;
}

/* May it have writes that a side of that round lacks? The last step of a refill leaves the filled side one round ahead
 * of the side that still says "alone". */
static bool has_gone_on(const struct finding *found, uint64_t round)
{
    return says(found, MIRROR_SAYS_ALONE) || (says(found, MIRROR_SAYS_PAIRED) && found->note.round > round + 1);
}

/* Why a disk must not be filled from a side of that pair and round; false if it may. */
static bool is_untouchable(const struct finding *found, uint64_t pair, uint64_t round, char *out, size_t size)
{
    if (found->content == CONTENT_UNREADABLE)
        snprintf(out, size,
                 "its file " MIRROR_NOTE_NAME " cannot be read (%s); repair the disk, or empty the directory",
                 error_text(found->error));
    else if (found->content == CONTENT_UNPAIRED || (found->content == CONTENT_NOTED && found->note.pair != pair))
        snprintf(out, size, "it holds other data, which is not overwritten; empty it if nobody needs that");
    else if (has_gone_on(found, round))
        snprintf(out, size,
                 "it has gone on without the other side, and is not overwritten; empty it if nobody needs its data");
    else
        return false;
    return true;
}

/* ---- the decision at a start ---- */

struct start {
    struct mirror *mirror;
    struct finding found[MIRROR_SIDES];
    char *why;
    size_t why_size;
};

/* The format names that side first, then the other. */
#define REFUSE(start, side, error, format)                                                                             \
    (snprintf((start)->why, (start)->why_size, format, (start)->mirror->options.names[side],                           \
              (start)->mirror->options.names[1 - (side)]),                                                             \
     (error))

static int take_new(struct start *start)
{
    const struct finding *found = start->found;
    if (found[1].content == CONTENT_UNPAIRED)
        return REFUSE(start, 1, ERROR_EXISTS,
                      "the mirror %s holds data that is no copy of %s, and is not overwritten; give an empty "
                      "directory as --mirror");
    for (unsigned side = 0; side < MIRROR_SIDES; side++)
        if (found[side].content == CONTENT_UNREADABLE)
            return REFUSE(start, side, ERROR_NOT_FOUND,
                          "%s cannot be read, and %s does not say that it is its copy; check the disk, --data and "
                          "--mirror, and the file mirror-state in both");
    start->mirror->pair = start->mirror->options.pair;
    start->mirror->sides[0].status.state = MIRROR_CURRENT;
    return OK;
}

static bool identity_load(struct disk *disk, uint8_t *out)
{
    uint32_t handle;
    if (disk->open(disk, "identity", false, &handle) != OK)
        return false;
    int result = disk->read(disk, handle, 0, out, 2 * MIRROR_BLOCK);
    disk->close(disk, handle);
    return result == OK;
}

/* A release that knows no mirror leaves the note as it is, but each of its starts writes the identity. */
static void take_both(struct mirror *mirror)
{
    uint8_t *identities[MIRROR_SIDES] = {mirror->scratch, mirror->scratch + 2 * MIRROR_BLOCK};
    mirror->sides[0].status.state = mirror->sides[1].status.state = MIRROR_CURRENT;
    if (!identity_load(mirror->sides[0].disk, identities[0]) || !identity_load(mirror->sides[1].disk, identities[1]))
        return;
    for (unsigned side = 0; side < MIRROR_SIDES; side++) {
        if (mirror_identity_is_ahead(mirror, identities[side], identities[1 - side])) {
            (void)mirror_lose(mirror, 1 - side, "the node has run without it");
            return;
        }
    }
}

/* The side that knows most: one that went on alone, else the one with the later round. */
static unsigned leading_side(const struct finding found[MIRROR_SIDES])
{
    if (says(&found[0], MIRROR_SAYS_ALONE) || says(&found[1], MIRROR_SAYS_ALONE))
        return says(&found[0], MIRROR_SAYS_ALONE) ? 0 : 1;
    if (says(&found[0], MIRROR_SAYS_PAIRED) && says(&found[1], MIRROR_SAYS_PAIRED))
        return found[1].note.round > found[0].note.round;
    if (says(&found[0], MIRROR_SAYS_PAIRED) || says(&found[1], MIRROR_SAYS_PAIRED))
        return says(&found[0], MIRROR_SAYS_PAIRED) ? 0 : 1;
    return found[0].content == CONTENT_NOTED ? 0 : 1;
}

static int take_noted(struct start *start)
{
    struct mirror *mirror = start->mirror;
    unsigned side = leading_side(start->found);
    const struct finding *own = &start->found[side], *other = &start->found[1 - side];
    if (other->content == CONTENT_UNPAIRED || (other->content == CONTENT_NOTED && other->note.pair != own->note.pair))
        return REFUSE(start, side, ERROR_EXISTS,
                      "%s and %s are no copies of each other, and neither is overwritten; give the right --data and "
                      "--mirror, or empty the one that nobody needs");
    if (says(own, MIRROR_SAYS_FILLING))
        return REFUSE(start, side, ERROR_NOT_FOUND,
                      "%s was being filled and is not whole, and %s does not have the rest; bring that disk back, or "
                      "empty both to start without their data");
    if (has_gone_on(other, own->note.round))
        return REFUSE(start, side, ERROR_EXISTS,
                      "%s and %s have each gone on without the other, and neither is overwritten; empty the one whose "
                      "writes may be lost");
    mirror->pair = own->note.pair;
    mirror->found = own->note.word;
    mirror->found_uneven = own->note.uneven;
    mirror->sides[side].round = own->note.round;
    if (says(own, MIRROR_SAYS_PAIRED) && says(other, MIRROR_SAYS_PAIRED) && own->note.round <= other->note.round + 1) {
        mirror->sides[1 - side].round = other->note.round;
        take_both(mirror);
        return OK;
    }
    mirror->sides[side].status.state = MIRROR_CURRENT;
    mirror->door.may_be_stale = says(own, MIRROR_SAYS_PAIRED) && mirror_keeps(mirror, SAFEGUARD_MIRROR_DOUBT);
    return OK;
}

static int decide(struct start *start)
{
    struct mirror *mirror = start->mirror;
    for (unsigned side = 0; side < MIRROR_SIDES; side++) {
        start->found[side] = look_at(mirror->sides[side].disk, mirror->heap, mirror->scratch);
        if (start->found[side].error == ERROR_VERSION)
            return REFUSE(start, side, ERROR_VERSION,
                          "%s, which is paired with %s, has a file " MIRROR_NOTE_NAME " of a newer build; start that "
                          "build");
    }
    bool noted = start->found[0].content == CONTENT_NOTED || start->found[1].content == CONTENT_NOTED;
    int result = noted ? take_noted(start) : take_new(start);
    return result == OK && mirror_is_current(mirror, 0) && mirror_is_current(mirror, 1) ? mirror_unite(mirror) : result;
}

int mirror_open(struct mirror **out, struct heap *heap, const struct mirror_options *options, char *why,
                size_t why_size)
{
    snprintf(why, why_size, "there is no memory for the mirror %s", options->names[1]);
    struct mirror *mirror = heap_alloc(heap, sizeof *mirror);
    if (mirror == NULL)
        return ERROR_NO_MEMORY;
    *mirror = (struct mirror){.door = mirror_functions, .heap = heap, .options = *options};
    mirror->options.changed = NULL; /* its owner does not have it yet */
    size_t piece = mirror->options.piece_bytes = options->piece_bytes != 0 ? options->piece_bytes : PIECE_BYTES;
    mirror->scratch = disk_memory(heap, piece > SCRATCH_BYTES_MIN ? piece : SCRATCH_BYTES_MIN, &mirror->scratch_block);
    mirror->fill.piece = disk_memory(heap, piece, &mirror->fill.piece_block);
    mirror->round.blocks = disk_memory(heap, 2 * MIRROR_BLOCK, &mirror->round.blocks_block);
    for (unsigned side = 0; side < MIRROR_SIDES; side++)
        mirror->sides[side].disk = options->sides[side];
    struct start start = {.mirror = mirror, .why = why, .why_size = why_size};
    bool has_memory = mirror->scratch != NULL && mirror->fill.piece != NULL && mirror->round.blocks != NULL;
    int result = has_memory ? decide(&start) : ERROR_NO_MEMORY;
    if (result != OK) {
        mirror_close(mirror, false);
        return result;
    }
    if (why_size > 0)
        why[0] = '\0';
    mirror->options.changed = options->changed;
    *out = mirror;
    return OK;
}

/* ---- while the node runs ---- */

/* Two rounds leave every earlier copy of either side more than one behind. */
static void leave_copies_behind(struct mirror *mirror)
{
    mirror_round_now(mirror);
    mirror_round_now(mirror);
}

int mirror_begin(struct mirror *mirror)
{
    unsigned side = mirror_is_current(mirror, 0) ? 0 : 1;
    if (mirror_is_current(mirror, 1 - side)) {
        leave_copies_behind(mirror);
    } else if (mirror->found != MIRROR_SAYS_ALONE) {
        /* If its partner has gone on too, then in an earlier round: so neither is taken for the other's old copy. */
        mirror->sides[side].round += mirror->door.may_be_stale ? 4 : 0;
        int result = mirror_say(mirror, side, MIRROR_SAYS_ALONE, mirror->found == MIRROR_SAYS_UNTOLD);
        if (result != OK)
            return result;
    } else if (mirror->found_uneven) {
        /* The other copy may still say "paired". The round stays, so that it gains on no partner's. If this fails, the
         * good copy still holds, and the last disk is not given up for one bad block. */
        const struct mirror_note note = {
            .word = MIRROR_SAYS_ALONE, .pair = mirror->pair, .round = mirror->sides[side].round};
        (void)mirror_note_write(mirror->sides[side].disk, mirror->scratch, &note, false);
    }
    mirror->begun = true;
    mirror->door.may_be_stale = false;
    return mirror_pay_note(mirror);
}

void mirror_tick(struct mirror *mirror, int64_t now_ns)
{
    mirror_fill_step(mirror);
    if (mirror->round_ns == 0 || !mirror->written)
        mirror->round_ns = now_ns;
    if (now_ns - mirror->round_ns < ROUND_S * NS_PER_S)
        return;
    mirror->round_ns = now_ns;
    mirror_round_begin(mirror);
}

bool mirror_attach(struct mirror *mirror, unsigned side, struct disk *disk)
{
    struct mirror_side *target = &mirror->sides[side];
    invariant(mirror->begun && mirror_is_rid_of(mirror, side), "a disk is offered for a side that is away");
    struct finding found = look_at(disk, mirror->heap, mirror->scratch);
    if (is_untouchable(&found, mirror->pair, mirror->sides[1 - side].round, target->status.reason,
                       sizeof target->status.reason))
        return false;
    if (mirror_pay_note(mirror) != OK) {
        (void)mirror_lose(mirror, side, "the other side cannot write its file " MIRROR_NOTE_NAME);
        return false;
    }
    target->disk = disk;
    target->round = 0;
    int result = mirror_say(mirror, side, MIRROR_SAYS_FILLING, found.content == CONTENT_EMPTY);
    if (result != OK) {
        snprintf(target->status.reason, sizeof target->status.reason, "it failed to write " MIRROR_NOTE_NAME ": %s",
                 error_text(result));
        return false;
    }
    mirror->fill.side = side;
    mirror->fill.step = FILL_CLEAR;
    mirror_set_state(mirror, side, MIRROR_FILLING);
    mirror_fill_step(mirror);
    return true;
}

void mirror_close(struct mirror *mirror, bool orderly)
{
    struct heap *heap = mirror->heap;
    mirror->options.changed = NULL;
    if (orderly && mirror->round.busy)
        mirror->round.writing.disk->close(mirror->round.writing.disk, mirror->round.writing.handle);
    mirror->round.busy = false;
    if (orderly && mirror->begun)
        leave_copies_behind(mirror);
    for (uint32_t i = 0; orderly && i < mirror->file_count; i++)
        if (mirror->files[i].used)
            mirror->door.close(&mirror->door, i);
    heap_free(heap, mirror->files);
    heap_free(heap, mirror->operations);
    mirror_reads_free(mirror);
    heap_free(heap, mirror->fill.piece_block);
    heap_free(heap, mirror->round.blocks_block);
    heap_free(heap, mirror->scratch_block);
    heap_free(heap, mirror);
}

int mirror_check_single(struct disk *disk, struct heap *heap, const char *name, enum mirror_word *word, char *why,
                        size_t why_size)
{
    void *block;
    struct mirror_note note = {0};
    uint8_t *blocks = disk_memory(heap, 2 * MIRROR_BLOCK, &block);
    int result = blocks != NULL ? mirror_note_read(disk, blocks, &note) : ERROR_NO_MEMORY;
    heap_free(heap, block);
    *word = result == OK ? note.word : MIRROR_SAYS_UNTOLD;
    if (result == ERROR_NOT_FOUND || (result == OK && note.word == MIRROR_SAYS_ALONE))
        return OK;
    if (result != OK)
        snprintf(why, why_size, "the file %s/" MIRROR_NOTE_NAME " cannot be read (%s); start with the --mirror it had",
                 name, error_text(result));
    else if (note.word == MIRROR_SAYS_FILLING)
        snprintf(why, why_size,
                 "%s was being filled from its mirror and is not whole; name the other directory with --mirror", name);
    else
        snprintf(why, why_size,
                 "%s is one of two mirrored directories, and the other may be newer; name it with --mirror. To do "
                 "without a mirror, move it away while the node runs, and then restart the node",
                 name);
    return result != OK ? result : ERROR_INVALID;
}
