/* What a node is made of (host_internal.h): its group's specification, its keys, and the node itself.
 *
 * A gateway is a node that is no member: its core is the voter's, which asks the members; its identity is theirs, so that
 * their greetings agree. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/address_space.h"
#include "base/error.h"
#include "base/hash.h"
#include "base/heap_system.h"
#include "base/panic.h"
#include "contract/level.h"
#include "host/real/clock.h"
#include "host/real/founding/founding.h"
#include "host/real/host_cache.h"
#include "host/real/host_internal.h"
#include "host/real/host_memory.h"
#include "host/real/thread.h"
#include "host/real/process.h"
#include "host/real/stored_protocol.h"
#include "protocol/detect/detector.h"
#include "protocol/consensus/shared/lease.h"
#include "protocol/registry.h"
#include "protocol/replica/voter.h"
#include "service/directory/kv_groups.h"
#include "service/none/none.h"

uint64_t host_draw_seed(void)
{
    uint64_t seed;
    if (getrandom(&seed, sizeof seed, 0) != (ssize_t)sizeof seed)
        seed = hash_mix((uint64_t)clock_wall_ns(), (uint64_t)getpid());
    return seed;
}

static uint64_t cluster_identity(const struct real_host *host)
{
    return host->joins ? host->joining.tag
                       : members_tag(&host->members, host->options.cluster_name, host->options.protocol);
}

/* ---- the specification ---- */

/* For the data of one group: three eighths of it are more than --maxmemory can be. It is not reserved. */
static const uint64_t DATA_SPACE = UINT64_C(3) << 40;

/* The most that so many members can mask; but never nobody where lies are to be masked, so that too few are refused. */
static uint32_t faults_masked(const struct protocol *protocol, uint32_t members)
{
    if (protocol->members_for_k != MEMBERS_3K_PLUS_1)
        return (members - 1) / 2;
    return members > 4 ? (members - 1) / 3 : 1;
}

/* The k that holds until the node has a roster. A founder that joins with its data may have missed a change of k, so
 * it must not apply the k that the cluster told it to its log. */
static uint32_t first_k(const struct real_host *host, const struct protocol *protocol)
{
    uint32_t count = host->members.count;
    if (!host->joins)
        return faults_masked(protocol, count);
    bool could_found = protocol->members_for_k != MEMBERS_3K_PLUS_1 || count >= 4;
    bool returns = host->data_cluster != 0 && members_address(&host->members, host->options.id)[0] != '\0';
    return could_found && returns ? faults_masked(protocol, count) : host->joining.k;
}

uint64_t host_command_bytes(const struct host_options *options)
{
    uint64_t bytes = options->value_bytes_max + (UINT64_C(1) << 20);
    if (bytes < options->request_bytes_max)
        bytes = options->request_bytes_max;
    return bytes > COMMAND_BYTES_DEFAULT ? bytes : COMMAND_BYTES_DEFAULT;
}

struct group_spec host_first_group(const struct protocol *protocol, uint32_t self, const uint32_t *members,
                                   uint32_t member_count, uint32_t k)
{
    struct group_spec spec = {.name = "default",
                              .self = self,
                              .members = members,
                              .member_count = member_count,
                              .k = k,
                              .protocol = protocol,
                              .service = &kv_groups_service};
    spec_defaults(&spec.tuning);
    spec.tuning.service_heap_bytes = DATA_SPACE;
    return spec;
}

static void fill_spec(struct real_host *host, const struct protocol *protocol)
{
    const struct host_options *options = &host->options;
    host->spec = host_first_group(protocol, options->id, host->members.nodes, host->members.count,
                                  first_k(host, protocol));
    host->spec.settings = host->group_settings;
    if (options->lease_ns != 0)
        snprintf(host->group_settings, sizeof host->group_settings, LEASE_SETTING "=%d",
                 (int)(options->lease_ns / NS_PER_MS));
    struct tuning *tuning = &host->spec.tuning;
    tuning->heartbeat_ns = options->heartbeat_ns;
    tuning->election_timeout_ns = options->election_timeout_ns;
    tuning->thrift_ns = options->thrift_ns > 0 ? options->thrift_ns : 1; /* 0 would leave commits to heartbeats */
    tuning->service_bytes_max = options->memory_bytes_max;
    tuning->signatures = options->signatures;
    tuning->command_bytes_max = host_command_bytes(options);
}

static int check_lease(const struct real_host *host, char *why, size_t why_size)
{
    const struct host_options *options = &host->options;
    if (options->lease_ns == 0)
        return OK;
    if (host->spec.protocol->settings != lease_settings)
        snprintf(why, why_size, "--lease is for raft and paxos, not for %s; leave it out", host->spec.protocol->name);
    else if (options->lease_ns < 2 * options->heartbeat_ns || options->lease_ns < LEASE_MS_MIN * NS_PER_MS)
        snprintf(why, why_size,
                 "--lease must be at least %dms and at least twice the heartbeat, since heartbeats renew it; give a "
                 "longer lease or a shorter heartbeat",
                 LEASE_MS_MIN);
    else
        return OK;
    return ERROR_INVALID;
}

/* Turns the members' specification into that of their client. */
static int become_client(struct real_host *host, char *why, size_t why_size)
{
    struct group_spec *spec = &host->spec;
    uint32_t vote = host->options.vote;
    spec->served_by = spec->protocol;
    spec->protocol = &voter_protocol;
    spec->service = &none_service;
    if (spec_proven(spec)) {
        if (vote == 0)
            return OK;
        snprintf(why, why_size, "a gateway of %s compares the answers of all nodes; --vote is for protocols that mask "
                 "crashes alone", spec->served_by->name);
        return ERROR_INVALID;
    }
    if (vote % 2 == 1 && vote > 1 && vote <= spec->member_count) {
        spec->vote = vote;
        spec->k = (vote - 1) / 2;
        return OK;
    }
    if (spec->member_count < 3)
        snprintf(why, why_size, "%s masks crashes alone, so a gateway of it compares the answers of at least 3 nodes, and "
                 "--peers lists %u", spec->served_by->name, spec->member_count);
    else if (vote == 0)
        snprintf(why, why_size, "%s masks crashes alone, so a gateway of it needs --vote: how many of the %u nodes' "
                 "answers are compared, an odd number from 3", spec->served_by->name, spec->member_count);
    else
        snprintf(why, why_size, "--vote %u: expected an odd number from 3 on, and no more than the %u nodes that --peers "
                 "lists", vote, spec->member_count);
    return ERROR_INVALID;
}

/* ---- keys ---- */

static bool is_directory(const char *path)
{
    struct stat status;
    return stat(path, &status) == 0 && S_ISDIR(status.st_mode);
}

static int refuse_keys(struct real_host *host, const char *path, const char *what, char *why, size_t why_size)
{
    const struct group_spec *spec = &host->spec;
    const char *members = spec->served_by != NULL ? spec->served_by->name : spec->protocol->name;
    snprintf(why, why_size,
             "%s masks nodes that lie, so all must prove their messages, and %s: make this one's keys with `lockstep keys "
             "new --dir %s --id %u`, copy node-%u from there into the keys directory of every node%s, and their files "
             "node-N into %s",
             members, what, path, host->options.id, host->options.id, spec->served_by == NULL ? " and gateway" : "",
             path);
    return ERROR_NOT_FOUND;
}

const char *host_keys_path(const struct host_options *options, char out[HOST_PATH_SIZE])
{
    char copy[HOST_PATH_SIZE];
    snprintf(out, HOST_PATH_SIZE, "%s/keys", options->data);
    snprintf(copy, sizeof copy, "%s/keys", host_has_mirror(options) ? options->mirror : options->data);
    if (!is_directory(out) && is_directory(copy))
        memcpy(out, copy, sizeof copy);
    return options->keys != NULL && options->keys[0] != '\0' ? options->keys : out;
}

static bool has_key_file(const char *directory, uint32_t node)
{
    char path[HOST_PATH_SIZE + 16];
    snprintf(path, sizeof path, "%s/node-%u", directory, node);
    return access(path, F_OK) == 0;
}

/* NULL if the node was not told of that gateway. */
static const uint8_t *told_key(const struct joining *joining, uint32_t gateway)
{
    for (uint32_t i = 0; i < joining->gateway_count; i++)
        if (joining->gateways[i].node == gateway)
            return joining->gateways[i].key;
    return NULL;
}

/* A node that has joined needs files for its secret, and for gateways that it was not told of. A gateway's file
 * overrides what it was told, since nothing else tells it that the gateway's keys were replaced. */
static int open_told_keys(struct real_host *host, const char *path, char *why, size_t why_size)
{
    const struct joining *joining = &host->joining;
    uint8_t own[PROOF_KEY_SIZE], from_file[PROOF_KEY_SIZE];
    uint32_t with_files[DIRECTORY_CLIENTS_MAX], count = 0;
    for (uint32_t i = 0; i < host->client_count; i++)
        if (told_key(joining, host->client_ids[i]) == NULL || has_key_file(path, host->client_ids[i]))
            with_files[count++] = host->client_ids[i];
    int status = proof_sodium_show(path, own, why, why_size);
    if (status == OK)
        status = proof_sodium_open(&host->keys, path, joining->node, with_files, count, why, why_size);
    if (status != OK)
        return status;
    for (uint32_t i = 0; i < joining->member_count; i++)
        proof_sodium_set(host->keys, joining->members[i].node, joining->members[i].key);
    for (const uint32_t *gateway = host->client_ids; gateway < host->client_ids + host->client_count; gateway++) {
        const uint8_t *told = told_key(joining, *gateway);
        if (told != NULL && !proof_sodium_key(host->keys, *gateway, from_file))
            proof_sodium_set(host->keys, *gateway, told);
    }
    proof_sodium_set(host->keys, joining->node, own);
    return OK;
}

static int open_keys(struct real_host *host, char *why, size_t why_size)
{
    const struct host_options *options = &host->options;
    char beside[HOST_PATH_SIZE], sentence[HOST_PATH_SIZE + 64];
    const char *path = host_keys_path(options, beside);
    bool named = path != beside;
    if (!spec_proven(&host->spec)) {
        if (!named)
            return OK;
        snprintf(why, why_size, "--keys is for protocols that mask nodes that lie, and %s does not", options->protocol);
        return ERROR_INVALID;
    }
    if (host->joins)
        return open_told_keys(host, path, why, why_size);
    if (!is_directory(path)) {
        snprintf(sentence, sizeof sentence, "there is no directory of keys %s", path);
        return refuse_keys(host, path, sentence, why, why_size);
    }
    uint32_t nodes[MEMBERS_MAX + DIRECTORY_CLIENTS_MAX + 1], count = 0;
    for (uint32_t i = 0; i < host->members.count; i++)
        nodes[count++] = host->members.nodes[i];
    for (uint32_t i = 0; i < host->client_count; i++)
        nodes[count++] = host->client_ids[i];
    if (options->gateway)
        nodes[count++] = options->id;
    int status = proof_sodium_open(&host->keys, path, options->id, nodes, count, sentence, sizeof sentence);
    if (status == OK)
        return OK;
    uint8_t own[PROOF_KEY_SIZE];
    if (status == ERROR_NOT_FOUND && has_key_file(path, options->id) &&
        proof_sodium_show(path, own, why, why_size) == OK)
        snprintf(why, why_size, "%s; copy that file from the keys directory of the node or gateway that it names",
                 sentence);
    else if (status == ERROR_NOT_FOUND)
        (void)refuse_keys(host, path, sentence, why, why_size);
    else
        snprintf(why, why_size, "%s", sentence);
    snprintf(why + strlen(why), why_size - strlen(why), ". The keys that are read follow from --id%s",
             options->gateway ? " and --peers" : ", --peers and --gateways");
    return status;
}

/* In builds for tests the node may lie as its script says; others do not know how. */
static int make_adversary(struct real_host *host, char *why, size_t why_size)
{
    const char *script = host->options.adversary;
    if (script == NULL || script[0] == '\0')
        return OK;
#ifdef LOCKSTEP_ADVERSARY
    return adversary_read(&host->adversary, script, host->spec.protocol, why, why_size);
#else
    snprintf(why, why_size, "this build takes no --adversary: a node that lies is for tests (LOCKSTEP_ADVERSARY of cmake)");
    return ERROR_PERMISSION;
#endif
}

/* ---- the log ---- */

static const uint64_t LOG_BYTES = UINT64_C(256) << 20, SEGMENT_BYTES_MIN = UINT64_C(1) << 20;
enum { LOG_SEGMENTS = 16, LOG_SEGMENTS_MAX = 128, MEMORY_SEGMENTS = 64 };

static int check_log(const struct real_host *host, char *why, size_t why_size)
{
    uint64_t total = host_disks_total(host), wanted = host->options.log_bytes;
    if (total == 0 || wanted <= total)
        return OK;
    snprintf(why, why_size,
             "--log-size %" PRIu64 " is more than the whole disk of %s%s has, which is %" PRIu64 "mb; give less, or "
             "0 to let the node choose",
             wanted, host->options.data, host_has_mirror(&host->options) ? " or of its mirror" : "", total >> 20);
    return ERROR_INVALID;
}

static uint64_t log_bytes(const struct real_host *host)
{
    if (host->options.log_bytes != 0)
        return host->options.log_bytes;
    uint64_t quarter = host_disks_total(host) / 4;
    if (quarter == 0 || quarter > LOG_BYTES)
        return LOG_BYTES;
    return quarter > HOST_LOG_BYTES_MIN ? quarter : HOST_LOG_BYTES_MIN;
}

/* Whole segments come and go, so a log is some of them. The last three are in memory too; `memory` may be 0 for no
 * limit. Each segment is an open file, so saving memory must not make too many of them (process.c). */
static uint64_t segment_bytes(const struct real_host *host, uint64_t log, uint64_t memory)
{
    uint64_t bytes = SEGMENT_BYTES_MIN;
    while (2 * bytes <= log / LOG_SEGMENTS &&
           (memory == 0 || 2 * bytes <= memory / MEMORY_SEGMENTS || bytes < log / LOG_SEGMENTS_MAX))
        bytes *= 2;
    return bytes < host->options.segment_bytes ? bytes : host->options.segment_bytes;
}

/* ---- memory ---- */

static const size_t WORKING_BYTES_MIN = (size_t)256 << 20, DATA_SPACE_MIN = (size_t)512 << 20; /* data, clients,
                                                                                                  threads */

struct heap *host_make_heap(size_t size)
{
    uint64_t half = address_space_left() / 2;
    struct heap *heap = NULL;
    /* Some machines have less address space than others. */
    for (size = size < half ? size : (size_t)half; heap == NULL && size >= HEAP_REGION_SIZE_MIN; size /= 2)
        heap = heap_create_system(size);
    return heap;
}

/* The groups' data is mapped as it grows, so a quarter of a limited address space is left for that. */
struct heap *host_make_sparse_heap(size_t size)
{
    uint64_t left = address_space_left(), quarter = host_address_space_limit() / 4, mapped = heap_all_annex_bytes();
    uint64_t for_data = quarter > mapped ? quarter - mapped : 0;
    return size < left / 2 && for_data < left - size ? heap_create_sparse(size) : NULL;
}

static void *free_gradually(void *heap)
{
    heap_destroy_gradually(heap);
    return NULL;
}

/* The system takes tens of milliseconds for each gigabyte, so the data of a large group goes on a thread of its own. */
static void free_heap(struct heap *heap)
{
    enum { AT_ONCE_BYTES_MAX = 32 << 20 };
    pthread_t thread;
    if (heap != NULL && heap_extent(heap) > AT_ONCE_BYTES_MAX && thread_start_deaf(&thread, free_gradually, heap))
        pthread_detach(thread);
    else
        heap_destroy_system(heap);
}

/* Where address space is limited the node's own heap takes a quarter of it, and leaves the rest to data and clients. */
static void bound_memory(struct node_options *node)
{
    uint64_t quarter = address_space_left() / 4;
    size_t usual = node_heap_size(node), spare = node->working_bytes + node->groups_max * node->group_spare_bytes;
    if (usual <= quarter)
        return;
    size_t fixed = usual - spare, left = quarter > fixed ? (size_t)quarter - fixed : 0;
    node->working_bytes = left / 2 > WORKING_BYTES_MIN ? left / 2 : WORKING_BYTES_MIN;
    node->group_spare_bytes = node->groups_max > 0 ? left / 2 / node->groups_max : 0;
}

/* Half of the address space that the node's own heap leaves. 0: there is no limit. */
static uint64_t data_space(const struct node_options *node)
{
    uint64_t left = address_space_left(), own = node_heap_size(node);
    return left == UINT64_MAX ? 0 : left > own + DATA_SPACE_MIN ? (left - own) / 2 : DATA_SPACE_MIN / 2;
}

/* ---- the node ---- */

/* A start that takes longer than a second says once a second how far it is. */
static void tell_progress(void *context, const char *what, uint64_t done_bytes, uint64_t bytes)
{
    struct real_host *host = context;
    int64_t now_ns = clock_monotone_ns();
    if (now_ns - host->progress_told_ns < NS_PER_S)
        return;
    host->progress_told_ns = now_ns;
    char doing[128];
    snprintf(doing, sizeof doing, "reads its %s: %" PRIu64 " of %" PRIu64 " MiB", what, done_bytes >> 20, bytes >> 20);
    report(&host->report, REPORT_NOTICE, "node %" PRIu32 " %s", host->options.id, doing);
    if (host->options.starting != NULL)
        host->options.starting(doing);
}

static void tell_script_line(void *context, struct span line)
{
    struct real_host *host = context;
    char text[512] = {0};
    for (size_t i = 0; i < line.size && i < sizeof text - 1; i++)
        text[i] = (char)(line.data[i] < ' ' ? ' ' : line.data[i]);
    report(&host->report, REPORT_NOTICE, "node %" PRIu32 ": %s", host->options.id, text);
}

void host_node_options(struct node_options *out, struct group_spec *first, uint64_t tag, const char *name,
                       struct disk *disk, uint32_t *peers)
{
    invariant(first->group == 0, "a node begins with the group default");
    first->hash_key[0] = hash_mix(tag, 1);
    first->hash_key[1] = hash_mix(tag, 2);
    node_options_default(out);
    for (uint32_t i = 0; i < first->member_count; i++)
        if (first->members[i] != first->self)
            peers[out->peer_count++] = first->members[i];
    out->peers = peers;
    out->id = first->self;
    out->cluster_name = name;
    out->cluster = tag;
    out->groups = first;
    out->group_count = 1;
    out->groups_max = DIRECTORY_GROUPS_MAX;
    out->disk = disk;
    out->region_make = host_make_heap;
    out->sparse_region_make = host_make_sparse_heap;
    out->group_spare_bytes = 16 << 20;
    out->region_free = heap_destroy_system;
    out->wall_ns = clock_wall_ns();
}

static void fill_node_options(struct real_host *host, uint64_t identity)
{
    const struct host_options *options = &host->options;
    struct node_options *node = &host->node_options;
    host_node_options(node, &host->spec, identity, options->cluster_name, host->door, host->peer_ids);
    node->client_address = host->client_address;
    node->clients = host->client_ids;
    node->client_count = host->client_count;
    if (host->keys != NULL)
        node->proofs = proof_sodium_door(host->keys);
    node->allow_ablations = host->adversary != NULL;
    /* Nobody could fill a cluster of one from its peers, and a gateway holds nothing that could be lost: there an empty
     * directory is always a new one. */
    node->init = node->peer_count == 0 || options->gateway;
    node->founds = options->init;
    node->checks_members = true;
    /* A node that joins is told the present members, which may be more than those that the tag was computed from. */
    if (!host->joins)
        (void)members_find_tagged(&host->members, options->id, options->cluster_name, options->protocol, identity,
                                  &node->tagged_members); /* else it stays empty */
    node->holds_level = options->hold_level;
    node->detector = detector_find(options->detector);
    node->missing = host->missing;
    node->missing_count = host->missing_count;
    if (options->accept_loss != NULL)
        node->accept_loss = (uint32_t)strtoul(options->accept_loss, NULL, 16);
    node->original_level = options->original_level;
    node->describe = host_describe;
    node->describe_context = host;
    node->progress = tell_progress;
    node->progress_context = host;
    node->service_log = (struct service_log){host, tell_script_line};
    node->connectors = (struct connector_door){host, host_call_participant};
    node->boot = process_boot_of_machine();
    node->zone = options->zone;
    node->machine = options->machine != NULL
                        ? hash_keyed((const uint64_t[2]){0}, options->machine, strlen(options->machine))
                        : node->boot;
    node->seed = host_draw_seed();
    node->log_bytes = log_bytes(host);
    node->memory_bytes = host_memory_limit(options);
    node->wal_segment_bytes = segment_bytes(host, node->log_bytes, node->memory_bytes);
    host->spec.tuning.checkpoint_log_bytes = node->log_bytes / 4;
    node->increment_data_bytes_min = 4 << 20; /* a whole checkpoint of less takes some milliseconds */
    host_cache_begin(host);
    node->scrub_interval_ns = options->gateway ? 0 : options->scrub_interval_ns;
    node->scrub_rate_bytes = options->scrub_rate_bytes;
    node->request_timeout_ns = options->request_timeout_ns;
    node->region_free = free_heap;
    node->region_tend = heap_choose_pages;
    bound_memory(node);
    node->regions_bytes_max = data_space(node);
    node->crew = host_crew_door(host);
    node->thread_count = node->crew.run != NULL ? options->threads : 1;
    node->now_ns = host->progress_told_ns = clock_monotone_ns();
    node->wall_ns = clock_wall_ns(); /* again, since it belongs to the same instant */
}

static int check_detector(const struct real_host *host, char *why, size_t why_size)
{
    const struct detector *detector = detector_find(host->options.detector);
    const char *unfit = detector != NULL ? node_detector_unfit(detector, host->spec.protocol, host->members.count)
                                         : NULL;
    if (detector != NULL && unfit == NULL)
        return OK;
    if (unfit != NULL) {
        snprintf(why, why_size, "--detector %s cannot be used: %s; leave it out", detector->part.name, unfit);
        return ERROR_INVALID;
    }
    snprintf(why, why_size, "there is no detector '%.40s'; there are:", host->options.detector);
    for (const struct detector *const *at = detector_registry(); *at != NULL; at++)
        snprintf(why + strlen(why), why_size - strlen(why), " %s", (*at)->part.name);
    return ERROR_INVALID;
}

static int check_spec(struct real_host *host, char *why, size_t why_size)
{
    const struct protocol *protocol = protocol_find(host->options.protocol);
    if (protocol == NULL) {
        snprintf(why, why_size, "there is no protocol '%s'; %s", host->options.protocol,
                 lessons_missing_or("`lockstep protocols` lists them"));
        return ERROR_INVALID;
    }
    fill_spec(host, protocol);
    int status = check_lease(host, why, why_size);
    if (status == OK)
        status = spec_check(&host->spec, why, why_size);
    if (status != OK && host->options.data != NULL && spec_proven(&host->spec) && host->members.count < 4)
        snprintf(why + strlen(why), why_size - strlen(why), "; list all nodes in --peers");
    if (status == OK && host->options.signatures && !spec_proven(&host->spec)) {
        snprintf(why, why_size, "--signatures is for protocols that mask nodes that lie, and %s does not",
                 protocol->name);
        status = ERROR_INVALID;
    }
    if (status == OK)
        status = check_detector(host, why, why_size);
    if (status == OK && host->options.gateway)
        status = become_client(host, why, why_size);
    return status;
}

int real_host_check_protocol(const char *protocol, uint32_t node_count, bool signatures, char *why, size_t why_size)
{
    struct real_host *host = calloc(1, sizeof *host);
    if (host == NULL || node_count > MEMBERS_MAX) {
        free(host);
        snprintf(why, why_size, "there is no room for that many nodes");
        return ERROR_NO_MEMORY;
    }
    host_options_default(&host->options);
    host->options.id = 1;
    host->options.protocol = protocol;
    host->options.signatures = signatures;
    for (uint32_t i = 0; i < node_count; i++)
        host->members.nodes[i] = i + 1;
    host->members.count = node_count;
    int status = check_spec(host, why, why_size);
    free(host);
    return status;
}

static void unleash(struct real_host *host)
{
#ifdef LOCKSTEP_ADVERSARY
    if (host->adversary == NULL)
        return;
    struct node_tamper tamper = adversary_tamper(host->adversary);
    invariant(node_set_tamper(host->node, &tamper), "the options allow it");
    report(&host->report, REPORT_WARNING, "node %u lies as %s says", host->options.id, host->options.adversary);
#else
    (void)host;
#endif
}

static void say_other_protocol(const struct host_options *options, const char *stored, char *why, size_t why_size)
{
    snprintf(why, why_size,
             "the data directory %s was written with the protocol %s, and this node is started with %s; give "
             "the right --data or --protocol",
             options->data, stored, options->protocol);
}

/* The first release recorded neither the protocol nor the name of the cluster, but its tag is a hash of both. */
static int check_tag(const struct real_host *host, const struct identity *identity, uint64_t tag, char *why,
                     size_t why_size)
{
    static const char *const protocols[] = {"raft", "paxos", "pbft"};
    const struct host_options *options = &host->options;
    struct host_options usual;
    struct identity_nodes found;
    host_options_default(&usual);
    /* A restored cluster has the tag of the former one, whose protocol may have been another. */
    bool same_protocol = strcmp(identity->protocol, options->protocol) == 0;
    for (size_t i = 0; i < sizeof protocols / sizeof protocols[0] && !same_protocol; i++) {
        if (strcmp(protocols[i], options->protocol) == 0 ||
            !members_find_tagged(&host->members, options->id, options->cluster_name, protocols[i], tag, &found))
            continue;
        say_other_protocol(options, protocols[i], why, why_size);
        return ERROR_WRONG_CLUSTER;
    }
    if (identity->level != LEVEL_OLDEST || identity->name[0] != '\0' ||
        strcmp(options->cluster_name, usual.cluster_name) == 0 ||
        !members_find_tagged(&host->members, options->id, usual.cluster_name, options->protocol, tag, &found))
        return OK;
    snprintf(why, why_size,
             "the data directory belongs to another cluster, %s; give the right --data or --cluster-name",
             usual.cluster_name);
    return ERROR_WRONG_CLUSTER;
}

/* The files of a directory bear what made its cluster different when it was made; addresses may have changed since. */
static int find_tag(const struct real_host *host, uint64_t *tag, char *why, size_t why_size)
{
    *tag = cluster_identity(host);
    struct heap *heap = heap_create_system((size_t)1 << 20);
    if (heap == NULL) {
        snprintf(why, why_size, "there is no memory for a node");
        return ERROR_NO_MEMORY;
    }
    uint64_t given = *tag;
    (void)node_stored_tag(host->door, heap, tag); /* what is wrong the opening of the directory tells */
    struct identity identity;
    if (identity_read(host->door, heap, &identity) != OK)
        identity = (struct identity){0};
    heap_destroy_system(heap);
    return *tag == given ? OK : check_tag(host, &identity, *tag, why, why_size);
}

/* An entry is named here too, because a node comes to it only when its group has a quorum. */
static void count_crashes(struct real_host *host)
{
    const struct host_options *options = &host->options;
    host->crashes.resort.retried = options->retry_entry;
    if (!crash_file_open(&host->crashes, host->home)) {
        report(&host->report, REPORT_WARNING, "node %" PRIu32 " cannot use %s/%s, so it does not count its crashes: %s",
               options->id, host->home, CRASH_FILE_NAME, strerror(errno));
        return;
    }
    crash_file_watch(NULL);
    host->node_options.last_resort = &host->crashes.resort;
    for (uint32_t i = 0; i < ENTRY_MARKS; i++) {
        const struct suspect_entry *suspect = &host->crashes.resort.notes->suspects[i];
        if (suspect->index != 0 && suspect->name[0] != '\0')
            report(&host->report, REPORT_WARNING,
                   "node %" PRIu32 " has ended more than once while it executed entry %s (%s); crashes among these "
                   "ends: %" PRIu32,
                   options->id, suspect->name, suspect->command, suspect->crashes);
    }
}

int host_make_node(struct real_host *host, char *why, size_t why_size)
{
    uint64_t identity;
    int status = find_tag(host, &identity, why, why_size);
    if (status == OK)
        status = check_log(host, why, why_size);
    if (status != OK)
        return status;
    fill_node_options(host, identity);
    copied_directory_look(host);
    host_warn_of_little_memory(host);
    const char *record = host->options.record, *build = host->options.build;
    if (record != NULL && record[0] != '\0')
        status = record_file_open(&host->record, record, &host->node_options, build != NULL ? build : "", why, why_size);
    if (status == ERROR_NO_SPACE) { /* as when the disk fills up later */
        report(&host->report, REPORT_WARNING, "%s; the node goes on without it", why);
        status = OK;
    }
    if (status != OK)
        return status;
    host->node_heap = heap_create_system(node_heap_size(&host->node_options));
    if (host->node_heap == NULL || address_space_left() < DATA_SPACE_MIN) {
        snprintf(why, why_size,
                 "the system gives too little address space for a node (ulimit -v): it takes at least %zu MiB",
                 (node_heap_size(&host->node_options) + DATA_SPACE_MIN) >> 20);
        return ERROR_NO_MEMORY;
    }
    if (host->options.counts_crashes && !host->options.gateway)
        count_crashes(host);
    heap_trim_above(host->node_heap, node_idle_bytes_max(&host->node_options));
    status = node_create(&host->node, host->node_heap, &host->node_options, why, why_size);
    if (status != OK)
        crash_file_take_back(&host->crashes, host->home);
    host->record.recorder.node = host->node;
    if (status == OK)
        unleash(host);
    return status;
}

int host_check_group(struct real_host *host, char *why, size_t why_size)
{
    int status = check_spec(host, why, why_size);
    if (status != OK)
        return status;
    char stored[IDENTITY_TEXT_MAX];
    status = open_keys(host, why, why_size);
    /* No keys would help then. */
    if (status != OK && stored_protocol_differs(host->options.data, host->options.protocol, stored))
        say_other_protocol(&host->options, stored, why, why_size);
    return status == OK ? make_adversary(host, why, why_size) : status;
}
