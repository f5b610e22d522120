/* Scripts that a front drives (script_driven.h).
 *
 *   description = u8 flags, u64 steps, u64 bytes, i64 time in ns, u64 seed, and the source unless the command has it
 *
 * With the flag HAS_LEAD, the two numbers of the shard's lead (kv_lead.h) stand before the source. */
#include "service/kv/script/script_driven.h"

#include "service/kv/script/script.h"

enum { STEPS_AT = 1, BYTES_AT = 9, TIME_AT = 17, SEED_AT = 25, SOURCE_AT = 33 };
enum { HAS_LEAD = 1 << 6, LEAD_SIZE = 16 };

struct driven_script {
    struct script script; /* first */
    struct kv kv;         /* has settings and a time, and no databases */
    struct kv_call call;
    struct command command;
    struct service_tally tally;
    struct buffer reply, called, paused;
    uint8_t sha[SCRIPT_SHA_SIZE];
    uint64_t call_steps; /* that the last command has taken in the shards */
    bool calls;
};

static bool has_source(uint16_t op)
{
    return op == OP_EVAL || op == OP_EVAL_RO;
}

/* ---- in the shard ---- */

void script_describe(lua_State *lua)
{
    (void)lua;
    struct script *script = script_now();
    struct kv_call *call = script->call;
    bool has_lead = kv_lead_left_ms(call->kv->lead, call->kv->now_ms) > 0;
    uint8_t *head = script_grow(SOURCE_AT + (has_lead ? LEAD_SIZE : 0));
    head[0] = (uint8_t)(script->flags | (has_lead ? HAS_LEAD : 0));
    if (has_lead) {
        store_u64(head + SOURCE_AT, (uint64_t)call->kv->lead.at_ms);
        store_u64(head + SOURCE_AT + 8, (uint64_t)call->kv->lead.ms);
    }
    store_u64(head + STEPS_AT, (uint64_t)call->kv->settings[KV_SCRIPT_STEPS]);
    store_u64(head + BYTES_AT, script->job.bytes_max);
    store_u64(head + TIME_AT, (uint64_t)call->kv->now_ns);
    store_u64(head + SEED_AT, script->job.random);
    if (!has_source(call->spec->op))
        script_put(script->job.source);
    script->began = true;
    kv_call_bulk(call, buffer_span(&script->job.scratch));
}

/* ---- at the front ---- */

bool script_has_sha(struct span source, struct span sha)
{
    uint8_t own[SCRIPT_SHA_SIZE], lower[SCRIPT_NAME_SIZE_MAX];
    script_sha(source, own);
    return span_equal(span_of(own, sizeof own), script_lower(sha, lower));
}

bool driven_script_question(const struct command *command, struct buffer *out)
{
    struct span rest = command->arguments, name = {0};
    (void)argument_next(&rest, &name);
    uint16_t flags = command->flags & (KV_FLAG_DATABASE | KV_FLAG_FULL | KV_FLAG_NO_TOUCH);
    size_t at = command_begin(out, command->op, flags, 2);
    if (at == SIZE_MAX || !command_argument(out, name) || !command_argument(out, span_string("0")))
        return false;
    command_end(out, at);
    return true;
}

void script_relay(struct script *script, const struct command *command)
{
    struct driven_script *driven = (struct driven_script *)script;
    buffer_clear(&driven->called);
    if (!buffer_append(&driven->called, command->whole.data, command->whole.size))
        script_stop(SCRIPT_OUT_OF_MEMORY);
    script_pause();
    script_spend(driven->call_steps);
}

static size_t head_size_of(struct span description)
{
    return SOURCE_AT + (description.size > 0 && (description.data[0] & HAS_LEAD) != 0 ? LEAD_SIZE : 0);
}

static void set_up_state(struct driven_script *driven, const struct driven_start *start)
{
    static const struct group_spec no_group;
    struct kv *kv = &driven->kv;
    const uint8_t *head = start->description.data;
    if (*start->time_ns == 0)
        *start->time_ns = (int64_t)load_u64(head + TIME_AT);
    driven->tally = *start->tally;
    driven->tally.slow = NULL; /* the time of a call is mostly waiting */
    kv->heap = start->heap;
    kv->spec = &no_group;
    kv->typed = kv->asked_here = true;
    kv->tally = &driven->tally;
    kv->log = start->log;
    kv->now_ns = *start->time_ns;
    kv->now_ms = kv->now_ns / NS_PER_MS;
    if ((head[0] & HAS_LEAD) != 0)
        kv->lead = (struct kv_lead){(int64_t)load_u64(head + SOURCE_AT), (int64_t)load_u64(head + SOURCE_AT + 8)};
    kv->admitted_max = UINT64_MAX;
    kv->settings[KV_SCRIPT_STEPS] = (int64_t)load_u64(head + STEPS_AT);
    kv->settings[KV_SCRIPT_MEMORY] = (int64_t)load_u64(head + BYTES_AT);
}

static void set_up_call(struct driven_script *driven, const struct command *command)
{
    struct kv_call *call = &driven->call;
    driven->command = *command;
    *call = kv_call_own(&driven->kv, command->flags & KV_FLAG_DATABASE);
    call->reply = &driven->reply;
    call->operated = true;
    call->command = &driven->command;
    call->spec = command_of_service(command->op);
    call->rest = command->arguments;
    call->argc = command->argc;
    call->resp3 = (command->flags & KV_FLAG_RESP3) != 0;
}

/* False after an answered error. */
static bool set_up_script(struct driven_script *driven, const struct driven_start *start)
{
    struct script *script = &driven->script;
    const uint8_t *head = start->description.data;
    uint16_t op = start->command.op;
    *script = (struct script){.job = {.source = span_from(start->description, head_size_of(start->description)),
                                      .random = load_u64(head + SEED_AT)},
                              .call = &driven->call,
                              .name = kv_call_next(&driven->call),
                              .flags = head[0] & ~(unsigned)HAS_LEAD,
                              .db = driven->call.db,
                              .runs = true,
                              .joins = start->joins,
                              .is_driven = true};
    if (has_source(op)) {
        script->job.source = script->name;
        script_sha(script->job.source, driven->sha);
        script->name = span_of(driven->sha, sizeof driven->sha);
    }
    script_set_budgets(script);
    return (op == OP_FCALL || op == OP_FCALL_RO ? script_begin_function : script_begin_eval)(script);
}

static enum driven_end conclude(struct driven_script *driven, enum script_end end)
{
    driven->calls = end == SCRIPT_PAUSED;
    if (end == SCRIPT_PAUSED || end == SCRIPT_DISPLACED)
        return end == SCRIPT_PAUSED ? DRIVEN_CALLS : DRIVEN_DISPLACED;
    script_answer_end(&driven->script, end);
    script_tally_end(&driven->script);
    return end == SCRIPT_DONE ? DRIVEN_ANSWERS : DRIVEN_FAILS;
}

struct driven_script *driven_script_start(const struct driven_start *start, enum driven_end *end)
{
    struct driven_script *driven = start->description.size >= head_size_of(start->description)
                                       ? heap_alloc_zero(start->heap, sizeof *driven)
                                       : NULL;
    if (driven == NULL)
        return NULL;
    driven->reply.heap = driven->called.heap = driven->paused.heap = start->heap;
    set_up_state(driven, start);
    set_up_call(driven, &start->command);
    *end = set_up_script(driven, start) ? conclude(driven, script_machine_start(&driven->script.job, &driven->paused))
                                        : DRIVEN_ANSWERS;
    driven->script.job.source = (struct span){0};
    return driven;
}

enum driven_end driven_script_resume(struct driven_script *driven, struct span answer, uint64_t steps)
{
    driven->call_steps = steps;
    bool has_answer = answer.size > 0 && reply_append(&driven->reply, answer);
    return conclude(driven,
                    has_answer ? script_machine_resume(&driven->script.job, &driven->paused) : SCRIPT_OUT_OF_MEMORY);
}

struct span driven_script_output(const struct driven_script *driven)
{
    return buffer_span(driven->calls ? &driven->called : &driven->reply);
}

size_t driven_script_bytes(const struct driven_script *driven)
{
    return sizeof *driven + driven->reply.capacity + driven->called.capacity + driven->paused.capacity;
}

void driven_script_free(struct driven_script *driven)
{
    if (driven == NULL)
        return;
    buffer_free(&driven->reply);
    buffer_free(&driven->called);
    buffer_free(&driven->paused);
    heap_free(driven->kv.heap, driven);
}
