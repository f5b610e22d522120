/* A sequence of stripes in k+m files, any k of which give it back (RED-3). All numbers are little-endian.
 *
 *     piece = head, block...
 *     head  = "LKPIECES", u32 version, u8 k, u8 m, u8 kind of secret, u8 number of the piece, 16 bytes id,
 *             u32 passes, u32 KiB of memory, 20 bytes that check the key (secret.h), u32 CRC32C of the rest
 *     block = u32 CRC32C, u32 size, u64 tag, u64 tag of the previous stripe, share
 *
 * A stripe has a block at the same offset in every piece. Pieces 0 to k-1 each have a k-th of its bytes, filled up with
 * zeros, and the others have parity (base/erasure.h). The size is that of the stripe; its top bit says that the record
 * goes on in the next one. A block's CRC also covers the id, the piece's number and the offset, so a block is whole
 * only in its place. Each stripe is decoded from the blocks that are whole, so all pieces may be damaged at once, in
 * different places.
 *
 * Tags are random. They tell apart what was written at the same offset at different times, as in a copy of a piece that
 * has a save which was later given up.
 *
 * A block with "SAVE" for its size is a mark. It has no share, and repeats the previous tag. Marks are written when all
 * before them is durable in all pieces that are not lost, so one whole copy of a mark is enough. What cannot be read is
 * a torn end if no mark follows, and damage if one does.
 *
 * In version 2, the stripes' contents are compressed (packed.h).
 *
 * Nothing here needs the key. An encrypted backup in one file has 1+0 pieces. Later versions keep the head's first
 * twelve bytes and its CRC where they are. */
#ifndef LOCKSTEP_CLI_BACKUP_PIECES_PIECES_H
#define LOCKSTEP_CLI_BACKUP_PIECES_PIECES_H

#include <limits.h>

#include "base/erasure.h"
#include "tools/common/moving.h"

#define PIECE_MAGIC "LKPIECES"
enum { PIECE_MAGIC_SIZE = 8, PIECE_HEAD_SIZE = 64, BLOCK_HEAD_SIZE = 24, STRIPE_SIZE_MAX = 512 << 10 };
enum { PIECES_MAX = ERASURE_PIECES_MAX, PIECES_TEXT_SIZE = PATH_MAX + 200 };

/* The file of a backup, the files of its pieces in any order, or directories (series.h). The texts are borrowed. */
struct backup_paths {
    uint32_t count;
    const char *list[PIECES_MAX];
    struct backup_medium *medium; /* in which they lie (tools/backup/medium.h) */
};

/* What the heads of all pieces of one backup have in common. */
struct pieces_label {
    uint8_t k, m;
    uint8_t secret; /* enum secret_kind */
    bool compressed;
    uint8_t id[16];
    uint32_t passes, memory_kib;
    uint8_t key_check[20];
};

enum piece_state {
    PIECE_OURS,
    PIECE_ABSENT,     /* there is no such file */
    PIECE_BLANK,      /* it ends within the head, or has our id and nothing else that is whole */
    PIECE_UNREADABLE, /* see `error` */
    PIECE_FOREIGN,
    PIECE_PLAIN, /* a backup in one file, without encryption */
    PIECE_NEWER,
    PIECE_OF_ANOTHER,
    PIECE_TWICE,
    PIECE_LOST, /* a writer does without it; see `error` */
};

/* Before a stripe. */
struct stripe_place {
    uint64_t offset, previous;
};
#define STRIPE_FIRST ((struct stripe_place){.offset = PIECE_HEAD_SIZE})

struct piece_flaws {
    uint64_t blocks, first_at; /* that are damaged */
    bool diverged;             /* it has a whole block that the others have replaced */
};

struct piece_file {
    const char *path;
    uint32_t disk; /* the place of that path among all (watched.h) */
    int file, error;
    enum piece_state state;
    uint8_t head[PIECE_HEAD_SIZE];
    bool head_damaged;
    uint32_t number;
    uint64_t size;
    struct piece_flaws seen, counted; /* so far; and up to the last mark, behind which a save may be under way */

    /* While it is lost. Its file is open only while it is being written again. */
    struct stripe_place sound; /* it is whole up to here */
    int64_t try_ns, warn_ns;
};

/* What a writer that outlasts the loss of m disks knows of them, in the order of the paths. */
struct piece_disks {
    bool are_known;              /* the paths have had a backup, so one that fails is no slip of the operator's */
    uint32_t depths[PIECES_MAX]; /* how many directories of each path were on its file system; 0: not known */
};

struct stripe {
    struct stripe_place place;
    uint64_t tag;
    uint32_t size;
    bool goes_on, is_mark;
    uint64_t have; /* the pieces in which it was whole */
};

struct pieces {
    char name[PIECES_TEXT_SIZE]; /* for messages */
    struct pieces_label label;   /* k is 0 if none of the files is a piece */
    uint32_t file_count;
    struct piece_file files[PIECES_MAX];
    struct piece_file *numbered[PIECES_MAX]; /* NULL: that piece is not among the files */
    uint8_t *bytes;                          /* of the stripe that was read last, or is written next */
    struct erasure_plan plan;
    uint64_t planned; /* the pieces from which the plan computes */

    uint64_t end;              /* of the longest piece; nothing behind it is read */
    struct stripe_place saved; /* behind the last mark */
    bool damaged;

    struct piece_disks *disks;   /* borrowed; NULL: a writer needs all pieces */
    bool stream;                 /* one file, which cannot be read back */
    struct stripe_place written; /* behind the last stripe */
    uint64_t started_at;         /* the disks have been told to write up to here */
};

/* ---- opening (pieces_open.c) ---- */

/* Finds the backup of which most of the files are pieces, and fails if that is ambiguous. `access` is O_RDONLY or
 * O_RDWR. `file` is -1, or the only file, already open, which it takes over. */
struct pieces *pieces_open(const struct backup_paths *paths, int access, int file);
/* One open file that is only written, from its position on. */
struct pieces *pieces_of_stream(const char *name, int file);
/* Has such a stream begin with that head, which was written earlier. False: it is not the head of a 1+0 backup. */
bool pieces_take_head(struct pieces *pieces, struct span head);
void pieces_close(struct pieces *pieces);
/* Keeps other writers out until it is closed. Returns NULL, or the path of a file that another has locked. */
const char *pieces_lock(struct pieces *pieces);

/* After a scan: what is wrong with that file, as a sentence that names it. False: nothing is. */
bool pieces_trouble(const struct pieces *pieces, const struct piece_file *file, char out[PIECES_TEXT_SIZE]);
/* Prints those sentences to standard error. */
void pieces_tell_troubles(const struct pieces *pieces);
/* After a scan: how many of the k+m pieces are there and whole. */
uint32_t pieces_whole_count(const struct pieces *pieces);

/* ---- reading (pieces_read.c) ---- */

/* Decodes the stripe at `place` into `bytes`, and moves behind it. False: too few of its blocks are whole. */
bool pieces_read(struct pieces *pieces, struct stripe_place *place, struct stripe *out);
/* The same for who reads once from STRIPE_FIRST to the end. It notes the files' flaws, `saved`, and at the end whether
 * it is `damaged`. */
bool pieces_scan(struct pieces *pieces, struct stripe_place *place, struct stripe *out);
/* After that end: where and why the scan could not go on, for a sentence that begins with the name. */
void pieces_damage_text(const struct pieces *pieces, const struct stripe *last, char *out, size_t size);

/* ---- writing (pieces_write.c) ---- */

/* Empties or creates the files, and begins a backup with that label. If they have one, it must be the same. */
void pieces_begin(struct pieces *pieces, const struct pieces_label *label);
/* Cuts off what follows the last mark, and writes from there. All pieces must be whole, or lost. */
void pieces_cut(struct pieces *pieces);
/* The next stripe, with a new tag. The caller puts its bytes into `bytes`, and then has it written. */
struct stripe pieces_next(const struct pieces *pieces, uint32_t size, bool goes_on);
void pieces_write(struct pieces *pieces, const struct stripe *stripe);
/* Makes all durable, reads it back, and writes a mark. */
void pieces_commit(struct pieces *pieces);
/* Afterwards reads show what the disks have. The cache would also show what they have failed to write. */
void pieces_sync(struct pieces *pieces);

/* After a scan that found no damage beyond repair: writes the missing pieces and the blocks that are not whole, and
 * reads them back. It changes no whole block, and fails if a file is neither a piece of this backup nor absent. */
void pieces_repair(struct pieces *pieces);

/* ---- writing while disks are lost (pieces_lost.c) ---- */

/* Before writing, if `disks` allows it: does without the files that cannot be opened, as long as k are left. With
 * `is_new`, files that are merely absent are still to be created. */
void pieces_spare_missing(struct pieces *pieces, uint32_t k, bool is_new);
/* Between two saves: tries the lost pieces again, and spends up to that long on writing what they lack. */
void pieces_regain(struct pieces *pieces, int64_t duration_ns);
uint32_t pieces_lost_count(const struct pieces *pieces);

#endif
