/* Logins, and the signers and uses of their tokens (login.h). */
#include "front/etcd/auth/login.h"

#include <sodium.h>

#include "base/time.h"
#include "front/etcd/auth/sender.h"
#include "front/etcd/etcd_front.h"
#include "node/node_shards.h"
#include "proto/admin.pb-c.h"
#include "service/names/names_request.h"

static const int64_t AGAIN_NS = 100 * NS_PER_MS;

/* NAMES_ERROR_COUNT: these bytes are not the service's. */
static enum names_error take_signers(struct etcd_front *front, struct span bytes)
{
    struct names_answer answer;
    if (!names_answer_open(bytes, &answer))
        return NAMES_ERROR_COUNT;
    if (answer.error == NAMES_OK)
        token_take_signers(&front->tokens, answer.rest);
    return answer.error;
}

/* Gives the front's `command` to the group. False: the heap is full. */
static bool ask_group(struct etcd_front *front, bool reads, void (*done)(const struct ask *, const struct answer *),
                      void *context)
{
    return ask_begin(&front->access, &(struct ask){.group = front->group.number,
                                                   .read = reads,
                                                   .command = buffer_span(&front->command),
                                                   .done = done,
                                                   .context = context});
}

static bool compose_own_signer(struct etcd_front *front)
{
    buffer_clear(&front->command);
    return names_compose_signers(&front->command, token_signer(&front->tokens));
}

/* ---- telling the group ---- */

static void on_added_late(const struct ask *ask, const struct answer *answer)
{
    struct etcd_front *front = ask->context;
    front->telling.asking = false;
    front->telling.owes_signer = answer->kind != ANSWER_VALUE ||
                                 take_signers(front, answer->bytes) == NAMES_ERROR_COUNT;
}

/* A group that is full, or below the level, is offered a token again when that has gained as much once more. */
static void on_prolonged(const struct ask *ask, const struct answer *answer)
{
    struct etcd_front *front = ask->context;
    front->telling.asking = false;
    if (answer->kind == ANSWER_VALUE)
        token_offer_was_heard(&front->tokens);
}

static bool compose_uses(struct etcd_front *front)
{
    buffer_clear(&front->command);
    buffer_clear(&front->reply);
    return token_offer_uses(&front->tokens, &front->reply) &&
           names_compose_prolong(&front->command, etcd_wall_ns(front), buffer_span(&front->reply));
}

int64_t login_next_ns(const struct etcd_front *front)
{
    bool is_due = front->telling.owes_signer || front->tokens.has_news;
    return is_due && !front->telling.asking ? front->telling.again_ns : INT64_MAX;
}

void login_turn(struct etcd_front *front)
{
    if (login_next_ns(front) > front->access.now_ns)
        return;
    front->telling.again_ns = front->access.now_ns + AGAIN_NS;
    if (service_group_unreachable(&front->group, &front->access) != NULL)
        return;
    front->telling.asking = front->telling.owes_signer
                                ? compose_own_signer(front) && ask_group(front, false, on_added_late, front)
                                : compose_uses(front) && ask_group(front, false, on_prolonged, front);
}

/* ---- logging in ---- */

/* `added` is what the group has answered to the node's key. Without an answer the token works at least here, as for
 * serializable reads, and the key is added later. */
static void finish_login(struct etcd_call *call, enum names_error added)
{
    Etcdserverpb__ResponseHeader header = etcd_header(call->front, 0);
    Etcdserverpb__AuthenticateResponse response = ETCDSERVERPB__AUTHENTICATE_RESPONSE__INIT;
    response.header = &header;
    response.token = call->state;
    call->front->telling.owes_signer |= added != NAMES_OK;
    etcd_call_send(call, &response.base);
}

static void on_added(const struct ask *ask, const struct answer *answer)
{
    struct etcd_call *call = ask->context;
    finish_login(call, answer->kind == ANSWER_VALUE ? take_signers(call->front, answer->bytes) : NAMES_ERROR_COUNT);
    etcd_call_release(call);
}

/* Each login adds the node's key again, since the group may have lost it to newer ones, or been made anew. */
bool login_answer(struct etcd_call *call, struct span name, struct span password)
{
    struct etcd_front *front = call->front;
    struct tokens *tokens = &front->tokens;
    char *token = call->state = heap_alloc(front->access.heap, TOKEN_SIZE_MAX + 1);
    if (token == NULL) {
        etcd_call_lacks_memory(call);
        return true;
    }
    if (!token_make(tokens, front->access.users, name, password, etcd_wall_ns(front), token))
        return false;
    if (token_signer_is_listed(tokens) && !node_knows_orderer(front->access.node, front->group.number))
        finish_login(call, NAMES_ERROR_COUNT);
    else if (compose_own_signer(front) && ask_group(front, false, on_added, call))
        etcd_call_retain(call);
    else
        etcd_call_lacks_memory(call);
    return true;
}

void login_end(struct etcd_call *call)
{
    if (call->state != NULL)
        sodium_memzero(call->state, TOKEN_SIZE_MAX + 1);
    heap_free(call->front->access.heap, call->state);
}

/* ---- what is not known here of a token ---- */

/* Composes the read for that doubt. False: there is no such doubt, or the heap is full. */
static bool compose_question(struct etcd_front *front, enum token_doubt doubt, struct span token, int64_t wall_ns)
{
    uint64_t id;
    buffer_clear(&front->command);
    if (doubt == DOUBT_SIGNER)
        return token_lacks_signer(&front->tokens, token) && names_compose_signers(&front->command, (struct span){0});
    return token_seems_ended(&front->tokens, token, wall_ns, &id) && names_compose_token_end(&front->command, id);
}

static void take_answer(struct etcd_front *front, enum token_doubt doubt, struct span token, int64_t wall_ns,
                        struct span bytes)
{
    struct names_answer answer;
    if (doubt == DOUBT_SIGNER)
        (void)take_signers(front, bytes);
    else if (names_answer_open(bytes, &answer) && answer.error == NAMES_OK && answer.rest.size == 8)
        token_take_end(&front->tokens, token, (int64_t)load_u64(answer.rest.data), wall_ns);
}

/* Looks into the node's own copy too. If the doubt remains, the front's `command` has the read for it. */
static bool has_doubt(struct etcd_front *front, enum token_doubt doubt, struct span token, int64_t wall_ns)
{
    if (token.size == 0 || !compose_question(front, doubt, token, wall_ns))
        return false;
    if (etcd_read_here(front, buffer_span(&front->command), &front->reply))
        take_answer(front, doubt, token, wall_ns, buffer_span(&front->reply));
    return compose_question(front, doubt, token, wall_ns);
}

static void on_looked_up(const struct ask *ask, const struct answer *answer)
{
    struct etcd_call *call = ask->context;
    if (answer->kind == ANSWER_VALUE)
        take_answer(call->front, call->doubt, call->token, call->opened_wall_ns, answer->bytes);
    else if (!sender_port_is_open(call->front->access.users))
        etcd_call_unavailable(call, answer->bytes);
    call->doubt++;
    call->looks_up = false;
    etcd_call_wake(call);
    etcd_call_release(call);
}

enum etcd_verdict login_look_up(struct etcd_call *call, bool needs_no_quorum)
{
    struct etcd_front *front = call->front;
    while (!call->looks_up && call->doubt != DOUBT_NONE) {
        call->looks_up = has_doubt(front, call->doubt, call->token, call->opened_wall_ns) &&
                         !(call->doubt == DOUBT_END && sender_port_is_open(front->access.users)) &&
                         service_group_unreachable(&front->group, &front->access) == NULL &&
                         !(needs_no_quorum && front->leaderless_ns != INT64_MAX) &&
                         ask_group(front, true, on_looked_up, call);
        if (call->looks_up)
            etcd_call_retain(call);
        else
            call->doubt++;
    }
    return call->looks_up ? ETCD_WAITS : ETCD_ADMITTED;
}

bool login_gives_credit(struct etcd_front *front, struct span token)
{
    enum { CREDITS_A_SECOND = 16 };
    int64_t now_ns = access_clock_ns(&front->access);
    bool is_in_doubt = has_doubt(front, DOUBT_SIGNER, token, etcd_wall_ns(front)) ||
                       has_doubt(front, DOUBT_END, token, etcd_wall_ns(front));
    if (!is_in_doubt || front->credits_paid_ns > now_ns + NS_PER_S)
        return false;
    front->credits_paid_ns = (front->credits_paid_ns > now_ns ? front->credits_paid_ns : now_ns) +
                             NS_PER_S / CREDITS_A_SECOND;
    return true;
}
