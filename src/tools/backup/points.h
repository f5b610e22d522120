/* The points of a backup: the states of all groups that it can restore. They are found by executing it.
 *
 * While the first group is alone, each of its deliveries ends in one; else each round of markers that is whole in all
 * groups (node/backup/marker_internal.h). Its shards must also cover each slot once, which they do not at the end of a
 * split below LEVEL_TRANSFERS. The point for a time is the last that holds nothing later.
 *
 * A round that has gone without some shards is a *partial* point. Each of those shards has the last state that the
 * backup has of it from before that round, if there is one.
 *
 * Below LEVEL_OPERATED several groups have no markers, and no transactions that span them. There every time is a point,
 * at which each group has executed the deliveries up to that time. */
#ifndef LOCKSTEP_CLI_BACKUP_POINTS_H
#define LOCKSTEP_CLI_BACKUP_POINTS_H

#include "tools/backup/backup_file.h"
#include "tools/backup/lacks.h"
#include "tools/backup/reviver.h"

/* A point still stands for this long after the beginning of a round that is no point. */
enum { POINT_STALE_MS_MAX = MARKER_INTERVAL_MS };

struct point_group {
    uint32_t group;
    uint32_t slots_end; /* as of point_slots_end */
    uint64_t index;
    bool is_absent;
    bool was_revived;
};

struct point {
    int64_t time_ns;
    uint32_t count; /* 0: there is no point */
    struct point_group *groups;
    uint32_t lack_count; /* 0: it is whole */
    struct lacked_shard *lacks;
};

/* Times for which there is a point that lacks only what came since the last round, or a second more. */
struct period {
    int64_t from_ns, to_ns;
    uint32_t lack_count;
    struct lacked_shard *lacks;
};

struct survey {
    struct point last;
    uint64_t round;         /* of `last`, or the one before it */
    bool precedes_group;    /* the first group has ended a later round, with a group that `last` does not have */
    struct period *periods; /* ascending */
    uint32_t period_count, period_capacity;
    struct revival *first; /* at `last`, if it happens to stand there; else NULL */
};

/* Executes a chapter up to that time, a group at a time. It finds only the whole points. */
void survey_chapter(const struct chapter *chapter, int64_t until_ns, struct survey *out);
/* The same, with the partial ones too. */
void survey_with_partial(const struct chapter *chapter, int64_t until_ns, struct survey *out);
void survey_free(struct survey *survey);
/* The last time that can be restored from the chapters that were saved before `before_ns`, or 0. A chapter may end in
 * rounds that are no points, so this executes it. */
int64_t survey_last_time(const struct backup_reader *reader, int64_t before_ns);
/* The state of the place-th group of the survey's last point, which the caller frees. NULL: it is an absent shard, and
 * there is no state of it. At a partial point, the first state that is given of each group has a history of the
 * transactions that may be torn (revival_keep_history). */
struct revival *survey_revive(const struct chapter *chapter, struct survey *survey, uint32_t place);
/* The last state of one group up to that time, whether that is a point or not, from the last of these chapters that has
 * one. The caller frees it. NULL: there is none. */
struct revival *chapters_revive(const struct chapter *chapters, uint32_t count, uint32_t group, int64_t until_ns);

#endif
