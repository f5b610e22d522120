/* The state that checkpoints.c, checkpoints_round.c and checkpoints_garbage.c share. Arrays are by place. */
#ifndef LOCKSTEP_PROTOCOL_RECOVER_CHECKPOINTS_MEMBER_H
#define LOCKSTEP_PROTOCOL_RECOVER_CHECKPOINTS_MEMBER_H

#include "lessons/lesson_log.h"
#include "lessons/recover/checkpoints.h"

enum { CP_PLACES = CHECKPOINTS_MEMBERS_MAX };
enum cp_timer { CP_TIMER_ANNOUNCE, CP_TIMER_GIVE_UP, CP_TIMER_ASK };
enum cp_message { CP_MESSAGE, CP_ROLLBACK, CP_HEARD, CP_REQUEST, CP_ACK, CP_DONE, CP_ABORT, CP_MESSAGES };
/* Independent checkpoints have no rounds, and use two of their numbers. */
#define CP_SURVEY CP_REQUEST
#define CP_KEPT CP_ACK

/* `interval` is the highest of the receiver's on which the round depends; 0: it takes a checkpoint in any case. */
#define CP_REQUEST_FIELDS(FIELD, S) FIELD(S, U32, round) FIELD(S, U32, interval)
#define CP_ACK_FIELDS(FIELD, S) FIELD(S, U32, round) FIELD(S, BYTES, report)
#define CP_DECISION_FIELDS(FIELD, S) FIELD(S, U32, round)
#define CP_STATE_FIELDS(FIELD, S) FIELD(S, BYTES, words)
MESSAGE_STRUCT(cp_request, CP_REQUEST_FIELDS)
MESSAGE_STRUCT(cp_ack, CP_ACK_FIELDS)
MESSAGE_STRUCT(cp_decision, CP_DECISION_FIELDS)
MESSAGE_STRUCT(cp_state, CP_STATE_FIELDS)

/* The next three structures consist of uint32_t alone, so that they can be written word by word. */

/* Each record holds all of this, up to the last checkpoint. */
struct cp_durable {
    uint32_t epochs[CP_PLACES];
    /* The own rollbacks that somebody may not have heard of, without those that a later one went beyond. */
    uint32_t rollback_count;
    struct cp_rolled {
        uint32_t epoch, checkpoint;
    } rollbacks[CHECKPOINTS_KEPT_MAX];
    uint32_t joined[CP_PLACES];    /* the last round of that coordinator for which it took a checkpoint */
    uint32_t committed[CP_PLACES]; /* the last of its own rounds that made that process's checkpoint permanent */
    uint32_t coordinator;          /* 1 + its place, while the last checkpoint is tentative; else 0 */
    uint32_t count;                /* at least 1 */
    struct process_state checkpoints[CHECKPOINTS_KEPT_MAX];
};

/* What a process tells a coordinator. */
enum cp_answer { CP_SILENT, CP_TAKEN, CP_NOT_NEEDED, CP_REFUSED };
struct cp_report {
    uint32_t answer, permanent; /* enum cp_answer, and the number of its permanent checkpoint */
    uint32_t epochs[CP_PLACES];
    /* Between that checkpoint and the tentative one: */
    uint32_t depends[CP_PLACES]; /* the highest interval that it has come to depend on, or 0 */
    uint32_t receivers;          /* a bit for each that it has sent to */
};

struct cp_passing {
    struct process_state present;
    uint32_t held[CP_PLACES];  /* messages that wait for the decision */
    uint32_t heard[CP_PLACES]; /* how many of the own rollbacks each has acknowledged */
    /* Of the round that it coordinates. */
    uint32_t asked[CP_PLACES]; /* 1 + the interval in the last request, or 0 */
    struct cp_report reports[CP_PLACES];
};

/* What a process has reported of its checkpoints. */
struct cp_survey {
    uint32_t count; /* 0: nothing */
    uint32_t epochs[CP_PLACES];
    struct {
        uint32_t number, depends[CP_PLACES];
    } kept[CHECKPOINTS_KEPT_MAX];
};

struct cp_member {
    const struct group_spec *spec;
    uint32_t place;
    bool coordinated, restricted;
    bool amnesiac, full;
    bool overrun; /* a rollback would have had to go beyond the oldest checkpoint */
    struct cp_durable durable;
    struct cp_passing passing;
    struct cp_survey *surveys; /* by place; NULL if it is coordinated */
    struct lesson_log log;
    uint64_t stored, last_position, rollback_position; /* of records */
    uint64_t highest_request, asking_request;
    int64_t now_ns;
};

static inline bool cp_ablated(const struct cp_member *self, bool coordinated, int ablation)
{
    return self->coordinated == coordinated &&
           (self->spec->ablations & ((uint32_t)ABLATION_PROTOCOL_FIRST << ablation)) != 0;
}

/* ---- checkpoints.c ---- */

/* `size` counts bytes. The first copies into the scratch. */
struct span cp_encode(const void *words, size_t size, struct effects *out);
void cp_decode(struct span bytes, void *words);
struct span cp_encode_durable(const struct cp_member *self, struct effects *out);
/* False: the words are malformed. */
bool cp_decode_durable(const struct cp_member *self, struct span words, struct cp_durable *out);
void cp_store(struct cp_member *self, struct effects *out);
/* The message leaves when all that was stored so far is durable. */
struct effect_send *cp_tell(struct cp_member *self, uint32_t place, enum cp_message type, const void *body,
                            struct effects *out);
void cp_arm(struct cp_member *self, enum cp_timer timer, struct effects *out);
bool cp_has_room(const struct cp_member *self);
/* Appends the present state to the checkpoints, and returns its number. The caller stores it. */
uint32_t cp_take(struct cp_member *self);
void cp_send_held(struct cp_member *self, struct effects *out);

enum { CP_HELD_MAX = 8 }; /* for each receiver */

/* ---- checkpoints_round.c ---- */

/* NULL, or why no round begins. */
const char *cp_begin_round(struct cp_member *self, uint64_t request, struct effects *out);
void cp_on_round_message(struct cp_member *self, uint32_t from, const struct event_message *message,
                         struct effects *out);
void cp_on_round_timeout(struct cp_member *self, struct effects *out);
/* Gives up the tentative checkpoint, and the round if it is the own one. */
void cp_abort(struct cp_member *self, struct effects *out);

/* ---- checkpoints_garbage.c ---- */

/* Asks the others for their checkpoints, if this process has many. */
void cp_survey(struct cp_member *self, struct effects *out);
void cp_on_survey_message(struct cp_member *self, uint32_t from, const struct event_message *message,
                          struct effects *out);

#endif
