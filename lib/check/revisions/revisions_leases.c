/* Leases. A grant or a renewal makes no revision, so they are judged by real time: a lease begins with its grant, ends
 * once, and takes its keys along. It ends because it is revoked, or a whole time to live after its last renewal. */
#include <inttypes.h>
#include <stdlib.h>

#include "base/time.h"
#include "lib/check/revisions/revisions_internal.h"

/* Healthy clocks differ by so much, and the group's time may pass from one to another. */
static const int64_t CLOCK_SLACK_NS = 200 * NS_PER_MS;

struct checked_lease {
    int64_t id, ttl_ns;
    bool is_reused;     /* there are several grants of this id, so it may have several lives */
    int64_t granted_ns; /* when its grant was invoked */
    int64_t revoked_ns; /* when the first revocation was */
    int64_t renewed_ns; /* when the last grant or renewal that succeeded was */
    /* Of the calls that found it alive: the first answer, the last invocation and the highest revision. */
    int64_t alive_first_ns, alive_last_ns, alive_revision;
    int64_t keys_revision; /* the last one in which it has keys */
};

static int by_id(const void *a, const void *b)
{
    int64_t one = ((const struct checked_lease *)a)->id, other = ((const struct checked_lease *)b)->id;
    return (one > other) - (one < other);
}

static struct checked_lease *find(const struct checker *checker, int64_t id)
{
    return bsearch(&(struct checked_lease){.id = id}, checker->leases, checker->lease_count, sizeof *checker->leases,
                   by_id);
}

static void raise_to(int64_t *number, int64_t least)
{
    *number = *number > least ? *number : least;
}

static void lower_to(int64_t *number, int64_t most)
{
    *number = *number < most ? *number : most;
}

/* 0: it names none. */
static int64_t lease_of(const struct checked_call *call)
{
    bool is_about_one = call->verb == VERB_GRANT || call->verb == VERB_RENEW || call->verb == VERB_REVOKE;
    return call->call->refused      ? 0
           : is_about_one           ? argument_of(call, 1)
           : call->verb == VERB_PUT ? argument_of(call, 3)
                                    : 0;
}

static bool found_absent(const struct checked_call *call)
{
    struct span answer = call->call->answer;
    return says(answer, "NOLEASE") || (call->verb == VERB_RENEW && says(word_at(answer, 1), "0"));
}

static bool found_alive(const struct checked_call *call)
{
    return call->revision != 0 && !found_absent(call);
}

static void list_grants(struct checker *checker)
{
    for (const struct checked_call *call = checker->calls; call < checker->calls + checker->history->call_count; call++)
        if (call->verb == VERB_GRANT && lease_of(call) != 0)
            checker->leases[checker->lease_count++] = (struct checked_lease){
                .id = lease_of(call),
                .ttl_ns = argument_of(call, 2) < INT32_MAX ? argument_of(call, 2) * NS_PER_S : INT32_MAX * NS_PER_S,
                .granted_ns = call->call->invoke_ns,
                .revoked_ns = INT64_MAX,
                .renewed_ns = call->call->invoke_ns,
                .alive_first_ns = INT64_MAX};
    qsort(checker->leases, checker->lease_count, sizeof *checker->leases, by_id);
    for (uint32_t i = 1; i < checker->lease_count; i++)
        if (checker->leases[i - 1].id == checker->leases[i].id)
            checker->leases[i - 1].is_reused = checker->leases[i].is_reused = true;
}

static void note_call(struct checked_lease *lease, const struct checked_call *call)
{
    if (call->verb == VERB_REVOKE && !found_absent(call))
        lower_to(&lease->revoked_ns, call->call->invoke_ns);
    if (!found_alive(call))
        return;
    if (call->verb == VERB_RENEW)
        raise_to(&lease->renewed_ns, call->call->invoke_ns);
    lower_to(&lease->alive_first_ns, call->call->complete_ns);
    raise_to(&lease->alive_last_ns, call->call->invoke_ns);
    raise_to(&lease->alive_revision, call->revision);
}

static void note_keys(struct checker *checker)
{
    for (int64_t revision = checker->history->first_revision; revision <= last_revision(checker->history); revision++) {
        const struct revisions_state *state = state_at(checker->history, revision);
        struct checked_lease *lease;
        for (uint32_t i = 0; i < state->count; i++)
            if ((lease = find(checker, state->kvs[i].lease)) != NULL)
                lease->keys_revision = revision;
    }
}

static bool may_have_run_out(const struct checker *checker, const struct checked_lease *lease, int64_t by_ns)
{
    return checker->history->clocks_are_wrong || by_ns >= lease->renewed_ns + lease->ttl_ns - CLOCK_SLACK_NS;
}

/* NULL, or what is wrong. */
static const char *judge(const struct checker *checker, const struct checked_lease *lease,
                         const struct checked_call *call)
{
    int64_t complete_ns = call->call->complete_ns;
    if (found_alive(call) && (lease != NULL ? complete_ns < lease->granted_ns : checker->history->former == NULL))
        return "was alive before its grant";
    if (lease == NULL)
        return NULL;
    bool is_revocation = call->verb == VERB_REVOKE && found_alive(call);
    if (!is_revocation && !(found_absent(call) && lease->alive_first_ns < call->call->invoke_ns))
        return NULL;
    if (lease->revoked_ns > complete_ns && !may_have_run_out(checker, lease, complete_ns))
        return "has ended before its time";
    if (lease->alive_last_ns > complete_ns)
        return "was alive again after its end";
    if (lease->keys_revision >= (call->revision != 0 ? call->revision : last_revision(checker->history)))
        return "has ended, and its keys have stayed";
    return NULL;
}

bool revisions_check_leases(struct checker *checker)
{
    const struct checked_call *end = checker->calls + checker->history->call_count;
    checker->leases = heap_alloc(checker->heap, (checker->history->call_count + 1) * sizeof *checker->leases);
    if (checker->leases == NULL) {
        checker->lacks_memory = true;
        return false;
    }
    list_grants(checker);
    note_keys(checker);
    for (const struct checked_call *call = checker->calls; call < end; call++)
        if (find(checker, lease_of(call)) != NULL)
            note_call(find(checker, lease_of(call)), call);
    for (const struct checked_call *call = checker->calls; call < end && !checker->history->has_liar; call++) {
        const struct checked_lease *lease = find(checker, lease_of(call));
        const char *wrong = lease_of(call) == 0 || (lease != NULL && lease->is_reused) ? NULL
                                                                                       : judge(checker, lease, call);
        if (wrong != NULL)
            return revisions_fail(checker, "LEASE", call, "the lease %" PRId64 " %s", lease_of(call), wrong);
    }
    return true;
}

static bool may_end_at(const struct checker *checker, int64_t id, int64_t revision)
{
    const struct revisions_history *history = checker->history;
    const struct checked_lease *lease = find(checker, id);
    if (history->has_liar || (lease != NULL ? lease->is_reused : history->former != NULL))
        return true;
    return lease != NULL && lease->keys_revision < revision && lease->alive_revision < revision &&
           may_have_run_out(checker, lease, checker->seen_ns[revision - history->first_revision]);
}

bool revisions_lease_explains(struct checker *checker, int64_t revision)
{
    const struct revisions_state *before = state_at(checker->history, revision - 1);
    for (uint32_t i = 0; i < before->count; i++) {
        revisions_revoke(checker, before->kvs[i].lease, revision - 1);
        if (checker->changed && revisions_reached(checker, before + 1))
            return may_end_at(checker, before->kvs[i].lease, revision);
    }
    return false;
}
