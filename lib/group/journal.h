/* The disk of a member of calls, or of a process of message logging: one file of frames, the first of which is a
 * checkpoint.
 *
 *   frame = u64 size, u32 CRC32C of the body, u32 CRC32C of these 12 bytes, the body
 *
 * A frame is one durable write. A checkpoint is a new file, which replaces the old one whole. So only the last frame
 * behind the first can be torn; one that cannot be read anywhere else is damage. */
#ifndef LOCKSTEP_GROUP_JOURNAL_H
#define LOCKSTEP_GROUP_JOURNAL_H

#include "base/buffer.h"

enum { JOURNAL_HEAD_SIZE = 16 };

/* The file, as a host has it. The first three wait for the disk; errors are those of base/error.h. */
struct journal_door {
    /* Takes the directory for itself, and appends what the file holds, if there is one, to `bytes`. OK and the file; or
     * an error and a sentence. `context` is that of the station's door. */
    int (*open)(void *context, const char *directory, const char *name, struct buffer *bytes, void **file, char *why,
                size_t why_size);
    /* Durably, behind what is there; `anew`: in the place of that. The first write is anew. */
    int (*write)(void *file, struct span bytes, bool anew);
    void (*close)(void *file);
    /* The same as `write` in the background, one at a time. The bytes stay until it has ended or the file is closed.
     * The host gives the station a turn when it has ended, and `ended` is then true once, with the outcome. */
    void (*begin)(void *file, struct span bytes, bool anew);
    bool (*ended)(void *file, int *error);
};

/* Fills in the first JOURNAL_HEAD_SIZE bytes, which the body follows. */
void journal_seal(struct buffer *frame);

/* Takes the next frame. False: none is there whole. */
bool journal_next(struct span *rest, struct span *body);

/* Of what journal_next has left: is there a whole frame further on? */
bool journal_is_damaged(struct span rest);

#endif
