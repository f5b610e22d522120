/* What a set of VIEW-CHANGEs decides (Castro02, section 3.2.4). Pure: no member's state is looked at, so every member
 * that sees the same set comes to the same choice. */
#ifndef LOCKSTEP_PROTOCOL_CONSENSUS_PBFT_CHOOSE_H
#define LOCKSTEP_PROTOCOL_CONSENSUS_PBFT_CHOOSE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"
#include "base/sha256.h"
#include "lessons/pbft/pbft.h"

/* Q keeps the latest values that were accepted at a number. A member refutes an entry if its Q has another value of a
 * later view, and then it does so for good. That stands for the NOT-COMMITTED of Castro's thesis, and needs no message.
 *
 * Safety: once a value is committed, correct members accept no other in later views. So what k+1 refute is not
 * committed, and a quorum whose P entries are all refuted shows that nothing is.
 *
 * Liveness: k+1 correct members accepted the latest entry in a correct member's P. Either they all still vouch for it,
 * or one has dropped it, which it does only when a quorum refutes it (pbft_may_accept). Then k+1 correct members refute
 * it. An earlier entry with the same value is refuted by these too, and one with another value by those who accepted
 * the latest. Nor do members wait for each other to make room: the oldest entry of all full Qs is refuted by each full
 * Q, and by each other member once that has accepted the offer of a correct primary. A primary without room offers the
 * latest value of its Q.
 *
 * Without a liar Q seldom overflows, because a new primary proposes only null requests where something may have
 * prepared (pbft_choose_accepted_end). View 2 need not: Q has room for a value of view 1, one of view 2 and null. */
enum { PBFT_ACCEPTS_MAX = 3 };

enum {
    PBFT_MARKS_MAX = 4,
    PBFT_MARK_SIZE = 56,
    PBFT_ENTRY_SIZE = 56,
    PBFT_CHANGE_HEAD_SIZE = 20,
    PBFT_PLACES_MAX = 64,
};

/* A checkpoint: member of C. */
struct pbft_mark {
    uint64_t number, index;
    struct sha256_seal seal;
};
static inline bool pbft_mark_equal(const struct pbft_mark *a, const struct pbft_mark *b)
{
    return a->number == b->number && a->index == b->index && sha256_seal_equal(&a->seal, &b->seal);
}

/* Member of P (prepared in this view, the latest) or Q (accepted in this view, the latest with this value). */
struct pbft_entry {
    uint64_t number, view;
    struct pbft_value value;
};

/* An opened body; borrows its bytes. */
struct pbft_change {
    uint64_t stable;
    uint32_t mark_count, prepared_count, accepted_count;
    const uint8_t *marks, *prepared, *accepted;
};

void pbft_mark_write(uint8_t *out, const struct pbft_mark *mark);
void pbft_entry_write(uint8_t *out, const struct pbft_entry *entry);
struct pbft_mark pbft_mark_read(const uint8_t *bytes);
struct pbft_entry pbft_entry_read(const uint8_t *bytes);
void pbft_change_head_write(uint8_t *out, uint64_t stable, uint32_t marks, uint32_t prepared, uint32_t accepted);

/* Opens and checks a body: of the right size, C not empty and ascending from `stable`, P and Q ascending inside the
 * window, P with one entry a number and Q with at most PBFT_ACCEPTS_MAX, all of views before `view`. So none that is
 * opened is larger than what a member that follows the protocol writes. */
bool pbft_change_open(struct span body, uint64_t view, uint64_t window, struct pbft_change *out);

/* True when its Q has another value of a later view at the entry's number. */
bool pbft_change_refutes(const struct pbft_change *change, const struct pbft_entry *entry);

struct pbft_set {
    uint32_t count;
    uint32_t k, quorum;
    bool unchecked; /* ablation: the P entry of the highest view counts, whoever said so */
    bool refuting;  /* P entries that k+1 refute do not keep a number from being free */
    struct pbft_change changes[PBFT_PLACES_MAX];
};

/* The checkpoint that the new view begins with: the highest that a quorum is not beyond and that k+1 hold. */
bool pbft_choose_start(const struct pbft_set *set, struct pbft_mark *out);
/* The highest number in any P above `start`, `start` when there is none; at most `window` above it: members that follow
 * the protocol took nothing beyond that, or a later checkpoint would be the start. So who lies about it delays nobody. */
uint64_t pbft_choose_end(const struct pbft_set *set, uint64_t start, uint64_t window);
/* The highest number at which k+1 members accepted the same value, or 0. Unless somebody lies, nothing above both it
 * and the start has prepared, even outside the set: a quorum would have accepted it, k+1 of them in the set. */
uint64_t pbft_choose_accepted_end(const struct pbft_set *set);

enum pbft_choice { PBFT_UNDECIDED, PBFT_DECIDED }; /* a null request is decided as the value zero */
enum pbft_choice pbft_choose(const struct pbft_set *set, uint64_t number, struct pbft_value *out);

/* True when every number from behind `start` to the end is decided. */
bool pbft_choose_all(const struct pbft_set *set, uint64_t start, uint64_t window);

/* The start where members take checkpoints at different numbers (pbft_cut.c): the lowest low water mark that a quorum
 * is not beyond, that k+1 have reached with a checkpoint, and behind which all is decided. False: there is none. */
bool pbft_choose_low_start(const struct pbft_set *set, uint64_t window, uint64_t *start);
/* True when the set shows that k+1 correct members have checkpoints from `start` on. Otherwise the view is still safe,
 * but a liar may have moved its start beyond numbers that too few can tell the others of. */
bool pbft_choose_is_firm(const struct pbft_set *set, uint64_t start);

#endif
