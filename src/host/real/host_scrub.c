/* What scrubbing has found (node/node_scrub.h), for the log and for LOCKSTEP STATUS. */
#include <inttypes.h>

#include "base/time.h"
#include "front/resp/core/front_text.h"
#include "front/resp/rights/front_users.h"
#include "host/real/host_internal.h"
#include "node/node_scrub.h"

void host_tell_scrubbing(struct real_host *host)
{
    for (uint64_t latest = node_scrub_reports(host->node); host->scrub_reports_told < latest;) {
        const struct scrub_report *found = node_scrub_report(host->node, ++host->scrub_reports_told);
        if (found != NULL)
            report(&host->report, found->news == SCRUB_REPAIRED ? REPORT_NOTICE : REPORT_WARNING, "scrubbing: %s",
                   found->text);
    }
}

/* The file `users` is the host's, so the node does not read it. Writing it again undoes any damage, in a mirror too. */
void host_follow_scrubbing(struct real_host *host)
{
    uint64_t passes = node_scrub_passes(host->node);
    if (passes != host->scrub_passes_seen)
        front_users_keep_again(host->front);
    host->scrub_passes_seen = passes;
}

static void print_reports(const struct node *node, struct buffer *out)
{
    static const char *const names[] = {[SCRUB_DAMAGED] = "damaged",   [SCRUB_REPAIRED] = "repaired",
                                        [SCRUB_DIFFERS] = "differs",   [SCRUB_OUTVOTED] = "outvoted",
                                        [SCRUB_DISPUTED] = "disputed", [SCRUB_REFILLED] = "refilled"};
    uint64_t latest = node_scrub_reports(node),
             first = latest < SCRUB_REPORTS_KEPT ? 1 : latest - SCRUB_REPORTS_KEPT + 1;
    front_print(out, ",\"reports\":[");
    for (uint64_t number = first; number <= latest; number++) {
        const struct scrub_report *found = node_scrub_report(node, number);
        front_print(out,
                    "%s{\"number\":%" PRIu64 ",\"news\":\"%s\",\"node\":%" PRIu32 ",\"time_ms\":%" PRId64 ",\"text\":",
                    number > first ? "," : "", number, names[found->news], found->node, found->wall_ns / NS_PER_MS);
        front_print_json(out, span_string(found->text));
        front_print(out, "}");
    }
    front_print(out, "]");
}

void host_print_scrubbing(const struct real_host *host, struct buffer *out)
{
    const struct scrub_status status = node_scrub_status(host->node);
    const struct scrub_counters *counters = &status.counters;
    const struct {
        const char *name;
        uint64_t value;
    } figures[] = {
        {"passes", counters->passes},
        {"last_pass_ms", (uint64_t)(counters->last_pass_wall_ns / NS_PER_MS)},
        {"read_files", counters->read_files},
        {"read_bytes", counters->read_bytes},
        {"damaged_files", counters->damaged_files},
        {"repaired_files", counters->repaired_files},
        {"compared_groups", counters->compared_groups},
        {"compared_bytes", counters->compared_bytes},
        {"slices", counters->slices},
        {"slices_partial", counters->slices_partial},
        {"differences", counters->differences},
        {"refills", counters->refills},
        {"files_left", status.files_left},
        {"groups_left", status.groups_left},
        {"asked_bytes", counters->asked_bytes},
        {"asked_left", status.asked_left},
        {"comparisons", counters->comparisons},
        {"left_compared", status.left_compared},
        {"unrepaired", status.unrepaired},
        {"groups_outvoted", status.groups_outvoted},
        {"groups_disputed", status.groups_disputed},
        {"last_report", node_scrub_reports(host->node)},
        {"last_report_seen", status.last_report_seen},
    };
    front_print(out, ",\"scrub\":{\"reads\":%s", status.reads ? "true" : "false");
    for (size_t i = 0; i < sizeof figures / sizeof figures[0]; i++)
        front_print(out, ",\"%s\":%" PRIu64, figures[i].name, figures[i].value);
    print_reports(host->node, out);
    front_print(out, "}");
}
