/* Counting the commands of a script. The error that becomes its answer is counted as that, and so not here. */
#include "base/escape.h"
#include "contract/text.h"
#include "service/kv/call/kv_answer.h"
#include "service/kv/script/script.h"

static void count_error(const struct script *script)
{
    const struct service_tally *tally = script->call->kv->tally;
    if (script->error[0] != '\0')
        tally->error(tally->context, span_string(script->error));
}

static void log_gateway_flush(const struct script *script, const char *name)
{
    const struct kv *kv = script->call->kv;
    char user[280], address[128], bytes[sizeof user + sizeof address + 80];
    struct text line = text_begin(bytes, sizeof bytes);
    if (script->user.size > 0) {
        (void)escape_text(user, sizeof user, script->user, "\"\\");
        (void)escape_text(address, sizeof address, script->address, "\"\\");
        text_add(&line, "user \"");
        text_add(&line, user);
        text_add(&line, "\" at ");
        text_add(&line, address);
        text_add(&line, script->address.size > 0 ? " through gateway " : "gateway ");
    } else {
        text_add(&line, "a client of gateway ");
    }
    text_add_u64(&line, kv->audit.origin);
    text_add(&line, " ran in a script: ");
    text_add(&line, name);
    kv->log->write(kv->log->context, span_of(bytes, line.length));
}

/* Every flush is logged with its client, also where `asked_here` does not hold. A script that has waited for a
 * transaction is this node's own. A gateway cannot see what a script does, so the members that answer it log that. */
static void note_flush(const struct script *script, uint16_t op)
{
    const struct kv *kv = script->call->kv;
    const char *name = op == OP_FLUSHALL  ? "FLUSHALL"
                       : op == OP_FLUSHDB ? "FLUSHDB"
                       : op == OP_SWAPDB  ? "SWAPDB"
                                          : NULL;
    if (name == NULL || !kv->answer.awaited)
        return;
    if (kv->audit.origin == kv->spec->self) {
        if (kv->tally != NULL && kv->tally->command != NULL)
            kv->tally->command(kv->tally->context, op, true, false);
    } else if (kv->log != NULL && kv->log->write != NULL && spec_member_place(kv->spec, kv->audit.origin) < 0) {
        log_gateway_flush(script, name);
    }
}

void script_tally(struct script *script, const struct command_spec *spec, bool executed, struct span error)
{
    const struct kv *kv = script->call->kv;
    if (!kv->asked_here && executed && error.size == 0)
        note_flush(script, spec->op);
    if (!kv->asked_here || kv->tally == NULL || kv->tally->command == NULL)
        return;
    if (spec != NULL)
        kv->tally->command(kv->tally->context, spec->op, executed, error.size > 0);
    if (error.size == 0)
        return;
    count_error(script);
    struct text text = text_begin(script->error, sizeof script->error);
    text_add(&text, "-");
    text_add_bytes(&text, (const char *)error.data, error.size);
}

void script_tally_keys(struct script *script, const struct command_spec *spec, const struct command *command)
{
    if (script->call->kv->shard.has_range || (spec->key_flags & KEY_NOT_KEY) != 0)
        return;
    struct command_keys keys = command_keys_of(spec, command);
    for (struct span key; command_keys_next(&keys, &key);)
        key_common_add(&script->keys, key);
}

void script_tally_end(struct script *script)
{
    const struct kv_call *call = script->call;
    const struct service_tally *tally = call->kv->tally;
    if (key_common_span(&script->keys).size > 0 && tally != NULL && tally->keys != NULL)
        tally->keys(tally->context, key_common_span(&script->keys));
    size_t size = strlen(script->error);
    struct span answer = kv_answer_since(call, call->reply_begin);
    if (size > 0 && (answer.size < size || answer.data == NULL || memcmp(answer.data, script->error, size) != 0))
        count_error(script);
}

static const struct service_tally *timer_of(const struct script *script)
{
    const struct kv *kv = script->call->kv;
    return kv->asked_here && kv->tally != NULL && kv->tally->slow != NULL ? kv->tally : NULL;
}

int64_t script_time_begin(const struct script *script, uint16_t op)
{
    const struct service_tally *timer = timer_of(script);
    return timer != NULL ? timer->clock_ns(timer->context, op) : 0;
}

void script_time_end(const struct script *script, const struct command *command, int64_t begun_ns)
{
    const struct service_tally *timer = timer_of(script);
    if (timer == NULL)
        return;
    int64_t took_ns = timer->clock_ns(timer->context, command->op) - begun_ns;
    if (took_ns >= timer->slow_ns(timer->context))
        timer->slow(timer->context, command->whole, took_ns);
}
