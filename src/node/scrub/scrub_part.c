/* Where the kernel calls the part that scrubs (scrub_internal.h), and what people are told of it. */
#include <stdarg.h>
#include <stdio.h>

#include "base/time.h"
#include "node/kernel/node_start.h"
#include "node/scrub/scrub_internal.h"
#include "storage/note.h"

/* A node that is restarted more often than the interval would otherwise never have its groups compared. */
enum { FIRST_PASS_S_MAX = 3600 };

void scrub_report(struct node *node, enum scrub_news news, uint32_t about, const char *format, ...)
{
    struct scrub *scrub = scrub_of(node);
    struct scrub_report *report = &scrub->reports[++scrub->report_count % SCRUB_REPORTS_KEPT];
    va_list arguments;
    *report = (struct scrub_report){.news = news, .node = about, .wall_ns = node->wall_ns};
    va_start(arguments, format);
    vsnprintf(report->text, sizeof report->text, format, arguments);
    va_end(arguments);
}

const struct scrub_report *node_scrub_report(const struct node *node, uint64_t number)
{
    const struct scrub *scrub = scrub_of(node);
    bool is_kept = number > 0 && number <= scrub->report_count && scrub->report_count - number < SCRUB_REPORTS_KEPT;
    return is_kept ? &scrub->reports[number % SCRUB_REPORTS_KEPT] : NULL;
}

uint64_t node_scrub_reports(const struct node *node)
{
    return scrub_of(node)->report_count;
}

bool node_scrub_has_stopped(const struct node *node)
{
    return scrub_of(node)->has_stopped;
}

static bool is_left(const struct member *member)
{
    const struct member_scrub *state = member_scrub_of(member);
    bool is_due = state->due_ns <= member->node->now_ns && !member_is_led(member);
    return member_has_equals(member) && (is_due || state->is_open || state->settled < state->mark_count);
}

static uint64_t left_compared(const struct node *node)
{
    uint64_t least = UINT64_MAX;
    for (uint32_t i = 0; i < node->member_count; i++) {
        const struct member *member = node->members[i];
        uint64_t compared = member_is_led(member) ? member_scrub_of(member)->compared : 0;
        if (is_left(member) && member_owes_pass(member) && compared < least)
            least = compared;
    }
    return scrub_of(node)->reading.is_asked || least == UINT64_MAX ? 0 : least;
}

uint64_t node_scrub_passes(const struct node *node)
{
    return scrub_of(node)->counters.passes;
}

struct scrub_status node_scrub_status(const struct node *node)
{
    const struct scrub *scrub = scrub_of(node);
    struct scrub_status status = {.counters = scrub->counters,
                                  .reads = scrub->reading.piece != NULL || scrub->reading.due_ns <= node->now_ns,
                                  .files_left = scrub->reading.file_count,
                                  .asked_left = scrub->reading.is_asked,
                                  .left_compared = left_compared(node),
                                  .unrepaired = scrub->repair_count,
                                  .last_report_seen = scrub->last_report_seen};
    for (uint32_t i = 0; i < node->member_count; i++) {
        status.groups_left += is_left(node->members[i]);
        status.asked_left |= is_left(node->members[i]) && member_owes_pass(node->members[i]);
        status.groups_outvoted += member_scrub_of(node->members[i])->is_outvoted;
        status.groups_disputed += member_scrub_of(node->members[i])->is_disputed;
    }
    return status;
}

/* ---- when ---- */

int64_t scrub_due_ns(const struct node *node)
{
    return node->options->scrub_interval_ns > 0 ? node->now_ns + node->options->scrub_interval_ns : INT64_MAX;
}

static int64_t first_due_ns(const struct node *node)
{
    int64_t due_ns = scrub_due_ns(node);
    return due_ns == INT64_MAX ? due_ns : earlier_ns(due_ns, node->now_ns + FIRST_PASS_S_MAX * NS_PER_S);
}

int64_t scrub_pause_ns(const struct node *node, uint64_t bytes, uint64_t rate_bytes)
{
    if (rate_bytes == 0)
        rate_bytes = node->options->scrub_rate_bytes != 0 ? node->options->scrub_rate_bytes : SCRUB_RATE_BYTES;
    return (int64_t)(bytes * NS_PER_S / rate_bytes);
}

void node_scrub_ask_files(struct node *node, uint64_t rate_bytes)
{
    node_wake_parts(node);
    scrub_of(node)->reading.due_ns = node->now_ns;
    scrub_of(node)->reading.rate_bytes = rate_bytes;
    scrub_of(node)->reading.is_asked = true;
}

void node_scrub_ask(struct node *node, uint64_t rate_bytes)
{
    struct scrub *scrub = scrub_of(node);
    node_scrub_ask_files(node, rate_bytes);
    scrub->look_ns = scrub->slice_ns = node->now_ns;
    scrub->asked_rate_bytes = rate_bytes;
    scrub->asked_moved_ns = node->now_ns;
    scrub->last_report_seen = scrub->report_count;
    for (uint32_t i = 0; i < node->member_count; i++) {
        struct member *member = node->members[i];
        member_scrub_of(member)->due_ns = node->now_ns;
        member_scrub_of(member)->is_asked = true;
        member_scrub_of(member)->was_led = member_is_led(member) && member->role->votes;
        member_scrub_of(member)->asked_marks = UINT64_MAX;
        member->rest.calm = false;
    }
}

/* ---- hooks ---- */

static void node_made(struct node *node)
{
    struct scrub *scrub = scrub_of(node);
    char name[DISK_NAME_SIZE_MAX];
    scrub->reading.due_ns = scrub->look_ns = first_due_ns(node);
    buffer_init(&scrub->joined, node->heap);
    scrub_file_name(&(struct scrub_file){.kind = FILE_JOINED}, name);
    if (node->disk == NULL) /* the learner that executes a backup may have none */
        return;
    if (node_can(node)->keep_data && note_read(node->disk, name, 0, 0, &scrub->joined) != OK)
        buffer_free(&scrub->joined);
}

static void turn(struct node *node)
{
    wal_watch_reads(node->wal, scrub_note_unreadable, node);
    scrub_read_turn(node);
    scrub_repair_turn(node);
    scrub_drive_turn(node);
}

static int64_t next_ns(const struct node *node)
{
    const struct scrub *scrub = scrub_of(node);
    if (node->arriving)
        return INT64_MAX;
    int64_t next = earlier_ns(scrub_read_next_ns(node), scrub->look_ns);
    return earlier_ns(next, scrub->repair_count > 0 ? scrub->repair_ns : INT64_MAX);
}

static int64_t idle_until_ns(const struct node *node)
{
    return scrub_of(node)->drives ? PART_BUSY : PART_IDLE;
}

static void member_made(struct member *member)
{
    member_scrub_of(member)->due_ns = first_due_ns(member->node);
}

static void restore_begin(struct restoring *restoring, bool has_checkpoint)
{
    const struct member *member = restoring->member;
    const struct inventory_group *kept = node_kept_group(member->node, member->spec->group);
    if (has_checkpoint || kept == NULL || kept->checkpoint != INVENTORY_DISTRUSTED)
        return;
    scrub_of(member->node)->counters.refills++;
    scrub_report(member->node, SCRUB_REFILLED, member->spec->self,
                 "node %u had other data than the majority of group %s, and has given it up to be refilled",
                 (unsigned)member->spec->self, member->spec->name);
}

static void member_freed(struct member *member)
{
    heap_free(member->node->heap, member_scrub_of(member)->marks);
}

/* What was found of the old state says nothing about the new one. */
static void member_replaced(struct member *member)
{
    struct member_scrub *state = member_scrub_of(member);
    heap_free(member->node->heap, state->marks);
    *state = (struct member_scrub){.due_ns = state->due_ns,
                                   .is_asked = state->is_asked,
                                   .asked_marks = member_owes_pass(member) ? UINT64_MAX : 0,
                                   .plea = state->plea,
                                   .save = state->save};
}

static void view_changed(struct member *member)
{
    const struct member_scrub *state = member_scrub_of(member);
    struct scrub *scrub = scrub_of(member->node);
    scrub->look_ns = earlier_ns(scrub->look_ns, state->is_open ? member->node->now_ns : state->due_ns);
}

static int64_t member_deadline_ns(const struct member *member)
{
    return earlier_ns(scrub_propose_next_ns(member), scrub_verdict_next_ns(member));
}

static int64_t member_idle_until_ns(const struct member *member)
{
    return member_scrub_of(member)->is_outvoted ? PART_BUSY : PART_IDLE;
}

static const char *member_check(struct member *member)
{
    const struct member_scrub *state = member_scrub_of(member);
    if (state->mark_count - state->settled > state->mark_capacity)
        return "SCRUB-1 the digests of a slice were forgotten before they were judged";
    for (uint64_t number = state->settled; number < state->mark_count; number++)
        if ((mark_at(state, number)->agree & ~mark_at(state, number)->heard) != 0)
            return "SCRUB-2 a member counts as agreeing although its digest has not come";
    return NULL;
}

const struct node_part scrub_part = {
    .name = "scrub",
    .rules = RULE_LIST(SCRUB_RULES),
    .member_check = member_check,
    .node_state_size = sizeof(struct scrub),
    .member_state_size = sizeof(struct member_scrub),
    .on_node = {[NODE_MADE] = node_made, [NODE_CLOSING] = scrub_read_close, [TURN_RECEIVED] = turn},
    .on_member = {[MEMBER_MADE] = member_made,
                  [MEMBER_FREED] = member_freed,
                  [MEMBER_PROPOSES] = scrub_propose,
                  [MEMBER_TURN_ENDS] = scrub_verdict_turn,
                  [MEMBER_VIEW_CHANGED] = view_changed,
                  [MEMBER_SAVE_BEGUN] = scrub_save_begun,
                  [MEMBER_SAVED] = scrub_saved,
                  [MEMBER_LOADED] = member_replaced,
                  [MEMBER_DIVIDED] = member_replaced},
    .next_ns = next_ns,
    .member_next_ns = member_deadline_ns,
    .idle_until_ns = idle_until_ns,
    .member_idle_until_ns = member_idle_until_ns,
    .messages = MESSAGE_BIT(SCRUB_MESSAGES_END) - MESSAGE_BIT(SCRUB_DIGEST),
    .receive = scrub_receive,
    .op_first = OP_SCRUB,
    .op_last = OP_SCRUB,
    .execute = scrub_execute,
    .restore_begin = restore_begin,
    .disk_complete = scrub_read_complete,
};
