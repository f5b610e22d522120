/* The steps of `lockstep shard repair`, and what it tells the operator (repair_internal.h). */
#include <unistd.h>

#include "base/ids.h"
#include "host/real/clock.h"
#include "tools/backup/backup_time.h"
#include "tools/shards/repair_internal.h"

enum { PIECE_US = 1000 };

/* ---- before anything changes ---- */

static void refuse_if_needless(const struct repair *repair)
{
    uint32_t members = 0, answers = 0, votes = 0;
    bool is_led = false;
    for (const struct witness *at = repair->witnesses; at < repair->witnesses + repair->witness_count; at++) {
        if (at->copy.is_suspended)
            moving_fail("node %u has a copy of %s on its disk, and too little memory for it; give it more first",
                        at->id, repair->shard->name);
        members += at->is_member;
        answers += at->is_member && at->answers;
        votes += at->is_member && at->copy.votes;
        is_led |= at->copy.leads;
    }
    if (repair->latest->is_unfinished)
        moving_say("An earlier repair of %s has not finished. This one would replace it.", repair->shard->name);
    else if (is_led || 2 * votes > members || (members == 2 && answers == 2 && votes == 1))
        moving_fail("%s needs no repair, because enough of its members are there; if it does not serve, run "
                    "`lockstep doctor`",
                    repair->shard->name);
}

static void say_copies(const struct repair *repair, const struct witness *best)
{
    for (const struct witness *at = repair->witnesses; at < repair->witnesses + repair->witness_count; at++)
        if (at->is_member || at->has_copy)
            moving_say("node %u %s", at->id,
                       !at->answers   ? "does not answer"
                       : at == best   ? "has the latest copy that can be reached"
                       : at->has_copy ? "has a copy"
                                      : "has no copy");
}

static void say_torn(void *context, const struct tx_clue *clue)
{
    const struct repair *repair = context;
    char id[TX_ID_TEXT_SIZE];
    struct text text = text_begin(id, sizeof id);
    tx_id_print(&text, tx_id_load(clue->id));
    struct phrase line = phrase_of("transaction %s may be torn", id);
    if (clue->other != repair->shard->number)
        phrase_add(&line, "; it also has keys in %s", repair_name_of(repair, clue->other));
    if (clue->key_size > 0)
        phrase_add(&line, "; one of its keys is %s%s", moving_quoted(span_of(clue->key, clue->key_size)),
                   clue->key_size == TX_CLUE_KEY_MAX ? "..." : "");
    moving_say("%s", line.text);
}

static void name_torn_transactions(struct repair *repair, struct revival *revival, int64_t ended_ns)
{
    struct torn_search search;
    struct phrase unsearched = {""};
    moving_require_memory(torn_search_begin(&search, repair->shard->number, revival, ended_ns, moving_heap()));
    for (const struct directory_group *at = repair->directory.groups;
         at < repair->directory.groups + repair->directory.count; at++)
        if (at != repair->shard && directory_group_has_keys(at) &&
            repair_search_log(repair, at->number, &search) > search.from_ns)
            phrase_add(&unsearched, " %s", at->name);
    moving_say("transactions over several groups that may be torn: %" PRIu64,
               torn_search_end(&search, say_torn, repair));
    if (unsearched.text[0] != '\0')
        moving_say("There may be more, because the logs of these groups do not reach back that far:%s",
                   unsearched.text);
    buffer_free(&search.clues);
}

static void say_loss(struct repair *repair, struct revival *revival, const char *origin)
{
    int64_t ended_ns = repair_end_state(revival);
    moving_say("%s would go on with %" PRIu64 " keys, from %s.", repair->shard->name, revival_items(revival), origin);
    if (ended_ns > 0)
        moving_say("What was written to it after %s is lost, even if it was acknowledged.", time_text(ended_ns).text);
    else
        moving_say("What was written to it after that state is lost, even if it was acknowledged.");
    name_torn_transactions(repair, revival, ended_ns);
}

/* ---- the repair ---- */

static bool put(void *context, const struct repair_piece *piece)
{
    struct witness *first = context;
    const uint64_t numbers[] = {piece->group, piece->ticket, piece->table_size, piece->offset, piece->checksum};
    /* The node reads the whole file back, and loads it, before it takes the end. */
    int64_t until_ns = clock_monotone_ns() + (PATIENCE_S + (int64_t)(piece->offset >> 22)) * NS_PER_S;
    for (;; usleep(piece->bytes.size > 0 ? PIECE_US : LOOK_US)) {
        struct resp_value answer;
        enum cluster_outcome outcome = witness_ask(first, "REPAIR.PUT", numbers, 5, &piece->bytes, &answer);
        resp_value_free(&answer);
        if (outcome == CLUSTER_OK)
            return true;
        if (!cluster_may_pass(outcome) || clock_monotone_ns() > until_ns)
            moving_fail("node %u has not taken the shard's state: %s", first->id, first->link.why);
    }
}

static void await_leader(struct repair *repair, const struct repair_record *own)
{
    for (int64_t until_ns = clock_monotone_ns() + repair->client->timeout_ns; clock_monotone_ns() < until_ns;
         usleep(LOOK_US)) {
        for (struct witness *at = repair->witnesses; at < repair->witnesses + repair->witness_count; at++) {
            if (!ids_have(own->nodes, own->count, at->id) || witness_look(at, repair->shard->number) != CLUSTER_OK)
                continue;
            if (at->record.index > own->index)
                moving_fail("another repair of %s has replaced this one", repair->shard->name);
            if (at->copy.leads && at->copy.index > own->index)
                return;
        }
    }
    moving_fail("--timeout is over, and %s has no leader yet; its new members go on copying it", repair->shard->name);
}

static void carry_out(struct repair *repair, struct revival *revival, struct witness *first,
                      const struct repair_wish *wish, const struct repair_slots *slots,
                      const struct directory_group *lost_partner)
{
    repair_record(first, wish, repair->shard->name);
    const struct repair_record own = first->record;
    moving_leaves("The repair is recorded, so the shard's old members cannot serve it any more. No copy was changed. "
                  "Repeat the command.");
    repair_hold_partner(repair, revival, slots, lost_partner, wish);
    moving_require_memory(repair_renew_state(revival, &own, slots, NULL) &&
                          repair_put_state(revival, &own, put, first));
    moving_leaves(NULL);
    moving_say("node %u has the state", first->id);
    await_leader(repair, &own);
    moving_say("%s serves again", repair->shard->name);
    if (lost_partner != NULL)
        moving_say("Now repair %s.", lost_partner->name);
}

static struct revival *revive(struct repair *repair, struct repair_options *options, char **backups, int count,
                              struct witness **source)
{
    struct buffer tail = {.heap = moving_heap()};
    struct witness *best = repair_best_copy(repair, &tail);
    say_copies(repair, best);
    if (best == NULL && count == 0 && !options->is_empty)
        moving_fail("no node that answers has a copy of %s. Name a backup behind the shard, or give up its keys with "
                    "--empty",
                    repair->shard->name);
    *source = count == 0 && !options->is_empty ? best : NULL;
    struct revival *revival = *source != NULL ? repair_revive_copy(repair, best, buffer_span(&tail))
                              : count > 0     ? repair_revive_backup(repair, backups, count, &options->secret)
                                              : repair_revive_default(repair);
    buffer_free(&tail);
    if (options->is_empty) {
        moving_say("%s would go on empty. All its keys and locks are lost.", repair->shard->name);
        name_torn_transactions(repair, NULL, 0);
    } else {
        say_loss(repair, revival, count > 0 ? "the backup" : phrase_of("the copy of node %u", best->id).text);
    }
    if (best != NULL && *source == NULL)
        moving_say("The copy of node %u would be deleted. Without %s the repair takes that copy.", best->id,
                   count > 0 ? "a backup" : "--empty");
    return revival;
}

bool shard_repair(const struct shard_client *client, struct repair_options *options, char **arguments, int count)
{
    moving_begin_small("shard");
    if (options->is_empty && count > 1)
        moving_fail("name either a backup or --empty");
    struct repair *repair = moving_allocate(sizeof *repair);
    struct witness *source;
    repair->client = client;
    repair_survey(repair, arguments[0]);
    refuse_if_needless(repair);
    struct repair_wish wish = {.group = repair->shard->number,
                               .after = repair->latest->record.index,
                               .ticket = ((uint64_t)clock_monotone_ns() ^ (uint64_t)getpid() << 40) & INT64_MAX};
    struct revival *revival = revive(repair, options, arguments + 1, count - 1, &source);
    struct repair_slots slots;
    const struct directory_group *lost_partner = repair_plan_slots(repair, revival, options->is_empty, &slots);
    const struct phrase names = lost_partner != NULL ? phrase_of("%s,%s", repair->shard->name, lost_partner->name)
                                                     : phrase_of("%s", repair->shard->name);
    if (options->accepted != NULL && strcmp(options->accepted, names.text) != 0)
        moving_fail("nothing was changed, because --accept-loss must name the shard that is repaired: %s", names.text);
    struct witness *first = repair_choose_members(repair, source, repair_state_bytes(revival), &wish);
    struct phrase members = {""};
    for (uint32_t i = 0; i < wish.count; i++)
        phrase_add(&members, "%s%u", i > 0 ? ", " : "", wish.nodes[i]);
    moving_say("Its members would be: %s. Other nodes delete their copies, also if they return later.", members.text);
    if (options->accepted != NULL)
        carry_out(repair, revival, first, &wish, &slots, lost_partner);
    else
        moving_say("Nothing was changed. If the missing members are lost for good, repeat the command with "
                   "--accept-loss %s",
                   names.text);
    directory_free(&slots.directory);
    revival_free(revival);
    for (uint32_t i = 0; i < repair->witness_count; i++)
        cluster_close(&repair->witnesses[i].link);
    return options->accepted != NULL;
}
