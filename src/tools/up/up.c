/* lockstep up: a whole cluster on this machine, for trying out and for tests. */
#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "access/broker_link.h"
#include "access/service_group.h"
#include "admin/cluster.h"
#include "admin/figures.h"
#include "base/error.h"
#include "tools/cli.h"
#include "tools/server/serve.h"
#include "tools/shards/shard_client.h"
#include "tools/up/up_data.h"
#include "tools/up/up_nodes.h"
#include "tools/up/up_tls.h"
#include "contract/protocol.h"
#include "host/real/clock.h"
#include "host/real/host.h"
#include "protocol/registry.h"

enum {
    POLL_MS = 500,
    GROUPS_A_POLL = 50, /* a node needs about a millisecond to tell of so many */
    NODES_A_POLL = 10,
    READY_POLL_MS = 50,
    SETTLED_MS = 500,
    SHARDS_S = 300,
    NAMES_S = 10,
    ASK_TIMEOUT_MS = 400,
    PATH_SIZE = 4096,
    PORT_LAST = 65535,
    DOWN_SIZE = 5 * UP_NODES_MAX + 16,
    LINE_SIZE = DOWN_SIZE + 160,
    HTTP_PORT_ABOVE = 1080, /* no round number: those are where a second cluster is put */
};

struct up {
    struct up_cluster cluster;
    uint32_t shards; /* that the cluster is to have at least; 0: it is left as it is */
    bool fresh;
    bool no_http;
    bool terminal;
    bool ready;
    int served;             /* nodes that is_ready has passed */
    char line[LINE_SIZE];   /* the status shown last */
    uint64_t last_commit;
    int64_t last_commit_ns;
    uint32_t polls_to_skip; /* until the status is looked at again */
};

/* ---- looking at the cluster ---- */

/* Asks one of our processes what it knows; NULL when nobody answers, or somebody else who has its port. A node that
 * refuses the login has only the figure .refuses, and no process id. It is ours if our process has lived for a while,
 * because a process whose port is taken ends at once. The caller frees the result. */
static json_t *ask_own(const struct up_node *node)
{
    char address[32], why[CLUSTER_WHY_SIZE];
    json_t *status;
    snprintf(address, sizeof address, "127.0.0.1:%d", node->port);
    if (node->pid == 0)
        return NULL;
    if (cluster_status_at(address, ASK_TIMEOUT_MS, &status, why) == CLUSTER_DENIED &&
        clock_monotone_ns() - node->started_ns > SETTLED_MS * NS_PER_MS)
        return json_pack("{s:b}", FIGURE_NAME(.refuses), true);
    if (figure_integer(status, .pid) == node->pid)
        return status;
    json_decref(status);
    return NULL;
}

/* Do all processes run, as far as one can know? One that has ended once is to show first that it stays this time. */
static bool all_run(const struct up_cluster *cluster)
{
    int64_t now_ns = clock_monotone_ns();
    for (int i = 0; i < up_process_count(cluster); i++) {
        const struct up_node *node = &cluster->nodes[i];
        if (node->removed || node->waits)
            continue;
        if (node->pid == 0 || (node->starts > 1 && now_ns - node->started_ns < SETTLED_MS * NS_PER_MS))
            return false;
    }
    return true;
}

/* That clients are sent to; NULL: all were removed. */
static const struct up_node *first_process(const struct up_cluster *cluster)
{
    for (int i = cluster->gateway ? cluster->count : 0; i < up_process_count(cluster); i++)
        if (!cluster->nodes[i].removed)
            return &cluster->nodes[i];
    return NULL;
}

static enum cluster_outcome try_read(struct cluster_login login, const struct up_node *node)
{
    char address[32];
    struct cluster_link link;
    struct resp_value answer;
    snprintf(address, sizeof address, "127.0.0.1:%d", node->port);
    cluster_link_init(&link, login, address);
    enum cluster_outcome outcome = cluster_ask(&link, (const char *const[]){"EXISTS", "lockstep:ready", NULL}, &answer);
    resp_value_free(&answer);
    cluster_close(&link);
    return outcome;
}

/* Does a linearizable read work, and is it our cluster that answers? The data may have users that forbid the read. A
 * node holds a command back until it has read the users from the cluster, so its refusal shows a working cluster too.
 */
static bool serves(const struct up_node *node)
{
    json_t *status = ask_own(node);
    if (status == NULL)
        return false;
    struct cluster_login login = cluster_login_of_process(ASK_TIMEOUT_MS);
    if (figure_holds(status, .refuses))
        login.user = login.password = NULL;
    json_decref(status);
    enum cluster_outcome outcome = try_read(login, node);
    return outcome == CLUSTER_OK || outcome == CLUSTER_DENIED;
}

static bool may_know_leader_of(const struct up_node *node, const char *name)
{
    json_t *status = ask_own(node);
    bool knows = figure_holds(status, .refuses);
    FOR_EACH (group, figure_list(status, .groups))
        knows |= strcmp(figure_text(group, .name), name) == 0 && figure_holds(group, .leader);
    json_decref(status);
    return knows;
}

/* The nodes create the group of a front by themselves. If they cannot, or a node is no member of it, the wait ends
 * after a while, and clients are told why. */
static bool is_served(const struct up_cluster *cluster, const char *group)
{
    for (int i = 0; i < cluster->count; i++) {
        const struct up_node *node = &cluster->nodes[i];
        if (node->removed || up_node_follows(cluster, node) ||
            clock_monotone_ns() - node->started_ns > NAMES_S * NS_PER_S)
            continue;
        if (!may_know_leader_of(node, group))
            return false;
    }
    return true;
}

/* The followers are asked in turn, until each has served once. */
static bool is_ready(struct up *up)
{
    const struct up_cluster *cluster = &up->cluster;
    if (!all_run(cluster) || !serves(first_process(cluster)) ||
        ((cluster->etcd_port != 0 || cluster->dns_port != 0) && !is_served(cluster, NAMES_GROUP)) ||
        (cluster->mqtt_port != 0 && !is_served(cluster, BROKER_GROUP)))
        return false;
    for (; up->served < cluster->count && !cluster->nodes[up->served].waits; up->served++) {
        const struct up_node *node = &cluster->nodes[up->served];
        if (up_node_follows(cluster, node) && !node->removed && !serves(node))
            return false;
    }
    return true;
}

struct summary {
    uint32_t leader;
    uint64_t instance, term, commit;
    uint32_t groups;
    bool denied; /* a node refuses the login */
    char down[DOWN_SIZE];
};

static void add_status(struct summary *known, const json_t *status)
{
    const json_t *group = json_array_get(figure_list(status, .groups), 0);
    uint64_t instance = (uint64_t)figure_integer(group, .instance), term = (uint64_t)figure_integer(group, .term);
    bool is_outdated = instance != known->instance ? instance < known->instance : term < known->term;
    known->denied |= figure_holds(status, .refuses);
    if (figure_holds(group, .leader) && !is_outdated) {
        known->instance = instance;
        known->term = term;
        known->leader = figure_id(group, .leader);
    }
    if (figure(group, .commit) > (double)known->commit)
        known->commit = (uint64_t)figure_integer(group, .commit);
    known->groups = (uint32_t)json_array_size(figure_list(status, .groups));
}

static void look(const struct up_cluster *cluster, struct summary *out)
{
    *out = (struct summary){.leader = 0};
    size_t length = 0;
    for (int i = 0; i < cluster->count; i++) {
        if (cluster->nodes[i].removed)
            continue;
        json_t *status = ask_own(&cluster->nodes[i]);
        if (status != NULL)
            add_status(out, status);
        else
            length += (size_t)snprintf(out->down + length, sizeof out->down - length, "%s%d", length > 0 ? ", " : "",
                                       i + 1);
        json_decref(status);
    }
    if (cluster->gateway && cluster->nodes[cluster->count].pid == 0)
        snprintf(out->down + length, sizeof out->down - length, "%sthe gateway", length > 0 ? ", " : "");
}

/* Commands a second since the last look. */
static uint64_t rate(struct up *up, uint64_t commit)
{
    int64_t now_ns = clock_monotone_ns();
    int64_t passed_ns = now_ns - up->last_commit_ns;
    uint64_t result = 0;
    if (up->last_commit_ns != 0 && commit > up->last_commit && passed_ns > 0)
        result = (uint64_t)((double)(commit - up->last_commit) * 1e9 / (double)passed_ns);
    up->last_commit = commit;
    up->last_commit_ns = now_ns;
    return result;
}

static void show(struct up *up)
{
    struct summary summary;
    if (up->polls_to_skip > 0) {
        up->polls_to_skip--;
        return;
    }
    look(&up->cluster, &summary);
    up->polls_to_skip = summary.groups / GROUPS_A_POLL + (uint32_t)up->cluster.count / NODES_A_POLL;
    bool views = up->cluster.gateway; /* then it is who orders, not who knows */
    char leader[64], down[DOWN_SIZE + 8] = "all nodes up", line[LINE_SIZE];
    snprintf(leader, sizeof leader, views ? "no primary" : "no leader");
    if (summary.denied)
        snprintf(leader, sizeof leader, "leader not shown without a login in REDISCLI_AUTH");
    if (summary.leader != 0)
        snprintf(leader, sizeof leader, "%s node %" PRIu32 ", %s %" PRIu64, views ? "primary" : "leader",
                 summary.leader, views ? "view" : "term", summary.term);
    if (summary.down[0] != '\0')
        snprintf(down, sizeof down, "down: %s", summary.down);
    if (up->terminal) {
        snprintf(line, sizeof line, "%s, %" PRIu64 " writes/s, %s", leader, rate(up, summary.commit), down);
        printf("\r\033[K%s", line);
    } else {
        snprintf(line, sizeof line, "%s, %s", leader, down);
        if (strcmp(line, up->line) != 0)
            printf("%s\n", line);
    }
    memcpy(up->line, line, sizeof up->line);
    fflush(stdout);
}

/* ---- running ---- */

static bool start(struct up_cluster *cluster, struct up_node *node)
{
    char why[PATH_SIZE + 128];
    node->waits = false;
    if (up_node_start(cluster, node, why, sizeof why))
        return true;
    fprintf(stderr, "lockstep up: %s\n", why);
    return false;
}

/* Only a node that has never run is admitted, so one that was removed stays out. */
static bool admit(const struct up_cluster *cluster, const struct up_node *node)
{
    char path[PATH_SIZE], first[32], id[16], address[32];
    snprintf(path, sizeof path, "%s/node-%" PRIu32, cluster->data, node->id);
    snprintf(first, sizeof first, "127.0.0.1:%d", first_process(cluster)->port);
    snprintf(id, sizeof id, "%" PRIu32, node->id);
    snprintf(address, sizeof address, "127.0.0.1:%d", real_host_peer_port(node->port));
    const struct shard_client client = {.command = "up", .addresses = first};
    return access(path, F_OK) == 0 ||
           shard_tell(&client, (const char *const[]){"MEMBER.ADMIT", id, address, "FOLLOWER", NULL});
}

static bool followers_wait(const struct up_cluster *cluster)
{
    return cluster->nodes[cluster->count - 1].waits;
}

/* All are admitted before one starts, since each admission is told to all nodes that run. */
static bool start_followers(struct up_cluster *cluster)
{
    bool good = true;
    for (int i = 0; good && i < cluster->count; i++)
        good = !cluster->nodes[i].waits || admit(cluster, &cluster->nodes[i]);
    for (int i = 0; good && i < cluster->count; i++)
        good = !cluster->nodes[i].waits || start(cluster, &cluster->nodes[i]);
    return good;
}

/* The followers of a new cluster wait until it can admit them. */
static bool start_all(struct up *up)
{
    struct up_cluster *cluster = &up->cluster;
    for (int i = 0; i < up_process_count(cluster); i++) {
        struct up_node *node = &cluster->nodes[i];
        *node = (struct up_node){.id = (uint32_t)i + 1, .port = up_node_port(cluster, i)};
        if (i == cluster->count)
            node->port = cluster->port;
        node->waits = cluster->init && up_node_follows(cluster, node);
    }
    for (int i = 0; i < up_process_count(cluster); i++)
        if (!cluster->nodes[i].waits && !start(cluster, &cluster->nodes[i]))
            return false;
    return true;
}

/* Before it was ever ready, a node that ends at once will hardly do better the next time. */
static bool failed_at_start(struct up *up)
{
    if (up->ready)
        return false;
    for (int i = 0; i < up_process_count(&up->cluster); i++) {
        const struct up_node *node = &up->cluster.nodes[i];
        if (node->pid == 0 && !node->waits && !node->removed && (node->starts > 1 || !up->cluster.restart)) {
            char last[1024];
            up_node_last_words(&up->cluster, node, last, sizeof last);
            bool by_port = strstr(last, " is in use") != NULL &&
                           (strstr(last, "-listen") != NULL || strstr(last, "--peers") != NULL ||
                            strstr(last, "--tls-port") != NULL);
            fprintf(stderr, "lockstep up: %s %u does not come up: %s%s\n", up_process_kind(&up->cluster, node),
                    node->id, last, by_port ? " (of `lockstep up`: another --port)" : "");
            return true;
        }
    }
    return false;
}

/* Who wonders why a cluster stopped finds it in the output. */
static void say_stopping(const struct up *up, const siginfo_t *info)
{
    const char *begin = up->terminal ? "\n" : "";
    if (info->si_code == SI_USER)
        fprintf(stderr, "%sstopping: process %d sent %s\n", begin, (int)info->si_pid, strsignal(info->si_signo));
    else
        fprintf(stderr, "%sstopping: %s\n", begin, strsignal(info->si_signo));
}

static void say_row(const struct up_cluster *cluster, const char *what, int first)
{
    if (first != 0)
        printf("%s: ports %d to %d\n", what, first, first + up_process_count(cluster) - 1);
}

static void say_dashboard(const struct up_cluster *cluster)
{
    for (int i = 0; i < up_process_count(cluster); i++)
        if (cluster->nodes[i].http_port != 0) {
            printf("dashboard: http://127.0.0.1:%d/\n", cluster->nodes[i].http_port);
            return;
        }
    if (cluster->http_port != 0)
        printf("no dashboard: the ports from %d on are not free; --http-port names others\n", cluster->http_port);
}

static bool is_told_to_stop(void)
{
    sigset_t pending;
    return sigpending(&pending) == 0 && (sigismember(&pending, SIGINT) == 1 || sigismember(&pending, SIGTERM) == 1);
}

/* Splitting may take minutes, and needs the nodes. */
static bool tend_nodes(void *cluster)
{
    up_nodes_reap(cluster, false);
    up_nodes_restart(cluster);
    return !is_told_to_stop();
}

/* A cluster that has more shards from an earlier run keeps them. */
static bool make_shards(struct up *up)
{
    char address[32], count[16];
    snprintf(address, sizeof address, "127.0.0.1:%d", first_process(&up->cluster)->port);
    snprintf(count, sizeof count, "%" PRIu32, up->shards);
    struct shard_client client = {
        "up", address, SHARDS_S * NS_PER_S, .quiet = true, .goes_on = tend_nodes, .context = &up->cluster};
    json_t *shards = shard_ask(&client, (const char *const[]){"SHARD.LIST", NULL});
    uint32_t ordinary = 0;
    FOR_EACH (shard, shards)
        ordinary += *figure_text(shard, .prefix) == '\0';
    bool enough = ordinary >= up->shards;
    json_decref(shards);
    return enough ||
           (shards != NULL && shard_tell(&client, (const char *const[]){"SHARD.SPLIT", "INTO", count, NULL}) &&
            shard_await(&client));
}

static int watch(struct up *up, const sigset_t *signals)
{
    for (;;) {
        struct timespec wait = {.tv_nsec = (up->ready ? POLL_MS : READY_POLL_MS) * NS_PER_MS};
        siginfo_t info;
        int number = sigtimedwait(signals, &info, &wait);
        if (number == SIGINT || number == SIGTERM) {
            say_stopping(up, &info);
            return CLI_OK;
        }
        up_nodes_reap(&up->cluster, false);
        if (failed_at_start(up))
            return CLI_FAILED;
        if (first_process(&up->cluster) == NULL) {
            fputs("stopping: all nodes here were removed from the cluster; --fresh begins a new one\n", stderr);
            return CLI_OK;
        }
        up_nodes_restart(&up->cluster);
        if (followers_wait(&up->cluster) && is_ready(up) && !start_followers(&up->cluster))
            return CLI_FAILED;
        if (!up->ready && !followers_wait(&up->cluster) && is_ready(up)) {
            up->ready = true;
            /* A directory that vanishes from now on was not a new one. */
            if (up->cluster.init && !up_data_mark(up->cluster.data, up->cluster.count, UP_ROOT_USED))
                fprintf(stderr, "lockstep up: cannot write in %s: %s\n", up->cluster.data, strerror(errno));
            up->cluster.init = false;
            bool sharded = up->shards == 0 || make_shards(up);
            if (is_told_to_stop())
                continue;
            if (!sharded)
                return CLI_FAILED;
            printf("ready: redis-cli -p %d", first_process(&up->cluster)->port);
            up_tls_print_options(&up->cluster);
            putchar('\n');
            if (up->cluster.gateway)
                printf("a gateway, which compares what nodes 1 to %d at ports %d to %d answer\n", up->cluster.count,
                       up_node_port(&up->cluster, 0), up_node_port(&up->cluster, up->cluster.count - 1));
            say_row(&up->cluster, "in cluster mode", up->cluster.cluster_port);
            say_row(&up->cluster, up->cluster.tls ? "etcd's API under TLS" : "etcd's API", up->cluster.etcd_port);
            say_row(&up->cluster, "DNS", up->cluster.dns_port);
            say_row(&up->cluster, up->cluster.tls ? "MQTT under TLS" : "MQTT", up->cluster.mqtt_port);
            say_dashboard(&up->cluster);
            fflush(stdout);
        }
        if (up->ready && number != SIGCHLD)
            show(up);
    }
}

static int run(struct up *up)
{
    char program[PATH_SIZE];
    ssize_t size = readlink("/proc/self/exe", program, sizeof program - 1);
    if (size <= 0) {
        fputs("lockstep up: cannot find its own program file in /proc\n", stderr);
        return CLI_FAILED;
    }
    program[size] = '\0';
    up->cluster.program = program;
    serve_ignore_signals();
    sigset_t signals;
    sigemptyset(&signals);
    sigaddset(&signals, SIGINT);
    sigaddset(&signals, SIGTERM);
    sigaddset(&signals, SIGCHLD);
    /* They are waited for, so none is lost between two looks. */
    sigprocmask(SIG_BLOCK, &signals, NULL);
    bool prepared = up_data_prepare(&up->cluster, up->fresh) && up_tls_prepare(&up->cluster);
    int result = prepared && start_all(up) ? watch(up, &signals) : CLI_FAILED;
    up_nodes_stop(&up->cluster);
    return result;
}

/* ---- arguments ---- */

/* What every node would refuse is refused here, once. */
static void check(struct up_cluster *cluster)
{
    const char *name = cluster->protocol != NULL ? cluster->protocol : "raft";
    uint32_t voters = up_voters_among((uint32_t)cluster->count);
    char why[1024];
    struct host_options node;
    const struct option *lease = subcommand_option(&cli_server, "lease", 5);
    if (cluster->lease != NULL && !option_set(&node, lease, cluster->lease, why, sizeof why))
        subcommand_refuse(&cli_up, "--lease %s", why);
    const struct option *log_size = subcommand_option(&cli_server, "log-size", 8);
    if (cluster->log_size != NULL && !option_set(&node, log_size, cluster->log_size, why, sizeof why))
        subcommand_refuse(&cli_up, "--log-size %s", why);
    if (protocol_find(name) != NULL && protocol_find(name)->masks == MASKS_ARBITRARY &&
        voters < (uint32_t)cluster->count)
        subcommand_refuse(&cli_up, "a cluster that runs %s has at most %d nodes", name, ROSTER_MEMBERS_MAX);
    if (real_host_check_protocol(name, voters, cluster->signatures, why, sizeof why) != OK)
        subcommand_refuse(&cli_up, "%s", why);
    cluster->gateway = protocol_find(name)->masks == MASKS_ARBITRARY;
    if (cluster->client_mode != NULL &&
        !option_set(&node, subcommand_option(&cli_server, "client-mode", 11), cluster->client_mode, why, sizeof why))
        subcommand_refuse(&cli_up, "--client-mode %s", why);
    if (cluster->log_size == NULL && voters < (uint32_t)cluster->count)
        cluster->log_size = "16mb";
}

/* Each process has one port of each row. All would take the same port from a variable, so that is read here as the
 * first one, and kept from them. */
static void check_rows(struct up *up)
{
    struct up_cluster *cluster = &up->cluster;
    const struct {
        const char *option, *variable;
        const int *first;
    } rows[] = {{"port", NULL, &cluster->port},
                {"cluster-client-port", "LOCKSTEP_CLUSTER_CLIENT_PORT", &cluster->cluster_port},
                {"etcd-port", "LOCKSTEP_ETCD_PORT", &cluster->etcd_port},
                {"dns-port", "LOCKSTEP_DNS_PORT", &cluster->dns_port},
                {"mqtt-port", "LOCKSTEP_MQTT_PORT", &cluster->mqtt_port}};
    int count = up_process_count(cluster);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        char why[1024];
        const char *name = rows[i].option, *value = rows[i].variable != NULL ? getenv(rows[i].variable) : NULL;
        if (*rows[i].first == 0 && value != NULL &&
            !option_set(up, subcommand_option(&cli_up, name, strlen(name)), value, why, sizeof why))
            subcommand_refuse(&cli_up, "environment variable %s %s", rows[i].variable, why);
        if (value != NULL)
            unsetenv(rows[i].variable);
        int first = *rows[i].first;
        if (first + count - 1 > PORT_LAST)
            subcommand_refuse(&cli_up, "the ports of %d nodes would go beyond %d; begin with a lower one",
                              cluster->count, PORT_LAST);
        for (size_t j = 0; first != 0 && j < i; j++)
            if (*rows[j].first != 0 && abs(first - *rows[j].first) < count)
                subcommand_refuse(&cli_up, "the %d ports from --%s %d on overlap those from --%s %d on", count, name,
                                  first, rows[j].option, *rows[j].first);
    }
}

static int up_run(int argc, char **argv)
{
    struct up up = {.cluster = {.count = 3, .port = 7001, .data = "data", .restart = true},
                    .terminal = isatty(STDOUT_FILENO) == 1};
    subcommand_read(&cli_up, &up, argc, argv);
    check(&up.cluster);
    if (up.shards > 0 && up.cluster.gateway)
        subcommand_refuse(&cli_up, "--shards needs Raft or Paxos, not %s", up.cluster.protocol);
    check_rows(&up);
    const char *mirror = getenv("LOCKSTEP_MIRROR"); /* all nodes would take it for their own */
    if (up.cluster.mirror == NULL && mirror != NULL && mirror[0] != '\0')
        up.cluster.mirror = mirror;
    if (up.no_http || up.cluster.http_port == 0)
        up.cluster.http_port = up.no_http ? 0 : up.cluster.port + HTTP_PORT_ABOVE;
    return run(&up);
}

#define AT(field) OPTION_AT(struct up, field)

static const struct option options[] = {
    {"nodes", 0, OPTION_NUMBER, "N", AT(cluster.count), 1, UP_NODES_MAX,
     .help = "how many nodes to run, up to 160; of more than 16, five vote in `default` and the others follow it"},
    {"shards", 0, OPTION_NUMBER, "N", AT(shards), 0, DIRECTORY_GROUPS_MAX,
     .help = "spread the keys over at least so many shards (default: none, so they stay in the group `default`)"},
    {"port", 0, OPTION_NUMBER, "PORT", AT(cluster.port), 1, 65526,
     .help = "the client port of the first node, or of the gateway; the other nodes get the following ports. A node's "
             "port for its peers is 10000 higher, or lower if an outgoing connection might take that one"},
    {"http-port", 0, OPTION_NUMBER, "PORT", AT(cluster.http_port), 1, 65526,
     .help = "the first of the ports for the dashboard, probes and metrics; one that is in use is left out (default: "
             "--port + 1080, so 8081)"},
    {"client-mode", 0, OPTION_TEXT, CLIENT_MODE_WORDS, AT(cluster.client_mode), 1,
     .help = "how the nodes present themselves to clients; see `lockstep help server` (default: standalone)"},
    {"cluster-client-port", 0, OPTION_NUMBER, "PORT", AT(cluster.cluster_port), 0, 65526,
     .help = "the first of the additional client ports in cluster mode (default: none)"},
    {"etcd-port", 0, OPTION_NUMBER, "PORT", AT(cluster.etcd_port), 0, 65526,
     .help = "the first of the ports for etcd's v3 API; with --tls they take only TLS (default: none)"},
    {"dns-port", 0, OPTION_NUMBER, "PORT", AT(cluster.dns_port), 0, 65526,
     .help = "the first of the ports for DNS (default: none)"},
    {"mqtt-port", 0, OPTION_NUMBER, "PORT", AT(cluster.mqtt_port), 0, 65526,
     .help = "the first of the ports for MQTT; with --tls they take only TLS (default: none)"},
    {"no-http", 0, OPTION_ON, NULL, AT(no_http), .help = "open no ports for the dashboard, probes and metrics"},
    {"data", 0, OPTION_TEXT, "DIR", AT(cluster.data), 1,
     .help = "the directory that holds the nodes' data directories, keys and logs"},
    {"mirror", 0, OPTION_TEXT, "DIR", AT(cluster.mirror), 1,
     .help = "the directory that holds the nodes' mirrors, on another disk"},
    {"protocol", 0, OPTION_TEXT, "raft|paxos|pbft", AT(cluster.protocol), 1,
     .help = "the consensus protocol (default: raft)"},
    {"signatures", 0, OPTION_YES_NO, "yes|no", AT(cluster.signatures),
     .help = "authenticate PBFT's messages with signatures instead of MACs"},
    {"lease", 0, OPTION_TEXT, "TIME", AT(cluster.lease), 1,
     .help = "the length of the leases under which leaders answer reads; see `lockstep help server` (default: none)"},
    {"log-size", 0, OPTION_TEXT, "SIZE", AT(cluster.log_size), 1,
     .help = "the disk space for each node's log, unless its data is larger (default: 256mb, or a quarter of the disk "
             "if that is less; 16mb with more than 16 nodes)"},
    {"tls", 0, OPTION_ON, NULL, AT(cluster.tls),
     .help = "use only TLS for clients and nodes; the certificates are made in the folder tls of --data, and stay "
             "there"},
    {"fresh", 0, OPTION_ON, NULL, AT(fresh), .help = "begin with empty data, by removing the nodes' directories first"},
    {"no-restart", 0, OPTION_OFF, NULL, AT(cluster.restart), .help = "do not restart a node that exits"},
    {0}};

const struct subcommand cli_up = {
    "up", "run a whole cluster on this machine", up_run, .options = options,
    .about =
        "Runs a cluster on this machine: one `lockstep server` a node, on 127.0.0.1. Ctrl-C or SIGTERM stops all of\n"
        "them; their data stays. A terminal that closes stops nothing. Options of the nodes may come from the\n"
        "environment, for example LOCKSTEP_HEARTBEAT=20ms.\n"
        "\n"
        "With a protocol that masks nodes that lie (--nodes 4 --protocol pbft) it also makes keys and runs a `lockstep\n"
        "gateway`, whose answers are those of enough nodes: it has PORT, and the nodes the ports behind it."};
