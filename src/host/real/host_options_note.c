/* What the cluster's settings need of a real host (host_options_note.h). */
#include "host/real/host_options_note.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/error.h"
#include "base/heap_system.h"
#include "base/number.h"
#include "host/real/durable.h"
#include "host/real/host_internal.h"
#include "node/capabilities.h"
#include "node/node_maxmemory.h"

enum { SCRATCH_SIZE = 1 << 20 };

/* A restore writes an identity that no start has counted in yet. */
enum settings_past host_directory_past(const struct real_host *host)
{
    struct heap *heap = heap_create_system(SCRATCH_SIZE);
    if (heap == NULL)
        return PAST_UNKNOWN;
    struct identity identity;
    int status = identity_read(host->door, heap, &identity);
    heap_destroy_system(heap);
    if (status != OK || identity.standing != STANDING_MEMBER)
        return PAST_EMPTY;
    return identity.incarnation == 0 && !host->joins ? PAST_FOUNDER : PAST_UNKNOWN;
}

static enum node_arrival arrival(void *context)
{
    const struct real_host *host = context;
    return host->joins ? ARRIVAL_LATER : node_arrival(host->node);
}

static void limit(void *context, uint64_t bytes)
{
    node_limit_services(((struct real_host *)context)->node, bytes);
}

static bool keep(void *context, struct span note)
{
    struct real_host *host = context;
    char path[HOST_PATH_SIZE];
    bool kept = durable_replace(host_home_file(host, OPTIONS_NOTE_FILE, path), note, 0600);
    if (kept)
        host_mirror_share(host, OPTIONS_NOTE_FILE);
    else if (!host->options_note_failed)
        report(&host->report, REPORT_WARNING,
               "cannot write %s: %s. Until it can, a restart would compare the options with older ones", path,
               strerror(errno));
    host->options_note_failed = !kept;
    return kept;
}

static void write_log(void *context, bool warns, const char *sentence)
{
    report(&((struct real_host *)context)->report, warns ? REPORT_WARNING : REPORT_NOTICE, "%s", sentence);
}

static struct span recall(struct real_host *host, uint8_t bytes[SETTINGS_NOTE_SIZE_MAX])
{
    char path[HOST_PATH_SIZE];
    FILE *file = fopen(host_home_file(host, OPTIONS_NOTE_FILE, path), "re");
    if (file == NULL && errno == ENOENT)
        return (struct span){0};
    struct span note = span_of(bytes, file != NULL ? fread(bytes, 1, SETTINGS_NOTE_SIZE_MAX, file) : 0);
    if (!cluster_settings_note_is_whole(note))
        report(&host->report, REPORT_WARNING, "cannot use %s: %s. This start cannot tell which options were edited",
               path, file == NULL ? strerror(errno) : "it is damaged");
    if (file != NULL)
        fclose(file);
    return note;
}

/* Returns whether this node serves etcd's clients. The library has no such front. */
static bool find_etcd_history(const struct real_host *host, struct settings_setup *setup)
{
    for (uint32_t place = 1; front_kind_at(place) != NULL; place++) {
        const struct front_option *options = front_kind_at(place)->options;
        const struct host_front_options *own = &host->options.fronts[place];
        for (uint32_t i = 0; i < FRONT_OPTIONS_MAX && options[i].name != NULL; i++) {
            if (strcmp(options[i].name, "etcd-history") != 0)
                continue;
            (void)number_parse_i64(span_string(options[i].usual), &setup->usual_etcd_history);
            if (!number_parse_i64(span_string(own->values[i]), &setup->etcd_history) || setup->etcd_history < 0)
                setup->etcd_history = setup->usual_etcd_history;
            return own->port != 0 || own->tls_port != 0;
        }
    }
    return false;
}

static bool is_alone(const struct real_host *host)
{
    struct node_peer_status peer;
    for (uint32_t place = 0; node_peer_status(host->node, place, &peer); place++)
        if (!peer.client)
            return false;
    return !host->joins;
}

int host_options_note_begin(struct real_host *host, enum settings_past past, char *why, size_t why_size)
{
    uint8_t bytes[SETTINGS_NOTE_SIZE_MAX];
    struct settings_setup setup = {.host = {host, arrival, limit, keep, write_log},
                                   .past = is_alone(host) ? PAST_FOUNDER : past};
    bool serves_etcd = find_etcd_history(host, &setup);
    if (!node_can(host->node)->keep_data && !serves_etcd)
        return OK;
    if (node_can(host->node)->keep_data)
        setup.note = recall(host, bytes);
    if (cluster_settings_begin(host->front, &setup))
        return OK;
    snprintf(why, why_size, "there is no memory for the cluster's settings");
    return ERROR_NO_MEMORY;
}
