/* The laboratory's procedures, and the calls that its clients ask for (remote_call.h).
 *
 * A change is the call's id and its semantics. A result is the id, the total or 0, and for `refer` a reference. */
#include "base/error.h"
#include "base/hash.h"
#include "base/panic.h"
#include "contract/text.h"
#include "lessons/call/remote_call_member.h"

enum procedure { ADD, WORK, HOLD, RELAY, PRINT_FIRST, PRINT_LAST, REFER, TAKE };
enum { ID_SIZE = 16, RESULT_SIZE = ID_SIZE + 8 };

static const char *const procedures[] = {"add",        "work",  "hold", "relay", "print-first",
                                         "print-last", "refer", "take", NULL};
static const char *const semantics[] = {"at-most-once", "maybe", "at-least-once", "exactly-once", NULL};
static const char *const modes[] = {"deferred", "asynchronous", "one-way", NULL};
static const char *const strategies[] = {"run-on", "extermination", "reincarnation", "gentle", "expiration", NULL};

static int place_among(const char *const *words, struct span word)
{
    for (int i = 0; words[i] != NULL; i++)
        if (span_equal(span_string(words[i]), word))
            return i;
    return -1;
}

struct remote_call_id remote_call_id_of(const struct rpc_request *request)
{
    return (struct remote_call_id){request->number, hash_mix(request->caller, request->life)};
}

static struct remote_call_id id_in(struct span bytes)
{
    return (struct remote_call_id){load_u64(bytes.data), load_u64(bytes.data + 8)};
}

static uint64_t digest_of(struct remote_call_id id)
{
    return hash_mix(id.caller, id.number);
}

static void did(struct remote_member *self, enum remote_call_deed_kind kind, struct remote_call_id id, uint64_t value)
{
    invariant(self->deed_count < REMOTE_CALL_DEEDS, "an event leads to a few deeds of each call and job");
    self->deeds[self->deed_count++] = (struct remote_call_deed){kind, id, value};
}

static uint32_t next_member(const struct group_spec *spec)
{
    return spec->members[((uint32_t)spec_member_place(spec, spec->self) + 1) % spec->member_count];
}

/* ---- as callee ---- */

static struct remote_job *job_of(struct remote_member *self, uint64_t ticket)
{
    return &self->jobs[ticket % REMOTE_CALL_JOBS];
}

static void finish(struct remote_member *self, struct remote_job *place)
{
    const struct remote_job job = *place;
    bool adds = job.procedure == ADD || job.procedure == WORK;
    uint8_t result[RESULT_SIZE + RPC_REFERENCE_SIZE], change[ID_SIZE + 1];
    store_u64(result, job.id.number);
    store_u64(result + 8, job.id.caller);
    store_u64(result + ID_SIZE, adds ? self->books.total + 1 : 0);
    rpc_reference_write(&(struct rpc_reference){.node = self->spec->self, .life = self->rpc.life},
                        result + RESULT_SIZE);
    memcpy(change, result, ID_SIZE);
    change[ID_SIZE] = (uint8_t)job.semantics;
    *place = (struct remote_job){0};
    rpc_finish(&self->rpc, job.ticket, span_of(result, job.procedure == REFER ? sizeof result : RESULT_SIZE),
               span_of(change, adds ? sizeof change : 0));
}

static bool offers(void *context, struct span name)
{
    (void)context;
    return place_among(procedures, name) >= 0;
}

static void relay(struct remote_member *self, struct remote_job *job)
{
    const struct rpc_wish wish = {.name = span_string(procedures[WORK]),
                                  .to.node = next_member(self->spec),
                                  .orphans = (enum rpc_orphans)job->orphans};
    struct rpc_call *call;
    if (rpc_begin(&self->rpc, &wish, &call) == OK)
        self->askers[call->request.slot] = (struct remote_asker){.ticket = job->ticket};
    else
        finish(self, job);
}

static void run(void *context, uint64_t ticket, const struct rpc_request *request)
{
    struct remote_member *self = context;
    enum procedure procedure = (enum procedure)place_among(procedures, rpc_name(request));
    struct remote_job *job = job_of(self, ticket);
    *job = (struct remote_job){ticket, remote_call_id_of(request), procedure, request->semantics, request->orphans, 0};
    effect_note(self->out, "executes", request->number);
    did(self, DEED_BEGINS, job->id, 0);
    if (request->semantics == RPC_AT_MOST_ONCE)
        did(self, DEED_BEGINS_ONCE, job->id, hash_mix(hash_mix(self->spec->self, self->rpc.life), ticket));
    if (procedure == PRINT_FIRST)
        effect_note(self->out, "prints", 0);
    if (procedure == TAKE && rpc_arguments(request).size == RPC_REFERENCE_SIZE)
        memcpy(self->reference, rpc_arguments(request).data, RPC_REFERENCE_SIZE);
    self->unprinted += procedure == PRINT_LAST;
    if (procedure == WORK || procedure == PRINT_FIRST)
        job->ticks = procedure == WORK ? REMOTE_CALL_WORK_TICKS : 1;
    else if (procedure == RELAY)
        relay(self, job);
    else if (procedure != HOLD)
        finish(self, job);
}

/* What a relay has called goes on: a grand-orphan. */
static void roll_back(void *context, uint64_t ticket)
{
    struct remote_member *self = context;
    struct remote_job *job = job_of(self, ticket);
    effect_note(self->out, "rolls back", job->id.number);
    did(self, job->orphans == RPC_EXPIRATION ? DEED_EXPIRES : DEED_KILLS, job->id, self->spec->self);
    *job = (struct remote_job){0};
}

static void apply(void *context, struct span change)
{
    struct remote_member *self = context;
    struct remote_books *books = &self->books;
    books->total++;
    if (change.size != ID_SIZE + 1 || change.data[ID_SIZE] != RPC_EXACTLY_ONCE)
        return;
    uint64_t digest = digest_of(id_in(change));
    for (uint32_t i = 0; i < REMOTE_CALL_LEDGER; i++)
        if (books->ledger[i] == digest)
            self->broken = "RPC-EO a call that is exactly once has taken effect twice";
    books->ledger[books->entered++ % REMOTE_CALL_LEDGER] = digest;
    if (self->started)
        did(self, DEED_APPLIES, id_in(change), 0);
}

static bool owns(void *context, uint64_t owner)
{
    (void)owner;
    return ((const struct remote_member *)context)->claims;
}

void remote_program_start(struct remote_member *self)
{
    did(self, DEED_RESUMES, (struct remote_call_id){self->books.total, self->spec->self}, 0);
}

void remote_program_tick(struct remote_member *self)
{
    if (self->unprinted > 0)
        effect_note(self->out, "prints", --self->unprinted);
    for (struct remote_job *job = self->jobs; job < self->jobs + REMOTE_CALL_JOBS; job++)
        if (job->ticks > 0 && --job->ticks == 0)
            finish(self, job);
}

bool remote_program_is_busy(const struct remote_member *self)
{
    bool busy = self->unprinted > 0;
    for (const struct remote_job *job = self->jobs; job < self->jobs + REMOTE_CALL_JOBS; job++)
        busy |= job->ticks > 0;
    return busy;
}

uint32_t remote_program_locks(const struct remote_member *self)
{
    uint32_t count = 0;
    for (const struct remote_job *job = self->jobs; job < self->jobs + REMOTE_CALL_JOBS; job++)
        count += job->ticket != 0;
    return count;
}

/* ---- as caller ---- */

/* The total in it. */
static uint64_t take_result(struct remote_member *self, const struct rpc_call *call)
{
    struct remote_call_id id = remote_call_id_of(&call->request);
    if (call->result.size < RESULT_SIZE || digest_of(id_in(call->result)) != digest_of(id)) {
        self->broken = "RPC-CORR a call was given the result of another";
        return 0;
    }
    uint64_t total = load_u64(call->result.data + ID_SIZE);
    if (total > 0)
        did(self, DEED_COUNTS, (struct remote_call_id){total, call->callee}, digest_of(id));
    if (call->result.size == RESULT_SIZE + RPC_REFERENCE_SIZE)
        memcpy(self->reference, call->result.data + RESULT_SIZE, RPC_REFERENCE_SIZE);
    return total;
}

static void tell_client(struct remote_member *self, const struct rpc_call *call, uint64_t request, uint64_t total)
{
    static const char *const errors[] = {
        [RPC_CANNOT_LOCATE] = "UNLOCATED nobody who offers it was found; it has not been executed",
        [RPC_OUTCOME_UNKNOWN] = "INDETERMINATE the outcome is unknown: it may have been executed, or may yet be",
        [RPC_ROLLED_BACK] = "ABORTED it has changed nothing",
    };
    static const char *const words[] = {":", "+accepted", "+sent"};
    if (call->outcome != RPC_DONE) {
        effect_reply(self->out, call->outcome == RPC_OUTCOME_UNKNOWN ? REPLY_INDETERMINATE : REPLY_REFUSED, false,
                     request, 1, span_string(errors[call->outcome]));
        return;
    }
    char line[32];
    struct text text = text_begin(line, sizeof line);
    text_add(&text, words[call->request.mode]);
    if (call->request.mode == RPC_DEFERRED)
        text_add_u64(&text, total);
    text_add(&text, "\r\n");
    effect_reply(self->out, REPLY_ANSWER, false, request, 1, effects_copy(self->out, line, text.length));
}

static void ended(void *context, struct rpc_call *call)
{
    struct remote_member *self = context;
    const struct rpc_request *request = &call->request;
    const struct remote_asker asker = self->askers[request->slot];
    bool returned = call->outcome == RPC_DONE && request->mode != RPC_ONE_WAY;
    uint64_t total = returned && request->mode == RPC_DEFERRED ? take_result(self, call) : 0;
    if (returned || call->outcome == RPC_CANNOT_LOCATE)
        did(self, returned ? DEED_RETURNS : DEED_MISSES, remote_call_id_of(request), 0);
    if (returned && request->mode == RPC_ASYNCHRONOUS && request->semantics == RPC_EXACTLY_ONCE && asker.adds)
        did(self, DEED_RELIES, remote_call_id_of(request), 0);
    self->askers[request->slot] = (struct remote_asker){0};
    if (asker.request != 0)
        tell_client(self, call, asker.request, total);
    else if (asker.ticket == 0)
        self->broken = "ARPC-2 a call has ended twice";
    else if (job_of(self, asker.ticket)->ticket == asker.ticket)
        finish(self, job_of(self, asker.ticket));
    rpc_release(&self->rpc, call);
}

static struct rpc_wish explored_wish(const struct remote_member *self, uint8_t request)
{
    unsigned kind = request / 4u % 6;
    return (struct rpc_wish){.name = span_string(procedures[kind < 2 ? ADD : HOLD]),
                             .to.node = next_member(self->spec),
                             .semantics = (enum rpc_semantics)(request % 4),
                             .mode = kind == 1 ? RPC_ASYNCHRONOUS : RPC_DEFERRED,
                             .orphans = kind < 2 ? RPC_RUN_ON : (enum rpc_orphans)(kind - 1)};
}

static bool read_callee(const struct remote_member *self, struct span word, struct rpc_reference *out)
{
    int64_t node = 0;
    if (span_equal(word, span_string("ref")))
        return rpc_reference_read(span_of(self->reference, sizeof self->reference), out);
    bool read = span_equal(word, span_string("any")) || (number_parse_i64(word, &node) && node == (uint32_t)node);
    out->node = (uint32_t)node;
    return read;
}

static bool read_wish(const struct remote_member *self, struct span rest, struct rpc_wish *out)
{
    struct span to = {0}, promise = {0}, how = span_string(modes[RPC_DEFERRED]);
    if (argument_next(&rest, &to) && to.size == 1 && rest.size == 0) {
        *out = explored_wish(self, to.data[0]);
        return true;
    }
    argument_next(&rest, &out->name);
    argument_next(&rest, &promise);
    argument_next(&rest, &how);
    int kind = place_among(semantics, promise), mode = place_among(modes, how), orphans = place_among(strategies, how);
    out->semantics = (enum rpc_semantics)kind;
    out->mode = mode < 0 ? RPC_DEFERRED : (enum rpc_mode)mode;
    out->orphans = orphans < 0 ? RPC_RUN_ON : (enum rpc_orphans)orphans;
    return kind >= 0 && (mode >= 0 || orphans >= 0) && read_callee(self, to, &out->to);
}

const char *remote_program_ask(struct remote_member *self, const struct command *command, uint64_t request)
{
    if (command->op == REMOTE_CALL_OP_CLAIM) {
        self->claims = true;
        effect_reply(self->out, REPLY_ANSWER, false, request, 1, span_string("+OK\r\n"));
        return NULL;
    }
    struct rpc_wish wish = {0};
    if (!read_wish(self, command->arguments, &wish))
        return "ERR it is CALL node|any|ref procedure semantics [how], and ref needs a reference";
    int procedure = place_among(procedures, wish.name);
    if (procedure == TAKE)
        wish.arguments = span_of(self->reference, sizeof self->reference);
    if (procedure == HOLD)
        wish.timeout_ns = REMOTE_CALL_HOLD_TICKS * self->spec->tuning.heartbeat_ns;
    struct rpc_call *call;
    int error = rpc_begin(&self->rpc, &wish, &call);
    if (error == OK)
        self->askers[call->request.slot] = (struct remote_asker){request,
                                                                 .adds = procedure == ADD || procedure == WORK};
    if (error == ERROR_INVALID)
        return "ERR the callee is no member, or a call that is one-way is to be repeated";
    return error == OK ? NULL : "BUSY all 8 slots of this member have calls";
}

struct rpc_door remote_program_door(struct remote_member *self)
{
    return (struct rpc_door){self,           .offers = offers, .run = run,    .abort = roll_back,
                             .apply = apply, .owns = owns,     .ended = ended};
}
