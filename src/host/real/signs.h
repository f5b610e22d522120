/* Signs of life of a connection: does it still carry anything?
 *
 * The other machine's kernel acknowledges what arrives there, whatever its process does: one that is stopped, waits for
 * its disk or reads a large message slowly is told apart from one that cannot be reached. The kernel here repeats what
 * is not acknowledged, after 200 ms and then after twice as long each time: too seldom for who wants to go on as soon
 * as a cut has healed. So once a repetition has remained without an answer for as long as the first took to be sent,
 * the connection is given up; on a long way both take longer. */
#ifndef LOCKSTEP_HOST_REAL_SIGNS_H
#define LOCKSTEP_HOST_REAL_SIGNS_H

#include <stdint.h>

struct signs {
    uint32_t unanswered;  /* packets on their way, or lost */
    uint32_t repeated;    /* how often the oldest of them was sent again */
    int64_t heard_ago_ns; /* since anything came from the other machine */
    int64_t patience_ns;  /* how long the kernel waits now until it repeats it */
};

enum { SIGNS_FIRST_LOOK_MS = 200 /* after something was sent: sooner nothing is repeated */ };

#define SIGNS_GONE INT64_C(0) /* it carries nothing any more */
#define SIGNS_WELL INT64_MAX  /* nothing waits for an answer: look again after something was sent */

/* When to look again, or one of these. `sent_ns`: when something was sent after the last look at which all was well. */
int64_t signs_next_look_ns(const struct signs *signs, int64_t sent_ns, int64_t now_ns);

#endif
