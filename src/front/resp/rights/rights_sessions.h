/* Ends what MQTT clients have left in the broker when the right to it is taken away.
 *
 * A session and its will outlast their connection and their node, so no MQTT front can see to that. After each change
 * of users that may take a right away, and after a start, every member of the broker's group goes through the sessions
 * (service/broker/broker_logins.h). It ends those of deleted users, and drops the wills whose login or right has ended.
 * It does so a second time, for the CONNECTs that were on their way. This is the state of the part `rights`. */
#ifndef LOCKSTEP_FRONT_RESP_RIGHTS_RIGHTS_SESSIONS_H
#define LOCKSTEP_FRONT_RESP_RIGHTS_RIGHTS_SESSIONS_H

#include "front/resp/core/front_internal.h"

struct session_sweep {
    uint64_t seen;          /* users.revocations plus one, when the sweep last began anew */
    uint64_t after;         /* the sessions up to this one have been judged */
    struct buffer verdicts; /* that the broker has yet to take */
    int64_t due_ns;
    unsigned rounds; /* that are left, with the present one */
    bool asking;
};

void rights_sessions_turn(struct front *front);
int64_t rights_sessions_next_ns(const struct front *front);
bool rights_sessions_are_idle(const struct front *front);
void rights_sessions_free(struct front *front);

#endif
