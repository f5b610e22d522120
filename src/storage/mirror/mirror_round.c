/* The rounds of two paired sides (mirror_open.c): both write their notes again, the one that is behind first.
 *
 * While the node runs, a round is submitted step by step, so that a disk which hangs does not hold up the caller. The
 * note that a side goes on alone is written at once, and so may find a write of a round under way. It waits for that
 * one, which would otherwise land later and say "paired" again. That is a wait for the disk that is left, never for the
 * one that has failed. */
#include "base/error.h"
#include "storage/mirror/mirror_internal.h"

static bool is_paired(const struct mirror *mirror)
{
    return mirror_is_current(mirror, 0) && mirror_is_current(mirror, 1);
}

static unsigned side_behind(const struct mirror *mirror)
{
    return mirror->sides[1].round < mirror->sides[0].round;
}

/* A side that is short of room, descriptors or memory is not left behind for that; the other waits for it. */
static void side_failed(struct mirror *mirror, unsigned side, int error)
{
    if (error == ERROR_NO_SPACE || error == ERROR_BUSY || error == ERROR_NO_MEMORY)
        mirror->written = true; /* so that the round is tried again */
    else
        (void)mirror_fail(mirror, side, "write", MIRROR_NOTE_NAME, error);
}

void mirror_round_now(struct mirror *mirror)
{
    int result = OK;
    mirror->written = false;
    for (unsigned i = 0; i < MIRROR_SIDES && result == OK && is_paired(mirror); i++) {
        unsigned side = side_behind(mirror);
        result = mirror_say(mirror, side, MIRROR_SAYS_PAIRED, false);
        if (result != OK)
            side_failed(mirror, side, result);
    }
}

/* ---- in the background: each of these returns true if an operation is due ---- */

static bool side_begin(struct mirror *mirror)
{
    struct mirror_round *round = &mirror->round;
    if (round->sides_left == 0 || !is_paired(mirror))
        return false;
    round->sides_left--;
    round->side = side_behind(mirror);
    struct disk *disk = mirror->sides[round->side].disk;
    round->note = mirror_note_next(mirror, MIRROR_SAYS_PAIRED);
    mirror_note_encode(&round->note, round->blocks);
    round->writing = (struct two_copies_writing){.disk = disk, .format = &mirror_note_format, .blocks = round->blocks};
    int result = disk->open(disk, MIRROR_NOTE_NAME, false, &round->writing.handle);
    if (result != OK)
        side_failed(mirror, round->side, result);
    return result == OK;
}

static bool operation_done(struct mirror *mirror, int status)
{
    struct mirror_round *round = &mirror->round;
    struct two_copies_writing *writing = &round->writing;
    bool is_void = round->overtaken || !is_paired(mirror);
    int result = is_void ? OK : two_copies_writing_advance(writing, status);
    if (!is_void && result == OK && writing->step != WRITING_DONE)
        return true;
    writing->disk->close(writing->disk, writing->handle);
    if (result != OK)
        side_failed(mirror, round->side, result);
    if (is_void || result != OK)
        return false;
    mirror->sides[round->side].round = round->note.round;
    return side_begin(mirror);
}

static bool operation_begin(struct mirror *mirror)
{
    struct mirror_round *round = &mirror->round;
    struct disk_request request = two_copies_writing_request(&round->writing);
    request.token = MIRROR_TOKEN_ROUND;
    int result = round->writing.disk->submit(round->writing.disk, &request);
    if (result != DISK_PENDING)
        return operation_done(mirror, result == DISK_DONE ? OK : result);
    round->busy = true;
    mirror->sides[round->side].pending++;
    return false;
}

void mirror_round_begin(struct mirror *mirror)
{
    if (mirror->round.busy)
        return;
    mirror->written = mirror->round.overtaken = false;
    mirror->round.sides_left = MIRROR_SIDES;
    for (bool due = side_begin(mirror); due;)
        due = operation_begin(mirror);
}

void mirror_round_complete(struct mirror *mirror, int status)
{
    mirror->round.busy = false;
    for (bool due = operation_done(mirror, status); due;)
        due = operation_begin(mirror);
}

void mirror_round_yield(struct mirror *mirror, unsigned side)
{
    struct mirror_round *round = &mirror->round;
    round->overtaken = true;
    if (!round->busy || round->side != side || round->writing.step != WRITING_WRITE)
        return;
    mirror->options.await_write(mirror->options.context, side, MIRROR_TOKEN_ROUND);
    round->writing.step = WRITING_DONE;
}
