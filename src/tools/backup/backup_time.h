/* Times of backups, as people read and write them. A time stands for the end of its millisecond. */
#ifndef LOCKSTEP_CLI_BACKUP_BACKUP_TIME_H
#define LOCKSTEP_CLI_BACKUP_BACKUP_TIME_H

#include "base/time.h"
#include "tools/option.h"

struct time_text {
    char text[40];
};
/* "2027-01-31T14:05:09.250Z" */
struct time_text time_text(int64_t time_ns);

/* For OPTION_OWN, into int64_t nanoseconds: RFC 3339, whose seconds may be missing, or seconds since 1970. A time
 * without a zone is refused, since a wrong guess would restore another hour. */
const char *time_take(void *field, const struct option *option, const char *value);

/* For OPTION_OWN, into int64_t nanoseconds: how long files last, such as 12h or 30d. The unit is required, and `m` is
 * none, since who means months or a number of files would lose backups. */
const char *age_take(void *field, const struct option *option, const char *value);

#endif
