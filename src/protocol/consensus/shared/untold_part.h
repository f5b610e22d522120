/* A checkpoint whose file does not say whether it was adopted (PART_UNTOLD), and that names this member as its writer.
 *
 * Builds that wrote no origin took such a part for the member's own. It may be that of an earlier life: the disk was
 * lost, and another member gave back what it had adopted before. Then those builds went on, after a restart, from the
 * promises of the earlier life, passed over the newer ones in the log, and mostly found that something must be missing
 * (AFTER_LOSS, RECOVERING), though nothing was. What the files tell:
 *
 * - An adopted checkpoint is sealed once the record of the promise that was stored right before ADOPT is on disk, and that
 *   record is the first behind it. So if the first record there is another one, the part is the member's own.
 * - If it is such a record, the part may still be the own one. Both are covered: the member promised what the part says,
 *   in this life or before, and all that the records say; the highest counts. Of the rest only records are believed.
 * - Whether the member recovers follows from the records too. Recovering ends with the record that directly follows, by
 *   its sequence, one that still said it; who stopped recovering in another way did so by the part's word. It begins with
 *   a loss. Damage is met again at each replay: so a loss without damage was none, and what the member is said to lack is
 *   there, unless it went on from less: then something was accepted behind the record of the loss.
 * - A torn tail takes only what nobody was promised, so never the first record of an adopted checkpoint's. Behind an own
 *   one it may leave nothing, if this disk had not even what the part keeps; a majority's disks had it. No more than a
 *   minority can be in that state, so there it is taken for a loss: the others fill the member again. */
#ifndef LOCKSTEP_PROTOCOL_CONSENSUS_UNTOLD_PART_H
#define LOCKSTEP_PROTOCOL_CONSENSUS_UNTOLD_PART_H

#include <stdbool.h>
#include <stdint.h>

struct untold_part {
    bool either;       /* it may be the own one or not */
    bool loss;         /* a record spoke of a loss, and nothing was accepted since */
    bool recovering;   /* what the last record of the promise said, … */
    uint64_t sequence; /* … and its sequence; 0: there was none yet */
};

/* The next record of the promise. `recovering`: whether the member does, as the records before tell. Returns the same
 * with this one. */
static inline bool untold_part_promise(struct untold_part *part, bool recovering, uint64_t sequence, bool says,
                                       bool loss)
{
    bool first = part->sequence == 0;
    bool filled = part->recovering && !says && sequence == part->sequence + 1;
    part->loss = (part->loss || loss) && !first && !filled;
    part->recovering = says;
    part->sequence = sequence;
    return first ? says : recovering && !filled;
}

/* Something was accepted, or left out. True: a loss before it was one. */
static inline bool untold_part_accepted(struct untold_part *part)
{
    bool lost = part->loss;
    part->loss = false;
    return lost;
}

#endif
