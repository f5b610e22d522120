/* Outside participants of transactions, as a host sees them: it brings the connector's calls of its node to the front,
 * which makes *tasks* of them, each one call of the four functions of lockstep_participant.h. The host performs a task
 * where it may take long, and brings back the result. */
#ifndef LOCKSTEP_FRONT_TX_OUTSIDE_H
#define LOCKSTEP_FRONT_TX_OUTSIDE_H

#include "front/resp/core/front.h"
#include "lockstep_participant.h"
#include "service/kv/tx/tx_words.h"

enum { OUTSIDERS_MAX = 16, OUTSIDER_NAME_SIZE = 33, OUTSIDE_FOUND_MAX = 1000 };

struct outside_task {
    enum tx_word word;                     /* TX_VOTE, TX_COMMIT, TX_ABORT; TX_ASK: list */
    char id[LOCKSTEP_PARTICIPANT_ID_SIZE]; /* of a list: what ours begin with */
};

struct outside_result {
    enum lockstep_participant_answer answer;
    struct lockstep_participant_call call;
    uint32_t found_count;
    struct outside_found {
        uint32_t home;
        struct tx_id id;
    } found[OUTSIDE_FOUND_MAX];
    char foreign[LOCKSTEP_PARTICIPANT_ID_SIZE]; /* the first with this participant's name and another cluster's number
                                                 */
};

/* For front_options.outside; its context is that of front_host. */
struct outside_door {
    uint32_t count;
    struct outsider_name {
        char text[OUTSIDER_NAME_SIZE]; /* small letters, digits and '_' */
        bool served;                   /* else it can be enlisted here, and other nodes talk to it */
    } names[OUTSIDERS_MAX];
    /* One at a time for each place; front_outside_done ends it, later. The task is borrowed for the call. */
    void (*begin)(void *context, uint32_t place, const struct outside_task *task);
    /* A sentence for the log. */
    void (*tell)(void *context, uint32_t place, bool trouble, const char *sentence);
};

/* What connector_door.call gets. */
void front_outside_call(struct front *front, const struct connector_call *call, struct span bytes);
/* Between turns. */
void front_outside_done(struct front *front, uint32_t place, const struct outside_result *result);

/* NULL, or why that group, which does not answer, must not be dropped: a participant has work prepared for it, which
 * would be rolled back. With `must_know`, also that this node cannot tell. Valid until front->text is used again. */
const char *outside_drop_refusal(struct front *front, uint32_t home, bool must_know);

/* On any thread. `self` and `timeout_ms` of out->call are the host's to set. */
void outside_perform(const struct lockstep_participant *functions, const struct outside_task *task,
                     struct outside_result *out);

/* What a participant knows a transaction by: lockstep-name-cluster-home-id. With the name in it, two participants in
 * one database never finish each other's work. Without `of` it ends before the home. */
void outside_id_print(char out[LOCKSTEP_PARTICIPANT_ID_SIZE], const char *name, uint64_t cluster,
                      const struct outside_found *of);

#endif
