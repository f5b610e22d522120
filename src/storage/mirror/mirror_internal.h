/* The mirror's insides, private to mirror*.c. The rules open mirror.h. */
#ifndef LOCKSTEP_STORAGE_MIRROR_MIRROR_INTERNAL_H
#define LOCKSTEP_STORAGE_MIRROR_MIRROR_INTERNAL_H

#include "contract/rules.h"
#include "storage/disk_memory.h"
#include "storage/mirror/mirror.h"
#include "storage/two_copies.h"

enum { MIRROR_BLOCK = DISK_ALIGNMENT };
/* All other tokens are places among the operations. */
#define MIRROR_TOKEN_FILL UINT64_MAX
#define MIRROR_TOKEN_ROUND (UINT64_MAX - 1)
#define MIRROR_TOKEN_READS (UINT64_C(1) << 32) /* plus a place among the reads */

struct mirror_note {
    enum mirror_word word;
    uint64_t pair;
    uint64_t round; /* rises on both sides in turns, so that an old copy of a side is known by lagging behind */
    bool uneven;    /* as it was read: only one of the file's two copies says this */
};

struct mirror_side {
    struct disk *disk;
    struct mirror_status status;
    uint32_t pending; /* operations that were submitted to it */
    bool abandoned;   /* and nothing waits for those any more */
    uint64_t round;   /* of its note */
};

/* One for each call of open. */
struct mirror_file {
    bool used;
    bool open[MIRROR_SIDES];
    bool was_listed; /* by the current side, when the last refill began */
    uint32_t handles[MIRROR_SIDES];
    char name[DISK_NAME_SIZE_MAX]; /* empty: it was removed */
};

struct mirror_operation {
    bool used;
    bool sent[MIRROR_SIDES], awaited[MIRROR_SIDES];
    int results[MIRROR_SIDES];
    enum disk_op op;
    uint64_t token, offset, size;
    char name[DISK_NAME_SIZE_MAX], name_to[DISK_NAME_SIZE_MAX]; /* `name` also of an operation on a handle */
};

struct mirror_fill {
    enum { FILL_CLEAR, FILL_CHOOSE, FILL_COPY, FILL_SYNC } step;
    unsigned side;
    bool busy;      /* an operation of its own is under way */
    bool overtaken; /* the node has written to the piece that is being copied */
    bool has_file;
    uint32_t file;
    uint64_t offset, size; /* of the piece */
    uint8_t *piece;
    void *piece_block;
};

struct mirror_round {
    bool busy;      /* an operation of `writing` is under way */
    bool overtaken; /* another note was written meanwhile, so the round ends with that operation */
    unsigned side, sides_left;
    struct mirror_note note;
    struct two_copies_writing writing;
    uint8_t *blocks;
    void *blocks_block;
};

struct mirror_reads {
    struct mirror_read *list;
    uint32_t count, capacity;
    uint32_t first_unused; /* its place plus one; 0: none is */
};

struct mirror {
    struct disk door; /* first: the door's functions get a pointer to it */
    struct heap *heap;
    struct mirror_options options;
    struct mirror_side sides[MIRROR_SIDES];
    uint64_t pair;
    enum mirror_word found; /* what the current side said at the start */
    bool found_uneven;      /* and only one copy of its note said so */
    bool owes_note;         /* the current side is alone, and has not noted that */
    bool begun;
    bool written; /* since the last round */
    int64_t round_ns;
    struct mirror_file *files;
    uint32_t file_count, file_capacity;
    struct mirror_operation *operations;
    uint32_t operation_count, operation_capacity;
    struct mirror_reads reads;
    struct mirror_fill fill;
    struct mirror_round round;
    uint8_t *scratch; /* of a piece's size, and at least four blocks */
    void *scratch_block;
};

static inline bool mirror_is_current(const struct mirror *mirror, unsigned side)
{
    return mirror->sides[side].status.state == MIRROR_CURRENT;
}

static inline bool mirror_can_read(const struct mirror *mirror, const struct mirror_file *file, unsigned side)
{
    return file->open[side] && mirror_is_current(mirror, side);
}

static inline bool mirror_keeps(const struct mirror *mirror, const char *rule)
{
    return !rules_include(mirror->options.rules_off, rule);
}

static inline bool mirror_op_writes(enum disk_op op)
{
    return op == DISK_WRITE || op == DISK_WRITE_DURABLE;
}

/* ---- mirror.c ---- */
extern const struct disk mirror_functions;
void mirror_set_state(struct mirror *mirror, unsigned side, enum mirror_state state);
/* mirror_lose with the reason "it failed to DOING NAME: ERROR". */
bool mirror_fail(struct mirror *mirror, unsigned side, const char *doing, const char *name, int error);
/* Writes the note that is owed, if any. 0, or ERROR_IO: nothing may be completed. */
int mirror_pay_note(struct mirror *mirror);
/* Is a write to that range of the file under way? */
bool mirror_is_written(const struct mirror *mirror, const char *name, uint64_t offset, uint64_t size);
/* Is that name being created, renamed or removed? */
bool mirror_is_changing(const struct mirror *mirror, const char *name);

/* The names of the mirror's files on one disk, ascending. */
struct mirror_names {
    struct heap *heap;
    char (*list)[DISK_NAME_SIZE_MAX];
    uint32_t count, capacity;
    bool failed;
    bool has_note; /* which is not in the list */
};
/* The caller frees `out->list`, also after an error. */
int mirror_names_read(struct disk *disk, struct heap *heap, struct mirror_names *out);
bool mirror_names_have(const struct mirror_names *names, const char *name);
/* 0 and the size in whole blocks, or a negative error. */
int mirror_size_of(struct disk *disk, const char *name, uint64_t *size);

/* ---- mirror_note.c: `blocks` is room for two ---- */
/* 0, ERROR_NOT_FOUND, ERROR_CORRUPT, ERROR_VERSION, or an error of the disk. */
int mirror_note_read(struct disk *disk, uint8_t *blocks, struct mirror_note *out);
/* Without `create` the file must be there: a side that was emptied is not taken for one that has everything. */
int mirror_note_write(struct disk *disk, uint8_t *blocks, const struct mirror_note *note, bool create);
/* For the same in steps. */
extern const struct two_copies_format mirror_note_format;
void mirror_note_encode(const struct mirror_note *note, uint8_t *block);
/* What a side writes next. */
struct mirror_note mirror_note_next(const struct mirror *mirror, enum mirror_word word);
/* Writes a side's note with the next round. */
int mirror_say(struct mirror *mirror, unsigned side, enum mirror_word word, bool create);

/* ---- mirror_round.c ---- */
/* Two current sides note another round: before this returns, or in the background. */
void mirror_round_now(struct mirror *mirror);
void mirror_round_begin(struct mirror *mirror);
void mirror_round_complete(struct mirror *mirror, int status);
/* That side's note is about to be written at once. Nothing of a round reaches it afterwards. */
void mirror_round_yield(struct mirror *mirror, unsigned side);

/* ---- mirror_formats.c ---- */
/* Is it one of the files that are written through the door? Others in the directory are left alone. */
bool mirror_holds(const char *name);
/* Is it one of those that a start removes unread? */
bool mirror_is_unfinished(const char *name);

/* A part of a file that its checksums judge as a whole, as both sides have it. */
struct mirror_extent {
    const struct mirror *mirror;
    const char *name;
    uint64_t offset, size;
    const uint8_t *copies[MIRROR_SIDES];
    const uint8_t *heads[MIRROR_SIDES]; /* the file's first block */
};
/* Sets the offset and size of the extent in which that offset lies. */
void mirror_extent_at(struct mirror_extent *extent, uint64_t offset, uint64_t file_size);
/* `merged` holds the first copy, and gets what is better in the second. False: neither is known to be right. */
bool mirror_merge(const struct mirror_extent *extent, uint8_t *merged);
/* Of two blocks of the file identity each: did this node write both of `one` later than any of `other`? */
bool mirror_identity_is_ahead(const struct mirror *mirror, const uint8_t *one, const uint8_t *other);

/* ---- mirror_read.c ---- */
/* As the door's submit and await_read. */
int mirror_read_begin(struct mirror *mirror, const struct mirror_file *file, const struct disk_request *request);
bool mirror_read_await(struct mirror *mirror, uint64_t token);
/* Takes the token that the side was given. */
void mirror_read_complete(struct mirror *mirror, uint64_t token, int status);
/* The reads that wait for that side fail now. */
void mirror_reads_abandon(struct mirror *mirror, unsigned side);
bool mirror_reads_await_side(const struct mirror *mirror, unsigned side);
void mirror_reads_free(struct mirror *mirror);

/* ---- mirror_repair.c ---- */
/* The door's read, of a file that is open on two current sides. */
int mirror_read_both(struct mirror *mirror, const struct mirror_file *file, uint64_t offset, uint8_t *data,
                     size_t size);
/* At a start with two current sides: gives each the files, and the ends of files, that only the other has. 0 or
 * ERROR_NO_MEMORY; a side that fails is away afterwards. */
int mirror_unite(struct mirror *mirror);

/* ---- mirror_fill.c ---- */
/* Goes on until it must wait. */
void mirror_fill_step(struct mirror *mirror);
void mirror_fill_complete(struct mirror *mirror, int status);
/* Does the side take the node's operations? One that is still being emptied does not. */
bool mirror_fill_follows(const struct mirror *mirror, unsigned side);
/* The node begins a write. */
void mirror_fill_notice(struct mirror *mirror, const struct mirror_operation *write);
/* The refill is over, done or not. */
void mirror_fill_end(struct mirror *mirror);

#endif
