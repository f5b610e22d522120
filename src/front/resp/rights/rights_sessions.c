/* The sweep through the broker's sessions (rights_sessions.h). */
#include "front/resp/rights/rights_sessions.h"

#include "access/broker_link.h"
#include "access/proof.h"
#include "access/service_group.h"
#include "base/time.h"
#include "front/resp/core/front_text.h"
#include "service/broker/broker_logins.h"

enum { ROUNDS = 2 };
static const int64_t AGAIN_NS = 200 * NS_PER_MS, SECOND_ROUND_NS = 5 * NS_PER_S;

static struct session_sweep *sweep_of(const struct front *front)
{
    return front_state(front, FRONT_PART_rights);
}

/* ---- judging ---- */

static struct span topic_of(const void *login, uint32_t place)
{
    (void)place;
    return ((const struct broker_login *)login)->will;
}

static bool may_publish_will(const struct known_user *user, const struct broker_login *login)
{
    const struct user_names names = {user->name, login->client};
    const struct user_request request = {
        .spec = command_by_op(OP_PUBLISH), .argc = 1, .argument = topic_of, .context = login, .names = &names};
    return user_judge(user->selectors, &request).kind == DENIED_NOTHING;
}

/* A login by newer users than this node's is judged after the next change. False: the heap is full. */
static bool judge(const struct users *users, const struct broker_login *login, struct buffer *verdicts)
{
    if (login->owner.size == 0 || login->version > users->version)
        return true;
    const struct known_user *user = users_find(users, login->owner);
    const struct proof proof = {login->version, login->means};
    if (!proof_is_of(user, proof))
        return broker_verdict_append(verdicts, login, true);
    return login->will.size == 0 || (proof_holds(user, proof) && may_publish_will(user, login)) ||
           broker_verdict_append(verdicts, login, false);
}

/* False: the page must be read again. */
static bool judge_page(struct front *front, struct span page)
{
    struct session_sweep *sweep = sweep_of(front);
    struct wire logins = {.rest = page};
    if (page.size == 0) {
        sweep->rounds--;
        sweep->after = 0;
        sweep->due_ns = front->now_ns + SECOND_ROUND_NS;
    }
    for (struct broker_login login; broker_login_next(&logins, &login); sweep->after = login.session)
        if (!judge(&front->rights.users, &login, &sweep->verdicts))
            return false;
    return !logins.bad;
}

/* ---- asking ---- */

static void answered(const struct ask *ask, const struct answer *answer)
{
    struct front *front = ask->context;
    struct session_sweep *sweep = sweep_of(front);
    struct broker_answer taken;
    front_wake(front, FRONT_PART_rights);
    sweep->asking = false;
    if (answer->kind == ANSWER_VALUE && front_glob(span_string("-ERR this group runs the MQTT broker*"), answer->bytes))
        sweep->rounds = 0; /* it is below LEVEL_REVOCATION */
    else if (answer->kind != ANSWER_VALUE || !broker_answer_read(answer->bytes, &taken) ||
             taken.outcome != BROKER_DONE ||
             (ask->read && !(front->rights.users.confirmed && judge_page(front, taken.added))))
        sweep->due_ns = front->now_ns + AGAIN_NS;
    else if (!ask->read)
        buffer_free(&sweep->verdicts);
}

static void ask(struct front *front, uint32_t group)
{
    struct session_sweep *sweep = sweep_of(front);
    struct buffer command = {.heap = front->heap};
    uint8_t after[8];
    store_u64(after, sweep->after);
    bool reads = sweep->verdicts.size == 0;
    struct span argument = reads ? span_of(after, sizeof after) : buffer_span(&sweep->verdicts);
    sweep->verdicts.heap = front->heap;
    sweep->asking = access_compose(&command, reads ? BROKER_OP_LOGINS : BROKER_OP_REVOKE, &argument, 1) &&
                    ask_begin(&front->access, &(struct ask){.group = group,
                                                            .read = reads,
                                                            .command = buffer_span(&command),
                                                            .done = answered,
                                                            .context = front});
    if (!sweep->asking)
        sweep->due_ns = front->now_ns + AGAIN_NS;
    buffer_free(&command);
}

/* ---- each turn ---- */

/* The users of version 0 are not the cluster's. */
static bool must_begin(const struct front *front)
{
    const struct users *users = &front->rights.users;
    const struct session_sweep *sweep = sweep_of(front);
    return users->confirmed && users->version > 0 && sweep->seen != users->revocations + 1 && !sweep->asking;
}

void rights_sessions_turn(struct front *front)
{
    static const struct service_group_kind kind = {.name = BROKER_GROUP, .service = BROKER_SERVICE};
    struct session_sweep *sweep = sweep_of(front);
    if (must_begin(front))
        *sweep = (struct session_sweep){.seen = front->rights.users.revocations + 1,
                                        .verdicts = sweep->verdicts,
                                        .due_ns = front->now_ns,
                                        .rounds = ROUNDS};
    if (rights_sessions_next_ns(front) > front->now_ns)
        return;
    uint32_t group = service_group_find(&kind, front->node);
    if (group != 0 && route_is_member(&front->access, group, node_id(front->node))) {
        ask(front, group);
    } else {
        sweep->rounds = 0;
        buffer_free(&sweep->verdicts);
    }
}

int64_t rights_sessions_next_ns(const struct front *front)
{
    const struct session_sweep *sweep = sweep_of(front);
    return must_begin(front) ? front->now_ns : sweep->rounds > 0 && !sweep->asking ? sweep->due_ns : INT64_MAX;
}

bool rights_sessions_are_idle(const struct front *front)
{
    return rights_sessions_next_ns(front) > front->now_ns;
}

void rights_sessions_free(struct front *front)
{
    buffer_free(&sweep_of(front)->verdicts);
}
