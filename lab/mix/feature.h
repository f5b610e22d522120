/* The contract between the mixed campaign (mix.h) and one feature.
 *
 * A run calls `configure` of each feature that it has, makes the world, and calls `start` before any node boots. From
 * then on it has a *moment* every 20 ms on average, with `serve`, `talk`, `act` and `has_occurred`. Once all has healed
 * it asks `has_settled`, then `has_converged`, and at the end `judge`. Every function but has_occurred may be NULL. A
 * feature keeps its state in its own file, and resets it in `configure`. It takes random numbers from draw(), from
 * `start` on. */
#ifndef LOCKSTEP_LAB_MIX_FEATURE_H
#define LOCKSTEP_LAB_MIX_FEATURE_H

#include "lab/world/sites/copies.h"
#include "lab/world/workload/workload.h"
#include "lab/mix/feature_list.h"
#include "lab/mix/mix.h"

#define FEATURE_PLACE(name) FEATURE_##name,
enum feature_place { MIX_FEATURES(FEATURE_PLACE) FEATURE_COUNT };
#define FEATURE_BIT(name) (UINT64_C(1) << FEATURE_##name)

/* The nodes are numbered in this order: founders, followers, replicas. */
enum { MIX_FOUNDERS = 3, MIX_FOLLOWERS_MAX = 2, MIX_REPLICAS_MAX = 2, MIX_SHARDS_MAX = 5, MIX_MOMENT_MS = 20 };
enum { MIX_NODES_MAX = MIX_FOUNDERS + MIX_FOLLOWERS_MAX + MIX_REPLICAS_MAX };
/* For requests whose answer nobody takes. */
#define MIX_UNHEARD ((uint64_t)(NODE_DOORS_MAX - 1) << NODE_DOOR_SHIFT)

struct mix {
    uint64_t features;
    uint32_t faults;              /* the kinds that the run may have */
    bool is_sequel;               /* this run goes on from what an earlier one has left (feature.has_sequel) */
    struct world_options options; /* `configure` may change these, */
    uint32_t followers, replicas; /* and how many nodes join; one that is to leave counts no more */
    bool joins_plainly;           /* as with --join alone, which makes a learner while there are no shards */
    bool memory_will_fall;        /* no client may ask for much memory yet */
    int64_t faults_ns;            /* for how long faults strike */
    struct workload workload;     /* of the world's own clients */
    struct world *world;          /* from `start` on */
    int64_t backlog_ns;           /* when finite work last began or advanced; a run gets some more time from then on */
};

struct feature {
    const char *name;
    const char *evidence; /* what has_occurred looks for, as the summary prints it */
    uint32_t percent;     /* of the seeds that have what it needs draw it */
    uint64_t needs;       /* features */
    bool lasts;           /* a sequel has it too */

    void (*configure)(struct mix *mix);
    void (*start)(struct mix *mix);
    /* Is offered each line in each moment, and returns whether that line is its own. Lines that nobody takes run the
     * clients of shard_clients.h. */
    bool (*serve)(struct mix *mix, struct line *line);
    /* Each site gets so many more lines for it alone. `which` counts them from 0. */
    uint32_t line_count;
    void (*talk)(struct mix *mix, struct line *line, uint32_t which);
    /* It gets so many of the world's own clients, which act as in workload.ask. */
    uint32_t client_count;
    bool (*ask)(struct world *world, struct client *client, uint32_t node);
    void (*act)(struct mix *mix);
    bool (*has_occurred)(const struct mix *mix);
    /* Returns true, or UNSETTLED(...) with the tag of a property. It is asked only if the features before it have
     * settled. The clients of later ones may write until then, so it must not wait for the writes to end. */
    bool (*has_settled)(struct mix *mix);
    /* The same for what needs the clients at rest. It is asked once all features and the cluster have settled. */
    bool (*has_converged)(struct mix *mix);
    /* Reports through world_fail. */
    void (*judge)(struct mix *mix);
    /* After a run without a violation. True: a shorter one follows, in a new world. */
    bool (*has_sequel)(const struct mix *mix);
};

extern const struct feature *const mix_features[FEATURE_COUNT];

/* ---- for features (mix_tools.c) ---- */

static inline bool mix_has(const struct mix *mix, enum feature_place place)
{
    return (mix->features >> place & 1) != 0;
}

/* A number below `count` that follows from the seed and the feature alone, for `configure`. */
uint32_t mix_setting(const struct mix *mix, enum feature_place place, uint32_t count);
/* The number of the first of the lines that a site has for that feature alone. */
uint32_t mix_first_line(const struct mix *mix, enum feature_place place);
/* For `configure`: each node runs that front too. */
void mix_open_front(struct mix *mix, const char *name);
/* True in one moment of about every `mean_ms`. */
bool mix_is_due(uint32_t mean_ms);
/* Is that true of any node that is up? */
bool mix_any_node(const struct mix *mix, bool (*is_so)(const struct process *process));
/* May a node get another copy of a group? The commands of an operator refuse that where memory is short. */
bool mix_has_room(const struct mix *mix);
/* Draws `count` of the nodes that may vote, in ascending order. */
void mix_draw_voters(const struct mix *mix, uint32_t count, uint32_t *out);
/* Admits the next node if it is one from `first` to `last`, as a follower or as that replica. */
void mix_admit(struct mix *mix, uint32_t first, uint32_t last, const struct replica *replica);

#endif
