/* A running Redis, to which the import is a replica (PSYNC).
 *
 * Redis drops a replica that does not read. So its snapshot goes to a temporary file, and a thread puts all later
 * writes into another as fast as they come, and connects again when it must. An offset counts their bytes, as Redis
 * does. */
#ifndef LOCKSTEP_CLI_MOVING_SOURCE_H
#define LOCKSTEP_CLI_MOVING_SOURCE_H

#include <pthread.h>

#include "admin/resp_client.h"
#include "cli/moving/moving.h"
#include "service/kv/kv.h"

enum { SOURCE_WHY_SIZE = 1024 };

struct source {
    char address[256], user[256], password[1024];
    struct reach *reach;
    int64_t patience_ns;

    int64_t first_offset;
    _Atomic int64_t received, applied; /* offsets; the user sets the second, and the source is told */
    _Atomic bool lost, closing;        /* when it is lost no more is received, and `why` says why */
    char why[SOURCE_WHY_SIZE];

    struct resp_client *link;
    char history[41]; /* Redis' replication id */
    int spool;
    int64_t read_size;
    pthread_t receiver;
};

/* At one instant. */
struct source_state {
    int64_t offset, keys[KV_DATABASES];
    int64_t dropped; /* keys and fields that it has deleted by itself */
    bool sharded;
    bool is_lockstep;
};

/* Fills in the first fields (source_url.c). NULL, or what is wrong. */
const char *source_parse_url(struct source *source, const char *url);

/* Returns the descriptor of its snapshot. */
int source_open(struct source *source);
/* Appends some more of its writes; false when there are none now. */
bool source_read(struct source *source, struct buffer *out);
/* Asks on a connection of its own. */
bool source_state(const struct source *source, struct source_state *out, char why[SOURCE_WHY_SIZE]);
void source_close(struct source *source);

#endif
