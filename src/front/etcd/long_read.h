/* Reading the results that the name service has postponed, because they are too large for one step (names_answer.h).
 *
 * A *long read* asks for their keys piece by piece, all as of the moment that the service has named, so the response is
 * what one step would have given. It reads this node's copy if that has come so far, and otherwise asks the group. The
 * keys are sorted here, also in steps.
 *
 * A few long reads take one step in each turn, and the others wait for their place. Each holds its response once, and
 * fails when that is over the limit of one reply. If its moment is compacted meanwhile, a Range that names no revision
 * begins again at the present one.
 *
 * A RangeStream is sent each piece before the next is read, so it holds only one. While its client does not read, it
 * leaves its place to others. */
#ifndef LOCKSTEP_ETCD_LONG_READ_H
#define LOCKSTEP_ETCD_LONG_READ_H

#include "front/etcd/etcd_front.h"

/* What was read for a postponed result. */
struct long_result {
    struct chain kvs; /* encoded as that field of its response */
    bool more;
    int64_t count;
};

/* Gets the answer again, and one long_result for each postponed result in it. It may take their chains. */
typedef void long_read_done(struct etcd_call *call, struct names_answer *answer, struct long_result *results);

/* False: the answer has no postponed result, and nothing was done. It may be called inside the node's turn. */
bool long_read_begin(struct etcd_call *call, const struct names_answer *answer, bool has_written, long_read_done *done);
void long_reads_turn(struct etcd_front *front);
int64_t long_reads_next_ns(const struct etcd_front *front);

#endif
