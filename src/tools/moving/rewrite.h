/* Redis accepts some commands from its primary, and from its append-only file, in forms that no client may use. This
 * turns them into commands that the cluster takes, and holds their deadlines.
 *
 * The cluster is behind the source. If keys expired there by its own clock, it would lose one whose deadline the source
 * has extended in time. So all deadlines are *held*: put off by five centuries, until the import ends. What expires
 * meanwhile the source deletes, as on any replica; and counts can be compared exactly. */
#ifndef LOCKSTEP_CLI_MOVING_REWRITE_H
#define LOCKSTEP_CLI_MOVING_REWRITE_H

#include "base/number.h"
#include "tools/common/requests.h"

#define REWRITE_HOLD_MS INT64_C(16000000000000)

/* Of a deadline, or of a time to live. */
int64_t rewrite_held_ms(int64_t ms);
bool rewrite_is_held(int64_t ms);

struct rewriting {
    bool dropped;                         /* the command has changed nothing in the source, but might in the cluster */
    bool key_held, fields_held;           /* it has a deadline of that kind */
    char digits[NUMBER_INTEGER_SIZE_MAX]; /* a new word lies here */
};

void rewrite_command(struct request_words *words, struct rewriting *out);

#endif
