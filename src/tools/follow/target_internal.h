/* Among the files of the target (target.h).
 *
 * When the connection fails the target is *broken*. Whatever would talk to it then does nothing, so a walk over the
 * keys runs to its end, and is repeated after target_connect. */
#ifndef LOCKSTEP_TOOLS_FOLLOW_TARGET_INTERNAL_H
#define LOCKSTEP_TOOLS_FOLLOW_TARGET_INTERNAL_H

#include "tools/common/requests.h"
#include "tools/copy/difference.h"
#include "tools/follow/target.h"

enum { RUN_ID_SIZE = 41, MARK_SIZE = 160 };
enum { TARGET_NEAR_MS = 60 * 1000 };                          /* that edits may take to be executed */
#define TARGET_FIELD_DEADLINE_MS_MAX ((INT64_C(1) << 46) - 1) /* the latest that HPEXPIREAT takes in Redis */

/* What the target says of itself. */
struct sight {
    char mark[MARK_SIZE]; /* empty: it has none */
    char run[RUN_ID_SIZE];
    uint64_t writes; /* commands that may write, and evictions */
    bool is_empty;
};

struct mark {
    bool is_point;
    uint64_t cluster;
    struct position position;
    char run[RUN_ID_SIZE];
    uint64_t writes;
};

struct target {
    struct receiver receiver; /* first, so that it stands for the whole */
    const struct source *server;
    struct omissions *omissions;
    bool replaces;
    uint64_t cluster;

    /* target_link.c */
    struct resp_client *client; /* NULL: it is broken */
    char why[SOURCE_WHY_SIZE];
    struct requests questions;
    struct intern writing_commands;
    struct target_kind {
        uint32_t databases;
        bool holds_field_deadlines, holds_new_streams;
    } kind;
    uint32_t breaks;        /* since anything was last achieved, */
    int64_t broken_ns;      /* and when the first of those came */
    int64_t clock_ahead_ms; /* of the target's wall clock, against the monotone one here */

    struct sight known;   /* as it was after the last transaction, or when it was found to be in order */
    char sent[MARK_SIZE]; /* of a transaction that has not been answered */
    enum { AT_OLD, AT_NEW, AT_NO_POINT } standing;

    /* The next transaction. */
    struct requests writes;
    size_t select_count;
    int64_t db;          /* that is selected at its end; -1: none */
    bool is_in_snapshot; /* the mark says so, or the target is empty */
    int64_t edited_ms;   /* monotone: when a key that expires was first edited on the way to this point; 0: none was */

    /* target_write.c */
    const char *gathering; /* the command that is open */
    char placeholder[48];  /* an element that no list has */
};

/* --- target_link.c --- */

/* Tries for as long as it may. */
void target_connect(struct target *target, struct sight *out);
void target_break(struct target *target, const char *why);
/* Sends the questions and clears them. Then each answer is read, and freed by the caller. False: it is broken. */
bool target_send(struct target *target, struct requests *requests);
bool target_read(struct target *target, struct resp_value *out);
/* The same for answers that must be no errors. Only the last one is kept, unless `out` is NULL. */
bool target_ask(struct target *target, struct resp_value *out);
/* It watches the mark from then on. */
bool target_look(struct target *target, struct sight *out);
int64_t target_now_ms(const struct target *target);

/* False: it is none of this cluster. */
bool target_read_mark(const struct target *target, const char *text, struct mark *out);
[[noreturn]] void target_refuse_writer(const struct target *target);
void target_select(struct target *target, uint32_t db);
/* Executes the writes, with the mark of that point, or of a snapshot for NULL. */
void target_commit(struct target *target, const struct position *position);
/* Between two commands: commits the writes as a part of a snapshot, if they are too many. */
void target_divide(struct target *target);

/* --- target_write.c --- */

/* The value, or an absent one if the target cannot hold it. For a new value that is then refused or left out. */
struct value target_fit(struct target *target, const struct key_change *change, bool is_new);
/* False: nothing had to be written. */
bool target_write_key(struct target *target, const struct key_change *change);
void target_write_libraries(struct target *target, struct state state);

/* --- target_compare.c --- */

struct comparison {
    uint64_t keys, differences;
    char first[512]; /* what differs, for a sentence */
};
/* With `mends` it also adds the writes that make the target equal. It passes over what is about to expire. */
struct comparison target_compare(struct target *target, struct state state, bool mends);
uint64_t libraries_digest(struct state state);

#endif
