/* Logins, and the signers of their tokens (login.h). */
#include "front/etcd/auth/login.h"

#include <sodium.h>

#include "base/time.h"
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

/* The same from this node's own copy. */
static void take_signers_here(struct etcd_front *front)
{
    buffer_clear(&front->command);
    if (names_compose_signers(&front->command, (struct span){0}) &&
        etcd_read_here(front, buffer_span(&front->command), &front->reply))
        (void)take_signers(front, buffer_span(&front->reply));
}

typedef void signers_done(const struct ask *ask, const struct answer *answer);

/* False: the heap is full. */
static bool ask_group(struct etcd_front *front, struct span added, signers_done *done, void *context)
{
    buffer_clear(&front->command);
    return names_compose_signers(&front->command, added) &&
           ask_begin(&front->access, &(struct ask){.group = front->group.number,
                                                   .read = added.size == 0,
                                                   .command = buffer_span(&front->command),
                                                   .done = done,
                                                   .context = context});
}

static bool ask_signers(struct etcd_call *call, struct span added, signers_done *done)
{
    if (!ask_group(call->front, added, done, call))
        return false;
    etcd_call_retain(call);
    return true;
}

/* ---- adding the node's key after a login without a quorum ---- */

static void on_added_late(const struct ask *ask, const struct answer *answer)
{
    struct etcd_front *front = ask->context;
    front->late_signer.asking = false;
    front->late_signer.is_due = answer->kind != ANSWER_VALUE || take_signers(front, answer->bytes) == NAMES_ERROR_COUNT;
}

int64_t login_next_ns(const struct etcd_front *front)
{
    return front->late_signer.is_due && !front->late_signer.asking ? front->late_signer.again_ns : INT64_MAX;
}

void login_turn(struct etcd_front *front)
{
    if (login_next_ns(front) > front->access.now_ns)
        return;
    front->late_signer.again_ns = front->access.now_ns + AGAIN_NS;
    front->late_signer.asking = service_group_unreachable(&front->group, &front->access) == NULL &&
                                ask_group(front, token_signer(&front->tokens), on_added_late, front);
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
    call->front->late_signer.is_due |= added != NAMES_OK;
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
    else if (!ask_signers(call, token_signer(tokens), on_added))
        etcd_call_lacks_memory(call);
    return true;
}

void login_end(struct etcd_call *call)
{
    if (call->state != NULL)
        sodium_memzero(call->state, TOKEN_SIZE_MAX + 1);
    heap_free(call->front->access.heap, call->state);
}

/* ---- signers that are not known here ---- */

/* Looks into the node's own copy too. */
static bool lacks_signer(struct etcd_front *front, struct span token)
{
    if (token.size == 0 || !token_lacks_signer(&front->tokens, token))
        return false;
    take_signers_here(front);
    return token_lacks_signer(&front->tokens, token);
}

static void on_listed(const struct ask *ask, const struct answer *answer)
{
    struct etcd_call *call = ask->context;
    if (answer->kind == ANSWER_VALUE)
        (void)take_signers(call->front, answer->bytes);
    call->signer_search = SIGNER_SOUGHT;
    etcd_call_wake(call);
    etcd_call_release(call);
}

bool login_awaits_signer(struct etcd_call *call)
{
    struct etcd_front *front = call->front;
    if (call->signer_search == SIGNER_UNSOUGHT) {
        bool asks = lacks_signer(front, call->token) &&
                    service_group_unreachable(&front->group, &front->access) == NULL &&
                    ask_signers(call, (struct span){0}, on_listed);
        call->signer_search = asks ? SIGNER_AWAITED : SIGNER_SOUGHT;
    }
    return call->signer_search == SIGNER_AWAITED;
}

bool login_gives_credit(struct etcd_front *front, struct span token)
{
    enum { CREDITS_A_SECOND = 16 };
    int64_t now_ns = access_clock_ns(&front->access);
    if (!lacks_signer(front, token) || front->credits_paid_ns > now_ns + NS_PER_S)
        return false;
    front->credits_paid_ns = (front->credits_paid_ns > now_ns ? front->credits_paid_ns : now_ns) +
                             NS_PER_S / CREDITS_A_SECOND;
    return true;
}
