/* A node of a promoted site sends its notice to the former cluster's nodes (promotion.h).
 *
 * They may come back at any time, so each address is tried again and again, until a node of the new cluster answers
 * there or the file is deleted. A timer moves all attempts on, and no socket is waited for. */
#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/error.h"
#include "front/resp/rights/front_secrets.h"
#include "host/real/clock.h"
#include "host/real/host_internal.h"
#include "host/real/lookup.h"
#include "host/real/promotion/promotion.h"
#include "host/real/socket.h"
#include "node/node_members.h"

enum { TICK_MS = 100, AGAIN_MS = 500, ATTEMPT_MS = 3000, RESOLVED_MAX = 64 };
/* The file is missing too when its whole directory is, until the host has noticed that and moved to the mirror. */
enum { MISSING_TICKS_MAX = 10 };

enum stage { STAGE_IDLE, STAGE_RESOLVING, STAGE_CONNECTING, STAGE_SHAKING, STAGE_SENDING, STAGE_WAITING, STAGE_DONE };

struct former_node {
    struct announcer *announcer;
    char address[ROSTER_ADDRESS_SIZE];
    enum stage stage;
    uint32_t attempts;
    int64_t begun_ns; /* of the last attempt */
    int fd;           /* negative: none */
    struct tls_stream *tls;
    size_t sent;
    bool failed; /* the last attempt has reached a process, and has not stopped it */
    bool complained;
};

struct announcer {
    struct real_host *host;
    uv_timer_t timer;
    bool closed;
    uint32_t missing_ticks; /* in a row, at which the file was not there */
    uint8_t notice[NOTICE_SIZE + NOTICE_SEAL_SIZE];
    uint32_t count;
    struct former_node nodes[ROSTER_NODES_MAX];
};

/* ---- one attempt ---- */

static void hang_up(struct former_node *node)
{
    tls_stream_close(node->tls);
    node->tls = NULL;
    if (node->fd >= 0)
        close(node->fd);
    node->fd = -1;
    node->stage = STAGE_IDLE;
    node->failed = false;
}

/* A node that is down is what one expects. One that is there and goes on running is worth a warning. One failure does
 * not show that: a node that another one has just stopped closes all its connections. */
static void give_up(struct former_node *node, const char *why)
{
    bool reached = node->stage > STAGE_CONNECTING;
    if (reached && node->failed && !node->complained) {
        report(&node->announcer->host->report, REPORT_WARNING,
               "cannot stop the former cluster's node at %s: %s. If that node runs, stop it by hand", node->address,
               why);
        node->complained = true;
    }
    hang_up(node);
    node->failed = reached;
}

static void dial(struct former_node *node, const struct socket_address *address)
{
    node->fd = socket_dial(address);
    node->sent = 0;
    node->stage = node->fd >= 0 ? STAGE_CONNECTING : STAGE_IDLE;
}

/* Each address of a name gets two attempts in turn, since `tls-cluster optional` tries with TLS and without. */
static void on_resolved(void *context, int status, const struct addrinfo *found)
{
    struct former_node *node = context;
    node->stage = STAGE_IDLE;
    if (status == 0 && !node->announcer->closed) {
        const struct addrinfo *chosen = found;
        for (uint32_t i = node->attempts / 2 % RESOLVED_MAX; i > 0; i--)
            chosen = chosen->ai_next != NULL ? chosen->ai_next : found;
        struct socket_address address = {.size = chosen->ai_addrlen};
        memcpy(&address.storage, chosen->ai_addr, chosen->ai_addrlen);
        node->begun_ns = clock_monotone_ns();
        dial(node, &address);
    }
}

static void begin(struct former_node *node, int64_t now_ns)
{
    char host[SOCKET_HOST_SIZE_MAX], port[SOCKET_PORT_SIZE_MAX], why[256];
    struct socket_address address;
    node->attempts++;
    node->begun_ns = now_ns;
    if (socket_address_parse(node->address, &address, why, sizeof why) == OK)
        dial(node, &address);
    else if (socket_address_fault(node->address, host, port) == NULL &&
             lookup_start(&node->announcer->host->loop, host, port, on_resolved, node))
        node->stage = STAGE_RESOLVING;
}

static void await_connection(struct former_node *node)
{
    const struct tls_settings *settings = node->announcer->host->tls;
    enum tls_choice choice = settings != NULL ? settings->cluster : TLS_NO;
    if (poll(&(struct pollfd){.fd = node->fd, .events = POLLOUT}, 1, 0) <= 0)
        return;
    if (socket_error(node->fd) != 0) {
        hang_up(node);
    } else if (choice == TLS_NO || (choice == TLS_OPTIONAL && node->attempts % 2 == 0)) {
        node->stage = STAGE_SENDING;
    } else {
        node->stage = STAGE_SHAKING;
        node->tls = tls_stream_open(settings->dialling, node->fd, true, TLS_DEMAND_NODE,
                                    settings->texts[TLS_NODE_NAME]);
        if (node->tls == NULL)
            give_up(node, "there is no memory for TLS");
    }
}

static void shake(struct former_node *node)
{
    enum tls_step step = tls_stream_shake(node->tls);
    if (step == TLS_FAILED)
        give_up(node, wire_error(node->tls, EPROTO));
    else if (step == TLS_DONE)
        node->stage = STAGE_SENDING;
}

static void send_notice(struct former_node *node)
{
    _Static_assert(crypto_auth_BYTES == NOTICE_SEAL_SIZE && crypto_auth_KEYBYTES == PEER_SECRET_SIZE, "they fit");
    uint8_t *notice = node->announcer->notice;
    const uint8_t *secret = front_peer_secret(node->announcer->host->front);
    if (secret != NULL)
        crypto_auth(notice + NOTICE_SIZE, notice, NOTICE_SIZE, secret);
    ssize_t sent = wire_send(node->fd, node->tls, notice + node->sent, sizeof node->announcer->notice - node->sent);
    if (sent < 0 && errno != EAGAIN && errno != EINTR)
        give_up(node, wire_error(node->tls, errno));
    else if (sent > 0 && (node->sent += (size_t)sent) == sizeof node->announcer->notice)
        node->stage = STAGE_WAITING;
}

static void await_answer(struct former_node *node)
{
    uint8_t answer[2 * TLS_RECORD_SIZE];
    ssize_t size = wire_receive(node->fd, node->tls, answer, sizeof answer);
    if (size < 0 && (errno == EAGAIN || errno == EINTR))
        return;
    if (size <= 0) {
        give_up(node, size < 0 ? wire_error(node->tls, errno) : "it has closed the connection");
    } else if (size == 1 && answer[0] == NOTICE_OBEYED) {
        report(&node->announcer->host->report, REPORT_NOTICE, "the former cluster's node at %s has stopped serving",
               node->address);
        hang_up(node);
    } else if (size == 1 && answer[0] == NOTICE_AT_SUCCESSOR) {
        hang_up(node);
        node->stage = STAGE_DONE;
    } else if (size == 1 && answer[0] == NOTICE_UNPROVED) {
        give_up(node, "it demands a peer secret that the promoted site had not received");
    } else {
        give_up(node, answer[0] == NOTICE_IGNORED ? "a node of another cluster answers there"
                                                  : "it refuses this node; compare tls-cluster on both");
    }
}

static void move_on(struct former_node *node, int64_t now_ns)
{
    if (node->stage == STAGE_IDLE && (node->attempts == 0 || now_ns - node->begun_ns >= AGAIN_MS * NS_PER_MS))
        begin(node, now_ns);
    if (node->stage == STAGE_CONNECTING)
        await_connection(node);
    if (node->stage == STAGE_SHAKING)
        shake(node);
    if (node->stage == STAGE_SENDING)
        send_notice(node);
    if (node->stage == STAGE_WAITING)
        await_answer(node);
    if (node->fd >= 0 && now_ns - node->begun_ns > ATTEMPT_MS * NS_PER_MS)
        give_up(node, "it does not answer");
}

/* ---- all of them ---- */

static void on_tick(uv_timer_t *timer)
{
    struct announcer *announcer = timer->data;
    char path[HOST_PATH_SIZE];
    bool deleted = access(host_home_file(announcer->host, PREDECESSOR_FILE, path), F_OK) != 0 && errno == ENOENT;
    announcer->missing_ticks = deleted ? announcer->missing_ticks + 1 : 0;
    if (deleted && announcer->missing_ticks <= MISSING_TICKS_MAX)
        return;
    uint32_t left = 0;
    for (uint32_t i = 0; !deleted && i < announcer->count; i++) {
        move_on(&announcer->nodes[i], clock_monotone_ns());
        left += announcer->nodes[i].stage != STAGE_DONE;
    }
    if (left > 0)
        return;
    report(&announcer->host->report, REPORT_NOTICE, "the promotion is no longer announced, since %s",
           deleted ? "the file " PREDECESSOR_FILE " is gone" : "this cluster has all of the former one's addresses");
    announcer_close(announcer);
}

/* NULL, or what is wrong with the file. */
static const char *read_predecessor(struct announcer *announcer, FILE *file)
{
    char line[ROSTER_ADDRESS_SIZE + 2], host[SOCKET_HOST_SIZE_MAX], port[SOCKET_PORT_SIZE_MAX], *end = line;
    uint64_t former = fgets(line, sizeof line, file) != NULL ? strtoull(line, &end, 16) : 0;
    bool has_name = former != 0 && *end == ' ';
    uint64_t name = has_name ? strtoull(end, &end, 16) : 0;
    if (!has_name || (strcmp(end, "\n") != 0 && strcmp(end, "\r\n") != 0))
        return "its first line is not the identity of a cluster";
    store_u64(announcer->notice + NOTICE_NAME_AT, name);
    memcpy(announcer->notice, NOTICE_MAGIC, NOTICE_FORMER_AT);
    store_u64(announcer->notice + NOTICE_FORMER_AT, former);
    store_u64(announcer->notice + NOTICE_SUCCESSOR_AT, node_cluster_number(announcer->host->node));
    while (fgets(line, sizeof line, file) != NULL) {
        bool ends = strchr(line, '\n') != NULL;
        size_t size = strcspn(line, "\r\n");
        line[size] = '\0';
        if (size == 0)
            continue;
        if (size >= ROSTER_ADDRESS_SIZE || socket_address_fault(line, host, port) != NULL)
            return "a line is not host:port in at most 127 bytes";
        if (announcer->count == ROSTER_NODES_MAX)
            return "it has more addresses than a cluster has nodes";
        struct former_node *node = &announcer->nodes[announcer->count++];
        *node = (struct former_node){.announcer = announcer, .fd = -1};
        memcpy(node->address, line, size + 1);
        if (!ends)
            report(&announcer->host->report, REPORT_WARNING,
                   "the file " PREDECESSOR_FILE " ends within a line, at %s, so it may have been cut short; check that "
                   "it lists all nodes of the former cluster",
                   line);
    }
    return ferror(file) ? "it cannot be read" : announcer->count == 0 ? "it has no address" : NULL;
}

struct announcer *announcer_open(struct real_host *host)
{
    char path[HOST_PATH_SIZE];
    FILE *file = fopen(host_home_file(host, PREDECESSOR_FILE, path), "re");
    if (file == NULL && errno == ENOENT)
        return NULL;
    struct announcer *announcer = file != NULL ? calloc(1, sizeof *announcer) : NULL;
    if (announcer != NULL)
        announcer->host = host;
    const char *fault = announcer != NULL ? read_predecessor(announcer, file) : strerror(errno);
    if (file != NULL)
        fclose(file);
    if (announcer == NULL || fault != NULL) {
        report(&host->report, REPORT_WARNING,
               "cannot use %s: %s. This node does not stop the former cluster's nodes, so keep clients away from them",
               path, fault);
        free(announcer);
        return NULL;
    }
    report(&host->report, REPORT_NOTICE, "this site was promoted, and stops the former cluster's nodes at %u addresses",
           announcer->count);
    uv_timer_init(&host->loop, &announcer->timer);
    announcer->timer.data = announcer;
    uv_timer_start(&announcer->timer, on_tick, 0, TICK_MS);
    return announcer;
}

void announcer_close(struct announcer *announcer)
{
    if (announcer == NULL || announcer->closed)
        return;
    announcer->closed = true;
    uv_close((uv_handle_t *)&announcer->timer, NULL);
    for (struct former_node *node = announcer->nodes; node < announcer->nodes + announcer->count; node++)
        hang_up(node);
}

void announcer_free(struct announcer *announcer)
{
    free(announcer);
}
