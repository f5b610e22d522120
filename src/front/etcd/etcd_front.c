/* The etcd front as its host sees it (etcd_front.h). */
#include "front/etcd/etcd_front.h"

#include <stdio.h>

#include "access/figure_writer.h"
#include "access/option_number.h"
#include "base/time.h"
#include "front/etcd/auth/login.h"
#include "front/etcd/etcd_memory.h"
#include "front/etcd/long_read.h"
#include "front/etcd/watch/watch.h"
#include "node/capabilities.h"
#include "node/node_members.h"
#include "node/node_shards.h"
#include "service/names/names_request.h"

enum {
    KEPT_BYTES = 2 << 20,       /* a larger buffer of the front is freed after use */
    OUTPUT_KEPT_BYTES = 16384,  /* the same of a connection */
    TURN_BYTES = 1 << 20,       /* of a connection's output; a fast reader must not keep the host from other work */
    PROGRESS_MS_MAX = 86400000, /* a day */
    TOKEN_TTL_S_MAX = 365 * 86400,
    REQUEST_BYTES_MIN = 1024,
    REQUEST_BYTES_MAX = 10 << 20, /* which leaves room for the service's longer encoding */
};
static const int64_t SILENCE_NS = 10 * NS_PER_S; /* before a connection's first bytes, or within a request */
static const int64_t ELECTION_NS = 3 * NS_PER_S; /* so long a node waits for a leader before it says that it has none */
static const int64_t CUT_OFF_NS = 10 * NS_PER_S; /* an idle replica lags by a second for each level of its tree */

/* ---- connections ---- */

void etcd_connection_ready(struct etcd_connection *connection)
{
    if (connection->ready.next == NULL)
        list_append(&connection->front->ready, &connection->ready);
}

void etcd_connection_pause(struct etcd_connection *connection, bool paused)
{
    if (connection->paused && !paused)
        list_append(&connection->front->resumed, &connection->resumed);
    connection->paused = paused;
}

void etcd_connection_owes(struct etcd_connection *connection, bool owes)
{
    link_remove(&connection->silent);
    if (!owes)
        return;
    connection->silent_since_ns = access_clock_ns(&connection->front->access);
    list_append(&connection->front->silent, &connection->silent);
}

static void end_connection(struct etcd_connection *connection)
{
    connection->closing = true;
    link_remove(&connection->silent);
    etcd_connection_ready(connection);
}

void etcd_connection_abort(struct etcd_connection *connection)
{
    if (connection->wire != NULL)
        connection->wire->close(connection);
    connection->wire = NULL;
    buffer_free(&connection->output);
    connection->output_sent = 0;
    link_remove(&connection->reading.link);
    link_remove(&connection->sending.link);
    end_connection(connection);
}

static bool kill_client(struct outside_client *client)
{
    struct etcd_connection *connection = LINK_OWNER(client, struct etcd_connection, client);
    bool was_open = !connection->closing;
    etcd_connection_abort(connection);
    return was_open;
}

static void *accept_connection(void *state, const char *peer, const char *local, void *data)
{
    struct etcd_front *front = state;
    struct heap *heap = front->access.heap;
    struct etcd_connection *connection = front->connection_count < ETCD_CONNECTIONS_MAX
                                             ? heap_alloc(heap, sizeof *connection)
                                             : NULL;
    if (connection == NULL)
        return NULL;
    *connection = (struct etcd_connection){.front = front, .host_data = data, .output.heap = heap};
    connection->reading.connection = connection->sending.connection = connection;
    outside_client_init(&connection->client, peer, local, access_clock_ns(&front->access), kill_client);
    etcd_connection_owes(connection, true);
    list_append(&front->connections, &connection->link);
    front->connection_count++;
    return connection;
}

static void secured(void *state, struct span name)
{
    struct etcd_connection *connection = state;
    memcpy(connection->name, name.data, name.size);
    connection->certified = span_of(connection->name, name.size);
    connection->secure = true;
}

static void *host_data(const void *connection)
{
    return ((const struct etcd_connection *)connection)->host_data;
}

static const struct etcd_wire *wire_for(const uint8_t first[3])
{
    return memcmp(first, "PRI", 3) == 0 ? &etcd_grpc_wire : &etcd_http1_wire;
}

static void choose_wire(struct etcd_connection *connection, struct span *bytes)
{
    while (connection->first_size < sizeof connection->first && bytes->size > 0)
        connection->first[connection->first_size++] = *span_take(bytes, 1);
    if (connection->first_size < sizeof connection->first)
        return;
    const struct etcd_wire *wire = wire_for(connection->first);
    if (!wire->open(connection)) {
        end_connection(connection);
        return;
    }
    link_remove(&connection->silent);
    connection->wire = wire;
    wire->receive(connection, span_of(connection->first, sizeof connection->first));
}

static void receive(void *state, struct span bytes)
{
    struct etcd_connection *connection = state;
    connection->front->metrics.received_bytes += bytes.size;
    if (connection->wire == NULL && !connection->closing)
        choose_wire(connection, &bytes);
    if (bytes.size > 0 && !connection->closing)
        connection->wire->receive(connection, bytes);
}

static void input_over(void *state)
{
    struct etcd_connection *connection = state;
    if (connection->wire != NULL && connection->wire->input_over != NULL)
        connection->wire->input_over(connection);
    else
        end_connection(connection);
}

static bool wants_read(const void *state)
{
    const struct etcd_connection *connection = state;
    return !connection->paused && !connection->closing;
}

static void *next_resumed(void *state)
{
    struct link *link = list_take(&((struct etcd_front *)state)->resumed);
    return link != NULL ? LINK_OWNER(link, struct etcd_connection, resumed) : NULL;
}

static bool has_had_its_share(const struct etcd_connection *connection)
{
    return connection->turn == connection->front->turn && connection->turn_bytes >= TURN_BYTES && !connection->closing;
}

static void *next_ready(void *state)
{
    struct etcd_front *front = state;
    for (struct link *link; (link = list_take(&front->ready)) != NULL;) {
        struct etcd_connection *connection = LINK_OWNER(link, struct etcd_connection, ready);
        if (has_had_its_share(connection)) {
            list_append(&front->next_turn, link);
            continue;
        }
        if (connection->wire != NULL)
            connection->wire->fill(connection);
        etcd_memory_note(connection, 0);
        if (connection->closing || etcd_connection_unsent(connection) > 0)
            return connection;
    }
    return NULL;
}

static struct span output(void *state)
{
    struct etcd_connection *connection = state;
    size_t size = etcd_connection_unsent(connection);
    return span_of(size > 0 ? connection->output.data + connection->output_sent : NULL, size);
}

static void output_sent(void *state, size_t size)
{
    struct etcd_connection *connection = state;
    if (size == 0)
        return;
    connection->turn_bytes = size + (connection->turn == connection->front->turn ? connection->turn_bytes : 0);
    connection->turn = connection->front->turn;
    connection->front->metrics.sent_bytes += size;
    connection->output_sent += size;
    if (connection->output_sent >= connection->output.size / 2) {
        buffer_consume(&connection->output, connection->output_sent);
        connection->output_sent = 0;
    }
    if (connection->output.size == 0 && connection->output.capacity > OUTPUT_KEPT_BYTES)
        buffer_free(&connection->output);
    etcd_memory_note(connection, size);
    etcd_connection_ready(connection); /* its wire may have more */
}

static bool closing(const void *connection)
{
    return ((const struct etcd_connection *)connection)->closing;
}

static void disconnected(void *state)
{
    struct etcd_connection *connection = state;
    etcd_connection_abort(connection);
    etcd_leave_places(connection);
    link_remove(&connection->link);
    link_remove(&connection->ready);
    link_remove(&connection->resumed);
    connection->front->connection_count--;
    heap_free(connection->front->access.heap, connection);
}

/* ---- turns ---- */

static int64_t silence_ends_ns(const struct etcd_front *front)
{
    return list_is_empty(&front->silent)
               ? INT64_MAX
               : LINK_OWNER(front->silent.next, struct etcd_connection, silent)->silent_since_ns + SILENCE_NS;
}

/* A read replica remembers the last leader when it is cut off, and only the age of its copy shows that. */
static bool hears_leader(const struct node *node, uint32_t group)
{
    struct node_copy copy;
    return node_knows_orderer(node, group) && !(node_copy(node, group, &copy) && copy.lag_ns > CUT_OFF_NS);
}

/* Clients such as Patroni shun a node whose term is below one that they have seen, but pass over a term of 0. The
 * protocol's terms begin anew with each instance. A gateway's own is not the group's, and a learner has none. */
static uint64_t term_for_clients(const struct node *node, const struct node_group_status *status)
{
    if (!node_can(node)->see_progress || status->member.term == 0)
        return 0;
    return ((uint64_t)status->spec->instance << 32) + status->member.term;
}

/* A group that is dropped and created again is another store, whose terms and revisions begin anew. Patroni forgets the
 * terms that it has seen only if this id changes. 0: it is not known. */
static uint64_t cluster_id_for_clients(const struct etcd_front *front)
{
    uint64_t cluster = node_cluster_number(front->access.node);
    return cluster != 0 && front->group.exists ? cluster + front->group.number : 0;
}

/* A node without a copy hears of the group's leader only while it asks the group, which its watches do all the time. */
static void look_at_group(struct etcd_front *front)
{
    struct node *node = front->access.node;
    struct node_group_status status;
    bool hosted = front->group.exists && node_group_status(node, front->group.number, &status);
    front->cluster_id = cluster_id_for_clients(front);
    front->term = hosted ? term_for_clients(front->access.node, &status) : 0;
    metrics_note_leader(&front->metrics, hosted ? status.member.orderer : 0);
    uint64_t index;
    front->copy_caught_up &= etcd_copy_index(front, &index);
    if ((!hosted && front->feed->watcher_count == 0) || hears_leader(node, front->group.number))
        front->leaderless_ns = INT64_MAX;
    else if (front->leaderless_ns == INT64_MAX)
        front->leaderless_ns = front->access.now_ns + ELECTION_NS;
}

/* The answers to calls tell how long the history is. But it also grows without calls, as by the keys of DNS. */
static void look_at_history(struct etcd_front *front)
{
    enum { LOOKS_PER_HISTORY = 100 };
    struct names_answer answer;
    uint64_t index;
    if (front->cluster_history != NULL && front->history.kept != *front->cluster_history) {
        front->history.kept = *front->cluster_history;
        front->history.due = 0;
        front->history_index = 0;
    }
    if (front->history.kept == 0 || !etcd_copy_index(front, &index) ||
        index - front->history_index <= (uint64_t)front->history.kept / LOOKS_PER_HISTORY)
        return;
    front->history_index = index;
    buffer_clear(&front->command);
    if (names_compose_status(&front->command) && etcd_read_here(front, buffer_span(&front->command), &front->reply) &&
        names_answer_open(buffer_span(&front->reply), &answer))
        names_compactor_note(&front->history, &answer);
}

static void trim(struct buffer *buffer)
{
    if (buffer->capacity > KEPT_BYTES)
        buffer_free(buffer);
}

static bool turn(void *state, int64_t now_ns, int64_t wall_ns)
{
    struct etcd_front *front = state;
    front->wall_ahead_ns = wall_ns - now_ns;
    front->turn++;
    for (struct link *link; (link = list_take(&front->next_turn)) != NULL;)
        list_append(&front->ready, link);
    (void)access_turn(&front->access, now_ns);
    service_group_turn(&front->group, &front->access);
    look_at_group(front);
    while (silence_ends_ns(front) <= now_ns)
        end_connection(LINK_OWNER(front->silent.next, struct etcd_connection, silent));
    etcd_memory_turn(front);
    login_turn(front);
    long_reads_turn(front);
    etcd_calls_turn(front);
    watch_feed_turn(front->feed);
    look_at_history(front);
    if (front->group.exists)
        names_compactor_turn(&front->history, &front->access, front->group.number);
    trim(&front->command);
    trim(&front->reply);
    trim(&front->response);
    return front->access.handed_in;
}

static int64_t next_ns(const void *state)
{
    const struct etcd_front *front = state;
    if (!list_is_empty(&front->resumed))
        return front->access.now_ns; /* a wire's `fill` has ended a pause, after the host has asked for those */
    if (!list_is_empty(&front->next_turn))
        return front->access.now_ns;
    const int64_t times[] = {login_next_ns(front),
                             long_reads_next_ns(front),
                             ask_next_ns(&front->access),
                             service_group_next_ns(&front->group),
                             silence_ends_ns(front),
                             etcd_calls_next_ns(front),
                             watch_feed_next_ns(front->feed),
                             etcd_memory_next_ns(front)};
    int64_t first_ns = INT64_MAX;
    for (size_t i = 0; i < sizeof times / sizeof times[0]; i++)
        first_ns = times[i] < first_ns ? times[i] : first_ns;
    return first_ns;
}

/* ---- the front ---- */

/* These are negative if the text is no such number. */
static int64_t progress_ns(const char *text)
{
    return option_number(text, PROGRESS_MS_MAX) * NS_PER_MS;
}

static int64_t token_life_ns(const char *text)
{
    return option_number(text, TOKEN_TTL_S_MAX) * NS_PER_S;
}

static int64_t revisions_kept(const char *text)
{
    return option_number(text, INT64_MAX / 2);
}

static const char *check(const char *const *values)
{
    if (values[ETCD_OPTION_PROTOCOL] != NULL && !service_group_takes_protocol(values[ETCD_OPTION_PROTOCOL]))
        return "--etcd-protocol takes raft, paxos or pbft; leave it out for the protocol of the cluster";
    if (progress_ns(values[ETCD_OPTION_PROGRESS]) <= 0)
        return "--etcd-progress-ms takes a number of milliseconds from 1 to 86400000";
    if (revisions_kept(values[ETCD_OPTION_HISTORY]) < 0)
        return "--etcd-history takes a number of revisions, or 0 to keep all until a client compacts them";
    if (token_life_ns(values[ETCD_OPTION_TOKEN_TTL]) <= 0)
        return "--etcd-token-ttl takes a number of seconds from 1 to 31536000";
    if (option_number(values[ETCD_OPTION_REQUEST_BYTES], REQUEST_BYTES_MAX) < REQUEST_BYTES_MIN)
        return "--etcd-max-request-bytes takes a number of bytes from 1024 to 10485760";
    if (option_number(values[ETCD_OPTION_OPERATIONS], NAMES_TXN_STEPS_MAX) < 1)
        return "--etcd-max-txn-ops takes a number from 1 to 4096";
    return NULL;
}

static void *create(const struct front_setup *setup)
{
    struct heap *heap = setup->access.heap;
    struct etcd_front *front = heap_alloc_zero(heap, sizeof *front);
    if (front == NULL)
        return NULL;
    front->feed = watch_feed_create(front, heap, progress_ns(setup->values[ETCD_OPTION_PROGRESS]));
    if (front->feed == NULL)
        return NULL;
    access_open(&front->access, &setup->access);
    service_group_init(&front->group, &names_group_kind, setup->values[ETCD_OPTION_PROTOCOL]);
    front->values = setup->values;
    front->cluster_history = setup->etcd_history;
    front->history.kept = revisions_kept(setup->values[ETCD_OPTION_HISTORY]);
    memcpy(front->tokens.secret, setup->secret, sizeof front->tokens.secret);
    front->tokens.life_ns = token_life_ns(setup->values[ETCD_OPTION_TOKEN_TTL]);
    front->command.heap = front->reply.heap = front->response.heap = heap;
    front->request_bytes_max = (size_t)option_number(setup->values[ETCD_OPTION_REQUEST_BYTES], REQUEST_BYTES_MAX);
    front->operations_max = (size_t)option_number(setup->values[ETCD_OPTION_OPERATIONS], NAMES_TXN_STEPS_MAX);
    front->surroundings = setup->surroundings;
    front->leaderless_ns = front->deadline_ns = INT64_MAX;
    struct link *lists[] = {&front->connections, &front->timed, &front->woken,  &front->asleep,  &front->closed,    &front->ready,     &front->resumed,
                            &front->silent, &front->holding, &front->next_turn, &front->long_reads};
    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++)
        list_init(lists[i]);
    return front;
}

static void destroy(void *front)
{
    access_free(&((struct etcd_front *)front)->access);
}

static void stop(void *state)
{
    struct etcd_front *front = state;
    for (struct link *link = front->connections.next; link != &front->connections; link = link->next) {
        struct etcd_connection *connection = LINK_OWNER(link, struct etcd_connection, link);
        if (connection->wire != NULL && connection->wire->stop != NULL && !connection->closing)
            connection->wire->stop(connection);
    }
}

static void figures(const void *state, struct buffer *out)
{
    const struct etcd_front *front = state;
    figure_put(out, .connections, front->connection_count);
    figure_put(out, .requests, front->requests);
    figure_put(out, .errors, front->errors);
    figure_put(out, .watches, front->feed->watcher_count);
    figure_put(out, .watches_behind, watch_feed_count_behind(front->feed));
}

const struct front_kind etcd_front_kind = {
    .name = "etcd",
    .group = NAMES_GROUP,
    .service = NAMES_SERVICE,
    .port = {"etcd-port", "PORT", NULL, "the port for etcd's v3 API"},
    .host = {"etcd-host", "HOST", NULL,
             "the address on which the ports for etcd's API listen (default: the host of --listen)"},
    .demands_login = users_demand_etcd_login,
    .lists_nodes = true,
    /* Clients of gRPC offer only h2, so one that offers both wants JSON. */
    .tls = {.port = {"etcd-tls-port", "PORT", NULL,
                     "the port for etcd's v3 API with TLS; a client's certificate names its user"},
            .protocols = "\010http/1.1\002h2",
            .refusal = "HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\nthis port takes TLS only; use https://\n",
            .secured = secured},
    .options = {[ETCD_OPTION_PROTOCOL] = {"etcd-protocol", "NAME", NULL,
                                          "the protocol of the group `names`, if this node creates it: raft, paxos or "
                                          "pbft (default: that of the cluster)"},
                [ETCD_OPTION_PROGRESS] = {"etcd-progress-ms", "N", "5000",
                                          "milliseconds between progress notifications to an idle watch that asks for "
                                          "them"},
                [ETCD_OPTION_HISTORY] = {"etcd-history", "N", "1000000",
                                         "how many revisions the cluster keeps; older ones are compacted. With 0, only "
                                         "clients compact"},
                [ETCD_OPTION_TOKEN_TTL] = {"etcd-token-ttl", "SECONDS", "300",
                                           "how long a login's token stays valid at this node after its last use"},
                [ETCD_OPTION_REQUEST_BYTES] = {"etcd-max-request-bytes", "N", "1572864",
                                               "the size of the largest request of etcd's API"},
                [ETCD_OPTION_OPERATIONS] = {"etcd-max-txn-ops", "N", "128",
                                            "the most operations or compares in one list of a Txn"}},
    .connections_max = ETCD_CONNECTIONS_MAX,
    .check = check,
    .create = create,
    .destroy = destroy,
    .stop = stop,
    .turn = turn,
    .next_ns = next_ns,
    .figures = figures,
    .accept = accept_connection,
    .host_data = host_data,
    .receive = receive,
    .input_over = input_over,
    .wants_read = wants_read,
    .next_resumed = next_resumed,
    .next_ready = next_ready,
    .output = output,
    .output_sent = output_sent,
    .closing = closing,
    .disconnected = disconnected,
};
