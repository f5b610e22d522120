/* A MULTI or a command that runs in several *stages*, each with moves of its own. The first stage
 * takes all groups in their order, and the last one commits.
 *
 * Commands over a whole database, and changes to scripts, functions and settings, hold every shard exclusively
 * (TX_EXCLUSIVE). They go to all shards in stages of their own, between the stages of the other commands.
 *
 * A command with keys of several shards may need a new stage too (tx_loans.h). The first stage then locks all keys.
 *
 * A command under GUARD runs without its guard, in parts that make readers wait (TX_GUARDED). A later stage checks the
 * tokens in the shards of their locks. A lease that has ended never comes back, so all tokens held at the first check,
 * and that is when the transaction takes effect. If a token is stale, the transaction is repeated without the commands
 * that it guards.
 *
 * In a job whose scripts the front drives, each script has stages of its own (drive/drive.h). */
#include "front/resp/tx/tx_loans.h"
#include "service/kv/once/kv_once.h"
#include "upgrade/front_loans.h"

static const char no_memory[] = "OOM no memory left to hold the request";

bool stages_are_needed(struct span commands)
{
    for (struct command command; command_next(&commands, &command);)
        if (command.op == OP_GUARD || tx_is_for_all_groups(command.op))
            return true;
    return false;
}

/* ---- guards ---- */

/* What identifies the check of a GUARD: its lock and its token, as two arguments. */
static struct span lock_and_token(const struct command *guard)
{
    struct span rest = guard->arguments, argument;
    for (int i = 0; i < 2; i++)
        (void)argument_next(&rest, &argument);
    return span_of(guard->arguments.data, guard->arguments.size - rest.size);
}

static struct span lock_of(const struct command *guard)
{
    struct span rest = guard->arguments, lock = {0};
    (void)argument_next(&rest, &lock);
    return lock;
}

/* Appends the check as one argument. */
static bool encode_check(const struct command *guard, struct buffer *out)
{
    struct span arguments = lock_and_token(guard);
    uint8_t *size = buffer_grow(out, ARGUMENT_HEADER_SIZE);
    if (size == NULL)
        return false;
    store_u32(size, (uint32_t)(COMMAND_HEADER_SIZE + arguments.size));
    size_t at = command_begin(out, OP_GUARD_CHECK, guard->flags & KV_FLAG_DATABASE, 2);
    if (at == SIZE_MAX || !buffer_append(out, arguments.data, arguments.size))
        return false;
    command_end(out, at);
    return true;
}

/* The error that an earlier attempt got for a guard of that command, or nothing. */
static struct span known_refusal(const struct coordinator *coordinator, struct command command)
{
    for (bool guards = command.op == OP_GUARD; guards;
         guards = command_unwrap(&command, &command) && command.op == OP_GUARD) {
        struct span rest = buffer_span(&coordinator->lessons.refusals), bytes, error;
        struct command check;
        while (argument_next(&rest, &bytes) && command_open(bytes, &check) && argument_next(&rest, &error))
            if (check.flags == (command.flags & KV_FLAG_DATABASE) &&
                span_equal(check.arguments, lock_and_token(&command)))
                return error;
    }
    return (struct span){0};
}

/* A walk over the guards that are yet to be checked. */
struct guards {
    const struct coordinator *coordinator;
    struct span rest;
    struct command guard;
};

static struct guards guards_of(const struct coordinator *coordinator)
{
    return (struct guards){.coordinator = coordinator, .rest = buffer_span(&coordinator->stages.commands)};
}

static bool guards_next(struct guards *walk)
{
    if (walk->guard.op == OP_GUARD && command_unwrap(&walk->guard, &walk->guard) && walk->guard.op == OP_GUARD)
        return true;
    while (command_next(&walk->rest, &walk->guard))
        if (walk->guard.op == OP_GUARD && known_refusal(walk->coordinator, walk->guard).size == 0)
            return true;
    return false;
}

static const char *plan_checks(struct coordinator *coordinator)
{
    struct stages *stages = &coordinator->stages;
    plan_clear(coordinator);
    stages->kind = STAGE_CHECKS;
    drive_renew(coordinator);
    for (struct guards walk = guards_of(coordinator); guards_next(&walk);) {
        const char *error = plan_involve(coordinator, front_group_of_key(coordinator->front, lock_of(&walk.guard)));
        struct party *party = plan_party_of(coordinator, lock_of(&walk.guard));
        if (error != NULL || !encode_check(&walk.guard, &party->commands) ||
            !plan_add_route(coordinator, party, JOIN_NOT))
            return error != NULL ? error : no_memory;
    }
    return plan_stage(coordinator, (struct span){0}, (struct span){0}, false);
}

static bool take_checks(struct coordinator *coordinator, struct span answers)
{
    struct buffer refusals = {.heap = coordinator->front->heap};
    bool whole = true;
    for (struct guards walk = guards_of(coordinator); whole && guards_next(&walk);) {
        struct span answer = resp_next(&answers);
        whole = answer.size > 0 && (answer.data[0] == '+' ||
                                    (encode_check(&walk.guard, &refusals) && command_argument(&refusals, answer)));
    }
    whole = whole && buffer_append(&coordinator->lessons.refusals, refusals.data, refusals.size);
    coordinator->repeats = whole && refusals.size > 0;
    buffer_free(&refusals);
    return whole;
}

/* ---- stages ---- */

/* Appends those that have keys of their own, or none at all, as they are to be executed. */
static bool strip(const struct coordinator *coordinator, struct span commands, struct buffer *out)
{
    for (struct command command; command_next(&commands, &command);) {
        struct span bytes = command_innermost(command).whole;
        if (!tx_is_for_all_groups(command.op) && known_refusal(coordinator, command).size == 0 &&
            !buffer_append(out, bytes.data, bytes.size))
            return false;
    }
    return true;
}

static struct command present_script(const struct stages *stages)
{
    struct command command = {0};
    (void)command_open(stages_present_commands(stages), &command);
    return command_innermost(command);
}

static enum stage_kind kind_of(const struct coordinator *coordinator, struct command command)
{
    if (coordinator->lessons.drive.drives && drive_is_script(command_innermost(command)) &&
        known_refusal(coordinator, command).size == 0)
        return STAGE_SCRIPT;
    return tx_is_for_all_groups(command.op) ? STAGE_ALL_GROUPS : STAGE_KEYS;
}

/* Moves on to the next commands that are all of one kind, or to the next script. */
static void advance(struct coordinator *coordinator)
{
    struct stages *stages = &coordinator->stages;
    struct span rest = span_from(buffer_span(&stages->commands), stages->end);
    stages->begin = stages->end;
    for (struct command command; command_next(&rest, &command); stages->end += command.whole.size) {
        enum stage_kind kind = kind_of(coordinator, command);
        if (stages->end > stages->begin && (kind != stages->kind || kind == STAGE_SCRIPT))
            return;
        stages->kind = kind;
    }
}

/* Outside MULTI, libraries that one group refuses, for lack of memory say, are stored in none. */
static bool adds_libraries(const struct coordinator *coordinator)
{
    struct command command;
    return command_open(buffer_span(&coordinator->whole), &command) &&
           (command.op == OP_FUNCTION_LOAD || command.op == OP_FUNCTION_RESTORE);
}

/* Checks, libraries and the record of ONCE need all answers before the commit. */
static const char *plan_next_commands(struct coordinator *coordinator, struct span watched)
{
    struct stages *stages = &coordinator->stages;
    struct buffer stripped = {.heap = coordinator->front->heap};
    bool drives = coordinator->lessons.drive.drives;
    advance(coordinator);
    if (stages->kind == STAGE_KEYS)
        stages->end = stages->begin + loans_reach(coordinator, stages_present_commands(stages));
    bool commits = stages->end == stages->commands.size && !stages->guarded && !coordinator_has_token(coordinator) &&
                   !adds_libraries(coordinator) && !drives;
    plan_clear(coordinator);
    if (stages->kind == STAGE_SCRIPT)
        return drive_begin_script(coordinator, present_script(stages), watched);
    bool whole = stages->kind == STAGE_ALL_GROUPS ? whole_deal(coordinator, stages_present_commands(stages))
                                                  : strip(coordinator, stages_present_commands(stages), &stripped);
    for (uint32_t i = 0; i < coordinator->party_count; i++)
        coordinator->parties[i].involved = commits || (stages->begin == 0 && !drives) || stripped.size == 0;
    drive_renew(coordinator);
    const char *error = whole ? plan_stage(coordinator, buffer_span(&stripped), watched, commits) : no_memory;
    buffer_free(&stripped);
    return error;
}

/* Finds all groups, in the order of the commands, since the home of ONCE is that of the first key. */
static const char *find_parties(struct coordinator *coordinator)
{
    struct span rest = buffer_span(&coordinator->stages.commands);
    const char *error = NULL;
    for (struct command command; error == NULL && command_next(&rest, &command);)
        if (!tx_is_for_all_groups(command.op))
            error = plan_involve_all_of(coordinator, command);
    if (error == NULL && coordinator->party_count == 0 && coordinator_has_token(coordinator))
        error = plan_involve(coordinator, 0);
    coordinator->stages.command_parties = coordinator->party_count;
    rest = buffer_span(&coordinator->stages.commands);
    for (struct command command; error == NULL && command_next(&rest, &command);)
        if (tx_is_for_all_groups(command.op))
            error = whole_hold_groups(coordinator, command.op);
    return error;
}

const char *stages_begin(struct coordinator *coordinator, struct span commands, struct span watched)
{
    struct stages *stages = &coordinator->stages;
    buffer_clear(&stages->commands);
    stages->begin = stages->end = stages->answer_count = 0;
    if (!buffer_append(&stages->commands, commands.data, commands.size))
        return no_memory;
    struct guards walk = guards_of(coordinator);
    stages->guarded = guards_next(&walk);
    const char *error = find_parties(coordinator);
    if (error != NULL)
        return error;
    stages->locks_ahead = !coordinator->lessons.drive.drives && !upgrade_needs_dumps(coordinator, commands);
    return (drive_locks_first(coordinator) ? drive_plan_locks : plan_next_commands)(coordinator, watched);
}

/* Adds the answers of a stage of commands to those of the earlier stages. */
static bool take_answers(struct coordinator *coordinator, struct span answers)
{
    struct stages *stages = &coordinator->stages;
    struct span rest = stages_present_commands(stages);
    for (struct command command; command_next(&rest, &command); stages->answer_count++) {
        struct span refusal = known_refusal(coordinator, command);
        struct span answer = refusal.size > 0 ? refusal : resp_next(&answers);
        if (answer.size == 0 || !buffer_append(&stages->answers, answer.data, answer.size))
            return false;
    }
    return true;
}

static bool take_stage(struct coordinator *coordinator)
{
    struct buffer joined = {.heap = coordinator->front->heap};
    enum stage_kind kind = coordinator->stages.kind;
    if (kind == STAGE_ALL_GROUPS)
        whole_join(coordinator, stages_present_commands(&coordinator->stages), &joined);
    else
        cut_join_all(coordinator, &joined);
    bool whole = (kind == STAGE_CHECKS ? take_checks : take_answers)(coordinator, buffer_span(&joined));
    buffer_free(&joined);
    return whole;
}

/* From here on the job looks as if one party had answered all its commands. */
static bool present_answers(struct coordinator *coordinator)
{
    struct stages *stages = &coordinator->stages;
    struct party *party = &coordinator->parties[0];
    buffer_free(&party->answers);
    party->answers = stages->answers;
    stages->answers = (struct buffer){.heap = party->answers.heap};
    stages->kind = STAGE_NONE;
    coordinator->route_count = 0;
    coordinator->command_count = stages->answer_count;
    bool whole = true;
    for (uint32_t i = 0; whole && i < stages->answer_count; i++)
        whole = plan_add_route(coordinator, party, JOIN_NOT);
    party->count = 0;
    return whole;
}

static const char *plan_next(struct coordinator *coordinator)
{
    const struct stages *stages = &coordinator->stages;
    if (stages->end < stages->commands.size)
        return plan_next_commands(coordinator, (struct span){0});
    if (stages->guarded && stages->kind != STAGE_CHECKS)
        return plan_checks(coordinator);
    drive_renew(coordinator);
    if (coordinator->depth == 0) {
        plan_commit(coordinator);
    } else { /* it was a script of a transaction that stays open */
        plan_clear(coordinator);
        coordinator->lessons.drive.drives = false;
        coordinator->drive.time_ns = 0;
    }
    return present_answers(coordinator) ? NULL : no_memory;
}

static const char *end_stage(struct coordinator *coordinator)
{
    if (coordinator->stages.kind == STAGE_SCRIPT)
        return drive_go_on(coordinator, present_script(&coordinator->stages));
    return coordinator->stages.kind == STAGE_LOCKS || take_stage(coordinator) ? NULL : no_memory;
}

struct span stages_go_on(struct coordinator *coordinator)
{
    if (coordinator->outcome == TX_COMMIT) {
        if (!take_stage(coordinator) || !present_answers(coordinator))
            return span_string("INDETERMINATE executed, but there is no memory for the answer");
        return (struct span){0};
    }
    coordinator->move = 0;
    const char *error = end_stage(coordinator);
    if (error != NULL || coordinator->drive.script != NULL)
        return error != NULL ? span_string(error) : (struct span){0};
    struct span answers = buffer_span(&coordinator->stages.answers);
    if ((coordinator->once.of_script && once_reply_asks_again(answers)) ||
        (adds_libraries(coordinator) && tx_text_begins(answers, "-")))
        return span_of(answers.data + 1, answers.size - strlen("-\r\n"));
    uint32_t held = coordinator->party_count;
    bool may_wait = !coordinator->lessons.drive.drives;
    error = coordinator->repeats ? NULL : plan_next(coordinator);
    if (may_wait && coordinator->party_count > held) /* an heir would be taken out of its order, which can deadlock */
        error = TX_ERROR_STRAYS;
    return error != NULL ? span_string(error) : (struct span){0};
}
