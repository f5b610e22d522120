/* Restoring the members of a node that starts, from their checkpoints and the log; and what is missing there.
 *
 * Each member is told its checkpoint, the records since, and gaps, in order. A gap says that promises may be lost: the
 * protocol then neither votes nor counts before it is filled from the others. Missing is
 *
 *   - what the log knows to be damaged, and positions that do not follow one another;
 *   - a checkpoint that is damaged, or gone although it was durable (inventory.h): an older one is no substitute, even if
 *     the log goes on from there, since the lost one may have come from another member, and stand for records that this
 *     one never had. Such a gap is told at each start until there is a younger checkpoint, always in the same place: the
 *     member goes on from the record by which it noted this loss, and from no older one;
 *   - everything, of a group that had something here and has nothing, or whose state scrubbing has found wrong.
 *
 * When just the last write is damaged, and the machine has not stopped since, that is missing too. After a boot of the
 * machine it may as well have been torn, so members start in doubt (protocol/consensus/shared/refill.h). A log at
 * rest is noted in the inventory, so that only what was written in the last moments can be in doubt.
 *
 * ALONE. A cluster of one has nobody to be filled from. An older checkpoint takes the place of the lost one for good if
 * the log goes on from there without a gap, and leads to the state with which the member's core began. If there is a
 * gap, members are told nothing that follows it: what they then have is the state of an earlier moment. The node
 * refuses to go on from it until the operator accepts the loss, by a word that stands for this loss and no other, so
 * that an option that is left in place accepts nothing later. The positions that were given up are noted in the
 * inventory, and passed over from then on, even after other nodes have joined. The same word is asked for when one side
 * of a mirror is found without the other. */
#include <stdio.h>

#include "base/array.h"
#include "base/hash.h"
#include "base/panic.h"
#include "contract/text.h"
#include "node/kernel/node_internal.h"
#include "node/kernel/node_parts.h"
#include "node/kernel/node_start.h"
#include "node/node_rules.h"
#include "storage/value_keep.h"

/* ---- what is accepted as lost ---- */

static bool has_losses(const struct node *node, uint32_t group)
{
    for (uint32_t i = 0; i < node->inventory.loss_count; i++)
        if (node->inventory.losses[i].group == group)
            return true;
    return false;
}

static uint64_t after_losses(const struct node *node, uint32_t group, uint64_t position)
{
    const struct inventory *inventory = &node->inventory;
    for (uint32_t i = 0; i < inventory->loss_count; i++) { /* ascending */
        const struct inventory_loss *loss = &inventory->losses[i];
        if (loss->group == group && loss->first <= position && position < loss->end)
            position = loss->end;
    }
    return position;
}

/* If the log has lost its end since, new records get positions that were given up before. */
static void end_losses_at(struct inventory *inventory, uint32_t group, uint64_t next)
{
    for (uint32_t i = 0; i < inventory->loss_count; i++) {
        struct inventory_loss *loss = &inventory->losses[i];
        if (loss->group == group && loss->end > next)
            *loss = (struct inventory_loss){group, loss->first < next ? loss->first : next, next};
    }
}

/* ---- one member ---- */

static bool is_alone(const struct member *member)
{
    return node_is_alone(member->node);
}

static bool is_distrusted(const struct member *member)
{
    const struct inventory_group *kept = node_kept_group(member->node, member->spec->group);
    return kept != NULL && kept->checkpoint == INVENTORY_DISTRUSTED;
}

static void restore_step(struct member *member, struct event *event)
{
    member_step(member, event);
    member->touched = false;
}

static void restore_gap(struct restoring *restoring, uint64_t position)
{
    if (position == POSITION_ANY)
        return;
    restoring->next_position = POSITION_ANY;
    if (!restoring->damaged)
        restoring->lost_from = position;
    restoring->damaged = true;
    restoring->last_gap = position > restoring->last_gap ? position : restoring->last_gap;
    if (is_alone(restoring->member))
        return;
    struct event event = {.kind = EVENT_RESTORE};
    event.restore = (struct event_restore){.kind = RESTORE_GAP, .position = position};
    restore_step(restoring->member, &event);
}

static void tell_progress(const struct node *node, const char *what, uint64_t done_bytes, uint64_t bytes)
{
    const struct node_options *options = node->options;
    if (options->progress != NULL)
        options->progress(options->progress_context, what, done_bytes, bytes);
}

static void miss_checkpoint(struct restoring *restoring, uint64_t position)
{
    restoring->missed = true;
    restore_gap(restoring, position);
}

static bool stops_loading(struct restoring *restoring)
{
    restoring->is_unloaded = restoring->must_stop_loading != NULL && restoring->must_stop_loading(restoring->member);
    return restoring->is_unloaded;
}

static void leave_unloaded(struct restoring *restoring, const struct checkpoint_head *head)
{
    struct adopting *adopting = &restoring->member->adopting;
    if (adopting->loaded > 0)
        buffer_free(&adopting->front);
    adopting->loaded = 0;
    restoring->checkpoint = head->index;
    restoring->keep_from = head->keep_from;
    restoring->has_state = true;
}

static int load_checkpoint(struct restoring *restoring, struct checkpoint_head *head, char *why, size_t why_size)
{
    struct member *member = restoring->member;
    struct node *node = member->node;
    struct checkpoint_reader *reader = NULL;
    int done = checkpoint_open(&reader, node->heap, node->disk, member->spec->group, head->index, head);
    if (done == 0) {
        while (done == 0 && !stops_loading(restoring)) {
            tell_progress(node, "checkpoint", member->adopting.loaded, head->size - head->annex.size);
            done = member_load_piece(member, reader, head);
        }
        checkpoint_reader_free(reader);
    }
    if (done >= 0)
        return 0;
    snprintf(why, why_size, "the checkpoint of group %s at index %llu is whole, and %s (%s); %s", member->spec->name,
             (unsigned long long)head->index,
             done == ERROR_NO_SPACE ? "its values cannot be stored" : "this build cannot load it", error_text(done),
             done == ERROR_NO_SPACE ? "make room on the disk" : "start the build that wrote it");
    return done;
}

static void restore_part(struct restoring *restoring, const struct checkpoint_head *head)
{
    struct member *member = restoring->member;
    struct event event = {.kind = EVENT_RESTORE};
    event.restore = (struct event_restore){.kind = RESTORE_PART,
                                           .position = head->keep_from,
                                           .index = head->index - member->spec->before,
                                           .digest = head->digest,
                                           .seal = head->seal,
                                           .origin = head->origin,
                                           .part = {member->adopting.front.data, (size_t)head->part_size}};
    restoring->checkpoint = head->index;
    restoring->keep_from = head->keep_from;
    restoring->has_state = true;
    restore_step(member, &event);
    buffer_free(&member->adopting.front);
    member->adopting.loaded = 0;
    member->tick.at_ns = 0;
}

/* A node that has left a group and joined it again may not have written the inventory meanwhile. What that says of the
 * records before `first` and their checkpoints was removed on purpose. */
static void forget_former_stay(struct inventory *inventory, uint32_t group, uint64_t first)
{
    for (uint32_t i = 0; i < inventory->group_count; i++) {
        const struct inventory_group *kept = &inventory->groups[i];
        if (kept->group == group && kept->stored < first && kept->missed_from == 0)
            inventory->groups[i] = inventory->groups[--inventory->group_count];
    }
}

static int restore_checkpoint(struct restoring *restoring, char *why, size_t why_size)
{
    struct member *member = restoring->member;
    struct node *node = member->node;
    struct checkpoint_head head = {0};
    int error = checkpoint_latest(node->heap, node->disk, node->options->cluster, member->spec->group, &head, why,
                                  why_size);
    if (error < 0 && error != ERROR_NOT_FOUND && error != ERROR_CORRUPT)
        return error;
    bool found = error == 0, damaged = why[0] != '\0';
    if (damaged)
        node_find(node, "%s", why);
    why[0] = '\0';
    const struct inventory_group *noted = node_kept_group(node, member->spec->group);
    if (damaged || (noted != NULL && noted->checkpoint > head.index))
        restoring->must_stop_loading = NULL; /* only a member that starts can store its loss */
    else if (member->values != NULL)
        value_keep_sweep(member->values, SWEEP_OWN, (struct span){}); /* or starts that fail would fill the disk */
    if (found)
        error = load_checkpoint(restoring, &head, why, why_size);
    if (found && error < 0)
        return error;
    if (restoring->is_unloaded) {
        leave_unloaded(restoring, &head);
        return 0;
    }
    PARTS_CALL(restore_begin, restoring, found);
    if (found)
        restore_part(restoring, &head);
    else
        forget_former_stay(&node->inventory, member->spec->group, restoring->keep_from);
    const struct inventory_group *kept = node_kept_group(node, member->spec->group);
    restoring->next_position = restoring->keep_from > 0 ? restoring->keep_from : 1;
    bool gone = kept != NULL && kept->checkpoint > (found ? head.index : 0) && !(found && is_distrusted(member));
    if (gone && !damaged && !is_distrusted(member))
        node_find(node, "the checkpoint of group %s at index %llu is missing", member->spec->name,
                  (unsigned long long)kept->checkpoint);
    restoring->checkpoint_lost = gone || damaged;
    return 0;
}

/* One of another instance follows a BEGIN that is lost. */
static bool decode_record(struct member *member, const struct wal_found *record)
{
    const struct message_type *type = message_type_of(&member->protocol->records, record->type);
    return type != NULL && member_has_core(member) &&
           (record->slot == member_record_slot(member) || !member->has_stream) &&
           message_decode(type, record->body, member->decoded);
}

/* A learner's checkpoint keeps all records that were not durable when it began. The first of those may be the last
 * ones of the core that the member had before. */
static bool is_of_former_core(const struct restoring *restoring, const struct wal_found *record)
{
    const struct member *member = restoring->member;
    bool is_of_learner = restoring->checkpoint > 0 && member->checkpoint_head.part_size == 0 &&
                         !member_has_core(member);
    return is_of_learner && !restoring->told && !record->gap && record->slot != RECORD_SLOT_OWN &&
           record->position == restoring->next_position;
}

static bool restore_own(struct member *member, const struct wal_found *record)
{
    FOR_PARTS_WITH(restore_record, if (part->restore_record(member, record)) return true);
    return false;
}

/* A record or a gap, as the log tells them. What is below the checkpoint's keep_from was released; from there on
 * nothing may be missing. */
static void restore_found(struct restoring *restoring, const struct wal_found *record)
{
    struct member *member = restoring->member;
    restoring->has_state = true;
    if (record->position < restoring->keep_from)
        return;
    if (after_losses(member->node, record->group, record->position) != record->position)
        return;
    restoring->next_position = after_losses(member->node, record->group, restoring->next_position);
    if (!record->gap && record->position > restoring->next_position) {
        restore_gap(restoring, restoring->next_position);
        restoring->last_gap = record->position - 1;
    }
    if (restoring->damaged && is_alone(member))
        return;
    if (is_of_former_core(restoring, record)) {
        restoring->next_position++;
        return;
    }
    bool own = record->slot == RECORD_SLOT_OWN;
    if (record->gap || !(own ? restore_own(member, record) : decode_record(member, record))) {
        restore_gap(restoring, record->position);
        return;
    }
    restoring->next_position = record->position + 1;
    restoring->told = true;
    if (own)
        return;
    member->instance.unpromised = false;
    struct event event = {.kind = EVENT_RESTORE};
    event.restore = (struct event_restore){.kind = RESTORE_RECORD,
                                           .slot = record->slot ^ member_record_slot(member),
                                           .type = record->type,
                                           .position = record->position,
                                           .body = member->decoded,
                                           .record_size = record->body.size};
    restore_step(member, &event);
}

/* Where a member that lacks its youngest checkpoint is told so: behind all that it had when that was found first. Then
 * what it stored since follows, if it still has the checkpoint that it went on from. */
static uint64_t missed_from(const struct restoring *restoring, const struct wal *wal)
{
    uint32_t group = restoring->member->spec->group;
    const struct inventory_group *kept = node_kept_group(restoring->member->node, group);
    uint64_t next = wal_next_position(wal, group);
    uint64_t end = next > restoring->keep_from ? next : restoring->keep_from; /* where the member goes on */
    bool again = kept != NULL && kept->found == restoring->checkpoint && kept->missed_from > 0 &&
                 kept->missed_from <= next;
    return again ? kept->missed_from : end;
}

/* The records that the log still has in a row up to its end. A member that lacks its youngest checkpoint is told only
 * these: of older ones some may lie about, which the log passes over since that checkpoint stood for them. */
static void replay(struct restoring *restoring, struct wal *wal)
{
    uint32_t group = restoring->member->spec->group;
    uint64_t end = wal_next_position(wal, group);
    if (restoring->checkpoint_lost && !is_alone(restoring->member))
        restoring->missed_from = missed_from(restoring, wal);
    for (uint64_t position = wal_first_position(wal, group); position <= end; position++) {
        if (restoring->missed_from > 0 && !restoring->missed && (position >= restoring->missed_from || position == end))
            miss_checkpoint(restoring, position);
        if (position == end)
            return;
        restoring->has_state = true;
        if (position < restoring->missed_from && is_distrusted(restoring->member))
            continue;
        struct wal_found record = {.group = group, .position = position};
        record.gap = wal_read(wal, group, position, &record.slot, &record.type, &record.body) < 0;
        restore_found(restoring, &record);
    }
}

/* The log may be rid of all records of a group, but only of those that a checkpoint stands for. Without an inventory
 * nobody knows whether it had others; one that is alone then trusts the log. A node that has joined a group again has a
 * `keep_from` before it has stored anything, and its inventory then lists only other groups. */
static bool is_short(const struct restoring *restoring, uint64_t next)
{
    const struct inventory_group *kept = node_kept_group(restoring->member->node, restoring->member->spec->group);
    bool may_have_stored = restoring->has_state || restoring->member->node->inventory.group_count == 0;
    if (kept == NULL)
        return may_have_stored && restoring->keep_from > next && !is_alone(restoring->member);
    return next <= kept->stored && kept->stored >= restoring->keep_from;
}

/* After the log was read: did it tell all that it must have? `is_suspect`: the state of the whole log says no. */
static void look_for_end(struct restoring *restoring, const struct wal *wal, bool is_suspect)
{
    const struct member *member = restoring->member;
    uint32_t group = member->spec->group;
    const struct inventory_group *kept = node_kept_group(member->node, group);
    uint64_t next = wal_next_position(wal, group);
    restoring->next_position = after_losses(member->node, group, restoring->next_position);
    bool short_of_checkpoint = is_short(restoring, next);
    bool end_missing = next > restoring->next_position;
    /* Nothing at all, or nothing since a lost checkpoint; unless just that was accepted. */
    bool nothing = (kept != NULL && !restoring->has_state) || (restoring->checkpoint_lost && !restoring->told);
    nothing = nothing && !has_losses(member->node, group);
    if (is_suspect || short_of_checkpoint || end_missing || nothing)
        restore_gap(restoring, restoring->next_position);
}

static bool is_log_suspect(const struct opening *opening, const struct restoring *restoring, const struct wal *wal)
{
    if (opening->condition == WAL_NEW)
        return restoring->has_state || (is_alone(restoring->member) && !opening->fresh);
    return opening->condition == WAL_DAMAGED && !restoring->damaged &&
           wal_may_lack(wal, restoring->member->spec->group);
}

/* Losses that the youngest checkpoint stands for are not met again. One that was accepted just now stays all the same,
 * so that the next start knows of it if this one ends early. */
static void forget_losses(const struct restoring *restoring)
{
    struct inventory *inventory = &restoring->member->node->inventory;
    uint32_t kept = 0;
    if (restoring->checkpoint_lost || (restoring->damaged && is_alone(restoring->member)))
        return;
    for (uint32_t i = 0; i < inventory->loss_count; i++)
        if (inventory->losses[i].group != restoring->member->spec->group ||
            inventory->losses[i].end > restoring->keep_from)
            inventory->losses[kept++] = inventory->losses[i];
    inventory->loss_count = kept;
}

/* The parts execute their own records. They may find damage, although no record is missing. */
static void finish_parts(struct restoring *restoring)
{
    struct member *member = restoring->member;
    if (restoring->is_unloaded)
        return;
    if (!restoring->damaged)
        restoring->lost_from = wal_next_position(member->node->wal, member->spec->group);
    FOR_PARTS_WITH(restore_end, restoring->damaged |= !part->restore_end(member));
}

/* Where the member goes on, now that the log is open. */
static void go_on(struct restoring *restoring)
{
    struct member *member = restoring->member;
    struct wal *wal = member->node->wal;
    uint32_t group = member->spec->group;
    if (restoring->keep_from > wal_next_position(wal, group))
        wal_set_next_position(wal, group, restoring->keep_from);
    if (restoring->keep_from > 0)
        wal_release(wal, group, restoring->keep_from);
    member->stored_told = wal_stored_position(wal, group);
    member->room_told = wal_room(wal);
    member->kept.is_noted = restoring->has_state;
    member->kept.checkpoint = member->checkpoint_index;
    member->kept.mended_from = restoring->damaged && !is_alone(member) ? wal_next_position(wal, group) : 0;
    end_losses_at(&member->node->inventory, group, wal_next_position(wal, group));
    forget_losses(restoring);
}

/* ---- alone ---- */

static bool lacks_note(const struct opening *opening)
{
    return !opening->noted && opening->node->options->groups_max > 0;
}

/* The groups that are restored late can then not be told from ones that have stored nothing since their checkpoints. */
static bool lacks_note_and_inventory(const struct opening *opening)
{
    return lacks_note(opening) && opening->node->inventory.group_count == 0;
}

/* Stands for this loss in this start: after any start that went well it is another one. Never 0. */
static uint32_t word_of_loss(const struct opening *opening)
{
    const struct node *node = opening->node;
    uint64_t word = hash_mix(hash_mix(opening->identity.cluster, opening->identity.incarnation), opening->condition);
    word = hash_mix(hash_mix(word, node->disk->may_be_stale), lacks_note(opening));
    word = hash_mix(word, lacks_note_and_inventory(opening));
    for (uint32_t i = 0; i < node->member_count; i++) {
        const struct restoring *restoring = &opening->restoring[i];
        if (restoring->damaged)
            word = hash_mix(hash_mix(word, restoring->member->spec->group),
                            hash_mix(restoring->checkpoint, restoring->lost_from));
    }
    return (uint32_t)word == 0 ? 1 : (uint32_t)word;
}

static bool accept_loss(const struct opening *opening, const struct wal *wal)
{
    struct inventory *inventory = &opening->node->inventory;
    for (uint32_t i = 0; i < opening->node->member_count; i++) {
        const struct restoring *restoring = &opening->restoring[i];
        uint32_t group = restoring->member->spec->group;
        uint64_t end = wal_next_position(wal, group);
        if (!restoring->damaged)
            continue;
        if (end < restoring->lost_from)
            end = restoring->lost_from;
        if (inventory->loss_count >= INVENTORY_LOSSES_MAX ||
            !array_append(opening->node->heap, &inventory->losses, &inventory->loss_count, &inventory->loss_capacity,
                          (struct inventory_loss){group, restoring->lost_from, end}))
            return false;
    }
    return true;
}

static bool is_damaged(const struct opening *opening)
{
    for (uint32_t i = 0; i < opening->node->member_count; i++)
        if (opening->restoring[i].damaged)
            return true;
    return false;
}

/* Names all that the word gives up, since the first finding may be the least of it. */
static void refuse_damage(const struct opening *opening, uint32_t word)
{
    enum { NAMED_MAX = 8 };
    const struct node *node = opening->node;
    const char *what = node_finding(node, opening->first_finding);
    struct text text = text_begin(opening->why, opening->why_size);
    char option[32];
    uint32_t count = 0;
    snprintf(option, sizeof option, "--accept-loss %08x", word);
    text_add(&text, what != NULL ? what : "data is missing");
    text_add(&text, ", and a cluster of one has nobody to fetch it from. Put the file back from a copy of the "
                    "directory; or start once with ");
    text_add(&text, option);
    text_add(&text, ": the node then goes on as it was before the damage, and what was written later is lost");
    for (uint32_t i = 0; i < node->member_count; i++) {
        if (!opening->restoring[i].damaged || count++ >= NAMED_MAX)
            continue;
        text_add(&text, count == 1 ? " in group " : ", in group ");
        text_add(&text, node->members[i]->spec->name);
    }
    if (count > NAMED_MAX) {
        text_add(&text, ", and in ");
        text_add_u64(&text, count - NAMED_MAX);
        text_add(&text, " more");
    }
    if (lacks_note(opening))
        text_add(&text, ". The file groups is lost too, so groups and shards that were created later are given up");
    if (lacks_note_and_inventory(opening))
        text_add(&text, ". So is the file inventory: any other group or shard may lose data without a further message");
    if (node->disk->may_be_stale)
        text_add(&text, ". Also, one of --data and --mirror is missing, empty or an old copy, and what only that one "
                        "has is lost too");
}

/* What is there is a whole state, if an older one: may the node go on from it? */
static int judge_alone(struct opening *opening, const struct wal *wal)
{
    struct node *node = opening->node;
    bool damaged = is_damaged(opening);
    if (!damaged && !node->disk->may_be_stale)
        return 0;
    uint32_t word = word_of_loss(opening);
    if (node->options->accept_loss == word && accept_loss(opening, wal)) {
        node_find(node, "what %s is given up, as accepted by --accept-loss %08x",
                  damaged ? "was written after the damage" : "only the other side of the mirror has", word);
        return 0;
    }
    if (!damaged) {
        snprintf(opening->why, opening->why_size,
                 "one of --data and --mirror is missing, empty or an old copy, or has a damaged file mirror-state. "
                 "The node may have gone on with it alone, "
                 "so the one that is left may be stale. Bring the missing one back; or start once with --accept-loss "
                 "%08x, lose what only that one has, and empty it if it ever comes back",
                 word);
        return ERROR_CORRUPT;
    }
    refuse_damage(opening, word);
    return ERROR_CORRUPT;
}

/* ---- all members ---- */

/* Records of a group that was dropped, the log not yet having been rid of them; or of one whose note is lost. */
static void note_stranger(struct opening *opening, uint32_t group)
{
    for (uint32_t i = 0; i < opening->stranger_count; i++)
        if (opening->strangers[i] == group)
            return;
    invariant(array_append(opening->node->heap, &opening->strangers, &opening->stranger_count,
                           &opening->stranger_capacity, group),
              "the list of groups has room in the node's heap");
}

static void found(void *context, const struct wal_found *record)
{
    struct opening *opening = context;
    const struct member *member = node_member_of(opening->node, record->group);
    if (member == NULL)
        note_stranger(opening, record->group);
    else if (!member->restoring->checkpoint_lost && !member->restoring->is_unloaded)
        restore_found(member->restoring, record);
}

/* What the log may have lost is known only now, so a member that it concerns is restored whatever the memory says. */
static int load_if_in_doubt(struct opening *opening, struct restoring *restoring, struct wal *wal)
{
    struct member *member = restoring->member;
    if (opening->condition == WAL_CLEAN && !wal_is_torn(wal) &&
        !is_short(restoring, wal_next_position(wal, member->spec->group)))
        return 0;
    *restoring = (struct restoring){.member = member};
    int error = restore_checkpoint(restoring, opening->why, opening->why_size);
    if (error == 0 && !restoring->checkpoint_lost)
        replay(restoring, wal);
    return error;
}

static int judge_log(void *context, struct wal *wal, enum wal_condition condition)
{
    struct opening *opening = context;
    struct node *node = opening->node;
    opening->condition = condition;
    if (condition == WAL_DAMAGED)
        node_find(node, "%s", wal_damage(wal));
    node->torn = wal_is_torn(wal) && !rule_is_off(&node->options->groups[0], ABLATION_DAMAGED_END_CUT);
    node->began_torn = node->torn;
    if (wal_is_torn(wal))
        node_find(node,
                  "the log's last write is cut off: its end is damaged, or was not complete when the machine stopped");
    if (condition == WAL_NEW && !opening->fresh)
        node_find(node, "the log is gone: there are no files log-...");
    for (uint32_t i = 0; i < node->member_count; i++) {
        struct restoring *restoring = &opening->restoring[i];
        int error = restoring->is_unloaded ? load_if_in_doubt(opening, restoring, wal) : 0;
        if (error < 0)
            return error;
        if (restoring->is_unloaded)
            continue;
        if (restoring->checkpoint_lost)
            replay(restoring, wal);
        look_for_end(restoring, wal, is_log_suspect(opening, restoring, wal));
        if (restoring->damaged && !restoring->checkpoint_lost)
            node_find(node, "the log lacks records of group %s from number %llu on", restoring->member->spec->name,
                      (unsigned long long)restoring->lost_from);
    }
    int error = opening->judge != NULL ? opening->judge(opening) : 0;
    if (error < 0 || !opening->alone)
        return error;
    /* One word is to stand for all damage, so the parts look for theirs now. They only read the log. */
    node->wal = wal;
    node->incarnation = wal_incarnation(wal);
    for (uint32_t i = 0; i < node->member_count; i++)
        finish_parts(&opening->restoring[i]);
    node->wal = NULL;
    return judge_alone(opening, wal);
}

static void tell_log(void *context, uint64_t done_bytes, uint64_t bytes)
{
    tell_progress(((struct opening *)context)->node, "log", done_bytes, bytes);
}

static int open_log(struct opening *opening)
{
    struct node *node = opening->node;
    struct wal_options wal = node_wal_options(node->options);
    enum wal_condition condition;
    wal.incarnation = node->incarnation;
    wal.durable_end = node->inventory.log_end;
    wal.same_boot = !opening->alone && opening->identity.boot != 0 && opening->identity.boot == node->options->boot &&
                    !rule_is_off(&node->options->groups[0], ABLATION_DAMAGED_END_CUT);
    wal.judge = judge_log;
    wal.progress = tell_log;
    return wal_open(&node->wal, node->heap, node->disk, &wal, &condition, found, opening, opening->why,
                    opening->why_size);
}

/* Files that were found damaged get out of the way of later ones. Unless the member has given up the lost checkpoint,
 * that is missed until there is another one. */
static int set_aside(struct restoring *restoring, bool is_given_up)
{
    struct member *member = restoring->member;
    uint32_t group = member->spec->group;
    const struct inventory_group *kept = node_kept_group(member->node, group);
    uint64_t lost = kept != NULL ? kept->checkpoint : 0, youngest = 0;
    if (!restoring->checkpoint_lost)
        return 0;
    int error = checkpoint_set_aside(member->node->disk, group, restoring->checkpoint, &youngest);
    const struct inventory_group missed = {.group = group,
                                           .checkpoint = youngest > lost ? youngest : lost,
                                           .found = restoring->checkpoint,
                                           .missed_from = restoring->missed_from};
    const struct inventory_group instead = {.group = group, .checkpoint = restoring->checkpoint};
    node_keep_group(member->node, is_given_up ? &instead : &missed);
    member->kept.awaits_checkpoint = !is_given_up;
    if (is_given_up && member->values != NULL)
        value_keep_sweep(member->values, SWEEP_ASIDE, (struct span){});
    return error;
}

int node_restore_checkpoints(struct opening *opening, bool (*must_stop_loading)(const struct member *member))
{
    struct node *node = opening->node;
    opening->first_finding = node->finding_count;
    opening->restoring = heap_alloc(node->heap, node->member_count * sizeof *opening->restoring);
    invariant(opening->restoring != NULL, "the list of groups has room in the node's heap");
    for (uint32_t i = 0; i < node->member_count; i++) {
        opening->restoring[i] = (struct restoring){.member = node->members[i], .must_stop_loading = must_stop_loading};
        node->members[i]->restoring = &opening->restoring[i];
        int error = restore_checkpoint(&opening->restoring[i], opening->why, opening->why_size);
        if (error < 0)
            return error;
    }
    return 0;
}

int node_restore_log(struct opening *opening)
{
    struct node *node = opening->node;
    int error = open_log(opening);
    if (error < 0)
        return error;
    node->incarnation = wal_incarnation(node->wal);
    for (uint32_t i = 0; i < node->member_count; i++) {
        if (!opening->alone)
            finish_parts(&opening->restoring[i]);
        go_on(&opening->restoring[i]);
    }
    for (uint32_t i = 0; error == 0 && i < node->member_count; i++)
        error = set_aside(&opening->restoring[i], opening->alone);
    return error;
}

/* ---- later ---- */

enum start_kind node_restore_late(struct node *node, struct member *member)
{
    struct restoring restoring = {.member = member};
    struct wal *wal = node->wal;
    char why[REASON_SIZE] = "";
    uint32_t group = member->spec->group;
    if (restore_checkpoint(&restoring, why, sizeof why) < 0)
        restore_gap(&restoring, 1);
    replay(&restoring, wal);
    if (is_alone(member))
        look_for_end(&restoring, wal, false);
    else if (is_short(&restoring, wal_next_position(wal, group)))
        restore_gap(&restoring, restoring.next_position);
    finish_parts(&restoring);
    if (restoring.damaged && is_alone(member)) { /* the note is there again, so a start judges all groups */
        node->begins_anew |= !node->failed;
        node_fail(node,
                  "it has made the file groups again, and finds that group %s lacks data. It must start again to name "
                  "that loss. A server does that by itself",
                  member->spec->name, OK);
        return START_AMNESIAC;
    }
    go_on(&restoring);
    (void)set_aside(&restoring, is_alone(member));
    return restoring.has_state || restoring.damaged ? START_RESTARTED : START_AMNESIAC;
}

/* The loss of a checkpoint is told at the position where the member went on. */
static bool has_new_loss(const struct restoring *restoring, const struct node_suspended *was)
{
    if (restoring->checkpoint_lost)
        return !was->awaits_checkpoint || restoring->last_gap > was->mended_from;
    return restoring->damaged && restoring->last_gap >= was->mended_from;
}

/* The other nodes must hear of a loss before they count the member's votes again, and only a start tells them. */
void node_restore_suspended(struct restoring *restoring, const struct node_suspended *was)
{
    struct member *member = restoring->member;
    struct node *node = member->node;
    char why[REASON_SIZE] = "";
    int error = restore_checkpoint(restoring, why, sizeof why);
    if (restoring->is_unloaded)
        return;
    if (error == 0) {
        replay(restoring, node->wal);
        look_for_end(restoring, node->wal, false);
        finish_parts(restoring);
    }
    if (error == 0 && !has_new_loss(restoring, was)) {
        go_on(restoring);
        (void)set_aside(restoring, false);
        return;
    }
    node->begins_anew |= !node->failed;
    node_fail(node,
              "it has room for group %s again, and finds that group's files damaged. It must start again to repair "
              "them. A server does that by itself",
              member->spec->name, OK);
}
