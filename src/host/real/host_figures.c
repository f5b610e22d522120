/* What LOCKSTEP STATUS says that only the host knows: its disk, and how it was set up. */
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/memory_limit.h"
#include "front/resp/info/front_figures.h"
#include "front/resp/core/front_text.h"
#include "host/real/clients.h"
#include "host/real/clock.h"
#include "host/real/exposure.h"
#include "host/real/host_internal.h"
#include "node/capabilities.h"

static void print_text(struct buffer *out, const char *name, const char *text)
{
    front_print(out, ",\"%s\":", name);
    front_print_json(out, span_string(text != NULL ? text : ""));
}

/* `doctor` prints commands with these paths, which are not run in this process's working directory. Links stay. */
void host_print_path(struct buffer *out, const char *name, const char *path)
{
    char here[PATH_MAX], whole[2 * PATH_MAX];
    if (path == NULL || path[0] == '\0')
        return;
    bool relative = path[0] != '/' && getcwd(here, sizeof here) != NULL;
    snprintf(whole, sizeof whole, "%s%s%s", relative ? here : "", relative ? "/" : "", path);
    for (size_t length = strlen(whole); length > 1 && whole[length - 1] == '/'; length--)
        whole[length - 1] = '\0';
    print_text(out, name, whole);
}

/* The directory of lockstep.conf, if the node runs as the packaged service does: under systemd, and with that file. */
static void print_service(const struct real_host *host, struct buffer *out)
{
    const char *file = host->options.config_file, *slash = file != NULL ? strrchr(file, '/') : NULL;
    char directory[PATH_MAX];
    if (slash == NULL || strcmp(slash, "/lockstep.conf") != 0 || getenv("NOTIFY_SOCKET") == NULL)
        return;
    snprintf(directory, sizeof directory, "%.*s", (int)(slash - file), file);
    print_text(out, "service_directory", directory);
}

/* The settings that `doctor` needs for its advice. */
static void print_setup(const struct real_host *host, struct buffer *out)
{
    uint64_t memory = memory_limit(), assumed = host->node_options.memory_bytes;
    front_print(out, ",\"memory_limit_bytes\":%" PRIu64,
                assumed != 0 && (assumed < memory || memory == 0) ? assumed : memory);
    print_text(out, "zone", host->options.zone);
    print_text(out, "machine", host->options.machine);
    print_text(out, "tls_cluster",
               host->tls->cluster == TLS_YES  ? "yes"
               : host->tls->cluster == TLS_NO ? "no"
                                              : "optional");
    host_print_path(out, "tls_cert_file", host->tls->texts[TLS_CERT_FILE]);
    host_print_path(out, "tls_key_file", host->tls->texts[TLS_KEY_FILE]);
    print_service(host, out);
}

static void print_disk(const struct real_host *host, struct buffer *out)
{
    const struct real_disk_counters *counters = real_disk_counters(host->disk);
    struct real_disk_space space = real_disk_space(host->disk);
    const char *awaited;
    int64_t now_ns = clock_monotone_ns(), awaited_ns = host_disks_awaited_ns(host, &awaited);
    front_print(out, ",\"disk\":{\"directory\":");
    front_print_json(out, span_string(host->home));
    host_print_path(out, "path", host->home);
    front_print(out, ",\"bytes\":%" PRIu64 ",\"free_bytes\":%" PRIu64 ",\"in_memory\":%s,\"full\":%s",
                real_disk_total(host->disk), space.free_bytes, space.in_memory ? "true" : "false",
                host->full_told ? "true" : "false");
    front_print(out, ",\"written_bytes\":%" PRIu64 ",\"waiting_us\":%" PRId64, node_wal_counters(host->node)->bytes,
                awaited_ns != 0 ? (now_ns - awaited_ns) / NS_PER_US : 0);
    if (awaited != host->home)
        host_print_path(out, "waiting_directory", awaited);
    front_print(out, ",\"log_room_bytes\":%" PRIu64, node_log_room(host->node));
    front_print_durations(out, "writes", &counters->writes, now_ns);
    front_print(out, "}");
}

static void print_way(const struct real_host *host, struct buffer *out)
{
    const struct node_counters *counters = node_counters(host->node);
    front_print(out, ",\"way\":{\"updates\":%" PRIu64 ",\"reads\":%" PRIu64 ",", counters->updates, counters->reads);
    struct clients_help help = clients_helped(host->clients);
    front_print(out, "\"threads\":%u,\"threaded_transfers\":%" PRIu64 ",\"threaded_commands\":%" PRIu64 ",",
                host->options.threads, help.transfers, help.commands);
    front_print(out, "\"threaded_groups\":%" PRIu64 ",", host->crew.groups.helped);
    stopwatch_print(&host->watch, out);
    front_print(out, "}");
}

static void print_tls(struct real_host *host, struct buffer *out)
{
    struct front_tls_state tls = host_tls_door.look(host);
    if (!tls.has_certificate)
        return;
    front_print(out, ",\"tls\":{\"certificate\":\"%s\",\"expires_in_s\":%" PRId64 ",\"reload_error\":", tls.validity,
                tls.expires_in_s);
    front_print_json(out, span_string(tls.reload_error));
    front_print(out, "}");
}

static void print_backup(const struct real_host *host, struct buffer *out)
{
    int64_t age_ns = clock_wall_ns() - host->backup_wall_ns;
    front_print(out, ",\"last_backup\":{\"time_ms\":%" PRId64, host->backup_wall_ns / NS_PER_MS);
    if (host->backup_wall_ns != 0)
        front_print(out, ",\"age_ms\":%" PRId64, age_ns > 0 ? age_ns / NS_PER_MS : 0);
    front_print(out, "}");
}

static void print_unproven(const struct real_host *host, struct buffer *out)
{
    struct node_peer_status peer;
    front_print(out, ",\"unproven_ids\":[");
    for (uint32_t place = 0, count = 0; place < PEERS_MAX && node_peer_status(host->node, place, &peer); place++)
        if (host_doubts_keys(host, place, &peer))
            front_print(out, "%s%" PRIu32, count++ > 0 ? "," : "", peer.node);
    front_print(out, "]");
}

/* Those beside RESP. */
static void print_fronts(const struct real_host *host, struct buffer *out)
{
    for (uint32_t i = 1, place = 1; i < host->front_count; i++) {
        const struct front_kind *kind = host->fronts[i].kind;
        struct front_figure figures[FRONT_FIGURES_MAX] = {{.name = NULL}};
        while (front_kind_at(place) != kind)
            place++;
        front_print(out, "%s{\"name\":\"%s\",\"port\":%" PRIu32 ",\"tls_port\":%" PRIu32 ",\"memory_bytes\":%zu",
                    i == 1 ? ",\"fronts\":[" : ",", kind->name, host->options.fronts[place].port,
                    host->options.fronts[place].tls_port, heap_used(host->sockets[i].heap));
        if (host_front_name_is_taken(host, kind))
            print_text(out, "name_taken", kind->group);
        if (kind->figures != NULL)
            kind->figures(host->fronts[i].state, figures);
        for (uint32_t j = 0; j < FRONT_FIGURES_MAX && figures[j].name != NULL; j++)
            front_print(out, ",\"%s\":%" PRIu64, figures[j].name, figures[j].value);
        front_print(out, "}%s", i + 1 == host->front_count ? "]" : "");
    }
}

void host_print_figures(void *context, struct buffer *out)
{
    struct real_host *host = context;
    const struct host_options *options = &host->options;
    print_disk(host, out);
    host_mirror_print_figures(host, out);
    print_way(host, out);
    print_tls(host, out);
    print_unproven(host, out);
    print_fronts(host, out);
    exposure_print(host, out);
    if (node_can(host->node)->keep_data) {
        print_backup(host, out);
        host_print_scrubbing(host, out);
    }
    front_print(out,
                ",\"log_lines_dropped\":%" PRIu64 ",\"settings\":{\"heartbeat_us\":%" PRId64
                ",\"election_timeout_us\":%" PRId64 ",\"request_timeout_us\":%" PRId64 ",\"record\":%s",
                host->report.dropped, options->heartbeat_ns / NS_PER_US, options->election_timeout_ns / NS_PER_US,
                options->request_timeout_ns / NS_PER_US, host->record.file >= 0 ? "true" : "false");
    front_print(out, ",\"maxmemory\":%" PRIu64, options->memory_bytes_max);
    print_setup(host, out);
    front_print(out, "}");
}
