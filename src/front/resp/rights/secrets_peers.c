/* The peer secret, and the note in which a node keeps it (secrets.h). */
#include "base/time.h"
#include "contract/level.h"
#include "front/resp/rights/secrets.h"
#include "node/capabilities.h"

static const int64_t LOOK_NS = 20 * NS_PER_MS, LOOK_FOR_LEVEL_NS = 200 * NS_PER_MS;
static const int64_t AGAIN_NS = NS_PER_S, KEEP_AGAIN_NS = 10 * NS_PER_S;

/* ---- who must know it ---- */

bool user_may_have_peer_secret(struct known_user *user)
{
    const struct user_request admit = {.spec = command_by_op(OP_MEMBER_ADMIT)};
    return user != NULL && caller_judge(&(struct caller){.user = user}, &admit).kind == DENIED_NOTHING;
}

/* Is there anything that a node could do, and a client without a login cannot? */
static bool has_login(const struct front *front)
{
    const struct users *users = &front->rights.users;
    return users_demand_etcd_login(users) || !user_may_have_peer_secret(users_find(users, span_string(USER_DEFAULT)));
}

const uint8_t *front_peer_secret(const struct front *front)
{
    const struct secrets_note *note = &secrets_of(front)->note;
    return note->has_secret ? note->secret : NULL;
}

bool front_demands_peer_secret(const struct front *front)
{
    const struct secrets_note *note = &secrets_of(front)->note;
    return note->has_secret && (has_login(front) || (note->is_demanded && !front->rights.users.confirmed));
}

/* ---- the note ---- */

void secrets_log(const struct front *front, bool warns, const char *sentence)
{
    const struct secrets_host *host = &secrets_of(front)->host;
    if (host->log != NULL)
        host->log(host->context, warns, sentence);
}

static bool is_note_due(const struct secrets *secrets)
{
    return secrets->host.keep != NULL && memcmp(&secrets->note, &secrets->kept, sizeof secrets->note) != 0;
}

void secrets_keep(struct front *front)
{
    struct secrets *secrets = secrets_of(front);
    secrets->note.is_demanded = front_demands_peer_secret(front);
    if (!is_note_due(secrets) || secrets->keep_ns > front->now_ns)
        return;
    if (secrets->host.keep(secrets->host.context, &secrets->note))
        secrets->kept = secrets->note;
    else
        secrets->keep_ns = front->now_ns + KEEP_AGAIN_NS;
}

static void take(struct front *front, const uint8_t secret[PEER_SECRET_SIZE])
{
    struct secrets_note *note = &secrets_of(front)->note;
    note->has_secret = true;
    memmove(note->secret, secret, PEER_SECRET_SIZE);
    front_wake(front, FRONT_PART_secrets);
}

void front_take_peer_secret(struct front *front, const uint8_t secret[PEER_SECRET_SIZE])
{
    take(front, secret);
    secrets_of(front)->note.is_demanded = true;
}

/* ---- asking ---- */

void secrets_ask(struct front *front, uint16_t op, const struct span *arguments, uint32_t count,
                 void (*done)(const struct ask *ask, const struct answer *answer))
{
    struct buffer command = {.heap = front->heap};
    struct ask ask = {.read = op == OP_PEER_SECRET, .done = done, .context = front};
    if (access_compose(&command, op, arguments, count)) {
        ask.command = buffer_span(&command);
        secrets_of(front)->asks = ask_begin(&front->access, &ask);
    }
    buffer_free(&command);
}

void secrets_answered(struct front *front, bool failed)
{
    secrets_of(front)->asks = false;
    secrets_of(front)->ask_ns = front->now_ns + (failed ? AGAIN_NS : LOOK_NS);
    front_wake(front, FRONT_PART_secrets);
}

static void hear_secret(struct front *front, struct span answer)
{
    if (answer.size == 0 || answer.data[0] != '$' || resp_content(answer).size != PEER_SECRET_SIZE)
        return;
    take(front, resp_content(answer).data);
    secrets_of(front)->is_secret_confirmed = true;
}

static void secret_answered(const struct ask *ask, const struct answer *answer)
{
    bool failed = answer->kind != ANSWER_VALUE || answer->bytes.data[0] == '-';
    secrets_answered(ask->context, failed);
    if (!failed)
        hear_secret(ask->context, answer->bytes);
}

static bool has_no_copy(const struct front *front)
{
    return !node_can(front->node)->keep_data || !node_hosts(front->node, 0);
}

/* False if this node can see that the cluster is below the level. */
static bool may_have_level(struct front *front)
{
    return has_no_copy(front) || known_group_has_level(&front->access, 0, LEVEL_PEER_SECRET);
}

/* A cluster of one without a login does without it. */
static bool seeks_secret(const struct front *front)
{
    const struct secrets *secrets = secrets_of(front);
    struct node_peer_status peer;
    return secrets->host.keep != NULL && !secrets->is_secret_confirmed &&
           (node_peer_status(front->node, 0, &peer) || has_login(front));
}

static void look_here(struct front *front)
{
    struct buffer answer = {.heap = front->heap};
    uint64_t version;
    if (node_users_version(front->node, &version) && access_read_here(&front->access, 0, OP_PEER_SECRET, NULL, &answer))
        hear_secret(front, buffer_span(&answer));
    buffer_free(&answer);
}

/* The leader makes it, and the others that have a copy of `default` find it there. */
static void ask_for_secret(struct front *front)
{
    struct node_group_status status;
    uint8_t drawn[PEER_SECRET_SIZE];
    uint64_t version;
    if (has_no_copy(front))
        secrets_ask(front, OP_PEER_SECRET, NULL, 0, secret_answered);
    else if (node_users_version(front->node, &version) && node_group_status(front->node, 0, &status) &&
             status.member.orderer == node_id(front->node) && front->options.host.users->draw(drawn, sizeof drawn))
        secrets_ask(front, OP_PEER_SECRET_MAKE, &(struct span){drawn, sizeof drawn}, 1, secret_answered);
}

/* ---- each turn ---- */

static bool has_work(const struct front *front)
{
    return !secrets_of(front)->asks && (secrets_of(front)->is_pending || seeks_secret(front));
}

bool secrets_may_ask(struct front *front)
{
    struct secrets *secrets = secrets_of(front);
    if (secrets->ask_ns > front->now_ns || !has_work(front))
        return false;
    bool has_level = may_have_level(front);
    secrets->ask_ns = front->now_ns + (has_level ? LOOK_NS : LOOK_FOR_LEVEL_NS);
    if (has_level && seeks_secret(front))
        look_here(front);
    if (!has_level || !front->rights.users.confirmed)
        return false;
    if (seeks_secret(front))
        ask_for_secret(front);
    return !secrets->asks;
}

int64_t secrets_next_ns(const struct front *front)
{
    const struct secrets *secrets = secrets_of(front);
    return front_earlier_ns(has_work(front) ? secrets->ask_ns : INT64_MAX,
                            is_note_due(secrets) ? secrets->keep_ns : INT64_MAX);
}
