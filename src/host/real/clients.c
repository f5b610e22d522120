/* Client connections (clients.h). */
#define _GNU_SOURCE /* POLLRDHUP */
#include "host/real/clients.h"

#include <errno.h>
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <linux/sockios.h>

#include "access/users.h"
#include "base/error.h"
#include "base/panic.h"
#include "front/resp/core/front_foresee.h"
#include "front/resp/core/front_preview.h"
#include "front/resp/config/front_tls.h"
#include "host/real/clock.h"
#include "host/real/process.h"
#include "host/real/proxy/proxy_lobby.h"
#include "host/real/read_budget.h"
#include "host/real/socket.h"

enum {
    READ_SIZE = 64 * 1024,
    READS_PER_TURN_MAX = 16, /* of one connection, as long as each fills the buffer */
    GATHERED_MAX = 256,      /* connections that threads read, or write, in one go; */
    GATHERED_ALONE_MAX = 32, /* and the loop without them */
    TRANSFERS_A_THREAD = 8,  /* for fewer, one would wake when all is done */
    IDLE_S = 300,
    ROOMY_BYTES = 16 * 1024,      /* so few unread bytes do not fill the buffer of any socket */
    TLS_HIDDEN_BYTES = 64 * 1024, /* more than TLS takes from a socket beyond what it passes on */
    GUESTS_MIN = 16, /* handshakes for which there is room when clients have all descriptors that they may */
    COMPLAINT_INTERVAL_S = 10,
};
_Static_assert(2 * TRANSFERS_A_THREAD <= GATHERED_ALONE_MAX, "the loop does alone what is too little for threads");

struct client {
    uv_poll_t poll; /* first: libuv's callbacks get a pointer to it */
    struct client_door door;
    struct clients *clients;
    struct client *next, **link_in;
    void *connection; /* the front's */
    int fd;
    struct tls_stream *tls; /* NULL: it is plain */
    int events;
    int idle_s;   /* after which the kernel probes the other side; 0: IDLE_S */
    bool blocked; /* the socket takes no more: wait until it is writable */
    bool paused;  /* the front does not want its bytes now */
    bool over;    /* it sends no more, and its answers are on the way */
    bool closed;
    bool heard; /* it has sent something */
    bool gathered;
    struct read_share share;
    struct outside_place place; /* of a front beside RESP */
    char peer[];                /* for that place */
};

/* One wire_send or wire_receive. */
struct transfer {
    struct client *client;
    const void *from; /* NULL: it receives */
    void *into;
    size_t size;
    ssize_t count;                   /* what came of it, */
    int error;                       /* and errno */
    const struct previews *previews; /* of what was received; NULL: none */
};

/* The connections that are to be read after this poll, or written after this turn. Without threads too: the kernel's
 * code and the front's push each other out of the processor's caches when they take turns. */
struct gathering {
    struct crew *crew; /* NULL: there are no threads */
    bool shared;       /* they are to help with these */
    uint32_t count;
    struct crew_account accounts[2]; /* of reading, of writing */
    uint64_t previewed;
    struct client *clients[GATHERED_MAX];
    struct transfer transfers[GATHERED_MAX];
    struct reading {
        uint8_t bytes[READ_SIZE];
        struct previews previews;
    } * readings;                                   /* of threads: one for each transfer */
    uint8_t packed[GATHERED_ALONE_MAX * READ_SIZE]; /* of the loop alone: one read right behind the other */
};

struct clients {
    struct client_ports ports;
    struct proxy_lobby proxied;
    struct tls_lobby lobby;
    uint32_t left_to_others; /* descriptors of the other fronts */
    bool stopped;
    const struct users *guard; /* NULL: other machines are served even without a password */
    const struct users *users; /* who count the connections of a front beside RESP; else NULL */
    uint32_t count, count_max; /* of connections; the second only of such a front */
    struct open_front front;
    struct front *resp; /* the same, if it is the RESP front; else NULL */
    const struct node *node;
    struct report *report;
    struct client *first;
    int64_t complained_ns, node_complained_ns, address_complained_ns;
    struct read_budget budget;
    struct gathering gathering;
    uint8_t buffer[READ_SIZE]; /* of a connection's further reads in a turn */
};

static struct client *client_of(struct client_door *door)
{
    return (struct client *)((char *)door - offsetof(struct client, door));
}

static const struct front_kind *kind_of(const struct client *client)
{
    return client->clients->front.kind;
}

/* ---- closing ---- */

static void on_closed(uv_handle_t *handle)
{
    free(handle);
}

static void client_close(struct client *client)
{
    if (client->closed)
        return;
    client->closed = true;
    *client->link_in = client->next;
    if (client->next != NULL)
        client->next->link_in = client->link_in;
    kind_of(client)->disconnected(client->connection);
    users_leave_place(&client->place);
    client->clients->count--;
    uv_poll_stop(&client->poll);
    uv_close((uv_handle_t *)&client->poll, on_closed);
    tls_stream_close(client->tls);
    if (client->fd >= 0)
        close(client->fd);
}

/* ---- events ---- */

static void on_poll(uv_poll_t *poll, int status, int events);

static void client_poll(struct client *client)
{
    int events = 0;
    if (!client->paused && !client->over && !client->clients->stopped)
        events |= UV_READABLE;
    if (client->blocked)
        events |= UV_WRITABLE;
    if (client->over)
        events |= UV_PRIORITIZED; /* nothing urgent comes any more, but so the poll tells that it is gone altogether */
    if (events == client->events)
        return;
    client->events = events;
    int status = events != 0 ? uv_poll_start(&client->poll, events, on_poll) : uv_poll_stop(&client->poll);
    invariant(status == 0, "an open socket can be polled");
}

static void transfer_do(struct transfer *transfer)
{
    const struct client *client = transfer->client;
    transfer->count = transfer->from != NULL ? wire_send(client->fd, client->tls, transfer->from, transfer->size)
                                             : wire_receive(client->fd, client->tls, transfer->into, transfer->size);
    transfer->error = errno;
    transfer->previews = NULL;
}

/* Its `from` is NULL when there is nothing to send. */
static struct transfer sending(struct client *client)
{
    struct span output = kind_of(client)->output(client->connection);
    return (struct transfer){.client = client, .from = output.data, .size = output.size};
}

static struct transfer receiving(struct client *client)
{
    return (struct transfer){.client = client, .into = client->clients->buffer, .size = READ_SIZE};
}

static bool has_failed(const struct transfer *transfer)
{
    return transfer->count < 0 && transfer->error != EAGAIN && transfer->error != EINTR;
}

static void client_sent(struct client *client, const struct transfer *transfer)
{
    if (transfer->count > 0)
        kind_of(client)->output_sent(client->connection, (size_t)transfer->count);
    client->blocked = transfer->count < (ssize_t)transfer->size;
    if (has_failed(transfer) || (!client->blocked && kind_of(client)->closing(client->connection)))
        client_close(client);
    else
        client_poll(client);
}

static void client_send(struct client *client)
{
    struct transfer transfer = sending(client);
    if (transfer.size > 0)
        transfer_do(&transfer);
    client_sent(client, &transfer);
}

/* An error shows again at the next send. */
size_t clients_send_now(void *door, struct span bytes)
{
    const struct client *client = client_of(door);
    if (client->tls != NULL || client->blocked || client->closed)
        return 0;
    ssize_t count = wire_send(client->fd, NULL, bytes.data, bytes.size);
    return count > 0 ? (size_t)count : 0;
}

/* Not to be told again within ten seconds. */
static bool due(int64_t *told_ns)
{
    int64_t now_ns = clock_monotone_ns();
    if (*told_ns != 0 && now_ns - *told_ns < COMPLAINT_INTERVAL_S * NS_PER_S)
        return false;
    *told_ns = now_ns;
    return true;
}

/* A node that was given this port for that of nodes would wait for a greeting, and this one for the end of a line. */
static bool refuse_node(struct client *client, struct span first)
{
    struct clients *clients = client->clients;
    uint32_t sender = node_greeting_sender(first);
    if (sender == 0)
        return false;
    uint8_t answer[NODE_GREETING_SIZE_MAX];
    size_t size = node_greeting_refusal(clients->node, REFUSAL_FOR_CLIENTS, answer);
    (void)wire_send(client->fd, client->tls, answer, size);
    if (due(&clients->node_complained_ns))
        report(clients->report, REPORT_WARNING,
               "node %u connects to the port for clients of node %u: its --peers must give this node "
               "the port for nodes (--peer-listen)",
               sender, node_id(clients->node));
    client_close(client);
    return true;
}

/* Else both would wait, as above. */
static bool refuse_hello(struct client *client, struct span first)
{
    static const char error[] = "-ERR this port does not take TLS\r\n";
    if (first.size < TLS_HELLO_TELLING_SIZE || !tls_is_hello(first.data, first.size))
        return false;
    (void)wire_send(client->fd, client->tls, error, sizeof error - 1);
    if (due(&client->clients->complained_ns))
        report(client->clients->report, REPORT_WARNING, "refused TLS at the plain port for clients; see tls-port");
    client_close(client);
    return true;
}

/* True: there may be more to read at once. */
static bool client_take(struct client *client, const struct transfer *transfer)
{
    if (has_failed(transfer))
        client_close(client);
    if (transfer->count == 0) {
        client->over = true;
        kind_of(client)->input_over(client->connection);
    }
    if (transfer->count <= 0)
        return false;
    struct span bytes = span_of(transfer->into, (size_t)transfer->count);
    struct front *resp = client->clients->resp;
    if (!client->heard && resp != NULL && (refuse_node(client, bytes) || refuse_hello(client, bytes)))
        return false;
    client->heard = true;
    read_budget_count(&client->clients->budget, &client->share, bytes.size);
    struct gathering *gathering = &client->clients->gathering;
    size_t unsent = resp != NULL ? connection_output(client->connection).size : 0;
    if (transfer->previews != NULL)
        gathering->previewed += front_receive_previewed(resp, client->connection, bytes, transfer->previews);
    else
        kind_of(client)->receive(client->connection, bytes);
    size_t output = resp != NULL ? connection_output(client->connection).size : 0;
    read_budget_count_replies(&client->clients->budget, &client->share, output > unsent ? output - unsent : 0);
    client->paused = !kind_of(client)->wants_read(client->connection);
    return !client->paused && (client->tls == NULL ? bytes.size == READ_SIZE : tls_stream_has_more(client->tls));
}

/* Goes on from the first read of this turn. */
static void client_received(struct client *client, struct transfer *transfer)
{
    for (int reads = 1; client_take(client, transfer) && reads < READS_PER_TURN_MAX; reads++) {
        if (!read_budget_is_left(&client->clients->budget))
            break;
        *transfer = receiving(client);
        transfer_do(transfer);
    }
    if (!client->closed)
        client_poll(client);
}

/* ---- many at a time ---- */

static void transfer_alone(struct gathering *gathering, uint32_t count)
{
    uint8_t *room = gathering->packed;
    for (struct transfer *transfer = gathering->transfers; transfer < gathering->transfers + count; transfer++) {
        transfer->into = room;
        transfer_do(transfer);
        room += transfer->from == NULL && transfer->count > 0 ? transfer->count : 0;
    }
}

/* The loop makes no previews for itself: they would cost it one more copy. */
static void transfer_job(void *context, uint32_t place, bool helps)
{
    struct gathering *gathering = context;
    struct transfer *transfer = &gathering->transfers[place];
    transfer->into = gathering->readings[place].bytes;
    transfer_do(transfer);
    if (!helps || transfer->from != NULL || transfer->count <= 0)
        return;
    struct previews *previews = &gathering->readings[place].previews;
    front_preview(transfer->client->connection, span_of(transfer->into, (size_t)transfer->count), previews);
    transfer->previews = previews;
}

static void announce(const struct transfer *transfers, uint32_t count)
{
    const struct front *resp = count > 1 ? transfers->client->clients->resp : NULL;
    if (resp == NULL || !front_foresees_all(resp))
        return;
    struct span inputs[GATHERED_MAX];
    for (uint32_t i = 0; i < count; i++)
        inputs[i] = span_of(transfers[i].into, transfers[i].count > 0 ? (size_t)transfers[i].count : 0);
    front_foresee_inputs(transfers->client->connection, inputs, count);
}

/* Buffers are named only now: what came for one connection may have changed the output of another. */
static void transfer_gathered(struct gathering *gathering, bool sends)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < gathering->count; i++) {
        struct client *client = gathering->clients[i];
        client->gathered = false;
        if (client->closed)
            continue;
        gathering->transfers[count] = sends ? sending(client) : receiving(client);
        if (gathering->transfers[count].size > 0)
            count++;
        else
            client_send(client);
    }
    gathering->count = 0;
    if (gathering->shared && count >= 2 * TRANSFERS_A_THREAD)
        crew_run(gathering->crew, &gathering->accounts[sends], transfer_job, gathering, count, TRANSFERS_A_THREAD);
    else
        transfer_alone(gathering, count);
    if (!sends)
        announce(gathering->transfers, count);
    for (struct transfer *transfer = gathering->transfers; transfer < gathering->transfers + count; transfer++)
        if (sends)
            client_sent(transfer->client, transfer);
        else
            client_received(transfer->client, transfer);
}

static void gather(struct client *client, bool sends)
{
    struct gathering *gathering = &client->clients->gathering;
    if (gathering->count == 0)
        gathering->shared = gathering->crew != NULL && crew_pays(&gathering->accounts[sends]);
    if (!client->gathered)
        gathering->clients[gathering->count++] = client;
    client->gathered = true;
    if (gathering->count == (gathering->shared ? GATHERED_MAX : GATHERED_ALONE_MAX))
        transfer_gathered(gathering, sends);
}

int clients_use_crew(struct clients *clients, struct crew *crew)
{
    clients->gathering.readings = calloc(GATHERED_MAX, sizeof *clients->gathering.readings);
    if (clients->gathering.readings == NULL)
        return ERROR_NO_MEMORY;
    clients->gathering.crew = crew;
    return OK;
}

struct clients_help clients_helped(const struct clients *clients)
{
    if (clients == NULL)
        return (struct clients_help){0};
    const struct gathering *gathering = &clients->gathering;
    return (struct clients_help){gathering->accounts[0].helped + gathering->accounts[1].helped, gathering->previewed};
}

void clients_receive(struct clients *clients)
{
    if (clients == NULL)
        return;
    if (clients->gathering.count > 0)
        transfer_gathered(&clients->gathering, false);
    read_budget_end_pass(&clients->budget);
}

/* ---- what the poll and the front tell ---- */

static bool has_much_ready(const struct client *client)
{
    int unread = 0;
    return ioctl(client->fd, SIOCINQ, &unread) == 0 && unread > READ_BUDGET_LITTLE_BYTES;
}

static void client_readable(struct client *client)
{
    struct read_budget *budget = &client->clients->budget;
    struct gathering *gathering = &client->clients->gathering;
    if (!read_budget_allows(budget, &client->share) &&
        (!read_budget_allows_little(budget, &client->share) || has_much_ready(client))) {
        read_budget_skip(budget, &client->share);
        return;
    }
    bool took_much = client->share.bytes >= READ_SIZE;
    client->share.bytes = 0;
    gather(client, false);
    /* It may use up the budget, which should be known before more are gathered. */
    if (took_much && (!gathering->shared || gathering->count >= GATHERED_ALONE_MAX))
        transfer_gathered(gathering, false);
}

static void on_poll(uv_poll_t *poll, int status, int events)
{
    struct client *client = (struct client *)poll;
    if (client->closed)
        return;
    if (status < 0 || (events & UV_PRIORITIZED) != 0) {
        /* libuv stops the handle when the connection is broken: both directions are over. */
        client_close(client);
        return;
    }
    if ((events & UV_WRITABLE) != 0)
        client_send(client);
    if ((events & UV_READABLE) != 0 && !client->closed && !client->gathered)
        client_readable(client);
}

static void client_ready(struct client_door *door)
{
    struct client *client = client_of(door);
    /* While the socket is blocked, becoming writable takes the rest along; but who never reads must be closed too. */
    if (!client->closed && (!client->blocked || kind_of(client)->closing(client->connection)))
        gather(client, true);
}

static void client_resumed(struct client_door *door)
{
    struct client *client = client_of(door);
    if (client->closed)
        return;
    client->paused = !kind_of(client)->wants_read(client->connection);
    client_poll(client);
}

/* The kernel gives up after about twice the idle time. The end is asked for first, so that the count is final then. */
static void client_look(struct client *client, uint32_t patience_s)
{
    int idle_s = (int)(patience_s + 1) / 2, unread = 0;
    struct pollfd end = {.fd = client->fd, .events = POLLRDHUP};
    if (idle_s > 0 && idle_s < IDLE_S && idle_s != client->idle_s)
        socket_watch(client->fd, 0, idle_s);
    client->idle_s = idle_s;
    if (poll(&end, 1, 0) < 0 || ioctl(client->fd, SIOCINQ, &unread) != 0)
        return;
    const struct stream_state state = {.bytes_max = (size_t)unread + (client->tls != NULL ? TLS_HIDDEN_BYTES : 0),
                                       .has_room = unread < ROOMY_BYTES,
                                       .is_over = end.revents != 0};
    kind_of(client)->watched(client->connection, &state);
}

uint32_t clients_flush(struct clients *clients, struct open_front front)
{
    uint32_t count = 0;
    void *connection;
    for (uint32_t patience_s;
         front.kind->next_watched != NULL && (connection = front.kind->next_watched(front.state, &patience_s)) != NULL;)
        client_look(client_of(front.kind->host_data(connection)), patience_s);
    while ((connection = front.kind->next_resumed(front.state)) != NULL) {
        struct client_door *door = front.kind->host_data(connection);
        door->resumed(door);
    }
    for (;;) {
        for (; (connection = front.kind->next_ready(front.state)) != NULL; count++) {
            struct client_door *door = front.kind->host_data(connection);
            door->ready(door);
        }
        if (clients == NULL || clients->gathering.count == 0)
            return count;
        transfer_gathered(&clients->gathering, true);
    }
}

/* ---- accepting ---- */

static void complain(void *context, const char *what)
{
    struct clients *clients = context;
    if (due(&clients->complained_ns))
        report(clients->report, REPORT_WARNING, "%s", what);
}

/* Whether the client still gets to read why is up to it. Only a RESP client would understand the error. */
static void turn_away(const struct clients *clients, int fd, struct tls_stream *tls, const char *error)
{
    if (clients->resp != NULL)
        (void)wire_send(fd, tls, error, strlen(error));
    tls_stream_close(tls);
    close(fd);
}

static void refuse(struct clients *clients, int fd, struct tls_stream *tls)
{
    const struct front_kind *kind = clients->front.kind;
    if (clients->resp != NULL)
        complain(clients, "refused a client: there are as many as --max-connections allows");
    else if (due(&clients->complained_ns))
        report(clients->report, REPORT_WARNING, "refused a client of --%s, which takes at most %u connections%s",
               kind->port.name, clients->count_max,
               clients->count_max < kind->connections_max ? "; raise the limit on open files for more" : "");
    turn_away(clients, fd, tls, front_full_error);
}

/* The RESP front does this by itself, since it can tell its client why. */
static bool take_place(struct clients *clients, struct client *client)
{
    if (clients->users == NULL || users_take_address_place(clients->users, &client->place, client->peer))
        return true;
    if (due(&clients->address_complained_ns))
        report(clients->report, REPORT_WARNING,
               "refused the client %s of --%s: its address has as many connections as maxclients-per-address allows",
               client->peer, clients->front.kind->port.name);
    return false;
}

/* It may have been listened on another address because there was a password, which CONFIG SET has taken away. */
static bool is_stranger(const struct clients *clients, const struct socket_address *from)
{
    const struct front_kind *kind = clients->front.kind;
    return clients->guard != NULL &&
           !(kind->demands_login != NULL ? kind->demands_login : users_demand_login)(clients->guard) &&
           !socket_address_is_loopback(from);
}

static void deny(struct clients *clients, int fd, struct tls_stream *tls)
{
    static const char error[] =
        "-DENIED this node is in protected mode: no password is set, so only clients of its own machine are "
        "served. Set one (CONFIG SET requirepass), or start it with --protected-mode no\r\n";
    complain(clients, "refused a client of another machine: there is no password (CONFIG SET requirepass)");
    turn_away(clients, fd, tls, error);
}

static void tell_of_tls(const struct client *client)
{
    uint8_t name[USER_NAME_SIZE_MAX];
    if (client->clients->resp != NULL)
        connection_set_tls(client->connection);
    else
        kind_of(client)->tls.secured(client->connection,
                                     span_of(name, tls_stream_common_name(client->tls, name, sizeof name)));
}

static void welcome(void *context, int fd, const struct socket_address *from, struct tls_stream *tls)
{
    struct clients *clients = context;
    if (is_stranger(clients, from) && !tls_stream_is_certified(tls)) {
        deny(clients, fd, tls);
        return;
    }
    if (clients->resp == NULL && clients->count == clients->count_max) {
        refuse(clients, fd, tls);
        return;
    }
    char peer[SOCKET_ADDRESS_TEXT_SIZE_MAX], local[SOCKET_ADDRESS_TEXT_SIZE_MAX] = "";
    struct socket_address here = {.size = sizeof here.storage};
    socket_address_print(from, peer, sizeof peer);
    if (getsockname(fd, (struct sockaddr *)&here.storage, &here.size) == 0)
        socket_address_print(&here, local, sizeof local);
    struct client *client = calloc(1, sizeof *client + strlen(peer) + 1);
    if (client != NULL)
        memcpy(client->peer, peer, strlen(peer) + 1);
    if (client == NULL || !take_place(clients, client) || uv_poll_init(clients->ports.loop, &client->poll, fd) != 0) {
        if (client != NULL)
            users_leave_place(&client->place);
        free(client);
        tls_stream_close(tls);
        close(fd);
        return;
    }
    client->clients = clients;
    client->fd = fd;
    client->tls = tls;
    client->share.round = clients->budget.round; /* else new connections could keep a round from ending */
    client->door = (struct client_door){.ready = client_ready, .resumed = client_resumed};
    client->connection = clients->front.kind->accept(clients->front.state, peer, local, &client->door);
    if (client->connection == NULL) {
        users_leave_place(&client->place);
        uv_close((uv_handle_t *)&client->poll, on_closed);
        refuse(clients, fd, tls);
        return;
    }
    if (tls != NULL)
        tell_of_tls(client);
    socket_watch(fd, 0, IDLE_S);
    client->next = clients->first;
    client->link_in = &clients->first;
    if (client->next != NULL)
        client->next->link_in = &client->next;
    clients->first = client;
    clients->count++;
    client_poll(client);
}

static void admit(void *context, int fd, const struct socket_address *from, enum port_kind kind)
{
    struct clients *clients = context;
    if (kind == PORT_PLAIN) {
        welcome(clients, fd, from, NULL);
        return;
    }
    if (clients->resp == NULL) {
        tls_lobby_enter(&clients->lobby, fd, from, CLIENTS_GUESTS_MAX, false);
        return;
    }
    /* Guests must leave the log and the other fronts their descriptors, as clients do. */
    uint64_t limit;
    uint32_t most = process_clients_max(UINT32_MAX, &limit);
    uint32_t taken = front_counters(clients->resp)->clients + clients->left_to_others;
    tls_lobby_enter(&clients->lobby, fd, from, most > taken + GUESTS_MIN ? most - taken : GUESTS_MIN,
                    kind == PORT_EITHER);
}

static void accepted(void *context, int fd, const struct socket_address *from, enum port_kind kind)
{
    proxy_lobby_enter(&((struct clients *)context)->proxied, fd, from, kind);
}

void clients_expect_proxies(struct clients *clients, const char *proxies)
{
    (void)proxy_networks_parse(proxies, &clients->proxied.proxies);
}

void clients_leave_descriptors(struct clients *clients, uint32_t count)
{
    clients->left_to_others = count;
}

int clients_listen(struct clients *clients, const struct tls_settings *settings, char *why, size_t why_size)
{
    int status = OK;
    if (!clients->stopped)
        status = client_ports_set(&clients->ports, settings->plain_port, settings->port, why, why_size);
    if (status != OK)
        return status;
    clients->lobby.settings = settings;
    if (settings->port == 0)
        tls_lobby_clear(&clients->lobby);
    return OK;
}

void clients_secure(struct clients *clients, const struct tls_settings *settings)
{
    clients->lobby.settings = settings;
}

void clients_share_limits(struct clients *clients, const struct users *users, uint32_t count_max)
{
    clients->users = users;
    clients->count_max = count_max;
}

const struct tls_lobby *clients_lobby(const struct clients *clients)
{
    return &clients->lobby;
}

int clients_create(struct clients **out, uv_loop_t *loop, const struct node *node, struct open_front front,
                   struct report *report, const char *listen, const struct users *guard, char *why, size_t why_size)
{
    struct clients *clients = calloc(1, sizeof *clients);
    if (clients == NULL)
        return ERROR_NO_MEMORY;
    clients->node = node;
    clients->front = front;
    clients->resp = front.kind == front_kind_at(0) ? front.state : NULL;
    clients->report = report;
    clients->guard = guard;
    clients->ports =
        (struct client_ports){.loop = loop, .context = clients, .accepted = accepted, .complain = complain};
    int status = client_ports_open(&clients->ports, listen, why, why_size);
    if (status != OK) {
        free(clients);
        return status;
    }
    clients->lobby = (struct tls_lobby){.patience_ms = TLS_LOBBY_PATIENCE_MS,
                                        .protocols = front.kind->tls.protocols,
                                        .refusal = front.kind->tls.refusal,
                                        .context = clients,
                                        .admit = welcome,
                                        .complain = complain};
    tls_lobby_open(&clients->lobby, loop);
    clients->proxied = (struct proxy_lobby){.loop = loop, .context = clients, .admit = admit, .complain = complain};
    list_init(&clients->proxied.guests);
    *out = clients;
    return OK;
}

/* ---- from one process to the next ---- */

struct client_ports *clients_ports(struct clients *clients)
{
    return &clients->ports;
}

int clients_give(struct connection *connection)
{
    struct client *client = client_of(connection_host_data(connection));
    int fd = client->fd;
    if (client->tls != NULL)
        return -1;
    uv_poll_stop(&client->poll);
    client->fd = -1;
    return fd;
}

struct connection *clients_adopt(struct clients *clients, int fd)
{
    struct socket_address from = {.size = sizeof from.storage};
    const struct client *before = clients->first;
    /* No error is sent: it might land in the middle of an answer. */
    if (clients->ports.plain == NULL || getpeername(fd, (struct sockaddr *)&from.storage, &from.size) != 0 ||
        is_stranger(clients, &from)) {
        close(fd);
        return NULL;
    }
    welcome(clients, fd, &from, NULL);
    if (clients->first == before)
        return NULL;
    clients->first->heard = true;
    return clients->first->connection;
}

/* ---- the end ---- */

void clients_stop(struct clients *clients)
{
    if (clients->stopped)
        return;
    clients->stopped = true;
    client_ports_close(&clients->ports);
    proxy_lobby_clear(&clients->proxied);
    tls_lobby_clear(&clients->lobby);
    for (struct client *client = clients->first; client != NULL; client = client->next)
        client_poll(client);
}

/* A socket is reset if it is closed with unread requests, or gets one later. What the kernel has not sent by then is
 * lost. */
static bool would_lose_answers(const struct client *client, bool hands_over)
{
    int unsent = 0;
    bool is_kept = hands_over && client->clients->resp != NULL && client->tls == NULL;
    return !is_kept && ioctl(client->fd, SIOCOUTQNSD, &unsent) == 0 && unsent > 0;
}

uint32_t clients_unsent(const struct clients *clients, bool hands_over)
{
    uint32_t count = 0;
    for (const struct client *client = clients->first; client != NULL; client = client->next)
        count += client->blocked || would_lose_answers(client, hands_over);
    return count;
}

/* Then the kernel goes on sending after the close, to a client that asks for nothing more. */
static void discard_input(struct client *client)
{
    int unread = 0;
    if (client->fd < 0 || ioctl(client->fd, SIOCINQ, &unread) != 0)
        return;
    for (ssize_t count = 1; unread > 0 && count > 0; unread -= (int)count)
        count = recv(client->fd, client->clients->buffer, READ_SIZE, MSG_DONTWAIT);
}

void clients_dismiss(struct clients *clients)
{
    clients_stop(clients);
    while (clients->first != NULL) {
        discard_input(clients->first);
        client_close(clients->first);
    }
}

void clients_close(struct clients *clients)
{
    clients_dismiss(clients);
    tls_lobby_close(&clients->lobby);
}

void clients_free(struct clients *clients)
{
    free(clients->gathering.readings);
    free(clients);
}
