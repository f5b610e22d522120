/* A route that runs at this node, as the files of this folder see it (routes.h). */
#ifndef LOCKSTEP_FRONT_ROUTE_RUNNER_H
#define LOCKSTEP_FRONT_ROUTE_RUNNER_H

#include "base/number.h"
#include "contract/reply_read.h"
#include "front/resp/routes/routes.h"
#include "service/kv/route/kv_route.h"

/* --- route_line.c --- */

/* Commands are gathered, and sent together. Replies come in RESP2. */
struct route_line {
    struct connection *connection; /* NULL: it is closed */
    struct buffer commands;
    bool is_full;     /* the heap was, while they were gathered */
    uint32_t awaited; /* replies that route_line_hear has yet to give */
};

/* False: the front has no room for another client. */
bool route_line_open(struct route_line *line, struct front *front, uint32_t db);
void route_line_close(struct route_line *line);
/* Whether its further reads may be answered from this node's own copy. */
void route_line_reads_here(struct route_line *line, bool here);
/* It was killed, has timed out, or has lacked memory, and is to be closed. */
bool route_line_has_ended(const struct route_line *line);
bool route_line_has_news(const struct route_line *line);

/* A command is its name and then so many words. */
void route_line_command(struct route_line *line, const char *name, uint64_t word_count);
void route_line_word(struct route_line *line, struct span word);
void route_line_number(struct route_line *line, const char *option, uint64_t number); /* two words */
void route_line_send(struct route_line *line);
/* Appends the next reply or message. False: there is none yet. */
bool route_line_hear(struct route_line *line, struct buffer *out);

/* What follows is for replies. An error's text is what stands between its "-" and the end of its line. */
bool route_is_error(struct span reply);
bool route_error_is(struct span error, const char *word);
struct span route_error_text(struct span error);
/* False: that is another error than the one with which a queue tells its last serial. */
bool route_error_serial(struct span error, uint64_t *out);

/* --- a route --- */

enum { ROUTE_BATCH_MAX = 64 };
#define ROUTE_TOO_LARGE "it is larger than the target takes" /* the cause of a dead letter */

#define ROUTE_WRONG_TOPIC "its topic has a wildcard, is over 1024 bytes, or does not match the route's target"

/* A message that was taken. */
struct route_load {
    struct span receipt;
    uint64_t hops;
    struct span topic; /* of a message from MQTT */
    struct span body;
    struct span value;  /* in RESP2: what the function has made of it; empty without one */
    struct span chosen; /* the topic that the function has chosen; `value` is then the body that it has given */
    struct span cause;  /* why it is given back; empty: it is not */
    bool is_dead;       /* no further attempt would help */
};

/* What the target is to get, unless that is a list of fields. */
static inline struct span route_load_text(const struct route_load *load)
{
    return load->value.size > 0 ? resp_content(load->value) : load->body;
}

/* A source's session at the MQTT broker. */
struct route_subscriber {
    uint64_t connection; /* 0: it has none */
    struct buffer arrived;
    size_t fed;           /* so many bytes of those are being put into the inbox */
    uint64_t last_serial; /* that the inbox is believed to have after them */
    /* Once the inbox has told another serial, the broker is asked whether the session is still this one's. */
    enum { SERIAL_EXPECTED, SERIAL_TOLD, SERIAL_ASKED, SERIAL_CONFIRMED } serial;
    bool has_failed;
};

/* How far a route from a channel has come in the spool. */
struct route_spool {
    uint64_t last_serial;         /* that the inbox is believed to have */
    uint64_t sent_serial;         /* that it has after the transaction which is under way; 0: there is none */
    uint32_t replies;             /* to that transaction */
    bool is_behind;               /* it could not take all messages */
    int64_t again_ns, removes_ns; /* the earliest times of the next transaction, and of the next removal */
};

struct entry_id {
    uint8_t size; /* 0: before the first entry */
    char text[2 * NUMBER_INTEGER_SIZE_MAX];
};

/* What the publishers of a route have learnt of its outbox. It outlives their failures. */
struct route_progress {
    uint64_t first;       /* the bookmark of the entry that is next to be published, */
    uint32_t tries;       /* and how often it has been that */
    struct entry_id left; /* the entries up to this one stay in the outbox, */
    int64_t left_ns;      /* since then; 0: there are none */
};

struct route_trouble {
    int64_t since_ns, noted_ns;
    char text[512];
};

/* A target's session at the MQTT broker, and the line that reads its outbox. */
struct route_publisher {
    struct route_line line;
    uint64_t connection; /* 0: it has none */
    /* The line's present command is no read; is one; is one that waits, since the outbox was empty; or asks for the id
     * and the size of an entry that no reply can hold. */
    enum { PUBLISHER_PREPARES, PUBLISHER_READS, PUBLISHER_WAITS, PUBLISHER_MEASURES } stage;
    uint64_t bookmark;    /* that the broker had when it connected; 0: it is of no more use */
    bool is_narrow;       /* it reads one entry at a time, since a read of more was refused */
    bool watches;         /* its outbox, in which it has found an entry that the broker does not take */
    struct entry_id read; /* its last read began behind this */
    uint32_t passed;      /* entries that it has read one at a time, in search of the bookmark, */
    struct buffer ids;    /* and their ids, as arguments */
    uint32_t unconfirmed; /* steps; the line's commands are held back until there is none */
    int64_t again_ns;     /* 0: it need not wait */
};

enum route_stage { STAGE_TAKES, STAGE_CONVERTS, STAGE_LOADED, STAGE_COMMITS, STAGE_EXTENDS };

struct route_runner {
    struct front *front;
    struct route_runner *next;
    struct route route;
    struct span queue; /* from which the pump takes: the source, or its inbox */
    struct span outbox;
    /* It does nothing before a linearizable read has shown that its rule is not from the past. */
    enum { RULE_UNCONFIRMED, RULE_ASKED, RULE_CONFIRMED } rule;
    int64_t asked_ns;

    struct route_line pump;
    enum route_stage stage;
    int64_t rests_until_ns; /* 0: it does not rest */
    int64_t leased_ns;      /* when the leases of its loads began */
    struct route_load loads[ROUTE_BATCH_MAX];
    uint32_t load_count, first, width; /* the transaction is over `width` loads from the first that is not done */
    uint32_t slice_end;                /* the loads before it have been given to the function */
    size_t last_value;                 /* where in `converted` the reply to the last call begins */
    bool has_looped;                   /* that call has used up its budget, and no rest has followed yet */
    uint32_t appetite;                 /* how many it asks for next */
    bool is_wary;                      /* the last take has failed, perhaps for the size of the first message */
    bool grows;                        /* the transaction puts more than it acknowledges */
    struct buffer taken, converted, outcome, cause; /* replies, in which the loads' spans lie */

    /* A source that is no queue fails and begins again by itself, so that the pump goes on emptying a full inbox. */
    struct route_line listener, feeder; /* the feeder is open while the source is */
    int64_t listens_again_ns;           /* 0: it need not wait */
    struct route_subscriber subscriber;
    struct route_spool spool;
    struct route_publisher publisher;
    struct route_progress progress;
    struct route_trouble trouble;
    uint64_t moved, dropped, dead; /* messages, in transactions that it has seen succeed */

    uint8_t bytes[]; /* the names of the inbox and the outbox, which end in the route's, and the record */
};

/* --- route_place.c --- */

/* `leader` is that of `default`. */
bool route_runs_here(const struct front *front, const struct route *route, uint32_t leader);
/* Could any node run it? */
bool route_has_place(const struct front *front, const struct route *route);

/* --- route_trouble.c --- */

/* For what the route will try again: "it cannot ACTION NAME: WHY". */
void route_note_trouble(struct route_runner *runner, const char *action, struct span name, struct span why);

/* --- route_pump.c --- */

/* Both return false if the pump has failed, and is to be closed. The second goes on as far as it can. */
bool route_pump_open(struct route_runner *runner);
bool route_pump(struct route_runner *runner);

/* --- route_ends.c --- */

struct route_kind_of_end {
    /* Of a source that is no queue; else NULL. `listen` begins to receive, and `feed` puts what has come into the
     * inbox. Both return false if the source has failed. */
    bool (*listen)(struct route_runner *runner);
    bool (*feed)(struct route_runner *runner);
    /* Adds the command that puts a load to the pump's transaction. If it fails, it must undo that. */
    void (*put)(struct route_runner *runner, const struct route_load *load);
    /* Of a target for which that goes to the outbox; else NULL. `pass_on` empties the outbox, and returns false if
     * the target has failed. `bytes_max` is the most that a message may have. */
    size_t (*bytes_max)(const struct route_runner *runner);
    bool (*pass_on)(struct route_runner *runner);
    bool has_topics;   /* in the inbox, a message's topic and a zero byte stand before its body */
    bool takes_fields; /* a value may be an array of names and values */
};
extern const struct route_kind_of_end route_ends[ROUTE_KIND_COUNT];

/* --- route_channel.c --- */

bool route_channel_listen(struct route_runner *runner);
bool route_channel_feed(struct route_runner *runner);
/* INT64_MAX for other routes. */
int64_t route_channel_next_ns(const struct route_runner *runner);

/* --- route_mqtt.c --- */

/* The present rule of that name. */
bool routes_find_rule(const struct kv *rules, struct span name, struct route *out);

struct broker_step;

/* Appends the identifier of a route's session. False: the heap is full. */
bool route_mqtt_client(struct buffer *out, struct span route, struct span filter);
/* With an empty filter, as a publisher. Returns the new connection, or 0. */
uint64_t route_mqtt_connect(struct route_runner *runner, struct span filter);
void route_mqtt_add(const struct front *front, const struct broker_step *step);
/* Does nothing if the connection is 0, and leaves it so. */
void route_mqtt_disconnect(const struct front *front, uint64_t *connection, bool ends_session);
bool route_mqtt_listen(struct route_runner *runner);
bool route_mqtt_feed(struct route_runner *runner);
/* The connection stays until the route listens again or ends, since only a connection can end its session. */
void route_mqtt_stop_listening(struct route_runner *runner);
/* For a front that has a link. */
void route_mqtt_turn(struct front *front);
int64_t route_mqtt_next_ns(const struct front *front);
void route_mqtt_free(struct front *front);

/* --- route_outbox.c --- */

struct broker_event;

bool route_outbox_pass_on(struct route_runner *runner);
size_t route_outbox_bytes_max(const struct route_runner *runner);
void route_outbox_hear(struct route_publisher *publisher, const struct broker_event *event);
/* It does nothing for other routes. `for_good` ends the session too. */
void route_outbox_close(struct route_runner *runner, bool for_good);

#endif
