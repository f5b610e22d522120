/* The commands LOCK.…, and how their lines are served (kv_lock.h). */
#include "service/kv/call/kv_answer.h"
#include "service/kv/lock/kv_lease.h"
#include "service/kv/wait/kv_waiter.h"

static const int64_t TTL_MS_MAX = INT64_C(365) * 24 * 3600 * 1000;
enum { PERMITS_MAX = 1000000000, PARTIES_MAX = 65536, DOES_NOT_WAIT = -1 };

/* ---- arguments. What returns false has answered with an error. ---- */

static bool refuse(struct kv_call *call, const char *error)
{
    return !kv_call_failed(call, error);
}

static bool read_word(struct kv_call *call, const char *word, const char *usage)
{
    return (kv_argument_is(kv_call_next(call), word) && kv_call_more(call)) || refuse(call, usage);
}

/* The lease lasts from now on. */
static bool read_ttl(struct kv_call *call, struct countdown *out)
{
    int64_t ttl_ms;
    if (!kv_call_between(call, kv_call_next(call), 1, TTL_MS_MAX,
                         "ERR the TTL of a lease is 1 to 31536000000 milliseconds (a year)", &ttl_ms))
        return false;
    *out = kv_countdown_begin(ttl_ms * NS_PER_MS, call->kv->now_ns);
    return true;
}

/* "WAIT ms" as the last arguments, if there are any. */
static bool read_wait(struct kv_call *call, const char *usage, int64_t *wait_ms)
{
    *wait_ms = DOES_NOT_WAIT;
    return !kv_call_more(call) ||
           (read_word(call, "WAIT", usage) && kv_wait_milliseconds(call, kv_call_next(call), wait_ms) &&
            (!kv_call_more(call) || refuse(call, usage)));
}

/* What LOCK.ACQUIRE asks for. */
struct claim {
    struct lease lease; /* without token and node */
    int64_t wait_ms;
    bool skips_wait; /* the range of WAIT shrinks with time, so a claim that has waited may be outside it */
};

enum claim_option {
    OPTION_TTL,
    OPTION_WAIT,
    OPTION_PERMITS,
    OPTION_VALUE,
    OPTION_SHARED,
    OPTION_DETACHED,
    OPTION_BOUND,
    OPTIONS
};

static bool read_option(struct kv_call *call, enum claim_option option, struct claim *claim)
{
    int64_t permits;
    if (option == OPTION_TTL)
        return read_ttl(call, &claim->lease.time);
    if (option == OPTION_WAIT) {
        struct span text = kv_call_next(call);
        return claim->skips_wait || kv_wait_milliseconds(call, text, &claim->wait_ms);
    }
    if (option == OPTION_VALUE)
        return (claim->lease.value = kv_call_next(call)).size <= LOCK_VALUE_SIZE_MAX ||
               refuse(call, "ERR the VALUE of a lease is over the limit of 4096 bytes");
    if (!kv_call_between(call, kv_call_next(call), 1, PERMITS_MAX, "ERR PERMITS is 1 to 1000000000", &permits))
        return false;
    claim->lease.permits = (uint32_t)permits;
    return true;
}

#define CLAIM_USAGE "ERR syntax error; it is LOCK.ACQUIRE name TTL ms [WAIT ms] [PERMITS n | SHARED] [VALUE text] "

static bool read_claim(struct kv_call *call, bool has_waited, struct claim *claim)
{
    static const char *const words[OPTIONS] = {"TTL", "WAIT", "PERMITS", "VALUE", "SHARED", "DETACHED", "BOUND"};
    const char *usage = kv_leases_last(call->kv) ? CLAIM_USAGE "[BOUND | DETACHED]" : CLAIM_USAGE "[DETACHED]";
    enum claim_option known = kv_leases_last(call->kv) ? OPTIONS : OPTION_BOUND;
    bool given[OPTIONS] = {false};
    *claim = (struct claim){.lease.permits = 1, .wait_ms = DOES_NOT_WAIT};
    claim->skips_wait = has_waited && (call->kv->level == 0 || call->kv->level >= LEVEL_SHARDS);
    while (kv_call_more(call)) {
        enum claim_option option = (enum claim_option)kv_argument_place(kv_call_next(call), words, OPTIONS);
        bool takes_argument = option < OPTION_SHARED;
        if (option >= known || given[option] || (takes_argument && !kv_call_more(call)))
            return refuse(call, usage);
        given[option] = true;
        if (takes_argument && !read_option(call, option, claim))
            return false;
    }
    claim->lease.binding = given[OPTION_BOUND]      ? BINDING_BOUND
                           : given[OPTION_DETACHED] ? BINDING_DETACHED
                                                    : BINDING_UNSAID;
    if (given[OPTION_SHARED])
        claim->lease.permits = PERMITS_SHARED;
    bool contradicts = (given[OPTION_SHARED] && given[OPTION_PERMITS]) ||
                       (given[OPTION_BOUND] && given[OPTION_DETACHED]);
    return (given[OPTION_TTL] && !contradicts) || refuse(call, usage);
}

/* ---- lines ---- */

/* For a command that cannot be answered yet, whose first argument is the name. */
static void wait_in(struct kv_call *call, enum name_line line, int64_t wait_ms)
{
    const struct kv_wait wait = {
        .keys = call->command->arguments, .count = 1, .type = (enum kv_type)line, .timeout_ms = wait_ms};
    if (wait_ms == DOES_NOT_WAIT || !kv_wait(call, &wait))
        kv_call_null_array(call);
}

static uint64_t line_length(const struct lock *lock, enum name_line line)
{
    struct spot spot = kv_lock_spot(lock);
    return kv_waiter_count(lock->kv, &spot, (uint8_t)line);
}

/* The one behind a waiter, or the first behind {0}. */
static bool next_in(const struct lock *lock, enum name_line line, struct waiter *waiter)
{
    struct spot spot = kv_lock_spot(lock);
    return kv_waiter_behind(lock->kv, &spot, (uint8_t)line, waiter->ticket.index, waiter);
}

/* False: it may be gone. NEWS_LEFT or NEWS_VIEW will tell, and stir the name. */
static bool is_there(const struct kv *kv, const struct waiter *waiter)
{
    return kv->voice->reaches(kv->voice->context, &waiter->ticket);
}

/* Its arguments behind the name, which were found faultless when it came. */
static struct span arguments_of(const struct waiter *waiter)
{
    struct command command = {0};
    struct span name;
    (void)command_open(waiter->command, &command);
    (void)argument_next(&command.arguments, &name);
    return command.arguments;
}

/* The token that it has seen, or the parties that it waits for. */
static uint64_t number_of(const struct waiter *waiter)
{
    struct span rest = arguments_of(waiter), text = {0};
    uint64_t number;
    (void)argument_next(&rest, &text);
    (void)kv_argument_digits(text, &number);
    return number;
}

/* With what `call` has answered. */
static void dismiss(struct kv_call *call, const struct waiter *waiter)
{
    (void)call->kv->voice->reply(call->kv->voice->context, &waiter->ticket, buffer_span(call->reply));
    kv_waiter_remove(call->kv, waiter);
    buffer_clear(call->reply);
}

/* ---- leases ---- */

static bool has_permit(const struct lock *lock, uint32_t permits)
{
    uint64_t count = kv_lease_count(lock);
    return count == 0 || (count < permits && kv_lease_at(lock, 0).permits == permits);
}

/* Only members, and the nodes that use a shard, are in views: nobody knows when a gateway is gone. The state says
 * whether this is a shard, and not the specification, since a twin must execute its parent's log as the parent does. */
static void bind_to(struct kv *kv, uint32_t node, struct lease *lease)
{
    bool is_member = spec_member_place(kv->spec, node) >= 0, is_shard = kv->shard.has_range && kv->shard.group != 0;
    lease->node = 0;
    if (!kv_lease_may_end_with_node(kv, lease) || (!is_member && !is_shard))
        return;
    if (kv->voice != NULL) {
        lease->node = is_member || kv->voice->watches(kv->voice->context, node) ? node : 0;
    } else if (kv->level == 0 || kv->level >= LEVEL_SHARDS) {
        kv_leases_await_node(kv, node);
        lease->node = node;
    }
}

static void grant(struct kv_call *call, const struct lock *lock, struct lease lease, uint32_t node)
{
    lease.token = kv_token_next(call->kv);
    bind_to(call->kv, node, &lease);
    kv_lease_store(lock, &lease);
    kv_call_count(call, (int64_t)lease.token);
}

void kv_lock_acquire(struct kv_call *call)
{
    struct lock lock;
    struct claim claim;
    if (!kv_lock_read(call, &lock) || !read_claim(call, false, &claim))
        return;
    if (!next_in(&lock, LINE_CLAIMS, &(struct waiter){0}) && has_permit(&lock, claim.lease.permits))
        grant(call, &lock, claim.lease, call->kv->audit.origin);
    else
        wait_in(call, LINE_CLAIMS, claim.wait_ms);
}

/* Nobody overtakes: the line stands still at the first who must go on waiting, or may be gone. */
static void serve_claims(struct kv_call *call, const struct lock *lock)
{
    struct claim claim;
    for (struct waiter waiter = {0}; next_in(lock, LINE_CLAIMS, &waiter) && is_there(call->kv, &waiter);) {
        call->rest = arguments_of(&waiter);
        if (!read_claim(call, true, &claim) || !has_permit(lock, claim.lease.permits))
            return;
        grant(call, lock, claim.lease, waiter.ticket.asker.node);
        dismiss(call, &waiter);
    }
}

void kv_lock_renew(struct kv_call *call)
{
    struct lock lock;
    struct lease lease;
    uint64_t token;
    struct countdown time;
    if (!kv_lock_read(call, &lock) || !kv_token_read(call, &token) ||
        !read_word(call, "TTL", "ERR syntax error; it is LOCK.RENEW name token TTL ms") || !read_ttl(call, &time))
        return;
    bool holds = kv_lease_find(&lock, token, &lease);
    if (holds) {
        lease.time = time;
        bind_to(call->kv, call->kv->audit.origin, &lease);
        kv_lease_store(&lock, &lease);
    }
    kv_call_count(call, holds);
}

void kv_lock_release(struct kv_call *call)
{
    struct lock lock;
    struct lease lease;
    uint64_t token;
    if (!kv_lock_read(call, &lock) || !kv_token_read(call, &token))
        return;
    bool holds = kv_lease_find(&lock, token, &lease);
    if (holds)
        kv_lease_end(&lock, &lease);
    kv_call_count(call, holds);
}

/* ---- looking ---- */

static void answer_field(struct kv_call *call, const char *name, int64_t value)
{
    kv_call_bulk(call, span_string(name));
    kv_call_count(call, value);
}

static void answer_lease(struct kv_call *call, const struct lease *lease)
{
    int64_t left_ns = kv_countdown_left_ns(&lease->time, call->time_ms * NS_PER_MS);
    (void)reply_map(call->reply, 4);
    answer_field(call, "token", (int64_t)lease->token);
    answer_field(call, "ttl", left_ns / NS_PER_MS);
    bool is_bound = kv_lease_may_end_with_node(call->kv, lease) && !kv_leases_node_is_awaited(call->kv, lease->node);
    answer_field(call, "node", is_bound ? lease->node : 0);
    kv_call_bulk(call, span_string("value"));
    kv_call_bulk(call, lease->value);
}

void kv_lock_info(struct kv_call *call)
{
    struct lock lock;
    if (!kv_lock_read(call, &lock))
        return;
    uint64_t count = kv_lease_count(&lock);
    int64_t permits = count > 0 ? kv_lease_at(&lock, 0).permits : 0;
    (void)reply_map(call->reply, 5);
    answer_field(call, "permits", permits == PERMITS_SHARED ? -1 : permits);
    kv_call_bulk(call, span_string("holders"));
    kv_call_array(call, count);
    for (uint64_t rank = 0; rank < count; rank++) {
        struct lease lease = kv_lease_at(&lock, rank);
        answer_lease(call, &lease);
    }
    answer_field(call, "waiting", (int64_t)line_length(&lock, LINE_CLAIMS));
    answer_field(call, "observing", (int64_t)line_length(&lock, LINE_OBSERVERS));
    answer_field(call, "arrived", (int64_t)line_length(&lock, LINE_BARRIER));
}

/* False, and no answer: the oldest holder is still the one that was seen. */
static bool answer_holder(struct kv_call *call, const struct lock *lock, uint64_t seen)
{
    struct lease lease = kv_lease_count(lock) > 0 ? kv_lease_at(lock, 0) : (struct lease){0};
    if (lease.token == seen)
        return false;
    kv_call_array(call, 2);
    kv_call_count(call, (int64_t)lease.token);
    kv_call_bulk(call, lease.value);
    return true;
}

void kv_lock_observe(struct kv_call *call)
{
    struct lock lock;
    uint64_t seen;
    int64_t wait_ms;
    if (kv_lock_read(call, &lock) && kv_token_read(call, &seen) &&
        read_wait(call, "ERR syntax error; it is LOCK.OBSERVE name token [WAIT ms]", &wait_ms) &&
        !answer_holder(call, &lock, seen))
        wait_in(call, LINE_OBSERVERS, wait_ms);
}

/* An observer takes nothing, so it does no harm to answer one that may be gone. All who wait have seen the same. */
static void serve_observers(struct kv_call *call, const struct lock *lock)
{
    for (struct waiter waiter = {0};
         next_in(lock, LINE_OBSERVERS, &waiter) && answer_holder(call, lock, number_of(&waiter));)
        dismiss(call, &waiter);
}

/* ---- barriers: nothing but a line, so who leaves it counts no more ---- */

void kv_lock_barrier(struct kv_call *call)
{
    struct lock lock;
    struct waiter first = {0};
    int64_t parties, wait_ms;
    if (!kv_lock_read(call, &lock) ||
        !kv_call_between(call, kv_call_next(call), 1, PARTIES_MAX, "ERR a barrier has 1 to 65536 parties", &parties) ||
        !read_wait(call, "ERR syntax error; it is LOCK.BARRIER name parties WAIT ms", &wait_ms))
        return;
    if (next_in(&lock, LINE_BARRIER, &first) && number_of(&first) != (uint64_t)parties) {
        kv_call_error(call, "ERR those who wait at that barrier have named another number of parties");
        return;
    }
    wait_in(call, LINE_BARRIER, wait_ms);
    struct spot spot = kv_lock_spot(&lock);
    if (kv_answer_position(call) == call->reply_begin)
        kv_wait_stir(call->kv, &spot);
}

static bool are_there(const struct lock *lock, uint64_t parties)
{
    uint64_t count = 0;
    if (line_length(lock, LINE_BARRIER) < parties)
        return false;
    for (struct waiter waiter = {0}; count < parties && next_in(lock, LINE_BARRIER, &waiter);)
        count += is_there(lock->kv, &waiter);
    return count == parties;
}

static void open_barrier(struct kv_call *call, const struct lock *lock, uint64_t parties)
{
    uint64_t token = kv_token_next(call->kv);
    for (struct waiter waiter = {0}; parties > 0 && next_in(lock, LINE_BARRIER, &waiter);) {
        if (!is_there(call->kv, &waiter))
            continue;
        kv_call_count(call, (int64_t)token);
        dismiss(call, &waiter);
        parties--;
    }
}

static void serve_barrier(struct kv_call *call, const struct lock *lock)
{
    for (struct waiter first = {0}; next_in(lock, LINE_BARRIER, &first) && are_there(lock, number_of(&first));
         first = (struct waiter){0})
        open_barrier(call, lock, number_of(&first));
}

void kv_lock_serve(struct kv *kv, const struct spot *name)
{
    struct buffer reply = {.heap = kv->heap};
    struct kv_call call = kv_call_own(kv, name->db);
    struct lock lock;
    call.reply = &reply;
    kv_answer_begin(&call, true);
    kv_lock_open(kv, name->db, name->key, &lock);
    serve_claims(&call, &lock);
    serve_observers(&call, &lock);
    serve_barrier(&call, &lock);
    buffer_free(&reply);
}
