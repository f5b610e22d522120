/* The steps of `lockstep import`. */
#ifndef LOCKSTEP_CLI_MOVING_IMPORT_H
#define LOCKSTEP_CLI_MOVING_IMPORT_H

#include "base/number.h"
#include "cli/moving/batch.h"
#include "cli/moving/rdb_file.h"
#include "cli/moving/source.h"

struct import {
    struct batch batch;
    bool keys_held, fields_held; /* some deadline of such is */
};

/* --- import_value.c --- */

/* Writes a key in place of what it held. */
void import_value(struct import *import, const struct rdb_record *record);

/* --- import_deadline.c ---
 *
 * The cluster is behind the source. If keys expired there by its own clock, it would lose one whose deadline the source
 * has extended in time. So all deadlines are *held*: put off by five centuries, until the import ends. What expires
 * meanwhile the source deletes, as on any replica; and counts can be compared exactly. */

/* Of a deadline, or of a time to live. */
int64_t import_held_ms(int64_t ms);
/* Holds the time in a command, if it has one; the new word lies in `digits`. */
void import_hold(struct import *import, struct request_words *words, char digits[NUMBER_INTEGER_SIZE_MAX]);
void import_release(struct import *import);

/* --- import_follow.c --- */

struct following {
    struct import *import;
    struct source *source;
    int64_t db;
    struct source_state at_switch;

    struct buffer bytes; /* of the source's writes, from `taken` on not yet looked at */
    size_t taken;
    int64_t offset, writes;
    struct request_words words;
};

/* From now on a line of standard input, or SIGUSR1, asks for the switch. */
void import_await_switch(void);
/* Repeats the source's writes up to the switch. False when the source is lost before. */
bool import_follow(struct following *following);
/* How many writes of clients the source has taken since; -1 when it does not say. */
int64_t import_late_writes(struct following *following);

#endif
