/* What the files of the quorum register share (weighted_quorums.h). */
#ifndef LOCKSTEP_PROTOCOL_REPLICA_QUORUMS_QUORUMS_INTERNAL_H
#define LOCKSTEP_PROTOCOL_REPLICA_QUORUMS_QUORUMS_INTERNAL_H

#include "lessons/replica/quorums/weighted_quorums.h"

enum { QUORUMS_REWRITES_MAX = 16 }; /* in one step of a compaction */

extern const struct message_table quorums_messages, quorums_records;

static inline bool quorums_lack(const struct quorums *self, enum quorums_ablation rule)
{
    return (self->spec->ablations / ABLATION_PROTOCOL_FIRST >> rule & 1) != 0;
}

/* ---- quorums_copies.c: the member as the keeper of copies ---- */

/* False if the fields, which may come from anywhere, describe no copy. */
bool versioned_read(struct version version, uint32_t key_size, struct span pair, struct versioned *out);
/* The body of HAVE or INSTALL. Its bytes are copied to the scratch of `out`. */
struct quorums_offer versioned_offer(const struct versioned *versioned, uint64_t ticket, struct effects *out);

struct quorums_copy *quorums_find(const struct quorums *self, struct span key);
/* Why this member cannot store a new version of the key now, as an error's text; NULL if it can. */
const char *quorums_cannot_store(const struct quorums *self, struct span key);
/* Stores the version unless the member has it or a later one. Returns its copy, or NULL if it cannot store. */
const struct quorums_copy *quorums_keep(struct quorums *self, const struct versioned *offered, struct effects *out);

void quorums_on_query(const struct quorums *self, const struct event_message *message, struct effects *out);
void quorums_on_install(struct quorums *self, const struct event_message *message, struct effects *out);
void quorums_on_restore(struct quorums *self, const struct event_restore *restore);
void quorums_on_start(struct quorums *self, const struct event_start *start, struct effects *out);
void quorums_on_stored(struct quorums *self, const struct event_stored *stored);
void quorums_compact(struct quorums *self, struct effects *out);

/* ---- quorums_coordinate.c: the member as the coordinator of its clients' operations ---- */

void quorums_on_request(struct quorums *self, const struct event_request *request, struct effects *out);
/* Begins the lane's next operation, if none is under way. */
void quorums_begin(struct quorums *self, struct quorums_lane *lane, struct effects *out);
void quorums_on_have(struct quorums *self, uint32_t place, const struct quorums_offer *have, struct effects *out);
void quorums_on_installed(struct quorums *self, uint32_t place, uint64_t ticket, struct effects *out);
void quorums_on_resend(struct quorums *self, struct quorums_lane *lane, struct effects *out);

/* ---- quorums_inspect.c ---- */

const char *quorums_check(void *state);
void quorums_status(const void *state, struct member_status *out);
void quorums_print(const void *state, struct text *out);
void quorums_canonical(const void *state, struct canon *out);

#endif
