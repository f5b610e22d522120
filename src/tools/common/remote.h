/* The cluster that a subcommand works on: a connection to one of its nodes, made anew while it fails over. */
#ifndef LOCKSTEP_CLI_COMMON_REMOTE_H
#define LOCKSTEP_CLI_COMMON_REMOTE_H

#include "admin/cluster.h"
#include "admin/failover.h"
#include "base/time.h"
#include "service/kv/kv.h"
#include "tools/common/requests.h"
#include "tools/option.h"
#include "tools/reach_options.h"

struct remote {
    int64_t patience_ns;

    struct requests requests; /* for the next exchange */
    bool is_sent;             /* by remote_send_ahead, with that status */
    int send_status;
    struct failover nodes;
    char why[CLUSTER_WHY_SIZE];
};

#define REMOTE_USUAL {.patience_ns = 60 * NS_PER_S}
/* For a table of options whose structure has the field `remote`. */
/* clang-format off */
#define REMOTE_OPTIONS(type) REMOTE_OPTIONS_AT(type, remote)
#define REMOTE_OPTIONS_AT(type, field)                                                                                 \
    ADDRESS_OPTIONS,                                                                                                   \
    {"patience", 0, OPTION_SECONDS, "TIME", OPTION_AT(type, field.patience_ns), NS_PER_S, 86400 * NS_PER_S,            \
     .help = "how long to keep trying while a server is unreachable or has no leader"},                                \
    REACH_OPTIONS
/* clang-format on */

/* Connects, and makes sure that it is lockstep. */
void remote_open(struct remote *remote);

/* Both send the requests, clear them and give an array of the answers, which the caller frees.
 * `try` does it once; false when that failed in a way that may pass. `ask` repeats them then, and takes no error. */
bool remote_try(struct remote *remote, struct resp_value *answers);
struct resp_value remote_ask(struct remote *remote);
/* The first half of remote_try, which must be called next. The requests stay, and the cluster works on them meanwhile.
 */
void remote_send_ahead(struct remote *remote);
/* Between two tries, unless patience has run out. `since_ns` is 0 before the first. */
void remote_pause(struct remote *remote, uint64_t *since_ns);

/* Fails with the first error among the answers to those requests. */
void remote_refuse_errors(const struct requests *requests, const struct resp_value *answers, size_t count);

const struct resp_value *answer_at(const struct resp_value *answer, size_t place);
static inline struct span answer_text(const struct resp_value *answer)
{
    return span_of(answer->text, answer->size);
}

/* In a cluster that began with the first release, SCAN, DBSIZE and FLUSHALL leave out the groups with a prefix. */
bool remote_misses_groups(struct remote *remote);
/* Does a group have keys by a prefix? */
bool remote_has_prefixes(struct remote *remote);

/* The keys of each database, in one exchange; and their sum. */
void remote_count_each(struct remote *remote, int64_t counts[KV_DATABASES]);
int64_t remote_count_all(struct remote *remote);

/* A walk through the keys of a database. Each that stays comes once. */
struct remote_scan {
    int64_t db, count;
    struct resp_value answers;
};
/* An array of the next ones, not empty; NULL at the end. */
const struct resp_value *remote_scan(struct remote *remote, struct remote_scan *scan);

#endif
