/* What the members of this folder's groups stand on: a failure detector, a reliable channel to each life of the others,
 * one record on disk that each next one supersedes, and requests that are taken once and in the order of their numbers.
 *
 * GRP-1: of one session nothing is delivered twice, or behind a later request, in one life of a member. */
#ifndef LOCKSTEP_PROTOCOL_GROUP_FOOTING_H
#define LOCKSTEP_PROTOCOL_GROUP_FOOTING_H

#include "lessons/cast/fifo_channel.h"
#include "protocol/consensus/shared/own_disk.h"
#include "protocol/detect/adaptive_heartbeat.h"

enum { FOOTING_CHANNEL_SLOT = 2, FOOTING_MEMBERS_MAX = 32 };

struct footing_session {
    uint64_t incarnation, next_number;
};

struct footing {
    const struct group_spec *spec;
    uint32_t place;
    uint64_t incarnation; /* 0 before START */
    int64_t now_ns, time_ns;
    void *detector;
    struct fifo *channels;

    void *stable; /* the embedder's struct of its record type 0 */
    struct own_disk disk;
    uint64_t checkpoint_from;
    bool checkpointing;

    uint64_t taken; /* the highest number of an own request that is not to be handed in again */
    uint64_t index; /* of the last command that was delivered */
    struct footing_session delivered[FOOTING_MEMBERS_MAX]; /* for the check, by the origin's place */
    bool repeated;
};

/* As in struct protocol, for an embedder of at most 4 KiB that writes, beside what is done here, up to two messages or
 * frames for each member and eight other effects at a time. */
size_t footing_heap_size(const struct group_spec *spec);
uint32_t footing_effects_max(const struct group_spec *spec);
size_t footing_scratch_max(const struct group_spec *spec);

/* `unordered`: as in struct fifo_config. */
void footing_init(struct footing *self, struct heap *heap, const struct group_spec *spec, uint64_t seed, void *stable,
                  bool unordered);

/* Every event, first. False: nothing is left to do for the embedder. */
bool footing_step(struct footing *self, const struct event *event, struct effects *out);
/* In TURN: calls `advance` until it returns false, or a few times and asks for another turn. */
void footing_turn(bool (*advance)(void *member, struct effects *out), void *member, struct effects *out);

/* The place of the sender of a message of the embedder's own; -1: it is none, or of a stranger or a former life. */
int footing_sender(const struct footing *self, const struct event *event);
/* The update that the embedder is to take or give back now, or NULL. */
const struct event_request *footing_request(struct footing *self, const struct event *event, struct effects *out);
/* `taken`: else it is given back, and so are all later ones until it comes again. */
void footing_settle(struct footing *self, const struct event_request *request, bool taken, struct effects *out);
void footing_refuse(struct footing *self, const struct event_request *request, const char *why, struct effects *out);
/* Copies the bundle. False: it is malformed. */
bool footing_deliver(struct footing *self, struct span bytes, struct effects *out);

void footing_store(struct footing *self, struct effects *out);

static inline bool footing_durable(const struct footing *self)
{
    return self->disk.stored == self->disk.written;
}

/* Is the protocol's n-th rule switched off? */
static inline bool footing_lacks(const struct footing *self, unsigned rule)
{
    return (self->spec->ablations & (uint32_t)ABLATION_PROTOCOL_FIRST << rule) != 0;
}

bool footing_suspects(const struct footing *self, uint32_t place);
/* It is not suspected, and its life is known: frames may be sent to it. */
bool footing_reaches(const struct footing *self, uint32_t place);
/* One of the protocol's own messages, which leaves when the record is durable. */
struct effect_send *footing_send(const struct footing *self, uint32_t place, uint16_t type, const void *body,
                                 struct effects *out);

const char *footing_check(const struct footing *self);
void footing_status(const struct footing *self, const char *role, uint64_t term, struct member_status *out);
void footing_canonical(const struct footing *self, struct canon *out);

/* What is the same in the tables of all who stand on it. */
#define FOOTING_PROTOCOL                                                                                               \
    .question = "group", .members_max = FOOTING_MEMBERS_MAX, .members_for_k = MEMBERS_ANY, .maturity = MATURITY_LAB,   \
    .parts = {[DETECTOR_SLOT] = &adaptive_heartbeat_detector.part, [FOOTING_CHANNEL_SLOT] = &fifo_part},               \
    .heap_size = footing_heap_size, .effects_max = footing_effects_max, .scratch_max = footing_scratch_max

#endif
