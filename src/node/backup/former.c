/* Forgetting the former cluster (former.h). */
#include "node/backup/former.h"

#include "contract/safeguard.h"
#include "node/speech/speech_internal.h"
#include "service/kv/kv.h"

static const char ANSWER_LOST[] = "-INDETERMINATE the cluster was made anew before the call was answered\r\n";

struct kv *member_keyspace(const struct member *member)
{
    return member->service == &kv_service ? member->service_self
                                          : kv_groups_keyspace(member->service, member->service_self);
}

static bool lacks(const struct refounding *refounding, enum safeguard safeguard)
{
    return safeguard_is_off(&(struct group_spec){.safeguards_off = refounding->safeguards_off}, safeguard);
}

static void forget_rows(struct ledger *ledger, enum row_kind kind)
{
    uint32_t count;
    struct row *rows = ledger_kind(ledger, kind, &count);
    ledger_remove(ledger, rows, count);
}

/* ---- nodes ---- */

/* Nobody waits any more before the service hears of the first who has left. Otherwise it might hand an element to a
 * waiter of the next node. */
static void forget_connections(struct member *member)
{
    struct ledger *ledger = &member->speech.ledger;
    uint32_t count;
    struct row *askers = ledger_kind(ledger, ROW_ASKER, &count);
    for (uint32_t i = 0; i < count; i++)
        askers[i].flags &= ~(uint32_t)ASKER_WAITS;
    while (askers = ledger_kind(ledger, ROW_ASKER, &count), count > 0)
        member_askers_leave(member, askers->who, true);
}

static void forget_nodes(struct member *member)
{
    struct ledger *ledger = &member->speech.ledger;
    bool hears = member_hears(member);
    forget_connections(member);
    forget_rows(ledger, ROW_MEMBER);
    forget_rows(ledger, ROW_DOUBT);
    forget_rows(ledger, ROW_HEARSAY);
    if (hears)
        member_view_tell(member);
    session_table_clear(&member->sessions);
}

/* ---- calls ---- */

/* Numbered calls can only go on where caller and callee have stopped at the same instant. Those of the key-value
 * service never go on, since they carry letters about transactions that have been settled. */
static bool calls_go_on(const struct refounding *refounding, uint32_t caller)
{
    const struct directory_group *group = directory_find_number(&refounding->directory, caller);
    return refounding->at_one_point && group != NULL && strcmp(group->service, kv_service.name) != 0;
}

/* The service may make new calls when it hears an answer; those stay. */
static void give_up_calls_to(struct member *member, uint32_t callee, uint64_t last)
{
    struct ledger *ledger = &member->speech.ledger;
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
    for (uint32_t i = 0; callees = ledger_kind(&member->speech.ledger, ROW_CALLEE, &count), i < count; i++)
        give_up_calls_to(member, callees[i].who, callees[i].value);
}

/* A callee that knows nothing of a caller takes its next call whatever number it has. */
static void forget_callers(struct ledger *ledger, const struct refounding *refounding)
{
    uint32_t count;
    struct row *callers = ledger_kind(ledger, ROW_CALLER, &count);
    while (count-- > 0)
        if (!calls_go_on(refounding, callers[count].who))
            ledger_remove(ledger, &callers[count], 1);
}

struct tx_settled member_forget_former_cluster(struct member *member, const struct refounding *refounding)
{
    const struct delivery delivery = {.index = member->state_index, .time_ns = member->state_time_ns};
    struct kv *kv = member_keyspace(member);
    struct tx_settled settled = {0};
    member->speech.delivery = &delivery;
    forget_nodes(member);
    if (kv != NULL && !lacks(refounding, SAFEGUARD_FORMER_TRANSACTIONS))
        settled = tx_settle(kv, buffer_span(&refounding->commits));
    if (!calls_go_on(refounding, member->spec->group))
        give_up_calls(member);
    if (!lacks(refounding, SAFEGUARD_FORMER_CALLS))
        forget_callers(&member->speech.ledger, refounding);
    member->speech.delivery = NULL;
    return settled;
}
