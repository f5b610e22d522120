/* The time of the cluster's last backup (host_internal.h), for metrics.
 *
 * `lockstep backup save` tells every node that it reaches. The node keeps the time in the file `last-backup` of its
 * data directory, as nanoseconds since 1970 in decimal. It is not replicated state, so it needs no level. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/number.h"
#include "host/real/clock.h"
#include "host/real/durable.h"
#include "host/real/host_internal.h"

void host_backup_recall(struct real_host *host)
{
    char path[HOST_PATH_SIZE], text[32];
    FILE *file = fopen(host_home_file(host, "last-backup", path), "re");
    if (file == NULL && errno == ENOENT)
        return;
    size_t size = file != NULL ? fread(text, 1, sizeof text, file) : 0;
    int64_t wall_ns;
    if (size > 0 && text[size - 1] == '\n' && number_parse_i64(span_of(text, size - 1), &wall_ns) && wall_ns > 0)
        host->backup_wall_ns = wall_ns;
    else
        report(&host->report, REPORT_WARNING, "cannot use %s: %s. The metrics show no backup until the next one", path,
               file == NULL ? strerror(errno) : "it is damaged");
    if (file != NULL)
        fclose(file);
}

bool host_backup_saved(void *context, char *why, size_t why_size)
{
    struct real_host *host = context;
    char path[HOST_PATH_SIZE], text[32];
    host->backup_wall_ns = clock_wall_ns();
    snprintf(text, sizeof text, "%" PRId64 "\n", host->backup_wall_ns);
    if (durable_replace(host_home_file(host, "last-backup", path), span_string(text), 0600)) {
        host_mirror_share(host, "last-backup");
        return true;
    }
    snprintf(why, why_size, "cannot write the file last-backup in the data directory: %s", strerror(errno));
    report(&host->report, REPORT_WARNING, "%s. A restart would forget the time of the last backup", why);
    return false;
}
