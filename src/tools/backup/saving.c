/* The passes of a save (saving.h). */
#include "tools/backup/saving.h"

#include <stdio.h>
#include <uv.h>

#include "base/crc32c.h"
#include "tools/backup/backup_time.h"
#include "tools/backup/points.h"
#include "tools/backup/series.h"
#include "tools/backup/window.h"

enum { AGAIN_MS = 25, KEEP_S = 1, POINTLESS_SAVES = 5 };

/* A window that takes this long is slow. That of a log is one answer, and twice as much must not time out. */
enum { STATE_WINDOW_S = 2, LOG_WINDOW_S = 1 };
enum { BEHIND_MS = 250 }; /* a log that takes longer to copy gets the widest window, lest the nodes drop it */

enum { TELL_S = 10 }; /* how often a backup that follows tells the nodes, each of which then writes a file */

enum { WHOLE_WAIT_S = 2 }; /* for a whole point where a partial one will do, in case a shard only elects a leader */

enum { HELD_UP_S = 10 }; /* a medium that takes so long for one request holds a follower up */

volatile sig_atomic_t saving_interrupted;

static struct archive_group *archived(struct saving *saving, const struct offer *offer)
{
    return archive_group_of(&saving->writer.place, offer->origin.group);
}

static void keep_streams(struct saving *saving)
{
    if (uv_hrtime() - saving->kept_ns < KEEP_S * NS_PER_S)
        return;
    donors_keep(saving->donors, saving->offers.list, saving->offers.count, &saving->writer.place);
    if (saving->former != NULL)
        saving_save(saving->former, false);
    saving->kept_ns = uv_hrtime();
}

/* A node keeps a checkpoint that it has replaced only while somebody reads it. */
static void keep_checkpoint(struct saving *saving)
{
    struct resp_value pieces[BACKUP_PIECES_MAX];
    const struct archive_group *group = saving->copied != NULL ? archived(saving, saving->copied) : NULL;
    if (group != NULL && group->state_have < group->state_size &&
        donors_fetch_pieces(saving->donors, saving->copied, group->state_size - 1, 0, 1, pieces) > 0)
        resp_value_free(pieces);
}

/* While the medium keeps a save waiting, the nodes keep what that save will need next. */
static void wait_for_medium(void *newest, int64_t waited_ns)
{
    bool held_up = waited_ns >= HELD_UP_S * NS_PER_S;
    for (struct saving *saving = newest; saving != NULL; saving = saving->former) {
        if (saving_interrupted && held_up)
            moving_fail("it was asked to end, and %s does not take the last save", saving->wish->paths.list[0]);
        donors_keep(saving->donors, saving->offers.list, saving->offers.count, &saving->writer.place);
        keep_checkpoint(saving);
        saving->is_stale |= held_up && saving->wish->follow;
        if (held_up)
            saving->failing_ns = 0;
    }
}

/* The time since then was spent on work, and does not count as failing. */
static void spare_patience(struct saving *saving, uint64_t began_ns)
{
    if (saving->failing_ns != 0)
        saving->failing_ns += uv_hrtime() - began_ns;
}

/* Always false: the pass is over. */
static bool begin_anew(struct saving *saving, const struct offer *offer, const char *reason)
{
    snprintf(saving->donors->why, sizeof saving->donors->why, "group %s %s", offer->origin.name, reason);
    if (saving->writer.place.saved_ns > 0 && saving->wish->on_copied != nullptr)
        moving_note("%s: taking a new snapshot", saving->donors->why);
    else if (saving->writer.place.saved_ns > 0)
        moving_say("%s: saving all data anew. Times between %s and the cluster's last checkpoint cannot be restored",
                   saving->donors->why, time_text(saving->writer.place.saved_ns).text);
    backup_abandon(&saving->writer);
    saving->writer.place.group_count = 0;
    memset(saving->proposals, 0, sizeof saving->proposals);
    return false;
}

/* ---- states ---- */

static void write_base(struct saving *saving, const struct offer *offer, const struct archive_base *base)
{
    uint8_t bytes[ARCHIVE_GROUP_SIZE];
    if (saving->writer.place.group_count == 0)
        backup_write(&saving->writer, ARCHIVE_CHAPTER, 0, (struct span){0});
    backup_write(&saving->writer, ARCHIVE_GROUP, base->origin.group, archive_base_encode(base, bytes));
    donors_keep(saving->donors, offer, 1, &saving->writer.place);
    keep_streams(saving);
}

/* The copying of one checkpoint. */
struct transfer {
    uint8_t head[STATE_PIECE_HEAD_SIZE];
    uint64_t offset, step; /* of the next piece; the size of the last one */
    struct window window;
};

/* Pieces may come from different nodes, whose checkpoints of one index need not be the same bytes. */
static bool write_piece(struct saving *saving, const struct offer *offer, struct transfer *transfer,
                        struct resp_value *piece)
{
    uint8_t *head = transfer->head;
    if (piece->size <= STATE_PIECE_HEAD_SIZE ||
        (transfer->offset > 0 && memcmp(head, piece->text, STATE_PIECE_HEAD_SIZE) != 0))
        return false;
    if (transfer->offset == 0) {
        memcpy(head, piece->text, STATE_PIECE_HEAD_SIZE);
        write_base(saving, offer,
                   &(struct archive_base){offer->origin, offer->checkpoint, load_u64(head), load_u64(head + 8)});
    }
    uint8_t *body = (uint8_t *)piece->text + STATE_PIECE_HEAD_SIZE - 8;
    store_u64(body, transfer->offset);
    transfer->step = piece->size - STATE_PIECE_HEAD_SIZE;
    transfer->offset += transfer->step;
    backup_write(&saving->writer, ARCHIVE_STATE, offer->origin.group, span_of(body, 8 + transfer->step));
    return true;
}

static bool copy_pieces(struct saving *saving, const struct offer *offer, struct transfer *transfer)
{
    struct resp_value pieces[BACKUP_PIECES_MAX];
    uint64_t offset = transfer->offset, step = transfer->step, began_ns = uv_hrtime();
    uint32_t asked = 1;
    while (asked < transfer->window.pieces && offset + asked * step < load_u64(transfer->head))
        asked++;
    uint32_t count = donors_fetch_pieces(saving->donors, offer, offset, step, asked, pieces), written = 0;
    while (written < count && transfer->offset == offset + written * step &&
           write_piece(saving, offer, transfer, &pieces[written]))
        written++;
    for (uint32_t i = 0; i < count; i++)
        resp_value_free(&pieces[i]);
    window_adapt(&transfer->window, written < asked, uv_hrtime() - began_ns >= STATE_WINDOW_S * NS_PER_S);
    return written > 0 || asked > 1;
}

/* The group may have made a new checkpoint, and cut its log, while other groups were copied. */
static bool is_outdated(struct saving *saving, const struct offer *offer)
{
    struct resp_value empty;
    int error = donors_fetch_log(saving->donors, offer, offer->checkpoint, offer->checkpoint, 1, &empty);
    if (error == OK)
        resp_value_free(&empty);
    return error == ERROR_NOT_FOUND;
}

static bool copy_state(struct saving *saving, const struct offer *offer)
{
    saving->round_min = 0;
    if (saving->writer.place.group_count >= ARCHIVE_GROUPS_MAX)
        return begin_anew(saving, offer, "is one more than the 2,048 that can follow one full save");
    uint64_t began_ns = uv_hrtime();
    if (is_outdated(saving, offer))
        return false;
    struct transfer transfer = {.window = window_for(uv_hrtime() - began_ns)};
    if (offer->checkpoint == 0)
        write_base(saving, offer, &(struct archive_base){.origin = offer->origin});
    else if (!copy_pieces(saving, offer, &transfer))
        return false;
    for (const struct archive_group *group = archived(saving, offer); group->state_have < group->state_size;) {
        uint64_t before = transfer.offset;
        if (!copy_pieces(saving, offer, &transfer)) {
            backup_abandon(&saving->writer);
            return false;
        }
        keep_streams(saving);
        if (transfer.offset > before)
            saving->failing_ns = 0;
        if (moving_progress_due())
            moving_say("group %s: %" PRIu64 " of %" PRIu64 " MiB of its checkpoint", offer->origin.name,
                       group->state_have >> 20, group->state_size >> 20);
    }
    return true;
}

/* ---- deliveries ---- */

/* A cluster of one keeps its identity when it accepts a loss, or its directory is put back. */
static bool has_gone_back(struct saving *saving, const struct offer *offer)
{
    const struct archive_group *group = archived(saving, offer);
    struct resp_value last;
    if (offer->index < group->index)
        return offer->origin.group == 0 && offer->witnesses == 1; /* others may lag */
    if (group->last_first == 0 ||
        donors_fetch_log(saving->donors, offer, group->last_first - 1, group->index, 1, &last) != OK)
        return false;
    bool differs = crc32c(0, last.text, last.size) != group->last_crc;
    resp_value_free(&last);
    return differs;
}

static void note_proposals(struct saving *saving, struct span deliveries)
{
    for (struct stream_delivery delivery; stream_next(&deliveries, &delivery);) {
        uint64_t round = marker_round_proposed(&delivery);
        struct proposal *proposal = &saving->proposals[round % PROPOSALS_MAX];
        if (round != 0 && proposal->round != round)
            *proposal = (struct proposal){round, delivery.time_ns};
    }
}

static bool copy_deliveries(struct saving *saving, const struct offer *offer, uint64_t last)
{
    uint64_t began_ns = uv_hrtime();
    struct window window = {.pieces = 1};
    for (const struct archive_group *group = archived(saving, offer); group->index < last;) {
        struct resp_value next;
        uint64_t asked_ns = uv_hrtime();
        uint32_t asked = window.pieces;
        int error = donors_fetch_log(saving->donors, offer, group->index, last, asked, &next);
        uint64_t now_ns = uv_hrtime();
        if (window.pieces_max == 0)
            window = window_for(now_ns - asked_ns);
        if (now_ns - began_ns > BEHIND_MS * NS_PER_MS)
            window.pieces_max = BACKUP_PIECES_MAX;
        window_adapt(&window, error != OK, now_ns - asked_ns >= LOG_WINDOW_S * NS_PER_S);
        if (error != OK && asked > 1)
            continue;
        if (error == ERROR_NOT_FOUND)
            return begin_anew(saving, offer,
                              saving->wish->on_copied != nullptr
                                  ? "has a log that no longer reaches back to the copy"
                                  : "has a log that no longer reaches back to the backup");
        if (error != OK)
            return false;
        backup_write(&saving->writer, ARCHIVE_DELIVERIES, group->group, answer_text(&next));
        if (group->group == 0 && saving->offers.count > 1)
            note_proposals(saving, answer_text(&next));
        resp_value_free(&next);
        keep_streams(saving);
        if (group->index < last && uv_hrtime() - began_ns > NS_PER_S && moving_progress_due())
            moving_say("group %s: %" PRIu64 " commands to go", offer->origin.name, last - group->index);
    }
    spare_patience(saving, began_ns);
    return true;
}

/* ---- passes ---- */

/* A group that is not absent, and in which the last round is not whole; or NULL. */
static const struct offer *late_group(const struct offers *offers)
{
    const struct offer *first = offers->list, *late = NULL;
    for (const struct offer *offer = first; offer < first + offers->count; offer++)
        if (!offer->is_absent && (offer->round != first->round || (late == NULL && offer->whole_end == 0)))
            late = offer;
    return late;
}

/* The last round that is whole in all groups but the absent ones, or 0. The first group is asked before the others, so
 * over a slow link their last rounds may never be the same. */
static uint64_t common_round(const struct offers *offers)
{
    uint64_t last = offers->list[0].round, common = UINT64_MAX;
    for (const struct offer *offer = offers->list; offer < offers->list + offers->count; offer++)
        if (!offer->is_absent)
            common &= rounds_seen_from(last, offer->round, offer->whole_rounds);
    uint64_t round = common != 0 ? last - (uint64_t)__builtin_ctzll(common) : 0;
    return round >= offers->absent_since ? round : 0;
}

/* A shard that no node offers, although the rounds still wait for it; or NULL. */
static const struct offer *unreached_group(const struct offers *offers)
{
    for (const struct offer *offer = offers->list; offer < offers->list + offers->count; offer++)
        if (!offer_has_hosts(offer) && !offer->is_absent)
            return offer;
    return NULL;
}

static const struct offer *absent_group(const struct offers *offers)
{
    for (const struct offer *offer = offers->list; offer < offers->list + offers->count; offer++)
        if (offer->is_absent)
            return offer;
    return NULL;
}

static void note_lacks(struct saving *saving)
{
    const struct offers *offers = &saving->offers;
    saving->lack_count = 0;
    for (const struct offer *offer = offers->list; offer < offers->list + offers->count; offer++) {
        if (!offer->is_absent)
            continue;
        const struct archive_group *group = archived(saving, offer);
        struct lacked_shard *lack = &saving->lacks[saving->lack_count++];
        *lack = lack_of(&offers->directory, offer->origin.group);
        lack->has_state = group != NULL && group->index > 0;
        lack->since_ns = group != NULL ? group->last_ns : 0;
    }
}

/* The archive may end in rounds that have failed or are still open. It cannot be restored to their times. */
static int64_t end_of_common_round(const struct saving *saving)
{
    uint64_t next = common_round(&saving->offers) + 1;
    const struct proposal *proposal = &saving->proposals[next % PROPOSALS_MAX];
    int64_t saved_ns = saving->writer.saved.saved_ns, stale_ns = POINT_STALE_MS_MAX * NS_PER_MS;
    bool has_begun = next <= saving->offers.list[0].round && proposal->round == next;
    return has_begun && proposal->time_ns < saved_ns - stale_ns ? proposal->time_ns + stale_ns : saved_ns;
}

/* A group that has given slots to a shard which the directory does not list yet, or NULL. */
static const struct offer *splitting_group(const struct offers *offers)
{
    for (const struct offer *offer = offers->list; offer < offers->list + offers->count; offer++)
        if (offer_has_hosts(offer) && !offer->is_absent &&
            !point_slots_agree(point_slots_end(&offers->directory, offer->origin.group), offer->slots_end))
            return offer;
    return NULL;
}

static void explain_wait(struct saving *saving, bool has_partial, uint32_t hold_ms)
{
    const struct offers *offers = &saving->offers;
    const struct offer *unreached = unreached_group(offers), *late = late_group(offers);
    char *why = saving->donors->why;
    if (unreached != NULL)
        snprintf(why, sizeof saving->donors->why,
                 "no node that answers has a copy of %s. See `lockstep status`, or name its members with --address",
                 unreached->origin.name);
    else if (has_partial || (late == NULL && absent_group(offers) != NULL))
        snprintf(why, sizeof saving->donors->why, "%s is down. %s", absent_group(offers)->origin.name,
                 saving->wish->on_copied != nullptr ? "See `lockstep status`"
                                                    : "With --allow-partial, a save does not wait for it");
    else
        snprintf(why, sizeof saving->donors->why,
                 "there is no point over all groups: %s does not end a marker within %u ms. See `lockstep status`; "
                 "under heavy load, or on slow disks or networks, raise --hold",
                 (late != NULL ? late : offers->list)->origin.name, hold_ms);
}

/* Else one is asked for; after a round that was given up only once a second, since each delays the clients. */
static bool has_point(struct saving *saving)
{
    const struct offers *offers = &saving->offers;
    const struct offer *first = offers->list, *late = late_group(offers);
    if (saving->round_min == 0 || saving->version != offers->directory.version)
        saving->round_min = first->round + 1;
    saving->version = offers->directory.version;
    const struct offer *splitting = splitting_group(offers);
    if (splitting != NULL) {
        snprintf(saving->donors->why, sizeof saving->donors->why,
                 "there is no point over all groups until the split of %s has ended. See `lockstep status`",
                 splitting->origin.name);
        return false;
    }
    bool found = (late == NULL ? first->round : common_round(offers)) >= saving->round_min;
    if (found && (saving->takes_partial || absent_group(offers) == NULL))
        return donors_confirm_directory(saving->donors, offers);
    if (found && saving->partial_ns == 0)
        saving->partial_ns = uv_hrtime();
    uint32_t hold_ms = (uint32_t)(saving->wish->hold_ns / NS_PER_MS);
    if (first->round < saving->round_min || saving->mark_ns <= uv_hrtime()) {
        donors_mark(saving->donors, first, hold_ms);
        saving->mark_ns = uv_hrtime() + MARKER_INTERVAL_MS * NS_PER_MS * 3 / 4; /* out of step with the nodes' own */
    }
    explain_wait(saving, found, hold_ms);
    return false;
}

bool saving_is_due(const struct saving *saving, int64_t begun_ns)
{
    int64_t every_ns = saving->wish->new_file_ns;
    return every_ns > 0 && saving->offers.list[0].now_ns - begun_ns >= every_ns;
}

static bool open_in_series(struct saving *saving, int64_t begun_ns, bool may_decline)
{
    saving->begun_ns = begun_ns;
    series_paths(saving->series, begun_ns, &saving->paths);
    return saving->paths.medium->append(&saving->writer, &saving->paths, &saving->wish->form, may_decline);
}

/* Adds to the newest file, unless a new one is due or that one is not whole. While a shard is down none is due, since
 * the newest file may have more of that shard than any node has. */
static void open_series(struct saving *saving)
{
    struct series *series = saving->series;
    const struct offer *first = saving->offers.list;
    if (saving->former == NULL)
        series->directories.medium->take(series, first->origin.cluster, &saving->wish->form);
    bool lacks_shard = absent_group(&saving->offers) != NULL || unreached_group(&saving->offers) != NULL;
    int64_t newest_ns = series->count > 0 ? series->times[series->count - 1] : 0;
    if (newest_ns > 0 && saving->former == NULL && (lacks_shard || !saving_is_due(saving, newest_ns))) {
        if (open_in_series(saving, newest_ns, true))
            return;
        moving_warn("%s is not whole, so a new file is begun", saving->paths.list[0]);
    }
    (void)open_in_series(saving, series_add(series, first->now_ns), false);
}

static void open_archive(struct saving *saving)
{
    const struct directory *directory = &saving->offers.directory;
    if (saving->series != NULL)
        open_series(saving);
    else
        (void)saving->wish->paths.medium->append(&saving->writer, &saving->wish->paths, &saving->wish->form, false);
    saving->size_before = backup_size(&saving->writer);
    for (uint32_t i = 0; i < directory->count; i++) {
        const struct directory_group *group = &directory->groups[i];
        if (!group_has_stream(group) && saving->wish->on_copied == nullptr)
            moving_say("the data of group %s is left out: %s keeps no common log", group->name, group->protocol);
    }
}

/* True when all groups are in the archive, and the offers are younger than their states. */
static bool prepare(struct saving *saving)
{
    struct offers *offers = &saving->offers;
    bool complete = true;
    if (saving->writer.name == NULL)
        open_archive(saving);
    if (saving->writer.saved.size > 0 && saving->writer.saved.cluster != offers->list[0].origin.cluster)
        moving_fail("%s is a %s of another cluster (a restored one is another, too); %s", saving->writer.name,
                    saving->wish->on_copied != nullptr ? "copy" : "backup",
                    saving->wish->on_copied != nullptr ? "name a new directory with --data" : "save to a new file");
    for (const struct offer *offer = offers->list; offer < offers->list + offers->count; offer++) {
        if (!offer_has_hosts(offer))
            continue;
        bool known = archived(saving, offer) != NULL;
        if (known && saving->compared != saving->donors->connections && has_gone_back(saving, offer))
            return begin_anew(saving, offer, "has gone back, and lacks what the backup has");
        uint64_t began_ns = uv_hrtime();
        saving->copied = offer;
        bool has_state = known || copy_state(saving, offer);
        saving->copied = NULL;
        if (!has_state)
            return false;
        spare_patience(saving, began_ns);
        complete = complete && known;
    }
    saving->compared = saving->donors->connections;
    keep_streams(saving);
    return complete;
}

static bool pass(struct saving *saving, bool exact)
{
    struct offers *offers = &saving->offers;
    saving->is_stale = false;
    if (!donors_look(saving->donors, offers) || !prepare(saving))
        return false;
    bool marked = directory_needs_markers(&offers->directory) &&
                  (exact || saving->writer.place.saved_ns == 0 || unreached_group(offers) != NULL);
    /* While it waits, the nodes are relieved of what they keep. */
    bool waits = marked && !has_point(saving);
    bool ends_with_round = marked && !waits && late_group(offers) == NULL;
    int64_t now_ns = saving->writer.place.saved_ns;
    for (const struct offer *offer = offers->list; offer < offers->list + offers->count; offer++) {
        uint64_t last = ends_with_round && !offer->is_absent ? offer->whole_end : offer->index;
        if (offer_has_hosts(offer) && !copy_deliveries(saving, offer, last))
            return false;
        now_ns = offer->now_ns > now_ns ? offer->now_ns : now_ns;
    }
    if (waits)
        return false;
    backup_commit(&saving->writer, now_ns);
    saving->reached_ns = marked && !ends_with_round ? end_of_common_round(saving) : saving->writer.saved.saved_ns;
    note_lacks(saving);
    if (saving->lack_count == 0 && !saving->is_stale && saving->wish->on_copied == nullptr &&
        (exact || (saving->pointless == 0 && uv_hrtime() >= saving->tell_ns))) {
        donors_tell_saved(saving->donors, offers->list);
        saving->tell_ns = uv_hrtime() + TELL_S * NS_PER_S;
    }
    donors_let_go(saving->donors);
    return true;
}

static void give_up(const struct saving *saving)
{
    const struct donors *donors = saving->donors;
    bool only_named = donors->hopeful && donors->count == donors->named && saving->writer.name == NULL &&
                      strstr(donors->why, "--address") == NULL;
    moving_fail("%s%s", donors->why, only_named ? ". If other nodes of the cluster work, name one with --address" : "");
}

/* A single save that must be whole waits for that as long as it may, and then saves what there is before it fails. */
static bool stops_waiting_for_shards(const struct saving *saving, int64_t failing_ns)
{
    const struct backup_wish *wish = saving->wish;
    if (saving->partial_ns == 0 || saving->takes_partial)
        return false;
    return failing_ns > wish->remote.patience_ns ||
           ((wish->allows_partial || wish->follow) && uv_hrtime() - saving->partial_ns > WHOLE_WAIT_S * NS_PER_S);
}

void saving_save(struct saving *saving, bool exact)
{
    saving->round_min = saving->failing_ns = saving->partial_ns = 0;
    saving->takes_partial = saving->lack_count > 0 || (!exact && saving->writer.place.saved_ns != 0);
    bool told = false;
    while (!pass(saving, exact)) {
        if (saving->failing_ns == 0)
            saving->failing_ns = uv_hrtime();
        int64_t failing_ns = (int64_t)(uv_hrtime() - saving->failing_ns);
        if (stops_waiting_for_shards(saving, failing_ns)) {
            saving->takes_partial = true;
            saving->failing_ns = 0;
            continue;
        }
        if (!saving->donors->hopeful || failing_ns > saving->wish->remote.patience_ns)
            give_up(saving);
        if (!told && failing_ns > 2 * NS_PER_S) {
            moving_note("still trying: %s", saving->donors->why);
            told = true;
        }
        uv_sleep(told ? 4 * AGAIN_MS : AGAIN_MS);
    }
    if (told)
        moving_note("it goes on");
    if (saving->wish->on_copied != nullptr)
        saving->wish->on_copied(saving);
    else
        moving_leaves("what was saved before can be restored");
}

void saving_watch_points(struct saving *saving)
{
    const struct offers *offers = &saving->offers;
    const struct offer *late = offers->count > 1 ? late_group(offers) : NULL;
    uint64_t common = common_round(offers);
    if (late == NULL || common > saving->followed)
        late = splitting_group(offers);
    saving->followed = common;
    if (late == NULL && saving->pointless >= POINTLESS_SAVES)
        moving_note("there are points again");
    saving->pointless = late != NULL ? saving->pointless + 1 : 0;
    if (late != NULL && saving->pointless == POINTLESS_SAVES)
        moving_warn("new writes cannot be %s while group %s ends no marker in time. See `lockstep status`, or raise "
                    "--hold",
                    saving->wish->on_copied != nullptr ? "passed on" : "restored", late->origin.name);
}

struct saving *saving_begin(const struct backup_wish *wish, struct donors *donors, struct series *series)
{
    struct saving *saving = moving_allocate(sizeof *saving);
    saving->wish = wish;
    saving->donors = donors;
    saving->series = series;
    wish->paths.medium->waiting.meanwhile = wait_for_medium;
    wish->paths.medium->waiting.context = saving;
    directory_init(&saving->offers.directory, moving_heap());
    return saving;
}

void saving_take_over(struct saving *saving, struct saving *former)
{
    saving->former = former;
    saving_save(saving, true);
    saving_save(former, true);
    saving->former = NULL;
}

void saving_end(struct saving *saving)
{
    backup_write_end(&saving->writer);
    series_paths_free(&saving->paths);
    directory_free(&saving->offers.directory);
    heap_free(moving_heap(), saving);
}
