/* What the log of a station says of silence and of waits (station_host_internal.h). */
#include <stdio.h>

#include "base/time.h"
#include "lib/host/station_host_internal.h"

enum { STUCK_TIMEOUTS = 3, IDS_SIZE = LOCKSTEP_STATIONS_MAX * sizeof " 4294967295" };

void station_host_log(void *context, enum report_level level, const char *sentence)
{
    struct station_host *host = context;
    const struct lockstep_station_options *given = &host->setup.given;
    if (!host->stand_in.lent) {
        given->log(given->log_context, (enum lockstep_log_level)level, sentence);
    } else if (host->late_line_count < LATE_LINES_MAX) {
        struct late_line *line = &host->late_lines[host->late_line_count++];
        line->level = level;
        snprintf(line->text, sizeof line->text, "%s", sentence);
    }
}

void station_host_note_awake(struct station_host *host, int64_t now_ns)
{
    int64_t silent_ns = now_ns - host->awake_ns;
    if (host->wire != NULL && host->awake_ns != 0 && silent_ns > host->setup.wire.timeout_ns)
        report(&host->report, REPORT_WARNING,
               "station %u was silent for %lld ms, beyond options.timeout_ms, so the others may exclude it: a callback "
               "took that long, it was not dispatched, or the process stood still",
               host->self.node, (long long)(silent_ns / NS_PER_MS));
    host->awake_ns = now_ns;
}

/* Writes " 1 3" for a set of places. */
static void print_ids(const struct station_host *host, uint32_t places, char out[IDS_SIZE])
{
    out[0] = '\0';
    for (uint32_t place = 0; place < host->setup.wire.count; place++)
        if ((places >> place & 1) != 0)
            snprintf(out + strlen(out), IDS_SIZE - strlen(out), " %u", host->setup.nodes[place]);
}

/* Not every program has a `wait` callback. A station that has ended is awaited only for a moment, and is not told of.
 */
static void note_awaited(struct station_host *host)
{
    uint32_t awaited = station_awaited(host->station);
    if (awaited != host->awaited.places)
        host->awaited = (struct awaited){.places = awaited, .since_ns = host->awake_ns};
    if (awaited == 0 || host->awaited.told || host->awake_ns - host->awaited.since_ns < host->setup.wire.timeout_ns)
        return;
    host->awaited.told = true;
    char ids[IDS_SIZE];
    print_ids(host, awaited, ids);
    report(&host->report, REPORT_WARNING,
           "a group of station %u waits for these silent stations, which had its latest state with safe messages:%s. "
           "It goes on when they are back or have ended. If a machine is lost, start its station on another one",
           host->self.node, ids);
}

/* No callback says that a station waits for others, so the log does, once for each wait. */
static void note_progress(struct station_host *host)
{
    struct lockstep_station_status status;
    lockstep_station_status(host->station, &status);
    if (status.sending || host->stuck.since_ns == 0) {
        host->stuck.since_ns = status.sending ? 0 : host->awake_ns;
        host->stuck.heard = UINT32_C(1) << host->setup.wire.self;
        host->stuck.told = false;
    }
    int64_t waited_ns = host->awake_ns - host->stuck.since_ns;
    if (status.sending || host->stuck.told || waited_ns < STUCK_TIMEOUTS * host->setup.wire.timeout_ns)
        return;
    host->stuck.told = true;
    char ids[IDS_SIZE];
    uint32_t founders = station_unheard_founders(host->station);
    print_ids(host, founders != 0 ? founders : host->setup.wire.others & ~host->stuck.heard, ids);
    if (founders != 0) {
        report(&host->report, REPORT_WARNING,
               "station %u founds a set, which takes all founders, and waits for these:%s. Start them. If the set "
               "exists already, this station needs an empty options.data and options.joins",
               host->self.node, ids);
        return;
    }
    report(&host->report, REPORT_WARNING,
           "station %u has waited for the others for %lld ms, and has %s%s. Do enough of them run, each with an id of "
           "its own and the same options.peers? Is one slow?",
           host->self.node, (long long)(waited_ns / NS_PER_MS), ids[0] != '\0' ? "not heard from" : "heard all", ids);
}

static void note_set(struct station_host *host)
{
    uint32_t in_the_way = station_in_the_way(host->station);
    if (in_the_way != 0 && in_the_way != host->in_the_way)
        report(&host->report, REPORT_WARNING,
               "station %u waits to join, since station %u of the set has its id or its address. Choose another, or "
               "have a member call lockstep_station_remove for that one, which needs a majority of the set",
               host->self.node, in_the_way);
    host->in_the_way = in_the_way;
}

void station_host_note_waits(struct station_host *host)
{
    note_progress(host);
    note_awaited(host);
    note_set(host);
}
