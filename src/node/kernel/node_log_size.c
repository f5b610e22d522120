/* When a checkpoint is due, and how the log and the checkpoints share the disk.
 *
 * Members ask for one after so much of their own doing; how much of the disk that takes only the log knows. So they are
 * told when it is too much, or when the disk is full: then a checkpoint is the way to get room, if it finds some
 * itself. One that finds none is tried again as soon as there may be enough, and from then on the log leaves it some.
 * When nobody has made room for a while, it takes the place of the older of the two that are kept.
 *
 * A log also leaves room while it is far beyond its size, as when a checkpoint or an adoption takes long. If it took
 * the whole disk, nothing could be written that lets it be cut. */
#include "base/time.h"
#include "node/kernel/node_crowd.h"
#include "node/kernel/node_internal.h"
#include "node/node_rules.h"
#include "protocol/consensus/shared/pbft_rules.h"

enum {
    FULL_RETRY_MS = 500,             /* after one that found no room, when there seems to be enough */
    CHECKPOINT_OVERHEAD = 64 * 1024, /* of a file, beside the service's data */
    LOOK_MS = 1000,
    AFTER_FAILURE_S = 5,
    SPACING_LOGS_MAX = 4,
    SPACING_SEGMENTS_MAX = 128, /* each is a file that a restart reads */
    LARGE_COMMAND_BYTES = 1024, /* on average */
    CROWDED_OPEN_MAX = 4,
    HURRY_BYTES_A_NUMBER = 4096,
    REPLAY_STEPS_MAX = 150000000,
    CUT_BYTES_A_GROUP = 16 * 1024, /* of log that a PBFT member writes for a checkpoint of its own */
    CUT_AGAIN_MS = 10000,          /* the same in any case; or when the log could not be cut as far as was wished */
};

/* Large commands are as fast to execute again as a checkpoint is to load, and it is the disk's bandwidth that limits
 * them. So they get twice the usual log, or twice the data if that is less. 0: the commands are small. */
static uint64_t spacing_of_large_commands(const struct member *member, uint64_t data)
{
    uint64_t usual = member->spec->tuning.checkpoint_log_bytes;
    bool are_few = member->state_index - member->checkpoint_index < usual / LARGE_COMMAND_BYTES;
    return are_few && group_can(member->spec)->checkpoint_alone ? 2 * (data < usual ? data : usual) : 0;
}

/* Half of the data: then checkpoints write twice as much as the log, and a restart executes half as much as it loads.
 */
uint64_t member_checkpoint_spacing(const struct member *member)
{
    uint64_t size = member->node->options->log_bytes, data = member_checkpoint_bytes(member);
    uint64_t large = spacing_of_large_commands(member, data), wanted = large > data / 2 ? large : data / 2;
    uint64_t most = SPACING_SEGMENTS_MAX * member->node->options->wal_segment_bytes;
    if (most > SPACING_LOGS_MAX * size)
        most = SPACING_LOGS_MAX * size;
    return wanted <= size / 4 ? 0 : wanted < most ? wanted : most;
}

/* Is it time to say it again? */
static bool may_tell(const struct member *member, uint64_t cut)
{
    const struct cutting *state = &member->cutting;
    const struct node *node = member->node;
    int64_t passed_ns = node->now_ns - state->told_ns;
    if (state->told == 0 || passed_ns >= CUT_AGAIN_MS * NS_PER_MS)
        return true;
    if (state->failures == 0)
        return cut > state->told;
    return passed_ns >= FULL_RETRY_MS * NS_PER_MS && node->disk->room(node->disk) >= member_checkpoint_bytes(member);
}

static uint64_t tell_cut(struct member *member, uint64_t cut)
{
    member->cutting.told = cut;
    member->cutting.told_ns = member->node->now_ns;
    return cut;
}

/* A long log has many segments, and this is asked in every turn. */
static bool may_be_long(struct member *member)
{
    struct cutting *state = &member->cutting;
    const struct node *node = member->node;
    uint64_t segments = wal_counters(node->wal)->segments;
    if (node->options->log_bytes == 0 || (segments == state->segments && node->now_ns < state->look_ns))
        return false;
    state->segments = segments;
    state->look_ns = node->now_ns + LOOK_MS * NS_PER_MS;
    return true;
}

/* A gap in the log would be met at each start: once the member was filled, a checkpoint can stand for what lies
 * before. */
static uint64_t gap_cut(struct member *member)
{
    struct member_status status;
    if (member->kept.mended_from == 0)
        return 0;
    if (wal_first_position(member->node->wal, member->spec->group) >= member->kept.mended_from)
        member->kept.mended_from = 0;
    member_status(member, &status);
    return status.voter || member->role->is_fed ? member->kept.mended_from : 0;
}

/* A PBFT member writes to the log in order to cut it: a few records, or without the safeguard empty requests up to its
 * next regular checkpoint. If the log were shorter than what all groups write for that, they would never stop. */
static bool is_worth_hurry(const struct member *member)
{
    const struct node *node = member->node;
    bool alone = !rule_is_off(member->spec, SAFEGUARD_CUTS_ALONE);
    uint64_t each = alone ? CUT_BYTES_A_GROUP
                          : (uint64_t)member->spec->tuning.checkpoint_interval * HURRY_BYTES_A_NUMBER;
    return group_can(member->spec)->checkpoint_alone ||
           wal_cut(node->wal, member->spec->group, node->member_count * each, 0) != 0;
}

bool member_may_save(const struct member *member)
{
    const struct node_saving *last = &member->saving;
    return member->checkpointing.writer == NULL &&
           (!last->failed || member->node->now_ns >= last->began_ns + last->took_ns + AFTER_FAILURE_S * NS_PER_S);
}

void node_checkpoint_ask(struct node *node, uint32_t group)
{
    struct member *member = node_member_of(node, group);
    if (member->state_index == member->checkpoint_index) {
        member->saving.saved_wall_ns = node->wall_ns; /* it is there */
        return;
    }
    member->saving.asked = member->cutting.asked = true;
    member_wake(member);
}

/* A short log of expensive commands can take long to execute again. A step is some nanoseconds (contract/memory.h), as
 * is a byte of a checkpoint; so with much data a restart may replay for about as long as it loads. */
static bool is_long_to_replay(struct member *member)
{
    struct service_memory *memory = member->memory;
    if (memory == NULL || memory->work < REPLAY_STEPS_MAX || memory->work < member_checkpoint_bytes(member) / 2 ||
        rule_is_off(member->spec, SAFEGUARD_WORK_CHECKPOINT))
        return false;
    memory->work /= 2; /* if the member does not make one now, it is asked again later */
    return true;
}

/* On a tight disk the first checkpoint that finds no room may be one too late: nothing could cut the log then. */
static void note_tight_disk(struct member *member)
{
    struct node *node = member->node;
    if (node->leaves_room || group_can(member->spec)->checkpoint_alone)
        return;
    const struct adopting *adopting = &member->adopting;
    uint64_t files = member_checkpoint_bytes(member) + CHECKPOINT_OVERHEAD +
                     (adopting->phase != ADOPT_NONE ? adopting->seal.size : 0);
    node->leaves_room = node->disk->room(node->disk) < files + 2 * node->options->log_bytes;
}

/* After a failure, a member asks for another checkpoint only when it has executed more. It cannot once its table of
 * entries is full, however small those entries are. A full disk has retries of its own. */
static bool is_stuck_after_failure(const struct member *member)
{
    const struct wal *wal = member->node->wal;
    uint32_t group = member->spec->group;
    return member->saving.failed && member_may_save(member) && !wal_is_short(wal) &&
           wal_next_position(wal, group) - wal_first_position(wal, group) >=
               member->spec->tuning.log_entries_max / 4 * 3;
}

/* Unless they are the only sound ones. What cannot be removed is in the way of nothing but room. */
static void remove_older_checkpoints(struct member *member)
{
    if (member->checkpoint_index > 0 && !member->checkpoint_is_damaged)
        (void)checkpoint_remove_others(member->node->disk, &member->checkpoint_head);
    member_sweep_values(member);
}

static bool adoption_awaits_log(const struct member *member)
{
    return member->adopting.phase == ADOPT_SEAL && !member->adopting.finish_called;
}

/* An adoption ends only when its record is stored, and until then its member may keep the whole log from being cut. So
 * if that record finds no room for a while, it takes the place of the older checkpoints of all groups. A member whose
 * next checkpoint may have its name already is left out, since that one would be removed too. */
static void make_room_for_adoption(const struct member *member)
{
    const struct node *node = member->node;
    int64_t long_ago_ns = node->now_ns - CUT_AGAIN_MS * NS_PER_MS;
    if (!adoption_awaits_log(member) || !wal_is_short(node->wal) || member->adopting.retry_at_ns > long_ago_ns)
        return;
    for (uint32_t i = 0; i < node->member_count; i++) {
        struct member *other = node->members[i];
        if (adoption_awaits_log(other))
            other->adopting.retry_at_ns = node->now_ns;
        bool is_sealing = other->adopting.phase != ADOPT_NONE && other->adopting.finish_called;
        if (other->checkpointing.writer == NULL && !is_sealing)
            remove_older_checkpoints(other);
    }
}

static uint64_t cut_due(struct member *member)
{
    const struct node *node = member->node;
    uint64_t bytes = node->options->log_bytes, cut = 0;
    if (member->checkpointing.writer != NULL || member->adopting.phase != ADOPT_NONE)
        return 0;
    if (rule_is_off(member->spec, ABLATION_LOG_NOT_CUT))
        return 0;
    if (member->cutting.asked || is_long_to_replay(member)) {
        member->cutting.asked = false;
        return member->cutting.told > 0 ? member->cutting.told : 1; /* no more of the log need go for it */
    }
    if (node->now_ns - member->cutting.told_ns >= LOOK_MS * NS_PER_MS &&
        (member_carries_too_much(member) || is_stuck_after_failure(member)))
        return tell_cut(member, member->cutting.told > 0 ? member->cutting.told : 1);
    uint64_t gap = gap_cut(member);
    if (gap > 0 && may_tell(member, gap))
        return tell_cut(member, gap);
    if (wal_is_short(node->wal))
        cut = wal_cut(node->wal, member->spec->group, 0, 0);
    else if (!member->log_is_held && may_be_long(member))
        cut = wal_cut(node->wal, member->spec->group, bytes / 8 * 5, bytes / 4);
    if (cut == 0 || !may_tell(member, cut) || !is_worth_hurry(member))
        return 0;
    /* A checkpoint of much data for little log would only be work. */
    uint64_t data = member_checkpoint_bytes(member);
    if (!wal_is_short(node->wal) && wal_cut(node->wal, member->spec->group, data, 0) == 0)
        return 0;
    /* The last wish has freed nothing. A member may have to store more before it can drop anything. */
    if (cut == member->cutting.told && member->cutting.failures == 0 && wal_room(node->wal) == 0)
        remove_older_checkpoints(member);
    return tell_cut(member, cut);
}

/* All groups share the log, so it gets too long for all at once. Where they are many they take turns: else clients
 * would wait for a thousand files. */
uint64_t member_log_cut(struct member *member)
{
    struct node *node = member->node;
    note_tight_disk(member);
    make_room_for_adoption(member);
    if (!directory_is_crowded(&node->directory) || member == node->members[0])
        return cut_due(member);
    if (node->urged_turn != node->counters.turns)
        node->checkpoints_urged = 0;
    node->urged_turn = node->counters.turns;
    uint64_t cut = node->checkpoints_open + node->checkpoints_urged < CROWDED_OPEN_MAX ? cut_due(member) : 0;
    node->checkpoints_urged += cut > 0;
    return cut;
}

/* What the checkpoint that it fetches has yet to take of the disk. It may be far more than the member's own data. */
static uint64_t bytes_to_fetch(const struct member *member)
{
    const struct adopting *state = &member->adopting;
    uint64_t size = state->head.size > state->seal.size ? state->head.size : state->seal.size;
    if (state->phase == ADOPT_FETCH)
        return size - state->have;
    return state->phase == ADOPT_LEAVE || state->phase == ADOPT_REST ? size : 0;
}

/* A log of one segment cannot be cut. If that is a large one, the room for its second copy must not deny it another. */
static uint64_t allow_second_segment(const struct node *node, uint64_t room, uint64_t least)
{
    const struct wal_counters *log = wal_counters(node->wal);
    uint64_t segment = node->options->wal_segment_bytes;
    if (room == least || log->segments > 1 || log->segment_bytes <= segment)
        return room;
    uint64_t available = node->disk->room(node->disk);
    return available >= least + segment && available < room + segment ? available - segment : room;
}

/* Not inlined, so that other turns need not save its registers. */
__attribute__((noinline)) static void leave_room_for_checkpoints(struct node *node, bool is_long)
{
    uint64_t segment = node->options->wal_segment_bytes, size = node->options->log_bytes;
    uint64_t log = wal_counters(node->wal)->segment_bytes, data = 0, all_data = 0, fetched = 0, room = 0;
    bool awaited = false, proven = false;
    for (uint32_t i = 0; i < node->member_count; i++) {
        const struct member *member = node->members[i];
        uint64_t used = member_checkpoint_bytes(member);
        data = used > data ? used : data;
        all_data += used;
        proven |= !group_can(member->spec)->checkpoint_alone;
        fetched += bytes_to_fetch(member);
        awaited |= adoption_awaits_log(member);
    }
    /* PBFT stores requests before they are ordered, so all of the log may yet become data. */
    uint64_t own = data + (proven ? log : 0);
    /* No segment may be free before each group has a new checkpoint, and a group may have no older one to give up. */
    if (is_long && log - size > all_data && all_data > own)
        own = all_data;
    uint64_t files = (fetched > own ? fetched : own) + CHECKPOINT_OVERHEAD;
    if (is_long && log - size > data)
        room = files + segment; /* an adoption begins with a record */
    else if (node->leaves_room)
        room = files;
    /* That keeps new requests out. Votes may take of it, since nothing is executed or cut without them. */
    uint64_t least = proven && room > 0 ? (fetched > data ? fetched : data) + CHECKPOINT_OVERHEAD : room;
    wal_leave_room(node->wal, allow_second_segment(node, room, least), awaited ? 0 : least);
}

void node_leave_room(struct node *node)
{
    bool is_long = node->options->log_bytes > 0 && wal_counters(node->wal)->segment_bytes > node->options->log_bytes;
    if (is_long || node->leaves_room)
        leave_room_for_checkpoints(node, is_long);
    else
        wal_leave_room(node->wal, 0, 0);
}

void member_make_room(struct member *member)
{
    struct node *node = member->node;
    node->leaves_room = true;
    node_leave_room(node);
    member->cutting.told_ns = node->now_ns;
    if (++member->cutting.failures > 1)
        remove_older_checkpoints(member);
}
