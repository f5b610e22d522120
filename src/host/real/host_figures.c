/* What LOCKSTEP STATUS says that only the host knows: its disk, and how it was set up. */
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "access/figure_writer.h"
#include "base/memory_limit.h"
#include "host/real/clients.h"
#include "host/real/clock.h"
#include "host/real/exposure.h"
#include "host/real/host_internal.h"
#include "node/capabilities.h"

/* `doctor` prints commands with these paths, which are not run in this process's working directory. Links stay. */
void host_print_path(struct buffer *out, struct figure figure, const char *path)
{
    char here[PATH_MAX], whole[2 * PATH_MAX];
    if (path == NULL || path[0] == '\0')
        return;
    bool relative = path[0] != '/' && getcwd(here, sizeof here) != NULL;
    snprintf(whole, sizeof whole, "%s%s%s", relative ? here : "", relative ? "/" : "", path);
    for (size_t length = strlen(whole); length > 1 && whole[length - 1] == '/'; length--)
        whole[length - 1] = '\0';
    figure_write_string(out, figure, whole);
}

/* The directory of lockstep.conf, if the node runs as the packaged service does: under systemd, and with that file. */
static void print_service(const struct real_host *host, struct buffer *out)
{
    const char *file = host->options.config_file, *slash = file != NULL ? strrchr(file, '/') : NULL;
    char directory[PATH_MAX];
    if (slash == NULL || strcmp(slash, "/lockstep.conf") != 0 || getenv("NOTIFY_SOCKET") == NULL)
        return;
    snprintf(directory, sizeof directory, "%.*s", (int)(slash - file), file);
    figure_put(out, .settings.service_directory, directory);
}

/* The settings that `doctor` needs for its advice. */
static void print_setup(const struct real_host *host, struct buffer *out)
{
    uint64_t memory = memory_limit(), assumed = host->node_options.memory_bytes;
    figure_put(out, .settings.heartbeat_us, host->options.heartbeat_ns / NS_PER_US);
    figure_put(out, .settings.election_timeout_us, host->options.election_timeout_ns / NS_PER_US);
    figure_put(out, .settings.request_timeout_us, host->options.request_timeout_ns / NS_PER_US);
    figure_put(out, .settings.record, host->record.file >= 0);
    figure_put(out, .settings.maxmemory, host->options.memory_bytes_max);
    figure_put(out, .settings.memory_limit_bytes, assumed != 0 && (assumed < memory || memory == 0) ? assumed : memory);
    figure_put(out, .settings.disk_limit_bytes, host->options.disk_limit);
    figure_put(out, .settings.zone, host->options.zone);
    figure_put(out, .settings.machine, host->options.machine);
    figure_put(out, .settings.tls_cluster,
               host->tls->cluster == TLS_YES  ? "yes"
               : host->tls->cluster == TLS_NO ? "no"
                                              : "optional");
    host_print_path(out, FIGURE(.settings.tls_cert_file), host->tls->texts[TLS_CERT_FILE]);
    host_print_path(out, FIGURE(.settings.tls_key_file), host->tls->texts[TLS_KEY_FILE]);
    print_service(host, out);
}

static void print_disk(const struct real_host *host, struct buffer *out)
{
    const struct real_disk_counters *counters = real_disk_counters(host->disk);
    struct real_disk_space space = real_disk_space(host->disk);
    const char *awaited;
    int64_t now_ns = clock_monotone_ns(), awaited_ns = host_disks_awaited_ns(host, &awaited);
    figure_put(out, .disk.directory, host->home);
    host_print_path(out, FIGURE(.disk.path), host->home);
    figure_put(out, .disk.bytes, real_disk_total(host->disk));
    figure_put(out, .disk.free_bytes, space.free_bytes);
    figure_put(out, .disk.in_memory, space.in_memory);
    figure_put(out, .disk.full, host->full_told);
    figure_put(out, .disk.written_bytes, node_wal_counters(host->node)->bytes);
    figure_put(out, .disk.waiting_us, awaited_ns != 0 ? (now_ns - awaited_ns) / NS_PER_US : 0);
    if (awaited != host->home)
        host_print_path(out, FIGURE(.disk.waiting_directory), awaited);
    figure_put(out, .disk.log_room_bytes, node_log_room(host->node));
    figure_put_durations(out, .disk.writes, &counters->writes, now_ns);
}

static void print_way(const struct real_host *host, struct buffer *out)
{
    struct clients_help help = clients_helped(host->clients);
    figure_put(out, .way.updates, node_counters(host->node)->updates);
    figure_put(out, .way.reads, node_counters(host->node)->reads);
    figure_put(out, .way.threads, host->options.threads);
    figure_put(out, .way.threaded_transfers, help.transfers);
    figure_put(out, .way.threaded_commands, help.commands);
    figure_put(out, .way.threaded_groups, host->crew.groups.helped);
    stopwatch_print(&host->watch, out);
}

static void print_tls(struct real_host *host, struct buffer *out)
{
    struct front_tls_state tls = host_tls_door.look(host);
    if (tls.has_certificate)
        FIGURES_IN (out, .tls) {
            figure_put(out, .tls.certificate, tls.validity);
            figure_put(out, .tls.expires_in_s, tls.expires_in_s);
            figure_put(out, .tls.reload_error, tls.reload_error);
        }
}

static void print_backup(const struct real_host *host, struct buffer *out)
{
    int64_t age_ns = clock_wall_ns() - host->backup_wall_ns;
    figure_put(out, .last_backup.time_ms, host->backup_wall_ns / NS_PER_MS);
    if (host->backup_wall_ns != 0)
        figure_put(out, .last_backup.age_ms, age_ns > 0 ? age_ns / NS_PER_MS : 0);
}

static void print_unproven(const struct real_host *host, struct buffer *out)
{
    struct node_peer_status peer;
    FIGURES_IN (out, .unproven_ids)
        for (uint32_t place = 0; place < PEERS_MAX && node_peer_status(host->node, place, &peer); place++)
            if (host_doubts_keys(host, place, &peer))
                figure_write_element(out, peer.node);
}

/* Those beside RESP. */
static void print_fronts(const struct real_host *host, struct buffer *out)
{
    for (uint32_t i = 1, place = 1; i < host->front_count; i++)
        FIGURES_OBJECT (out) {
            const struct front_kind *kind = host->fronts[i].kind;
            while (front_kind_at(place) != kind)
                place++;
            figure_put(out, .name, kind->name);
            figure_put(out, .port, host->options.fronts[place].port);
            figure_put(out, .tls_port, host->options.fronts[place].tls_port);
            figure_put(out, .memory_bytes, heap_used(host->sockets[i].heap));
            if (host_front_name_is_taken(host, kind))
                figure_put(out, .name_taken, kind->group);
            if (kind->figures != NULL)
                kind->figures(host->fronts[i].state, out);
        }
}

void host_print_figures(void *context, struct buffer *out)
{
    struct real_host *host = context;
    FIGURES_IN (out, .disk)
        print_disk(host, out);
    host_mirror_print_figures(host, out);
    FIGURES_IN (out, .way)
        print_way(host, out);
    print_tls(host, out);
    print_unproven(host, out);
    FIGURES_IF_ANY (out, .fronts)
        print_fronts(host, out);
    exposure_print(host, out);
    if (node_can(host->node)->keep_data) {
        FIGURES_IN (out, .last_backup)
            print_backup(host, out);
        FIGURES_IN (out, .scrub)
            host_print_scrubbing(host, out);
    }
    figure_put(out, .log_lines_dropped, host->report.dropped);
    FIGURES_IN (out, .settings)
        print_setup(host, out);
}
