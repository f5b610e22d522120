/* The fields of one connection (handover_format.h). */
#include "front/resp/clients/clients_fieldsets.h"
#include "front/resp/clients/clients_state.h"
#include "front/resp/consistency/consistency.h"
#include "front/resp/consistency/read_session.h"
#include "front/resp/info/front_node_memory.h"
#include "front/resp/handover/handover_format.h"

static bool reads(const struct packing *packing)
{
    return packing->out == NULL;
}

/* What it holds from `from` on. */
static void packing_buffer(struct packing *packing, struct buffer *buffer, size_t from)
{
    struct span bytes = buffer->size > from ? span_of(buffer->data + from, buffer->size - from) : (struct span){0};
    bytes = packing_bytes(packing, bytes);
    if (reads(packing) && bytes.size > 0)
        packing->failed |= !buffer_append(buffer, bytes.data, bytes.size);
}

static void packing_name(struct packing *packing, struct connection *connection, char **name)
{
    struct span text = packing_bytes(packing, span_string(*name != NULL ? *name : ""));
    if (reads(packing))
        packing->failed |= !front_client_set_text(connection, name, text);
}

static void packing_modes(struct packing *packing, struct connection *connection)
{
    bool *const flags[] = {&connection->resp3,    &connection->no_touch, &client_wishes_of(connection)->no_evict,
                           &connection->readonly, &connection->silent,   &connection->ending, &connection->asks_again};
    for (size_t i = 0; i < sizeof flags / sizeof flags[0]; i++)
        *flags[i] = packing_flag(packing, *flags[i]);
    if (packing_flag(packing, (connection->lacks & LACKS_DATABASE) != 0))
        connection_lack(connection, LACKS_DATABASE);
    connection->caller.db = (uint8_t)packing_number(packing, connection->caller.db, KV_FLAG_DATABASE);
    connection->silent_next = (uint8_t)packing_number(packing, connection->silent_next, UINT8_MAX);
    connection->last_write_group = (uint32_t)packing_number(packing, connection->last_write_group, UINT32_MAX);
    connection->last_write_index = packing_number(packing, connection->last_write_index, UINT64_MAX);
}

/* ---- MULTI and WATCH. Versions of keys are the group's, so a change between the two processes is noticed. ---- */

static bool watched_is_whole(struct span rest)
{
    for (struct span key; rest.size >= sizeof(uint64_t);) {
        rest = span_of(rest.data + sizeof(uint64_t), rest.size - sizeof(uint64_t));
        if (!argument_next(&rest, &key))
            return false;
    }
    return rest.size == 0;
}

/* As front_grows, for a command that is encoded. */
static bool grows(struct command command)
{
    if (command.op == OP_ONCE)
        return false;
    while (command_unwrap(&command, &command))
        continue;
    const struct command_spec *spec = command_by_op(command.op);
    return spec != NULL && (spec->flags & CMD_DENYOOM) != 0;
}

/* False: this build cannot execute it. */
static bool count_queued(struct connection *connection, const struct command *command)
{
    struct transaction *transaction = connection->transaction;
    const struct command_spec *spec = command_by_op(command->op);
    bool local = (command->flags & TRANSACTION_LOCAL) != 0;
    transaction->count++;
    transaction->local_count += local;
    transaction->part_count += command->op == OP_CONFIGURE;
    if (spec == NULL)
        return (command->op == OP_CONFIGURE || command->op == OP_USERS_SET || command->op == OP_USERS_DELETE) && !local;
    transaction->grows |= grows(*command);
    transaction->subscribes |= front_op_subscribes(spec->op);
    transaction->publishes |= front_may_publish(&(struct front_call){.front = connection->front, .spec = spec});
    return (local == (spec->kind == COMMAND_FRONT) || front_op_reports_memory(spec->op)) &&
           (spec->flags & CMD_NO_MULTI) == 0 &&
           (!local || (command_arity_suits(spec, command->argc) && spec->op != OP_RESET));
}

static bool queued_is_known(struct connection *connection)
{
    const struct transaction *transaction = connection->transaction;
    struct span rest = buffer_span(&transaction->queued);
    for (struct command command; command_next(&rest, &command);)
        if (!transaction->open || !command_open(command.whole, &command) || !count_queued(connection, &command))
            return false;
    return rest.size == 0;
}

static void packing_transaction(struct packing *packing, struct connection *connection)
{
    struct transaction *transaction = front_transaction_of(connection);
    if (transaction == NULL) {
        packing->failed = true;
        return;
    }
    transaction->open = packing_flag(packing, transaction->open);
    transaction->failed = packing_flag(packing, transaction->failed);
    transaction->db = (uint8_t)packing_number(packing, transaction->db, KV_FLAG_DATABASE);
    transaction->group = (uint32_t)packing_number(packing, transaction->group, UINT32_MAX);
    front_watch_check_owners(connection);
    packing_buffer(packing, &transaction->watched, 0);
    if (reads(packing) && transaction->watched.size > 0 && transaction->group != 0)
        transaction->carried_at_version = connection->front->handover.directory_version;
    packing_buffer(packing, &transaction->queued, 0);
    if (reads(packing) && !(watched_is_whole(buffer_span(&transaction->watched)) && queued_is_known(connection))) {
        front_multi_free(connection);
        packing->failed = true;
    }
}

/* ---- listening. Tracked keys were invalidated. ---- */

static void packing_audience(struct packing *packing, struct connection *connection, unsigned kind)
{
    uint64_t count = packing_number(packing, listener_count(connection, kind),
                                    kind > AUDIENCE_PREFIXES ? 1 : UINT32_MAX);
    for (uint32_t place = 0; place < count && !packing->failed; place++) {
        struct span name = span_string("");
        if (kind <= AUDIENCE_PREFIXES)
            name = packing_bytes(packing, reads(packing) ? name : listener_name(connection, kind, place));
        if (reads(packing) && !listener_join(connection, kind, name))
            packing->failed = true;
    }
}

static void packing_listener(struct packing *packing, struct connection *connection)
{
    for (unsigned kind = 0; kind < AUDIENCE_CARRIED; kind++)
        packing_audience(packing, connection, kind);
    if (listener_count(connection, AUDIENCE_TRACKERS) == 0)
        return;
    struct tracking *tracking = &connection->listener->tracking;
    tracking->flags = (unsigned)packing_number(packing, tracking->flags, 2 * TRACKING_BROKEN - 1);
    if (tracking->flags != 0) /* otherwise its CLIENT TRACKING still waits for the shards, and is executed again */
        tracking->flags |= TRACKING_ON;
    tracking->redirect_id = packing_number(packing, tracking->redirect_id, INT64_MAX);
    tracking->stamp = ++connection->front->listening.stamps;
}

/* Behind the listener, since what it listens to is held against its user's rights. The name alone would not do: it may
 * have gone to somebody else between the two processes. */
static void packing_login(struct packing *packing, struct connection *connection)
{
    if (!packing_flag(packing, (connection->lacks & LACKS_LOGIN) == 0))
        return;
    struct span user = packing_bytes(packing, connection_user(connection));
    struct span hash = packing_bytes(packing, connection_password_hash(connection));
    if (reads(packing) && !packing->failed)
        packing->failed = !connection_log_in(connection, user, hash);
}

static bool has_fieldsets(const struct connection *connection)
{
    return client_fieldsets_of(connection) != NULL;
}

static void packing_fieldsets(struct packing *packing, struct client_fieldsets *own)
{
    if (own == NULL) {
        packing->failed = true;
        return;
    }
    packing_buffer(packing, &own->sets, 0);
    own->foresees = packing_flag(packing, own->foresees);
    packing_buffer(packing, &own->foreseen, 0);
}

/* These fields are left out unless the connection has a use for them or for a later one, so that a build without them
 * can take over all others. */
static void packing_session(struct packing *packing, struct connection *connection)
{
    struct consistency chosen = connection->session != NULL ? connection->session->chosen : (struct consistency){0};
    if (reads(packing) && packing->in.size == 0) {
        read_session_forget(connection);
        return;
    }
    if (!reads(packing) && chosen.kind == CONSISTENCY_DEFAULT && connection->consistency != CONSISTENCY_SESSION &&
        !client_wishes_of(connection)->takes_redirects && !has_fieldsets(connection))
        return;
    struct buffer token = {.heap = connection->front->heap};
    chosen.kind = (enum consistency_kind)packing_number(packing, chosen.kind, CONSISTENCY_EVENTUAL);
    chosen.bound_ms = (uint32_t)packing_number(packing, chosen.bound_ms, CONSISTENCY_BOUND_MS_MAX);
    packing->failed |= (chosen.kind == CONSISTENCY_BOUNDED) != (chosen.bound_ms > 0) ||
                       (!reads(packing) && !session_token_print(connection, &token));
    struct span text = packing_bytes(packing, buffer_span(&token));
    if (reads(packing) && !packing->failed && read_session_of(connection) != NULL) {
        connection->session->chosen = chosen;
        consistency_review(connection);
        if (session_token_take(connection, text) != NULL) /* a gateway does not know its cluster yet */
            read_session_forget(connection);
    }
    buffer_free(&token);
}

void packing_connection(struct packing *packing, struct connection *connection)
{
    connection->caller.id = packing_number(packing, connection->caller.id, INT64_MAX);
    connection->created_ns = packing_time(packing, connection->created_ns);
    packing_name(packing, connection, &connection->name);
    packing_name(packing, connection, &client_wishes_of(connection)->library_name);
    packing_name(packing, connection, &client_wishes_of(connection)->library_version);
    packing_modes(packing, connection);
    packing_buffer(packing, &connection->parser.rest, connection->parser.rest_at);
    packing_buffer(packing, &connection->output, connection->output_sent);
    if (packing_flag(packing, connection->transaction != NULL))
        packing_transaction(packing, connection);
    if (packing_flag(packing, connection->listener != NULL))
        packing_listener(packing, connection);
    /* The record does not say which of the output is data that commands have removed. So all of it is spared, unless
     * it is that of a subscriber or a monitor under RESP2. */
    if (reads(packing) && (connection->resp3 || !listener_only_hears(connection)))
        connection->share.owed = connection->output.size;
    packing_login(packing, connection);
    packing_session(packing, connection);
    struct client_wishes *wishes = client_wishes_of(connection);
    if (reads(packing) ? packing->in.size > 0 : wishes->takes_redirects || has_fieldsets(connection)) /* optional too */
        wishes->takes_redirects = packing_flag(packing, wishes->takes_redirects);
    if (reads(packing) ? packing->in.size > 0 : has_fieldsets(connection))
        packing_fieldsets(packing, client_fieldsets_make(connection));
    consistency_review(connection);
}
