/* Remote calls: the properties of lib/protocol/call/rpc.h among callers and callees. Members state their deeds, and the
 * calls that they wait for. What a member can see alone is its check(): RPC-CORR, ARPC-2, ORPH-3, and a change that is
 * applied twice. What takes time is judged at the end of a run: ORPH-1, ARPC-1, and ORPH-2 under expiration. */
#include "lab/exhibit/facts_run.h"

#include "lessons/call/remote_call.h"

/* By a call's number and caller, but for totals. The value of these two is the callee. */
enum { WAITS = DEED_KINDS, HASTY /* it expired while its caller waited */ };

static bool is_stated(const struct facts *facts, uint64_t kind, struct fact of)
{
    return facts_find(facts, kind, of.number, of.part) != NULL;
}

static bool is_awaited(const struct facts *facts, struct fact call)
{
    for (uint32_t place = 0; place < facts->member_count && facts->sight != FACTS_RECORDED; place++)
        for (uint32_t i = 0; i < facts->now[place].count; i++) {
            const struct fact *row = &facts->now[place].list[i];
            if (row->kind == WAITS && row->number == call.number && row->part == call.part && row->value == call.value)
                return true;
        }
    return false;
}

static const char *was_located(struct facts *facts, struct fact call)
{
    bool both = is_stated(facts, DEED_BEGINS, call) && is_stated(facts, DEED_MISSES, call);
    return both ? "RPC-LOCATE a call that could not be located was executed" : NULL;
}

static const char *was_executed(struct facts *facts, struct fact call)
{
    bool never = facts_are_all(facts, DEED_BEGINS) && !is_stated(facts, DEED_BEGINS, call);
    return never ? "RPC-ALO a call has returned that nobody executed" : NULL;
}

static const char *is_orphan(struct facts *facts, struct fact call)
{
    return is_awaited(facts, call) ? "ORPH-2 a call was killed while its caller waited for it" : NULL;
}

static const char *note_haste(struct facts *facts, struct fact call)
{
    call.kind = HASTY;
    return is_awaited(facts, call) ? facts_put(facts, call) : NULL;
}

static const char *has_lost_nothing(struct facts *facts, struct fact total)
{
    for (uint32_t at = facts_from(facts, total.number + 1); at < facts->count && facts->sight != FACTS_RECORDED; at++)
        if (facts->list[at].kind == DEED_COUNTS && facts->list[at].part == total.part)
            return "RPC-EO a callee has restarted without the effect of a call that had returned";
    return NULL;
}

static const struct fact_kind kinds[] = {
    [DEED_BEGINS] = {.name = "begins", .rule = was_located},
    [DEED_BEGINS_ONCE] = {.name = "begins once", .differ = "RPC-AMO a call that is at most once was executed twice"},
    [DEED_APPLIES] = {.name = "applies", .passing = true},
    [DEED_KILLS] = {.name = "kills", .momentary = true, .rule = is_orphan},
    [DEED_EXPIRES] = {.name = "expires", .momentary = true, .rule = note_haste},
    [DEED_RETURNS] = {.name = "returns", .momentary = true, .rule = was_executed},
    [DEED_RELIES] = {.name = "relies", .passing = true},
    [DEED_MISSES] = {.name = "misses", .rule = was_located},
    [DEED_COUNTS] = {.name = "counts", .differ = "RPC-EO two calls have returned one total: an effect was lost"},
    [DEED_RESUMES] = {.name = "resumes", .momentary = true, .rule = has_lost_nothing},
    [WAITS] = {.name = "waits", .momentary = true},
    [HASTY] = {.name = "hasty", .passing = true},
    {0},
};

static void tell(const void *member, struct fact_rows *out)
{
    const struct rpc *rpc = remote_call_rpc(member);
    uint32_t count;
    const struct remote_call_deed *deeds = remote_call_deeds(member, &count);
    for (const struct remote_call_deed *deed = deeds; deed < deeds + count; deed++)
        fact_state(out, deed->kind, deed->id.number, deed->id.caller, deed->value);
    for (const struct rpc_call *call = rpc->calls; call < rpc->calls + rpc->call_count; call++)
        if (call->phase == RPC_SENT || call->phase == RPC_WAITING)
            fact_state(out, WAITS, call->request.number, remote_call_id_of(&call->request).caller, call->callee);
}

/* ---- the end of a run ---- */

static const char *orphan_at(const struct facts_run *run, const struct rpc *callee)
{
    bool claimed = false;
    for (uint32_t place = 0; place < run->facts.member_count; place++)
        claimed |= remote_call_claims(run->members[place].view.self);
    for (uint32_t i = 0; i < callee->execution_count; i++) {
        const struct rpc_request *request = &callee->executions[i].request;
        bool spared = request->orphans == RPC_RUN_ON || (request->orphans == RPC_GENTLE_REINCARNATION && claimed);
        if (!spared && request->life != remote_call_rpc(run->members[request->caller - 1].view.self)->life)
            return "ORPH-1 an orphan still runs, long after its caller has restarted and everything healed";
    }
    return NULL;
}

static bool is_running(const struct facts_run *run, struct fact call)
{
    for (uint32_t place = 0; place < run->facts.member_count; place++) {
        const struct rpc *callee = remote_call_rpc(run->members[place].view.self);
        for (uint32_t i = 0; i < callee->execution_count; i++) {
            struct remote_call_id id = remote_call_id_of(&callee->executions[i].request);
            if (id.number == call.number && id.caller == call.part)
                return true;
        }
    }
    return false;
}

static const char *wrong_as_end(const struct facts_run *run, bool timely)
{
    const char *broken = NULL;
    for (uint32_t place = 0; place < run->facts.member_count && broken == NULL; place++)
        broken = orphan_at(run, remote_call_rpc(run->members[place].view.self));
    for (const struct fact *fact = run->facts.list; fact < run->facts.list + run->facts.count; fact++) {
        if (fact->kind == HASTY && timely)
            return "ORPH-2 a call has expired while its caller waited, although nothing was lost or late";
        if (fact->kind == DEED_RELIES && !is_stated(&run->facts, DEED_APPLIES, *fact) && !is_running(run, *fact))
            return "ARPC-1 a call that is exactly once was accepted, and has never taken effect";
    }
    return broken;
}

static void finish(void *self, struct world *world)
{
    const struct facts_run *run = self;
    for (uint32_t place = 0; place < run->facts.member_count; place++)
        if (run->members[place].view.self == NULL)
            return; /* dead for good, or turned: of its calls nothing is promised */
    struct world_result result = {0};
    world_sum_up(world, &result);
    const char *broken = wrong_as_end(run, result.faults_struck == 0);
    if (broken != NULL)
        world_violate_tagged(world, broken);
}

/* ---- what is known of it ---- */

static const struct explore_property property = {.name = "remote-call", .kinds = kinds, .tell = tell, .by_place = true};

static const struct exhibit_need needs[] = {
    {"duplicates-not-filtered", "RPC-AMO|RPC-EO", MISSED_IN_RUNS},
    {"life-not-checked", "RPC-AMO", MISSED_IN_RUNS},
    {"answer-before-stored", "RPC-EO|ARPC-1", MISSED_IN_RUNS},
    {"completion-not-stored", "RPC-EO", MISSED_IN_RUNS},
    {"completion-not-in-checkpoint", "RPC-EO", MISSED_IN_RUNS},
    {"result-not-matched", "RPC-CORR|RPC-ALO", MISSED_IN_RUNS},
    {"promise-not-stored", "ARPC-1|RPC-EO", MISSED_IN_RUNS},
    {"accepted-when-sent", "RPC-ALO", MISSED_IN_RUNS},
    {"silence-read-as-absence", "RPC-LOCATE", MISSED_IN_RUNS},
    {"call-not-logged", "ORPH-1", MISSED_IN_RUNS},
    {"epoch-ignored", "ORPH-1", MISSED_IN_RUNS},
    {"epoch-kills-all", "ORPH-2", MISSED_IN_RUNS},
    {"owner-not-sought", "remote_call_test", MISSED_IN_TEST},
    {"quantum-not-renewed", "remote_call_test", MISSED_IN_TEST},
    {"quantum-never-ends", "ORPH-1", MISSED_IN_RUNS},
    {"kill-without-rollback", "ORPH-3", MISSED_IN_RUNS},
    {0},
};

static const struct exhibit_spare spares[] = {
    {"sessions-not-kept", "nothing is delivered: it keeps a table of its own"},
    {"log-not-cut", "asks for checkpoints by itself before its log is long"},
    {"damaged-end-cut", "no disk is hurt in its runs"},
    {"past-unnoticed", "no disk is hurt in its runs"},
    {0},
};

const struct exhibit remote_call_exhibit = {
    .protocol = &remote_call_protocol,
    .needs = needs,
    .spares = spares,
    .service = "calls",
    .faults = WORLD_ALL_FAULTS & ~WORLD_AMNESIA,
    .nodes = 3,
    .judge = {.finish = finish},
    .property = &property,
    .usual = {.nodes = 2, .requests = 1, .request_at = 1, .values = 4, .timers = {2}, .crashes = 1, .restarts = true},
    .terms = {.purpose = PURPOSE_CARRIES},
};
