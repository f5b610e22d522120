/* Logins, and the signers of their tokens (login.h). */
#include "etcd/auth/login.h"

#include <sodium.h>

#include "base/time.h"
#include "etcd/auth/token_sealed.h"
#include "etcd/etcd_front.h"
#include "node/node_shards.h"
#include "proto/admin.pb-c.h"
#include "service/names/names_request.h"

/* Which of the two the client gets depends on the group's level, which its answer tells. */
struct login {
    char token[TOKEN_SIZE_MAX + 1], sealed[TOKEN_SIZE_MAX + 1];
};

/* NAMES_MALFORMED: the group is below LEVEL_STEPS. NAMES_ERROR_COUNT: these bytes are not the service's. */
static enum names_error take_signers(struct etcd_front *front, struct span bytes)
{
    struct names_answer answer;
    if (!names_answer_open(bytes, &answer))
        return NAMES_ERROR_COUNT;
    if (answer.error == NAMES_OK)
        token_take_signers(&front->tokens, answer.rest);
    return answer.error;
}

/* False: the heap is full. */
static bool ask_signers(struct etcd_call *call, struct span added,
                        void (*done)(const struct ask *, const struct answer *))
{
    struct etcd_front *front = call->front;
    buffer_clear(&front->command);
    if (!names_compose_signers(&front->command, added) ||
        !ask_begin(&front->access, &(struct ask){.group = front->group.number,
                                                 .read = added.size == 0,
                                                 .command = buffer_span(&front->command),
                                                 .done = done,
                                                 .context = call}))
        return false;
    etcd_call_retain(call);
    return true;
}

/* ---- logging in ---- */

static void send_token(struct etcd_call *call, char *token)
{
    Etcdserverpb__ResponseHeader header = etcd_header(call->front, 0);
    Etcdserverpb__AuthenticateResponse response = ETCDSERVERPB__AUTHENTICATE_RESPONSE__INIT;
    response.header = &header;
    response.token = token;
    etcd_call_send(call, &response.base);
}

static void on_added(const struct ask *ask, const struct answer *answer)
{
    struct etcd_call *call = ask->context;
    struct login *login = call->state;
    if (answer->kind == ANSWER_VALUE && take_signers(call->front, answer->bytes) == NAMES_MALFORMED)
        send_token(call, login->sealed);
    else if (token_signer_is_listed(&call->front->tokens))
        send_token(call, login->token);
    else
        etcd_call_finish(call, GRPC_UNAVAILABLE, "etcdserver: no leader");
    etcd_call_release(call);
}

/* Each login adds the node's key again, since the group may have lost it to newer ones, or been made anew. */
bool login_answer(struct etcd_call *call, struct span name, struct span password)
{
    struct etcd_front *front = call->front;
    struct tokens *tokens = &front->tokens;
    struct login *login = call->state = heap_alloc(front->access.heap, sizeof *login);
    if (login == NULL) {
        etcd_call_lacks_memory(call);
        return true;
    }
    if (!token_make(tokens, front->access.users, name, password, etcd_wall_ns(front), login->token) ||
        !token_seal(tokens, front->access.users, name, password, etcd_wall_ns(front), login->sealed))
        return false;
    if (token_signer_is_listed(tokens) && !node_knows_orderer(front->access.node, front->group.number))
        send_token(call, login->token);
    else if (!ask_signers(call, token_signer(tokens), on_added))
        etcd_call_lacks_memory(call);
    return true;
}

void login_end(struct etcd_call *call)
{
    if (call->state != NULL)
        sodium_memzero(call->state, sizeof(struct login));
    heap_free(call->front->access.heap, call->state);
}

/* ---- signers that are not known here ---- */

/* Looks into the node's own copy too. */
static bool lacks_signer(struct etcd_front *front, struct span token)
{
    if (token.size == 0 || !token_lacks_signer(&front->tokens, token))
        return false;
    buffer_clear(&front->command);
    if (names_compose_signers(&front->command, (struct span){0}) &&
        etcd_read_here(front, buffer_span(&front->command), &front->reply))
        (void)take_signers(front, buffer_span(&front->reply));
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
