/* What the state of a restored, recovered or repaired group must forget (speech.h). */
#include "node/speech/speech_internal.h"

static const char ANSWER_LOST[] = "-INDETERMINATE the cluster was made anew before the call was answered\r\n";

static void forget_rows(struct ledger *ledger, enum row_kind kind)
{
    uint32_t count;
    struct row *rows = ledger_kind(ledger, kind, &count);
    ledger_remove(ledger, rows, count);
}

/* Nobody waits any more before the service hears of the first who has left. Otherwise it might hand an element to a
 * waiter of the next node. */
static void forget_connections(struct member *member)
{
    struct ledger *ledger = &speech_of(member)->ledger;
    uint32_t count;
    struct row *askers = ledger_kind(ledger, ROW_ASKER, &count);
    for (uint32_t i = 0; i < count; i++)
        askers[i].flags &= ~(uint32_t)ASKER_WAITS;
    while (askers = ledger_kind(ledger, ROW_ASKER, &count), count > 0)
        member_askers_leave(member, askers->who, true);
}

static void forget_nodes(struct member *member)
{
    struct ledger *ledger = &speech_of(member)->ledger;
    bool hears = member_hears(member);
    forget_connections(member);
    forget_rows(ledger, ROW_MEMBER);
    forget_rows(ledger, ROW_DOUBT);
    forget_rows(ledger, ROW_HEARSAY);
    if (hears)
        member_view_tell(member);
}

/* The service may make new calls when it hears an answer; those stay. */
static void give_up_calls_to(struct member *member, uint32_t callee, uint64_t last)
{
    struct ledger *ledger = &speech_of(member)->ledger;
    uint32_t count;
    for (struct row *call; call = ledger_whose(ledger, ROW_CALL, callee, &count), count > 0 && call->number <= last;) {
        uint64_t number = call->number;
        ledger_remove(ledger, call, 1);
        ledger_open(ledger, ROW_CALLEE, callee, 0)->index = number;
        member_hear(member, (struct news){.kind = NEWS_ANSWER, .answer = {callee, number, span_string(ANSWER_LOST)}});
    }
}

static void give_up_calls(struct member *member)
{
    uint32_t count;
    const struct row *callees;
    for (uint32_t i = 0; callees = ledger_kind(&speech_of(member)->ledger, ROW_CALLEE, &count), i < count; i++)
        give_up_calls_to(member, callees[i].who, callees[i].value);
}

/* A callee that knows nothing of a caller takes its next call whatever number it has. */
void member_speech_forget_callers(struct member *member, bool (*keeps)(const void *context, uint32_t caller),
                                  const void *context)
{
    struct ledger *ledger = &speech_of(member)->ledger;
    uint32_t count;
    struct row *callers = ledger_kind(ledger, ROW_CALLER, &count);
    while (count-- > 0)
        if (!keeps(context, callers[count].who))
            ledger_remove(ledger, &callers[count], 1);
}

/* The service hears its news as if in a command at the state's index and time. */
static void as_command(struct member *member, void (*work)(struct member *member))
{
    speech_of(member)->delivery = &(struct delivery){.index = member->state_index, .time_ns = member->state_time_ns};
    work(member);
    speech_of(member)->delivery = NULL;
}

void member_speech_forget_nodes(struct member *member)
{
    as_command(member, forget_nodes);
}

void member_speech_give_up_calls(struct member *member)
{
    as_command(member, give_up_calls);
}

void member_speech_skip_calls(struct member *member, uint32_t callee, uint64_t number)
{
    struct ledger *ledger = &speech_of(member)->ledger;
    struct row *counts = ledger_open(ledger, ROW_CALLEE, callee, 0);
    counts->value = number;
    speech_of(member)->delivery = &(struct delivery){.index = member->state_index, .time_ns = member->state_time_ns};
    give_up_calls_to(member, callee, number);
    speech_of(member)->delivery = NULL;
    ledger_open(ledger, ROW_CALLEE, callee, 0)->index = number;
}
