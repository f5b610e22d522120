/* Where a standby's last point is, and what must wait so that it stays (standby.h). */
#include "node/backup/backup_rules.h"
#include "node/backup/former.h"
#include "node/backup/marker_internal.h"
#include "node/backup/standby_point.h"
#include "node/backup/standby_site.h"
#include "storage/checkpoint_point.h"

enum { PATIENCE_INTERVALS = 3, LOOK_MS = 100, LONG_LOGS = 4, UNHEARD_PATIENCES = 10 };

static const struct directory *directory_of(const struct member *member)
{
    return kv_groups_directory(member->service, member->service_self);
}

/* ---- is there a point in the streams? ----
 *
 * The answer may be no although there is one, but yes only where tools/backup/points.c finds it. */

/* Rounds count only while this stays the same. Transfers change the directory all the time, and a round from before a
 * change is still a point unless a group has been dropped, whose copies may be gone. */
static uint64_t version_for_points(const struct directory *directory)
{
    return directory->latest_transfer != 0 ? UINT64_MAX - (directory->next_number - directory->count)
                                           : directory->version;
}

void member_note_whole_round(struct member *member)
{
    struct whole_rounds *rounds = &marking_of(member)->rounds;
    uint64_t round = marking_of(member)->last.round;
    if (!member->has_stream || !member->role->is_fed || !member->role->holds_copy)
        return;
    const struct directory *directory = member->spec->group == 0 ? directory_of(member) : NULL;
    uint64_t version = directory != NULL ? version_for_points(directory) : 0;
    bool alike = version == rounds->directory_version &&
                 (member_slots_end(member) == rounds->slots_end || member->node->directory.latest_transfer != 0);
    rounds->bits = (alike ? rounds_seen_from(round, rounds->newest, rounds->bits) : 0) | 1;
    rounds->newest = round;
    rounds->position = wal_next_position(member->node->wal, member->spec->group) - 1;
    rounds->directory_version = version;
    rounds->next_group = directory != NULL ? directory->next_number : 0;
    rounds->slots_end = member_slots_end(member);
}

uint64_t member_kept_rounds(const struct member *member)
{
    const struct whole_rounds *own = &marking_of(member)->rounds;
    if (own->leaves || own->newest <= own->lost || member->adopting.phase != ADOPT_NONE ||
        wal_stored_position(member->node->wal, member->spec->group) < own->position)
        return 0;
    return own->newest - own->lost < 64 ? own->bits & ((UINT64_C(1) << (own->newest - own->lost)) - 1) : own->bits;
}

/* Bit i stands for `round` - i. */
static uint64_t own_rounds(const struct node *node, uint32_t group, uint64_t round)
{
    const struct member *member = node_member_of(node, group);
    const struct whole_rounds *own = member != NULL ? &marking_of(member)->rounds : NULL;
    if (own == NULL || !point_slots_agree(point_slots_end(directory_of(node->members[0]), group), own->slots_end))
        return 0;
    return rounds_seen_from(round, own->newest, member_kept_rounds(member));
}

/* A node that holds all shards keeps a point of its own, so that its directory is enough for a promotion. */
static bool relies_on_site(const struct node *node, const struct directory *directory)
{
    for (uint32_t i = 0; node_shares_shards(node) && i < directory->count; i++) {
        const struct member *member = node_member_of(node, directory->groups[i].number);
        if (directory->groups[i].shard.standing == SHARD_LISTED &&
            (member == NULL || marking_of(member)->rounds.leaves))
            return true;
    }
    return false;
}

/* 0: there is none. With `promised`, the rounds of other nodes count only if they have promised to keep them. */
static uint64_t latest_round(const struct node *node, bool promised)
{
    const struct directory *directory = directory_of(node->members[0]);
    const struct whole_rounds *first = &marking_of(node->members[0])->rounds;
    if (directory == NULL || version_for_points(directory) != first->directory_version)
        return 0;
    bool asks_site = relies_on_site(node, directory);
    uint64_t common = own_rounds(node, 0, first->newest);
    for (uint32_t i = 0; i < directory->count && directory->groups[i].number < first->next_group && common != 0; i++) {
        uint32_t group = directory->groups[i].number;
        if (!group_is_in_points(&directory->groups[i]) ||
            (node_member_of(node, group) == NULL && rule_is_off(node->members[0]->spec, STANDBY_SITE_IGNORED)))
            continue;
        uint64_t bits = own_rounds(node, group, first->newest);
        if (asks_site)
            bits |= node_site_rounds(node, group, point_slots_end(directory, group), first->newest, promised);
        common &= bits;
    }
    return common != 0 ? first->newest - (uint64_t)__builtin_ctzll(common) : 0;
}

/* While the first group is alone, each of its states is a point. */
static bool is_durably_alone(struct member *first)
{
    struct whole_rounds *rounds = &marking_of(first)->rounds;
    const struct wal *wal = first->node->wal;
    if (first->state_index == 0 || first->adopting.phase != ADOPT_NONE ||
        marking_of(first)->last.phase == MARKER_OPEN ||
        (directory_of(first) != NULL && directory_needs_markers(directory_of(first))))
        rounds->alone_from = 0;
    else if (rounds->alone_from == 0)
        rounds->alone_from = wal_next_position(wal, first->spec->group);
    return rounds->alone_from != 0 && wal_stored_position(wal, first->spec->group) + 1 >= rounds->alone_from;
}

static bool has_point_after(struct node *node, uint64_t round)
{
    return is_durably_alone(node->members[0]) || latest_round(node, true) > round;
}

void member_standby_save_begun(struct member *member)
{
    struct whole_rounds *rounds = &marking_of(member)->rounds;
    rounds->saving = marking_of(member)->last.round;
    rounds->alone_from = 0;
    rounds->waits_ns = 0;
}

/* ---- the point's place ---- */

static bool is_standby(const struct node *node)
{
    const struct replica *own = node_replica(node, node->options->id);
    if (!node_is_replica(node, node->options->id) || rule_is_off(node->members[0]->spec, STANDBY_POINT_NOT_KEPT))
        return false;
    for (uint32_t i = 0; i < node->directory.count; i++)
        if (group_is_in_points(&node->directory.groups[i]) && !replica_copies(own, &node->directory.groups[i]))
            return false;
    return true;
}

static void remove_file(struct node *node, enum point_place place)
{
    node_lending_end(node);
    (void)checkpoint_remove_all(node->disk, CHECKPOINT_POINT_GROUP); /* else at the next start */
    backups_of(node)->standby.place = place;
    backups_of(node)->standby.filed_round = 0;
    backups_of(node)->standby.promised_ns = 0;
}

/* The other nodes of the site may count on any round that this one has offered, so only a later one frees the file. */
static void note_filed(struct node *node, enum point_place place)
{
    struct standby *standby = &backups_of(node)->standby;
    standby->place = place;
    for (uint32_t i = 0; node_shares_shards(node) && i < node->member_count; i++)
        if (marking_of(node->members[i])->rounds.newest > standby->filed_round)
            standby->filed_round = marking_of(node->members[i])->rounds.newest;
}

static void give_up(struct node *node, int error)
{
    node_find(node,
              "this replica cannot keep its last point (%s), so until it has the next one, `lockstep recover "
              "--promote` takes its directory only with --latest",
              error_text(error));
    remove_file(node, POINT_NOWHERE);
}

/* After a start. Streams that are not empty are taken to have a point. */
static void find_place(struct node *node)
{
    if (backups_of(node)->standby.place != POINT_UNKNOWN)
        return;
    int error = node_point_read(node, 0, 0, &(struct buffer){0});
    if (error == OK || error == ERROR_BUSY || error == ERROR_NO_MEMORY) {
        note_filed(node, POINT_IN_FILE);
        backups_of(node)->standby.promised_ns = node->now_ns; /* it may have, just before it stopped */
    } else {
        remove_file(node, node->members[0]->state_index > 0 ? POINT_IN_STREAMS : POINT_NOWHERE);
    }
}

/* The round reaches the disk with the next inventory, which any loss of a stream brings about. While the file is there,
 * the streams' points are not kept, so they do not count. */
static void note_point(struct node *node)
{
    uint64_t round = backups_of(node)->standby.place == POINT_IN_STREAMS ? latest_round(node, true) : 0;
    if (round > node->inventory.point_round)
        node->inventory.point_round = round;
}

uint64_t node_point_round(const struct node *node)
{
    return node->inventory.point_round;
}

bool node_point_is_in_file(const struct node *node)
{
    return backups_of(node)->standby.place == POINT_IN_FILE;
}

/* A point that could not be copied no longer counts. Otherwise checkpoints would wait for one copy after another. */
static void drive_copy(struct node *node)
{
    int result = point_copy_turn(node);
    if (result < 0) {
        give_up(node, result);
        backups_of(node)->standby.filed_round = latest_round(node, false);
    } else if (result > 0) {
        backups_of(node)->standby.place = POINT_IN_FILE;
    }
}

/* Such a group has its old point until it asks again. Without the file it would then have to wait for another one. */
static bool adoption_is_due(const struct node *node)
{
    for (uint32_t i = 0; i < node->member_count; i++)
        if (marking_of(node->members[i])->rounds.stuck_at > node->members[i]->state_index)
            return true;
    return false;
}

/* Without writes no round comes by itself. After one that has failed, the leaders know best when to try again. */
static void ask_for_round(struct node *node)
{
    const struct marking *first = marking_of(node->members[0]);
    struct standby *standby = &backups_of(node)->standby;
    if (!marker_is_whole(&first->last) || first->begin_ns > node->now_ns || standby->ask_ns > node->now_ns)
        return;
    standby->ask_ns = node->now_ns + marker_interval_ns(node->directory.count);
    node_marker_ask(node, first->last.round + 1, MARKER_HOLD_MS);
}

static void look_for_point(struct node *node)
{
    struct standby *standby = &backups_of(node)->standby;
    find_place(node);
    if (!is_standby(node)) {
        if (standby->place != POINT_NOWHERE)
            remove_file(node, POINT_NOWHERE);
    } else if (standby->place != POINT_IN_STREAMS && !adoption_is_due(node) &&
               has_point_after(node, standby->filed_round)) {
        remove_file(node, POINT_IN_STREAMS);
    } else if (standby->place == POINT_IN_FILE && wal_is_short(node->wal)) { /* or it would never get another point */
        give_up(node, ERROR_NO_SPACE);
    }
    note_point(node);
}

static void report_to_site(struct node *node)
{
    struct standby *standby = &backups_of(node)->standby;
    bool lacks_point = is_standby(node) && (standby->place == POINT_IN_FILE || standby->place == POINT_NOWHERE);
    bool promises = lacks_point && standby->silent_until_ns <= node->now_ns && !adoption_is_due(node) &&
                    latest_round(node, false) > standby->filed_round;
    if (promises)
        standby->promised_ns = node->now_ns;
    else if (lacks_point && marking_of(node->members[0])->rounds.newest <= standby->filed_round)
        ask_for_round(node);
    node_site_report(node, promises || standby->place == POINT_IN_STREAMS);
}

void node_standby_turn(struct node *node)
{
    struct standby *standby = &backups_of(node)->standby;
    if (standby->place == POINT_BEING_COPIED)
        drive_copy(node);
    if (standby->look_ns > node->now_ns || node_replica(node, node->options->id) == NULL)
        return;
    standby->look_ns = node->now_ns + LOOK_MS * NS_PER_MS;
    if (standby->place != POINT_BEING_COPIED)
        look_for_point(node);
    if (node_shares_shards(node))
        report_to_site(node);
}

int64_t node_standby_next_ns(const struct node *node)
{
    int64_t copy_ns = point_copy_next_ns(node), look_ns = backups_of(node)->standby.look_ns;
    look_ns = look_ns > node->now_ns ? look_ns : node->now_ns;
    return node_shares_shards(node) && look_ns < copy_ns ? look_ns : copy_ns;
}

/* ---- waiting ---- */

/* Many groups take turns with their checkpoints, so the log can grow although none of them waits for long. */
static bool waits_for_round(struct member *member)
{
    struct node *node = member->node;
    struct whole_rounds *rounds = &marking_of(member)->rounds;
    uint64_t log_bytes = node->options->log_bytes;
    if (rounds->waits_ns == 0)
        rounds->waits_ns = node->now_ns;
    if (node->now_ns - rounds->waits_ns > PATIENCE_INTERVALS * marker_interval_ns(node->directory.count) ||
        wal_is_short(node->wal) ||
        (log_bytes > 0 && wal_cut(node->wal, member->spec->group, LONG_LOGS * log_bytes + node_data_bytes(node), 0)))
        return false;
    ask_for_round(node);
    return true;
}

/* The others believe a report for less than this node's patience. One that is not heard may have counted on the
 * promise, and may tell so when it is back. */
static bool takes_promise_back(struct node *node)
{
    struct standby *standby = &backups_of(node)->standby;
    int64_t patience_ns = PATIENCE_INTERVALS * marker_interval_ns(node->directory.count);
    if (standby->promised_ns == 0 || wal_is_short(node->wal) ||
        node->now_ns - standby->promised_ns > (node_site_hears_all(node) ? 1 : UNHEARD_PATIENCES) * patience_ns)
        return false;
    standby->silent_until_ns = node->now_ns + NS_PER_S;
    return true;
}

static bool must_wait(struct member *member, enum stream_loss loss)
{
    struct node *node = member->node;
    struct standby *standby = &backups_of(node)->standby;
    const struct whole_rounds *rounds = &marking_of(member)->rounds;
    find_place(node);
    if (standby->place == POINT_NOWHERE && !adoption_is_due(node) && has_point_after(node, standby->filed_round))
        remove_file(node, POINT_IN_STREAMS); /* it has come since the last look */
    note_point(node);
    if (standby->place == POINT_IN_FILE && member->cutting.failures > 1) { /* the file takes the room that it needs */
        give_up(node, ERROR_NO_SPACE);
        return false;
    }
    /* Otherwise checkpoints that come more often than rounds could keep it from ever having a point. */
    if (standby->place == POINT_NOWHERE || (standby->place == POINT_IN_FILE && node_shares_shards(node)))
        return (loss == STREAM_CUT && waits_for_round(member)) || takes_promise_back(node);
    if (standby->place != POINT_IN_STREAMS)
        return standby->place == POINT_BEING_COPIED;
    if (loss != STREAM_REPLACED && has_point_after(node, loss == STREAM_CUT ? rounds->saving : rounds->offered))
        return false;
    if (loss != STREAM_REPLACED && waits_for_round(member))
        return true;
    if (rule_is_off(member->spec, STANDBY_POINT_NOT_COPIED))
        return false;
    int error = point_copy_begin(node);
    if (error == OK)
        note_filed(node, POINT_BEING_COPIED);
    else
        give_up(node, error);
    return error == OK;
}

bool member_keeps_point(struct member *member, enum stream_loss loss)
{
    struct whole_rounds *rounds = &marking_of(member)->rounds;
    if (loss == STREAM_REPLACED)
        rounds->stuck_at = member->state_index + 1;
    if (member->has_stream && member->role->is_fed && member->role->holds_copy && member->state_index > 0 &&
        is_standby(member->node) && must_wait(member, loss))
        return true;
    if (loss == STREAM_CUT)
        rounds->lost = rounds->saving;
    if (loss != STREAM_DROPPED) /* of several dropped groups, each is asked until none waits */
        rounds->waits_ns = 0;
    return false;
}

/* Two copies that leave at once cannot each rely on the other, since each needs a later round than it has offered. */
bool member_standby_leaves(struct member *member, bool leaves)
{
    struct whole_rounds *rounds = &marking_of(member)->rounds;
    if (leaves != rounds->leaves) {
        rounds->leaves = leaves;
        rounds->offered = leaves ? rounds->newest : 0;
        rounds->waits_ns = 0;
    }
    return leaves && !member_keeps_point(member, STREAM_DROPPED);
}
