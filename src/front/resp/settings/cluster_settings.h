/* The settings of the cluster, and what a node's options may do to them.
 *
 * The group `default` stores each setting once. Those that decide what commands do are in its key-value service
 * (service/kv/kv_setting.h), and every other group with keys is kept equal to it. Those that nodes act on, maxmemory
 * and etcd-history, are in one record beside them.
 *
 * A node keeps a note of its options. They change a setting only if the node founds the cluster, or if they differ from
 * the note, because then an operator has edited them. The options of a node that joins or has lost its disk are
 * *ignored*, and so are those of a read replica. A directory that has data but no note is from an older release: its
 * options were in force already, so they change nothing that the cluster stores. They only fill the record, where the
 * highest value of any node wins, as it does among founders. A node without a maxmemory lifts the limit only if its
 * data exceeds it. If an upgrade has replaced every node, the options of the new voters fill the record instead.
 *
 * Until a node has read the record for the first time, it evicts and compacts nothing, and refuses writes at its own
 * maxmemory unless that is ignored.
 *
 *     settings_note.c     the note, and what a start makes of it
 *     settings_record.c   the record, and the values that are in force at this node
 *     settings_groups.c   the settings of the key-value service, in `default` and in the other groups
 *     settings_turn.c     the order of all that, and what the operator is told */
#ifndef LOCKSTEP_FRONT_SETTINGS_CLUSTER_SETTINGS_H
#define LOCKSTEP_FRONT_SETTINGS_CLUSTER_SETTINGS_H

#include "base/buffer.h"
#include "base/bytes.h"
#include "node/node_arrival.h"

struct front;
struct shared_settings;

/* ---- for hosts ---- */

enum { SETTINGS_NOTE_SIZE_MAX = 4096 };

struct settings_host {
    void *context;
    enum node_arrival (*arrival)(void *context);
    /* The most data that the name service and the broker may each have; 0: no limit. */
    void (*limit)(void *context, uint64_t bytes);
    /* Stores the note durably. False: it is asked again later. */
    bool (*keep)(void *context, struct span note);
    void (*log)(void *context, bool warns, const char *sentence);
};

/* What the data directory was before this start. It counts only if there is no note. */
enum settings_past {
    PAST_EMPTY,   /* the node's arrival tells whether it is a founder */
    PAST_FOUNDER, /* it was just restored, or its node is the only one */
    PAST_UNKNOWN,
};

struct settings_setup {
    struct settings_host host;
    struct span note; /* what the host was last given to keep; empty: there is none, or it is damaged */
    enum settings_past past;
    int64_t etcd_history, usual_etcd_history;
};

/* Call it after front_set and front_users_begin, which name the other options, and before the front has clients.
 * Without it the front changes no setting by itself. A gateway only follows the record. False: the heap is full. */
bool cluster_settings_begin(struct front *front, const struct settings_setup *setup);
bool cluster_settings_note_is_whole(struct span note);
/* How many revisions the name service is to keep; 0: all. The number changes, and lives as long as the front. */
const int64_t *cluster_settings_etcd_history(const struct front *front);

/* ---- for the front; each may be called without cluster_settings_begin ---- */

void cluster_settings_turn(struct front *front);
int64_t cluster_settings_next_ns(const struct front *front);
/* False while this node's maxmemory may not be the cluster's. */
bool cluster_settings_allow_eviction(const struct front *front);
/* Are keys to be evicted when the memory is full, if there is no maxmemory? (service/kv/limits/kv_eviction_mark.h) */
bool cluster_settings_make_a_cache(const struct front *front);
/* The same for a policy that spares no key. Such data never goes to disk. */
bool cluster_settings_evict_any_key(const struct front *front);
/* May the users that this node's options name become those of a cluster that has none? */
bool cluster_settings_allow_users(struct front *front);
/* A CONFIG SET is about to send these values to the groups. */
void cluster_settings_expect(struct front *front, const struct shared_settings *settings);
/* The groups have taken a CONFIG SET. */
void cluster_settings_were_set(struct front *front);
/* CONFIG SET has given this node a maxmemory of its own. */
void cluster_settings_own_maxmemory(struct front *front);
/* Appends the member "ignored_options" of LOCKSTEP STATUS, behind a comma, if there are any. */
void cluster_settings_print_status(struct front *front, struct buffer *out);

#endif
