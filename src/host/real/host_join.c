/* A node that joins a running cluster (joining.h).
 *
 * Nothing of the node is in the directory before the note is. That has a fixed size: u32 node, k, signatures, members,
 * gateways; u64 tag; name, protocol; all places for members, then for gateways, each u32 node, key, address. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/error.h"
#include "base/heap_system.h"
#include "host/real/clock.h"
#include "host/real/host_internal.h"
#include "node/node_members.h"
#include "storage/note.h"

#define NOTE_NAME "joined"

enum {
    TEXTS_AT = 28,
    SEAT_SIZE = 4 + PROOF_KEY_SIZE + ROSTER_ADDRESS_SIZE,
    MEMBERS_AT = TEXTS_AT + 2 * JOINING_TEXT_SIZE,
    GATEWAYS_AT = MEMBERS_AT + ROSTER_MEMBERS_MAX * SEAT_SIZE,
    NOTE_SIZE = GATEWAYS_AT + DIRECTORY_CLIENTS_MAX * SEAT_SIZE,
    SCRATCH_SIZE = 1 << 20,
};
_Static_assert((int)NOTE_SIZE <= (int)NOTE_BYTES_MAX, "it is one note");

/* ---- the note ---- */

static void store_seats(uint8_t *out, const struct seat *seats, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++, out += SEAT_SIZE) {
        store_u32(out, seats[i].node);
        memcpy(out + 4, seats[i].key, PROOF_KEY_SIZE);
        memcpy(out + 4 + PROOF_KEY_SIZE, seats[i].address, ROSTER_ADDRESS_SIZE);
    }
}

static void load_seats(const uint8_t *bytes, struct seat *seats, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++, bytes += SEAT_SIZE) {
        seats[i].node = load_u32(bytes);
        memcpy(seats[i].key, bytes + 4, PROOF_KEY_SIZE);
        memcpy(seats[i].address, bytes + 4 + PROOF_KEY_SIZE, ROSTER_ADDRESS_SIZE - 1);
    }
}

static int write_note(const struct real_host *host)
{
    const struct joining *joining = &host->joining;
    uint8_t bytes[NOTE_SIZE] = {0};
    store_u32(bytes, joining->node);
    store_u32(bytes + 4, joining->k);
    store_u32(bytes + 8, joining->signatures);
    store_u32(bytes + 12, joining->member_count);
    store_u32(bytes + 16, joining->gateway_count);
    store_u64(bytes + 20, joining->tag);
    memcpy(bytes + TEXTS_AT, joining->name, JOINING_TEXT_SIZE);
    memcpy(bytes + TEXTS_AT + JOINING_TEXT_SIZE, joining->protocol, JOINING_TEXT_SIZE);
    store_seats(bytes + MEMBERS_AT, joining->members, joining->member_count);
    store_seats(bytes + GATEWAYS_AT, joining->gateways, joining->gateway_count);
    struct heap *heap = heap_create_system(SCRATCH_SIZE);
    if (heap == NULL)
        return ERROR_NO_MEMORY;
    int status = note_write(host->door, heap, NOTE_NAME, 0, 0, span_of(bytes, sizeof bytes));
    heap_destroy_system(heap);
    return status;
}

static int read_note(struct disk *disk, struct heap *heap, struct joining *out)
{
    struct buffer note = {.heap = heap}; /* goes with the heap */
    int status = note_read(disk, NOTE_NAME, 0, 0, &note);
    if (status != OK)
        return status;
    const uint8_t *bytes = note.data;
    if (note.size != NOTE_SIZE || load_u32(bytes + 12) > ROSTER_MEMBERS_MAX ||
        load_u32(bytes + 16) > DIRECTORY_CLIENTS_MAX)
        return ERROR_CORRUPT;
    *out = (struct joining){.node = load_u32(bytes),
                            .k = load_u32(bytes + 4),
                            .signatures = load_u32(bytes + 8) != 0,
                            .member_count = load_u32(bytes + 12),
                            .gateway_count = load_u32(bytes + 16),
                            .tag = load_u64(bytes + 20)};
    memcpy(out->name, bytes + TEXTS_AT, JOINING_TEXT_SIZE - 1);
    memcpy(out->protocol, bytes + TEXTS_AT + JOINING_TEXT_SIZE, JOINING_TEXT_SIZE - 1);
    load_seats(bytes + MEMBERS_AT, out->members, out->member_count);
    load_seats(bytes + GATEWAYS_AT, out->gateways, out->gateway_count);
    return OK;
}

/* ---- before the options are checked ---- */

static bool is_given(const char *text)
{
    return text != NULL && text[0] != '\0';
}

bool real_host_joins(const struct host_options *options)
{
    char path[HOST_PATH_SIZE];
    if (options->gateway || !is_given(options->data))
        return false;
    snprintf(path, sizeof path, "%s/" NOTE_NAME, options->data);
    if (is_given(options->join) || access(path, F_OK) == 0)
        return true;
    snprintf(path, sizeof path, "%s/" NOTE_NAME, host_has_mirror(options) ? options->mirror : options->data);
    return access(path, F_OK) == 0;
}

int host_check_replica(const struct real_host *host, char *why, size_t why_size)
{
    const struct host_options *options = &host->options;
    const char *site = is_given(options->site) ? replica_site_fault(span_string(options->site)) : NULL;
    const char *groups = is_given(options->replica_groups) ? replica_groups_fault(span_string(options->replica_groups))
                                                           : NULL;
    if (!options->replica && (is_given(options->site) || is_given(options->replica_groups)))
        snprintf(why, why_size, "--%s is an option of a replica; add --replica, or leave it out",
                 is_given(options->site) ? "site" : "replica-groups");
    else if (options->replica && !host->joins)
        snprintf(why, why_size,
                 "--replica is for a node that joins a running cluster; give --join and an empty --data");
    else if (site != NULL || groups != NULL)
        snprintf(why, why_size, "--%s is refused: %s", site != NULL ? "site" : "replica-groups",
                 site != NULL ? site : groups);
    else
        return OK;
    return ERROR_INVALID;
}

int host_recall_joining(struct real_host *host, char *why, size_t why_size)
{
    struct host_options *options = &host->options;
    struct heap *heap = heap_create_system(SCRATCH_SIZE);
    if (heap == NULL)
        return ERROR_NO_MEMORY;
    struct identity identity;
    struct disk *disk = host->door;
    int status = read_note(disk, heap, &host->joining);
    bool has_data = identity_read(disk, heap, &identity) == OK && identity.standing == STANDING_MEMBER;
    heap_destroy_system(heap);
    if (status != OK && !is_given(options->join)) {
        snprintf(why, why_size,
                 "the file %s/" NOTE_NAME " cannot be read (%s); start with --join to have it made again",
                 options->data, error_text(status));
        return status;
    }
    uint32_t own = status == OK ? host->joining.node : has_data ? identity.node : 0;
    if (own != 0 && options->id_given && own != options->id) {
        snprintf(why, why_size, "the data directory belongs to node %u, this is node %u; give the right --data or --id",
                 own, options->id);
        return ERROR_WRONG_NODE;
    }
    bool founder = status == ERROR_NOT_FOUND && has_data && is_given(options->peers);
    host->joins = !founder;
    host->data_cluster = has_data ? identity.cluster : 0;
    if (!options->id_given)
        options->id = own;
    return OK;
}

/* ---- after that ---- */

struct waiting {
    struct real_host *host;
    int64_t began_ns, tell_ns;
};

/* The pauses between the lines double, up to a minute. */
static void tell_waiting(void *context, const char *reason)
{
    enum { PAUSE_S_MAX = 60 };
    struct waiting *waiting = context;
    const struct host_options *options = &waiting->host->options;
    int64_t now_ns = clock_monotone_ns(), waited_ns = now_ns - waiting->began_ns;
    if (options->starting != NULL)
        options->starting("waits to join its cluster");
    if (now_ns < waiting->tell_ns)
        return;
    waiting->tell_ns = now_ns + (waited_ns < PAUSE_S_MAX * NS_PER_S ? waited_ns : PAUSE_S_MAX * NS_PER_S);
    report(&waiting->host->report, REPORT_WARNING, "this node cannot join the cluster at %s yet, and keeps trying: %s",
           options->join, reason);
}

static int ask(struct real_host *host, char *why, size_t why_size)
{
    const struct host_options *options = &host->options;
    char keys[HOST_PATH_SIZE];
    struct waiting waiting = {host, clock_monotone_ns(), clock_monotone_ns() + 2 * NS_PER_S};
    struct join_wish wish = {.contact = options->join,
                             .address = host->peer_address,
                             .keys = host_keys_path(options, keys),
                             .node = options->id,
                             .cluster = host->data_cluster,
                             .replica = options->replica,
                             .site = options->site,
                             .groups = options->replica_groups,
                             .waits = tell_waiting,
                             .context = &waiting};
    int status = options->ask_to_join(&wish, &host->joining, why, why_size);
    if (status != OK)
        return status;
    status = write_note(host);
    if (status != OK)
        snprintf(why, why_size, "the file %s/" NOTE_NAME " cannot be written: %s", options->data, error_text(status));
    return status;
}

static void take_members(struct real_host *host)
{
    const struct joining *joining = &host->joining;
    host->members.count = joining->member_count;
    for (uint32_t i = 0; i < joining->member_count; i++) {
        host->members.nodes[i] = joining->members[i].node;
        memcpy(host->members.addresses[i], joining->members[i].address, ROSTER_ADDRESS_SIZE);
    }
}

/* Whoever has taken out --gateways altogether may believe that they are gone. */
static void take_gateways(struct real_host *host)
{
    const struct joining *joining = &host->joining;
    host->client_count = joining->gateway_count;
    for (uint32_t i = 0; i < joining->gateway_count; i++) {
        host->client_ids[i] = joining->gateways[i].node;
        report(&host->report, REPORT_NOTICE,
               "node %u serves gateway %u, as its cluster did when it joined; --gateways replaces that list, and "
               "--gateways \"\" empties it",
               joining->node, joining->gateways[i].node);
    }
}

int host_join(struct real_host *host, char *why, size_t why_size)
{
    struct host_options *options = &host->options;
    const struct joining *joining = &host->joining;
    int status = joining->node == 0 ? ask(host, why, why_size) : OK;
    if (status != OK)
        return status;
    options->id = joining->node;
    options->cluster_name = joining->name;
    options->protocol = joining->protocol;
    if (!options->signatures_given)
        options->signatures = joining->signatures;
    if (options->clients == NULL)
        take_gateways(host);
    options->init = false;
    take_members(host);
    return OK;
}

void host_take_back_joining(struct real_host *host, char *why, size_t why_size)
{
    int status = host->door->now(host->door, &(struct disk_request){.op = DISK_REMOVE, .name = NOTE_NAME});
    size_t length = strlen(why);
    snprintf(why + length, why_size - length, ". In this start, --join took the place of --peers%s",
             status == OK ? "" : "; remove the file " NOTE_NAME " before the next");
}

/* ---- gateways ---- */

/* One that is given other --peers begins anew with those. */
static uint64_t tag_of_peers(const struct real_host *host)
{
    return members_identity(&host->named, host->options.cluster_name);
}

void host_recall_members(struct real_host *host)
{
    struct joining *noted = &host->joining;
    struct heap *heap = heap_create_system(SCRATCH_SIZE);
    bool found = heap != NULL && read_note(host->door, heap, noted) == OK;
    heap_destroy_system(heap);
    if (!found || noted->tag != tag_of_peers(host) || noted->member_count < host->options.vote)
        return;
    take_members(host);
    host->spec.member_count = noted->member_count;
    if (host->keys == NULL)
        return;
    host->spec.k = noted->k;
    for (uint32_t i = 0; i < noted->member_count; i++)
        proof_sodium_set(host->keys, noted->members[i].node, noted->members[i].key);
}

void host_note_members(struct real_host *host)
{
    struct roster roster;
    host->note_members_ns = 0;
    if (!node_roster(host->node, 0, &roster) || roster.version == 0)
        return;
    struct joining *note = &host->joining;
    *note = (struct joining){.node = host->options.id, .k = roster.k, .tag = tag_of_peers(host)};
    for (uint32_t i = 0; i < roster.seat_count && note->member_count < ROSTER_MEMBERS_MAX; i++)
        if ((roster.seats[i].flags & SEAT_MEMBER) != 0)
            note->members[note->member_count++] = roster.seats[i];
    int status = write_note(host);
    if (status != OK)
        report(&host->report, REPORT_WARNING,
               "gateway %u cannot note the members (%s): its next start may need them in --peers", host->options.id,
               error_text(status));
}
