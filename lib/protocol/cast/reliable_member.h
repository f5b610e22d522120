/* A member of a reliable multicast (reliable.h), as its kind of feedback sees it. */
#ifndef LOCKSTEP_PROTOCOL_CAST_RELIABLE_MEMBER_H
#define LOCKSTEP_PROTOCOL_CAST_RELIABLE_MEMBER_H

#include "base/random.h"
#include "lib/protocol/cast/reliable.h"

/* Every message begins with the stream that it is about. */
#define RELIABLE_ABOUT_FIELDS(FIELD, S) FIELD(S, NODE, origin) FIELD(S, INCARNATION, life)
#define RELIABLE_DATA_FIELDS(FIELD, S) RELIABLE_ABOUT_FIELDS(FIELD, S) FIELD(S, U64, number) FIELD(S, BYTES, bundle)
/* There are messages up to `last`, and those below `first` are gone. */
#define RELIABLE_SESSION_FIELDS(FIELD, S) \
    RELIABLE_ABOUT_FIELDS(FIELD, S) FIELD(S, U64, first) FIELD(S, U64, last) FIELD(S, TIME, sent_ns)
#define RELIABLE_NAK_FIELDS(FIELD, S) RELIABLE_ABOUT_FIELDS(FIELD, S) FIELD(S, U64, first) FIELD(S, U64, last)
#define SRM_REQUEST_FIELDS(FIELD, S) RELIABLE_ABOUT_FIELDS(FIELD, S) FIELD(S, U64, number) FIELD(S, TIME, sent_ns)

MESSAGE_STRUCT(reliable_about, RELIABLE_ABOUT_FIELDS)
MESSAGE_STRUCT(reliable_data, RELIABLE_DATA_FIELDS)
MESSAGE_STRUCT(reliable_session, RELIABLE_SESSION_FIELDS)
MESSAGE_STRUCT(reliable_nak, RELIABLE_NAK_FIELDS)
MESSAGE_STRUCT(srm_request, SRM_REQUEST_FIELDS)

extern const struct field reliable_data_fields[4], reliable_session_fields[5], reliable_nak_fields[4];

/* REPAIR is DATA once more. RELIABLE_OWN is for the feedback to declare. */
enum reliable_message { RELIABLE_DATA, RELIABLE_REPAIR, RELIABLE_SESSION, RELIABLE_NAK, RELIABLE_OWN };

#define RELIABLE_MESSAGE_TYPES                                                                                         \
    [RELIABLE_DATA] = MESSAGE_TYPE("DATA", reliable_data, reliable_data_fields),                                       \
    [RELIABLE_REPAIR] = MESSAGE_TYPE("REPAIR", reliable_data, reliable_data_fields),                                   \
    [RELIABLE_SESSION] = MESSAGE_TYPE("SESSION", reliable_session, reliable_session_fields)
#define RELIABLE_NAK_TYPE [RELIABLE_NAK] = MESSAGE_TYPE("NAK", reliable_nak, reliable_nak_fields)

/* The rules that each of them has; its own follow. */
enum { RELIABLE_DELIVER_ON_ARRIVAL, RELIABLE_LOST_UNTOLD, RELIABLE_RULE_OWN };
#define RELIABLE_ABLATIONS "deliver-on-arrival", "lost-untold"

#define RELIABLE_DISCARDS "discards"

#define RELIABLE_ALL UINT32_MAX /* in place of a receiver: all other members */

struct stream {
    struct reliable_position at;
    uint32_t origin;    /* place of its sender */
    struct kept **ring; /* by number modulo the window */
    void *feedback;     /* feedback.state_size bytes, zero before the first begin() */
};

/* What has just happened to a stream. */
struct arrival {
    enum reliable_message type;
    uint32_t from;    /* place; the own one: it has sent DATA itself */
    const void *body; /* of the message */
    struct reliable_position before;
};

struct reliable;

struct feedback {
    bool acknowledged; /* a sender waits while its window is full; else its oldest message goes */
    size_t (*state_size)(const struct group_spec *spec);
    /* After each message about a stream, when what DATA, REPAIR and SESSION tell has been taken in. */
    void (*heard)(struct reliable *self, struct stream *stream, const struct arrival *arrival);
    void (*timeout)(struct reliable *self, struct stream *stream, uint16_t name);
    /* Each of these may be NULL. */
    void (*begin)(struct reliable *self, struct stream *stream); /* for each life of the sender */
    void (*turn)(struct reliable *self, struct stream *stream);  /* at the end of a turn in which it heard something */
    /* Sends the member's own next message to all in another form. False: it is to go as plain DATA. */
    bool (*send_data)(struct reliable *self, struct stream *stream, const struct reliable_data *data);
    const char *(*check)(const struct reliable *self, const struct stream *stream);
    void (*print)(const struct reliable *self, const struct stream *stream, struct text *out);
    void (*canonical)(const struct reliable *self, const struct stream *stream, struct canon *out);
};

struct reliable {
    const struct group_spec *spec;
    const struct feedback *feedback;
    struct heap *heap;
    struct effects *out; /* of this step */
    int64_t now_ns, wall_ns;
    uint32_t place, window;
    bool drops_early;     /* it holds nothing back, and notes RELIABLE_DISCARDS */
    uint64_t touched;     /* bits by place: streams that wait for the TURN */
    uint64_t given_up;    /* likewise, for reliable_give_up() */
    struct kept *dropped; /* in the last step, whose effects may point into them */
    uint64_t incarnation;
    bool restarted, disordered;
    uint64_t taken; /* the highest number of a request that was sent or refused */
    uint64_t index; /* of the last command that was delivered */
    int64_t time_ns;
    struct random random;
    struct stream *streams[RELIABLE_SENDERS_MAX]; /* by place */
};

static inline bool reliable_breaks(const struct reliable *self, unsigned rule)
{
    return (self->spec->ablations & (uint32_t)ABLATION_PROTOCOL_FIRST << rule) != 0;
}

static inline uint32_t reliable_sender_count(const struct group_spec *spec)
{
    return spec->member_count < RELIABLE_SENDERS_MAX ? spec->member_count : RELIABLE_SENDERS_MAX;
}

/* ---- the window ---- */

/* The bundle of that message; without bytes where it is not kept. */
struct span stream_bundle(const struct reliable *self, const struct stream *stream, uint64_t number);
bool stream_keeps(const struct reliable *self, const struct stream *stream, uint64_t number);
/* Keeps it if it is new and wanted, and delivers what is next. */
void stream_take(struct reliable *self, struct stream *stream, uint64_t number, struct span bundle);
/* There is a message of that number. */
void stream_learn(struct reliable *self, struct stream *stream, uint64_t number);
/* Those below `first`, which is at most known + 1, go: of them it delivers what it still can, and the rest are lost. */
void stream_discard(struct reliable *self, struct stream *stream, uint64_t first);
/* The same for the missing ones alone: it keeps all that it has. */
void stream_skip(struct reliable *self, struct stream *stream, uint64_t first);
/* Empties it for another life of the sender. */
void stream_reset(struct reliable *self, struct stream *stream, uint64_t life);
void reliable_free_dropped(struct reliable *self);

/* ---- effects; receivers are places ---- */

/* `body` is a message's struct, whose origin and life are filled in. */
void stream_send(struct reliable *self, const struct stream *stream, uint16_t type, void *body, uint32_t to);
void stream_send_session(struct reliable *self, const struct stream *stream, uint32_t to);
/* Those that it keeps from `first` to `last`, as REPAIR. */
void stream_repair(struct reliable *self, const struct stream *stream, uint64_t first, uint64_t last, uint32_t to);
/* A NAK for each run of missing messages above that number. */
void stream_ask(struct reliable *self, const struct stream *stream, uint64_t above, uint32_t to);
/* Repairs what it can; of what is gone a SESSION tells. */
void stream_answer(struct reliable *self, const struct stream *stream, const struct reliable_nak *nak, uint32_t to);
/* A timer of the stream. EFFECT_DISARM takes it away. */
void stream_arm(struct reliable *self, const struct stream *stream, uint16_t name, int64_t after_ns);

/* ---- for the protocol's table ---- */

/* `feedback_bytes`: what the feedback takes for each stream at most, its state included. */
size_t reliable_heap_size(const struct group_spec *spec, size_t feedback_bytes);
void *reliable_create(struct heap *heap, const struct group_spec *spec, uint64_t seed, const struct feedback *feedback);
uint32_t reliable_effects_max(const struct group_spec *spec);
size_t reliable_scratch_max(const struct group_spec *spec);
void reliable_step(void *self, const struct event *event, struct effects *out);
const char *reliable_check(void *self);
void reliable_status(const void *self, struct member_status *out);
/* delivered=9 (commands), then of each stream, by its sender: done2=5 known2=7 first2=3, and what the feedback adds. */
void reliable_print(const void *self, struct text *out);
void stream_print(const struct reliable *self, const struct stream *stream, const char *name, uint64_t value,
                  struct text *out);
void reliable_canonical(const void *self, struct canon *out);

#define RELIABLE_PROTOCOL RELIABLE_PROTOCOL_WITH(reliable_step)
#define RELIABLE_PROTOCOL_WITH(steps)                                                                                  \
    .question = "cast", .order = ORDER_FIFO, .members_for_k = MEMBERS_ANY, .maturity = MATURITY_LAB,                   \
    .effects_max = reliable_effects_max, .scratch_max = reliable_scratch_max, .step = steps, .check = reliable_check,  \
    .status = reliable_status, .print = reliable_print, .canonical = reliable_canonical

#endif
