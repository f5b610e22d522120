/* Making and ending a real node (host.h). Things are made in the order in which they stand on one another, and ended in
 * the opposite one. */
#include "host/real/host.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/address_space.h"
#include "base/error.h"
#include "base/heap_system.h"
#include "base/ids.h"
#include "host/real/clock.h"
#include "host/real/founding/founding.h"
#include "host/real/host_internal.h"
#include "host/real/host_options_note.h"
#include "host/real/host_secrets.h"
#include "host/real/host_users.h"
#include "host/real/process.h"
#include "host/real/promotion/promotion.h"
#include "host/real/socket.h"
#include "host/real/tls/tls_lobby.h"
#include "node/node_members.h"
#include "node/node_ports.h"
#include "node/node_scrub.h"
#include "protocol/consensus/shared/thrift.h"

enum { WHY_SIZE_MAX = 1024 };

/* Address space for what clients have sent and not yet read; touched as it is used. */
static const size_t FRONT_HEAP_BYTES = (size_t)16 << 30;

void host_options_default(struct host_options *out)
{
    struct tuning tuning;
    struct front_options front;
    struct node_options node;
    spec_defaults(&tuning);
    front_options_default(&front);
    node_options_default(&node);
    *out = (struct host_options){
        .id = 1,
        .cluster_name = "lockstep",
        .protocol = "raft",
        .detector = "silence",
        .protected_mode = true,
        .log_settings = {.level = LOG_LEVEL_NOTICE},
        .request_timeout_ns = node.request_timeout_ns,
        .heartbeat_ns = tuning.heartbeat_ns,
        .election_timeout_ns = tuning.election_timeout_ns,
        .segment_bytes = node.wal_segment_bytes,
        .scrub_interval_ns = 24 * 3600 * NS_PER_S,
        .scrub_rate_bytes = SCRUB_RATE_BYTES,
        .value_bytes_max = front.value_bytes_max,
        .memory_bytes_max = tuning.service_bytes_max,
        .disk_inline_bytes_max = REAL_DISK_INLINE_BYTES_MAX,
        .disk_slow_ns = REAL_DISK_SLOW_NS,
        .thrift_ns = THRIFT_USUAL_NS,
        .poll_ns = VIGIL_USUAL_NS,
        .clients_max = front.clients_max,
        .threads = 1,
    };
    for (uint32_t place = 0; front_kind_at(place) != NULL; place++)
        for (uint32_t i = 0; i < FRONT_OPTIONS_MAX; i++)
            out->fronts[place].values[i] = front_kind_at(place)->options[i].usual;
}

/* ---- checking what people asked for ---- */

static int copy_texts(struct real_host *host)
{
    struct host_options *options = &host->options;
    const char **texts[] = {&options->listen, &options->advertise,    &options->peer_listen, &options->peers,
                            &options->data,   &options->cluster_name, &options->config_file,
                            &options->record, &options->protocol,     &options->keys,        &options->clients,
                            &options->adversary, &options->init_without, &options->accept_loss,
                            &options->sentinel_names, &options->password, &options->mirror, &options->retry_entry};
    _Static_assert(sizeof texts / sizeof texts[0] == HOST_TEXTS, "each copy has its place");
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        if (*texts[i] == NULL)
            continue;
        host->texts[i] = strdup(*texts[i]);
        if (host->texts[i] == NULL)
            return ERROR_NO_MEMORY;
        *texts[i] = host->texts[i];
    }
    return OK;
}

/* A gateway is no node of the cluster that it asks; a node knows some of them from the start. */
static int check_clients(struct real_host *host, char *why, size_t why_size)
{
    const struct host_options *options = &host->options;
    if (options->gateway && ids_have(host->members.nodes, host->members.count, options->id)) {
        snprintf(why, why_size, "a gateway is none of the nodes that it asks, and --peers lists %u: give it an --id "
                 "of its own", options->id);
        return ERROR_INVALID;
    }
    for (const char *at = options->clients != NULL ? options->clients : ""; *at != '\0';) {
        char *end;
        unsigned long number = strtoul(at, &end, 10);
        bool good = *at >= '0' && *at <= '9' && number > 0 && number <= DIRECTORY_CLIENT_NODE_MAX &&
                    (*end == ',' || *end == '\0');
        if (!good || ids_have(host->members.nodes, host->members.count, (uint32_t)number) ||
            host->client_count == DIRECTORY_CLIENTS_MAX) {
            snprintf(why, why_size,
                     "--gateways %s: expected at most %d numbers of gateways, which are no nodes', for "
                     "example 101,102",
                     options->clients, DIRECTORY_CLIENTS_MAX);
            return ERROR_INVALID;
        }
        host->client_ids[host->client_count++] = (uint32_t)number;
        at = *end == ',' ? end + 1 : end;
    }
    return OK;
}

static int check_missing(struct real_host *host, char *why, size_t why_size)
{
    const struct host_options *options = &host->options;
    for (const char *at = options->init_without != NULL ? options->init_without : ""; *at != '\0';) {
        char *end;
        unsigned long number = strtoul(at, &end, 10);
        bool good = *at >= '0' && *at <= '9' && (*end == ',' || *end == '\0') && number != options->id &&
                    number <= UINT32_MAX && ids_have(host->members.nodes, host->members.count, (uint32_t)number);
        if (!good || !options->init || host->missing_count == MEMBERS_MAX) {
            snprintf(why, why_size,
                     "--init-without %s: expected numbers of other nodes that --peers lists, for example 3 or "
                     "3,4, and --init beside it",
                     options->init_without);
            return ERROR_INVALID;
        }
        host->missing[host->missing_count++] = (uint32_t)number;
        at = *end == ',' ? end + 1 : end;
    }
    return OK;
}

/* Sentinel's events are words with spaces between them, so a name must be one word. */
static int check_sentinel_names(const char *names, char *why, size_t why_size)
{
    for (const char *at = names != NULL ? names : ""; *at != '\0'; at++) {
        if ((unsigned char)*at <= ' ' || *at == 0x7f ||
            (*at == ',' && (at == names || at[1] == ',' || at[1] == '\0'))) {
            snprintf(why, why_size,
                     "--sentinel-master-name has an empty name, a space or a control character: give names with commas "
                     "between them, for example mymaster,cache");
            return ERROR_INVALID;
        }
    }
    return OK;
}

bool host_has_password(const struct host_options *options)
{
    return options->password != NULL && options->password[0] != '\0';
}

static int check_options(struct real_host *host, char *why, size_t why_size)
{
    struct host_options *options = &host->options;
    if (options->data == NULL || options->data[0] == '\0') {
        snprintf(why, why_size, "a node needs a data directory: name it with --data");
        return ERROR_INVALID;
    }
    if (options->gateway && (options->peers == NULL || options->peers[0] == '\0')) {
        snprintf(why, why_size, "a gateway needs the nodes that it asks: name them with --peers 1=host:port,...");
        return ERROR_INVALID;
    }
    if (options->id == 0 && !host->joins) {
        snprintf(why, why_size, "a node needs an id from 1 on: give it with --id");
        return ERROR_INVALID;
    }
    if (options->heartbeat_ns * 2 > options->election_timeout_ns) {
        snprintf(why, why_size,
                 "the election timeout must be at least twice the heartbeat, or followers depose a healthy leader");
        return ERROR_INVALID;
    }
    if (options->memory_limit != 0 && options->memory_limit < HOST_MEMORY_MIN) {
        snprintf(why, why_size, "--memory-limit of %" PRIu64 " bytes is too little for a node; give at least %dmb",
                 options->memory_limit, HOST_MEMORY_MIN >> 20);
        return ERROR_INVALID;
    }
    if (options->log_bytes != 0 && options->log_bytes < HOST_LOG_BYTES_MIN) {
        snprintf(why, why_size,
                 "--log-size %" PRIu64 " is too little: a log takes at least %dmb; or give 0 to let the node "
                 "choose",
                 options->log_bytes, HOST_LOG_BYTES_MIN >> 20);
        return ERROR_INVALID;
    }
    int status = members_parse(options->peers, options->gateway || host->joins ? 0 : options->id, &host->members, why,
                               why_size);
    host->named = host->members;
    if (status == OK)
        status = host_disks_check(host, why, why_size);
    if (status == OK)
        status = check_clients(host, why, why_size);
    if (status == OK)
        status = host_check_replica(host, why, why_size);
    if (status == OK)
        status = check_missing(host, why, why_size);
    if (status == OK)
        status = check_sentinel_names(options->sentinel_names, why, why_size);
    if (status == OK)
        status = host_tls_read(host, why, why_size);
    if (status == OK)
        status = host_choose_addresses(host, why, why_size);
    if (status == OK)
        status = host_fronts_check(host, why, why_size);
    return status;
}

/* ---- making the parts ---- */

static int64_t front_clock(void *context)
{
    (void)context;
    return clock_monotone_ns();
}

static void front_look(void *context, struct front_process *out)
{
    (void)context;
    process_look(out);
}

static const char *front_trouble(void *context, uint32_t node)
{
    const struct transport *transport = ((const struct real_host *)context)->transport;
    return transport != NULL ? transport_trouble(transport, node) : "";
}

static bool front_rewrite(void *context, const struct front_setting *changed, uint32_t count, char *why,
                          size_t why_size)
{
    const struct host_options *options = &((const struct real_host *)context)->options;
    return options->rewrite(options->rewrite_context, changed, count, why, why_size);
}

static void front_ignored(void *context, const char *parameter)
{
    struct real_host *host = context;
    report(&host->report, REPORT_NOTICE, "the parameter %s of Redis was set; it changes nothing here", parameter);
}

static void front_audit(void *context, const struct audit_record *record)
{
    struct real_host *host = context;
    clients_log_record(&host->clients_log, &host->report, record, clock_monotone_ns());
}

/* As process_clients_max, for what the other fronts leave to RESP. */
static uint32_t resp_clients_max(const struct real_host *host, uint32_t wanted, uint64_t *limit)
{
    uint32_t all = process_clients_max(UINT32_MAX, limit), others = host_fronts_descriptors(&host->options);
    uint32_t left = all > others ? all - others : 1;
    return wanted < left ? wanted : left;
}

/* The log gives up the descriptors that so many clients would need, and those of unfinished TLS handshakes, since TLS
 * can be turned on at any time. */
static uint32_t front_clients(void *context, uint32_t wanted, bool commit)
{
    uint64_t limit;
    uint32_t most = resp_clients_max(context, UINT32_MAX, &limit);
    if (most < wanted)
        return most;
    if (commit)
        host_disks_limit_logs(context, most - wanted > TLS_LOBBY_GUESTS_MAX ? most - wanted - TLS_LOBBY_GUESTS_MAX : 0);
    return wanted;
}

static uint32_t clients_max(struct real_host *host)
{
    uint64_t limit;
    uint32_t wanted = host->options.clients_max, most = resp_clients_max(host, wanted, &limit);
    if (most > FRONT_CLIENTS_MAX)
        report(&host->report, REPORT_WARNING,
               "maxclients is %d instead of %" PRIu32 ": a node serves no more than that", FRONT_CLIENTS_MAX, wanted);
    else if (most < wanted && host->options.listen != NULL)
        report(&host->report, REPORT_WARNING,
               "maxclients is %" PRIu32 " instead of %" PRIu32 ": the process may have %" PRIu64
               " open files, and some are kept for "
               "its own and for other nodes; raise that limit for more (ulimit -n, or LimitNOFILE= of systemd)",
               most, wanted, limit);
    return most < FRONT_CLIENTS_MAX ? most : FRONT_CLIENTS_MAX;
}

static int make_front(struct real_host *host, char *why, size_t why_size)
{
    const struct host_options *options = &host->options;
    struct front_options front;
    front_options_default(&front);
    front.clients_max = front_clients(host, clients_max(host), true);
    front.outage_waits = options->outage_waits;
    /* Whose first group is of lab maturity has chosen to study. */
    front.lab = options->lab || host->spec.protocol->maturity == MATURITY_LAB;
    front.value_bytes_max = options->value_bytes_max;
    front.memory_bytes_max = options->memory_bytes_max;
    front.query_bytes_max = host_command_bytes(options);
    if (front.output_bytes_max < front.query_bytes_max)
        front.output_bytes_max = front.query_bytes_max; /* a value that can be written can be read */
    front.process_id = (uint32_t)getpid();
    front.commit = options->commit;
    front.config_file = options->config_file;
    front.cluster_name = options->cluster_name;
    front.sentinel_names = options->sentinel_names;
    front.sentinel_login = options->sentinel_login;
    front.client_address = host->node_options.client_address;
    front.listen = options->listen;
    front.client_mode = options->client_mode;
    front.cluster_port = options->listen != NULL ? options->cluster_port : 0;
    bool forwarded = front.cluster_port != 0 && options->advertised_cluster_port != 0;
    front.advertised_cluster_port = forwarded ? options->advertised_cluster_port : front.cluster_port;
    node_set_cluster_ports(host->node,
                           (struct node_cluster_ports){.port = front.advertised_cluster_port,
                                                       .cluster_mode = options->client_mode == CLIENT_MODE_CLUSTER});
    front.parameters = options->parameters;
    front.parameter_count = options->parameter_count;
    front.host = (struct front_host){.context = host,
                                     .clock_ns = front_clock,
                                     .send_now = clients_send_now,
                                     .tls = &host_tls_door,
                                     .look = front_look,
                                     .figures = host_print_figures,
                                     .expect_nodes = host_expect_nodes,
                                     .gateway = host_gateway,
                                     .trouble = front_trouble,
                                     .ignored = front_ignored,
                                     .clients = front_clients};
    if (options->rewrite != NULL)
        front.host.rewrite = front_rewrite;
    host->route_broker = *fronts_route_broker();
    host->route_broker.protocol = host_fronts_protocol(host, BROKER_GROUP);
    front.broker = &host->route_broker;
    front.outside = &host->participants.door;
    front.host.users = &host_users_door;
    front.host.log_settings = &host->report.settings;
    front.host.audit = front_audit;
    front.host.persistence = host_mirror_print_info;
    front.host.backup_saved = host_backup_saved;
    front.acl_file = options->acl_file != NULL && options->acl_file[0] != '\0' ? options->acl_file : NULL;
    front.users_patience_ns = options->request_timeout_ns;
    front.seed = host_draw_seed();
    front.now_ns = clock_monotone_ns();
    front.wall_ns = clock_wall_ns();
    front.reserve_bytes = node_reserve_bytes(host->node);
    host->front_heap = host_make_heap(address_space_share(FRONT_HEAP_BYTES, 28)); /* the data needs the rest */
    if (host->front_heap != NULL)
        host->front = front_create(host->front_heap, host->node, &front);
    if (host->front == NULL) {
        snprintf(why, why_size, "there is no memory for client connections");
        return ERROR_NO_MEMORY;
    }
    host->fronts[host->front_count++] = (struct open_front){front_kind_at(0), host->front};
    heap_trim_above(host->front_heap, node_idle_bytes_max(&host->node_options));
    char reason[256];
    if (host_has_password(options) &&
        !front_set(host->front, &(struct front_setting){"requirepass", options->password}, reason, sizeof reason)) {
        snprintf(why, why_size, "--%s", reason);
        return ERROR_INVALID;
    }
    for (uint32_t i = 0; i < options->setting_count; i++) {
        if (host_setting_is_user(&options->settings[i]) ||
            front_set(host->front, &options->settings[i], reason, sizeof reason))
            continue;
        snprintf(why, why_size, "%s: %s", options->setting_places[i], reason);
        return ERROR_INVALID;
    }
    const struct front_setting texts[] = {{"maxmemory-policy", options->memory_policy},
                                          {"consistency", options->consistency}};
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        if (texts[i].value == NULL || front_set(host->front, &texts[i], reason, sizeof reason))
            continue;
        snprintf(why, why_size, "--%s", reason);
        return ERROR_INVALID;
    }
    return OK;
}

static int make_transport(struct real_host *host, char *why, size_t why_size)
{
    struct transport_peer peers[MEMBERS_MAX + DIRECTORY_CLIENTS_MAX];
    uint32_t count = 0;
    for (uint32_t i = 0; i < host->members.count; i++)
        if (host->members.nodes[i] != host->options.id)
            peers[count++] = (struct transport_peer){host->members.nodes[i], host->members.addresses[i]};
    for (uint32_t i = 0; i < host->client_count; i++)
        peers[count++] = (struct transport_peer){.node = host->client_ids[i]};
    struct transport_options options = {
        .loop = &host->loop,
        .node = host->node,
        .report = &host->report,
        .self = host->options.id,
        .client = host->options.gateway,
        .listen = host->peer_listen,
        .peers = peers,
        .peer_count = count,
        .named = &host->named,
        .hear_notice = superseded_hear,
        .hear_stranger = second_cluster_hear,
        .context = host,
    };
    int status = transport_create(&host->transport, &options, why, why_size);
    if (status == OK)
        transport_guard(host->transport, host->front, host->options.password);
    return status;
}

static int make_parts(struct real_host *host, char *why, size_t why_size)
{
    if (superseded_is_marked(&host->options, why, why_size) || second_cluster_is_marked(&host->options, why, why_size))
        return ERROR_WRONG_CLUSTER;
    int status = real_host_joins(&host->options) ? host_disks_open(host, why, why_size) : OK;
    if (status == OK && host->disk != NULL)
        status = host_recall_joining(host, why, why_size);
    if (status == OK)
        status = check_options(host, why, why_size);
    if (status == OK)
        status = host_participants_open(host, why, why_size);
    bool asks_to_join = status == OK && host->joins && host->joining.node == 0;
    if (status == OK && host->joins)
        status = host_join(host, why, why_size);
    if (status == OK)
        status = host_check_group(host, why, why_size);
    if (status == OK && host->disk == NULL)
        status = host_disks_open(host, why, why_size);
    if (status == OK && host->options.gateway)
        host_recall_members(host);
    if (status == OK)
        status = host_crew_open(host, why, why_size);
    enum settings_past past = status == OK ? host_directory_past(host) : PAST_UNKNOWN;
    if (status == OK)
        status = host_make_node(host, why, why_size);
    if (status == ERROR_WRONG_CLUSTER && asks_to_join && host->joining.node != 0)
        host_take_back_joining(host, why, why_size);
    if (status == OK)
        status = host_disks_begin(host, why, why_size);
    if (status == OK)
        status = make_front(host, why, why_size);
    if (status == OK)
        status = host_users_begin(host, why, why_size);
    if (status == OK)
        status = host_secrets_begin(host);
    if (status == OK)
        status = host_options_note_begin(host, past, why, why_size);
    if (status == OK)
        status = make_transport(host, why, why_size);
    if (status == OK)
        status = second_cluster_listen(host, past == PAST_EMPTY, why, why_size);
    if (status == OK && host->options.listen != NULL)
        status = clients_create(&host->clients, &host->loop, host->node, host->fronts[0], &host->report,
                                host->options.listen, host_guard(host), why, why_size);
    host->sockets[0].clients = host->clients;
    if (status == OK && host->clients != NULL && host->crew.threads != NULL)
        status = clients_use_crew(host->clients, host->crew.threads);
    if (status == OK && host->clients != NULL) {
        struct client_ports *ports = clients_ports(host->clients);
        ports->parcel = host->options.parcel;
        ports->host.v6_only = host->options.more_hosts != NULL;
        ports->more_hosts = host->more_hosts;
        ports->more_host_count = host->more_host_count;
        clients_leave_descriptors(host->clients, host_fronts_descriptors(&host->options));
        status = clients_listen(host->clients, host->tls, why, why_size);
    }
    if (status == OK && host->clients != NULL && host->options.cluster_port != 0)
        status = client_ports_add_cluster(clients_ports(host->clients), (uint16_t)host->options.cluster_port, why,
                                          why_size);
    if (status == OK)
        status = host_fronts_open(host, why, why_size);
    if (status == OK)
        host_tls_spread(host);
    if (status == OK && loop_open(host) != 0)
        status = ERROR_NO_MEMORY;
    return status;
}

static void reword(const struct host_options *options, char *why, size_t why_size)
{
    char said[WHY_SIZE_MAX];
    snprintf(said, sizeof said, "%s", why);
    if (options->word != NULL)
        options->word(why, why_size, said);
}

int real_host_check(const struct host_options *options, char *why, size_t why_size)
{
    struct real_host *host = calloc(1, sizeof *host);
    if (host == NULL) {
        snprintf(why, why_size, "there is no memory for a node");
        return ERROR_NO_MEMORY;
    }
    host->options = *options;
    host->report = (struct report){.write = options->log, .context = options->log_context};
    host->only_checks = true;
    host->joins = real_host_joins(options); /* then the cluster, not the options, decides about its group */
    int status = check_options(host, why, why_size);
    if (status == OK && !host->joins)
        status = host_check_group(host, why, why_size);
    host_users_check(host);
    tls_settings_free(host->tls);
#ifdef LOCKSTEP_ADVERSARY
    if (host->adversary != NULL)
        adversary_free(host->adversary);
#endif
    if (host->keys != NULL)
        proof_sodium_close(host->keys);
    free(host);
    return status;
}

/* A part may report a lack of descriptors as another error. It has closed its own by now, so this tests for several. */
static void blame_descriptors(char *why, size_t why_size)
{
    enum { FEW = 6 };
    size_t used = strnlen(why, why_size);
    if (process_lacks_descriptors(FEW))
        snprintf(why + used, why_size - used,
                 " (the likely cause is that the process has too few file descriptors; raise `ulimit -n`)");
}

int real_host_create(struct real_host **out, const struct host_options *options, char *why, size_t why_size)
{
    /* With fewer, a node might start and then be unable to write its files, depending on the timing of its threads. */
    enum { DESCRIPTORS_MIN = 24 };
    if (process_lacks_descriptors(DESCRIPTORS_MIN)) {
        snprintf(why, why_size, "a node needs at least %d free file descriptors to start; raise `ulimit -n`",
                 DESCRIPTORS_MIN);
        return ERROR_IO;
    }
    struct real_host *host = calloc(1, sizeof *host);
    if (host == NULL || descriptor_init_loop(&host->loop) != 0) {
        free(host);
        snprintf(why, why_size, "there is no memory or no file descriptor for a node");
        return ERROR_NO_MEMORY;
    }
    host->options = *options;
    if (getcwd(host->first_directory, sizeof host->first_directory) == NULL)
        host->first_directory[0] = '\0';
    host->record.file = host->descriptor.file = host->descriptor.timer = -1;
    host->report = (struct report){.write = options->log,
                                   .context = options->log_context,
                                   .word = options->word,
                                   .settings = options->log_settings};
    snprintf(why, why_size, "there is no memory for a node");
    int status = report_to_file(&host->report, options->log_file, why, why_size) ? copy_texts(host) : ERROR_IO;
    if (status == OK)
        status = make_parts(host, why, why_size);
    if (status != OK) {
        blame_descriptors(why, why_size);
        real_host_destroy(host);
        reword(options, why, why_size);
        return status;
    }
    options = &host->options;
    host->report.node = options->id;
    struct roster roster;
    uint32_t nodes = host->members.count;
    if (node_roster(host->node, 0, &roster))
        nodes = roster.seat_count;
    if (options->gateway)
        report(&host->report, REPORT_NOTICE, "gateway %u of %u nodes has started, incarnation %" PRIu64 ", data in %s",
               options->id, nodes, node_incarnation(host->node), options->data);
    else if (host->joins)
        report(&host->report, REPORT_NOTICE, "node %u has started, incarnation %" PRIu64 ", data in %s", options->id,
               node_incarnation(host->node), options->data);
    else
        report(&host->report, REPORT_NOTICE, "node %u of %u has started, incarnation %" PRIu64 ", data in %s",
               options->id, nodes, node_incarnation(host->node), options->data);
    if (options->release != NULL)
        report(&host->report, REPORT_NOTICE, "this is %s", options->release);
    host_tell_findings(host);
    copied_directory_forget_word(host);
    host_backup_recall(host);
    host->announcer = announcer_open(host);
    host_follow_rosters(host);
    uint64_t damaged = node_wal_counters(host->node)->damaged_records;
    if (damaged > 0 && nodes > 1)
        report(&host->report, REPORT_WARNING,
               "node %u: its log is damaged, %" PRIu64 " records are lost; it fetches them from the other nodes",
               options->id, damaged);
    *out = host;
    return OK;
}

void real_host_destroy(struct real_host *host)
{
    if (host->hands_over && host->stopping > STOP_LEAD)
        host_pack(host);
    host_fronts_close_ports(host);
    if (host->transport != NULL)
        transport_close(host->transport);
    announcer_close(host->announcer);
    host_participants_close(host);
    /* The threads read the node's memory, so they end first. */
    host_disks_stop(host);
    host_fronts_destroy(host);
    clients_log_turn(&host->clients_log, &host->report, INT64_MAX);
    groups_log_summarise(&host->groups_log, &host->report, INT64_MAX);
    host->node_options.region_free = heap_destroy_system; /* at once: no thread is to outlast the host */
    if (host->node != NULL)
        node_destroy(host->node);
    host_disks_close(host);
    host_tls_close(host);
    loop_close(host);
    tls_settings_free(host->tls);
    host_fronts_free(host);
    crew_free(host->crew.threads);
    if (host->transport != NULL)
        transport_free(host->transport);
    announcer_free(host->announcer);
    host_disks_free(host);
    record_file_finish(&host->record, &host->report);
    record_file_close(&host->record);
#ifdef LOCKSTEP_ADVERSARY
    if (host->adversary != NULL)
        adversary_free(host->adversary);
#endif
    if (host->keys != NULL)
        proof_sodium_close(host->keys);
    crash_file_close(&host->crashes);
    heap_destroy_system(host->front_heap);
    heap_destroy_system(host->node_heap);
    for (size_t i = 0; i < sizeof host->texts / sizeof host->texts[0]; i++)
        free(host->texts[i]);
    free(host);
}

bool real_host_begins_anew(const struct real_host *host)
{
    return node_begins_anew(host->node);
}

const struct host_options *real_host_options(const struct real_host *host)
{
    return &host->options;
}

struct real_disk *real_host_disk(const struct real_host *host)
{
    return host->disk;
}

const char *real_host_home(const struct real_host *host)
{
    return host->home;
}

/* A program that embeds the node may have changed its directory, so a relative home is first sought where it was at the
 * start. After chroot, or with fewer privileges, only the relative path may still lead there. */
const char *host_home_file(const struct real_host *host, const char *name, char path[HOST_PATH_SIZE])
{
    if (host->home[0] != '/' && host->first_directory[0] != '\0') {
        int size = snprintf(path, HOST_PATH_SIZE, "%s/%s", host->first_directory, host->home);
        if (size < HOST_PATH_SIZE / 2 && faccessat(AT_FDCWD, path, X_OK, AT_EACCESS) == 0) {
            snprintf(path + size, HOST_PATH_SIZE / 2, "/%s", name);
            return path;
        }
    }
    snprintf(path, HOST_PATH_SIZE, "%s/%s", host->home, name);
    return path;
}

void real_host_follow_home(struct real_host *host, void (*moved)(void *context), void *context)
{
    host->moved = moved;
    host->moved_context = context;
}

struct node *real_host_node(const struct real_host *host)
{
    return host->node;
}

struct front *real_host_front(const struct real_host *host)
{
    return host->front;
}

struct report *real_host_report(struct real_host *host)
{
    return &host->report;
}

const struct tls_settings *real_host_tls(const struct real_host *host)
{
    return host->tls;
}

uv_loop_t *real_host_loop(const struct real_host *host)
{
    return (uv_loop_t *)&host->loop;
}
