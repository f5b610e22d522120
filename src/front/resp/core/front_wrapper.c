/* Commands that wrap another (front_wrapper.h). */
#include "front/resp/core/front_wrapper.h"

#include "front/resp/core/front_text.h"
#include "service/kv/once/kv_once.h"

_Static_assert(FRONT_WRAPPER_SIZE_MAX >= COMMAND_HEADER_SIZE + 3 * ARGUMENT_HEADER_SIZE + ONCE_TOKEN_SIZE_MAX +
                                             USER_NAME_SIZE_MAX + COMMAND_WRAPPERS_MAX * COMMAND_HEADER_SIZE,
               "a token, a user, and the heads of all layers");

/* With its name. The arity also counts the name of the wrapped command. */
static uint32_t own_words(const struct command_spec *wrapper)
{
    return (uint32_t)-wrapper->arity - 1;
}

static struct resp_command wrapped_words(const struct command_spec *wrapper, const struct resp_command *words)
{
    uint32_t own = own_words(wrapper);
    return (struct resp_command){words->base, words->pieces + own, words->count - own, words->size};
}

static bool names_user(uint16_t op)
{
    return op == OP_ONCE || op == OP_ONCE_ACK;
}

/* ---- layers ---- */

bool front_unwrap(const struct command_spec **spec, struct resp_command *words)
{
    if (!command_wraps((*spec)->op) || !command_arity_suits(*spec, words->count))
        return false;
    struct resp_command inner = wrapped_words(*spec, words);
    const struct command_spec *found = command_find(resp_argument(&inner, 0));
    if (found != NULL && found->kind == COMMAND_FRONT && inner.count > 1 && command_is_container(found))
        found = command_find_sub(found, resp_argument(&inner, 1));
    if (found == NULL)
        return false;
    *spec = found;
    *words = inner;
    return true;
}

struct front_call front_innermost(const struct front_call *call)
{
    struct front_call inner = *call;
    while (front_unwrap(&inner.spec, &inner.words))
        ;
    return inner;
}

bool front_grows(const struct front_call *call)
{
    return call->spec->op != OP_ONCE && (front_innermost(call).spec->flags & CMD_DENYOOM) != 0;
}

bool front_is_exec(const struct front_call *call)
{
    const struct resp_command *words = &call->words;
    bool once = words->count > 2 && front_same(resp_argument(words, 0), "once");
    return front_same(resp_argument(words, once ? 2 : 0), "exec");
}

/* ---- checking ---- */

static bool fits(struct front *front, const struct resp_command *words, struct buffer *reply)
{
    if (front_encoded_size(words, 1) + FRONT_WRAPPER_SIZE_MAX <= front->access.command_bytes_max)
        return true;
    front->counters.over_limit[USER_REQUEST]++;
    front_print(reply, "-ERR command larger than the limit command_bytes_max %llu, of which wrapping takes %d\r\n",
                (unsigned long long)front->access.command_bytes_max, FRONT_WRAPPER_SIZE_MAX);
    return false;
}

static bool layers_suit(struct front *front, const struct command_spec *spec, struct resp_command words,
                        struct buffer *reply)
{
    for (int count = 1; command_wraps(spec->op); count++) {
        if (count > COMMAND_WRAPPERS_MAX) {
            front_print(reply, "-ERR a command takes at most %d of ONCE and GUARD together\r\n", COMMAND_WRAPPERS_MAX);
            return false;
        }
        words = wrapped_words(spec, &words);
        const struct command_spec *inner = front_resolve_outer(front, &words, reply);
        if (inner == NULL)
            return false;
        if (!command_may_wrap(spec->op, inner)) {
            front_print(reply, "-ERR '%s' cannot wrap '%s': %s\r\n", spec->name, inner->name,
                        inner->op == OP_ONCE ? "ONCE comes first, and only once"
                                             : "it takes commands with keys, scripts and PUBLISH");
            return false;
        }
        spec = inner;
    }
    return true;
}

bool front_wrapper_check(struct front *front, const struct command_spec *spec, const struct resp_command *words,
                         struct buffer *reply)
{
    if (spec->op == OP_ONCE && !once_token_suits(resp_argument(words, 1))) {
        (void)reply_error(reply, ONCE_ERROR_TOKEN);
        return false;
    }
    return layers_suit(front, spec, *words, reply) && fits(front, words, reply);
}

/* ---- encoding ---- */

/* Begins the command with its first `count` words; `more` arguments are to follow. */
size_t front_wrapper_begin_words(struct buffer *out, const struct front_call *call, uint32_t count, uint32_t more)
{
    uint16_t op = call->spec->op;
    size_t before = out->size;
    bool ok = command_begin(out, op, front_flags(call->connection), count - 1 + names_user(op) + more) != SIZE_MAX;
    for (uint32_t place = 1; ok && place < count; place++)
        ok = command_argument(out, call_argument(call, place)) &&
             (place > 1 || !names_user(op) || command_argument(out, call->connection->caller.user->name));
    if (ok && buffer_grow(out, more * ARGUMENT_HEADER_SIZE) != NULL)
        return before;
    out->size = before;
    return SIZE_MAX;
}

size_t front_wrapper_begin(struct buffer *out, const struct front_call *call)
{
    return front_wrapper_begin_words(out, call, own_words(call->spec), 1);
}

void front_wrapper_end(struct buffer *out, size_t at)
{
    uint8_t *last = out->data + at + COMMAND_HEADER_SIZE;
    for (uint32_t argc = load_u32(out->data + at + 8); argc > 1; argc--)
        last += ARGUMENT_HEADER_SIZE + load_u32(last);
    store_u32(last, (uint32_t)(out->data + out->size - last - ARGUMENT_HEADER_SIZE));
    command_end(out, at);
}

/* ---- showing ---- */

/* A transaction shows its commands by itself. Returns how many were appended. */
static uint32_t append_said(struct buffer *room, struct command layer)
{
    front_script_strip(&layer);
    uint32_t said = layer.op == OP_EXEC ? 0 : layer.argc - command_wraps(layer.op), count = 0;
    struct span argument;
    for (uint32_t place = 0; place < said && argument_next(&layer.arguments, &argument); place++)
        if (place != 1 || !names_user(layer.op))
            count += command_argument(room, argument);
    return count;
}

void front_wrapper_flatten(struct command *command, struct buffer *room)
{
    struct command layer = *command;
    if (!front_wrapper_encodes(layer.op))
        return;
    command->argc = append_said(room, layer);
    for (const struct command_spec *spec; command_unwrap(&layer, &layer) && (spec = command_by_op(layer.op)) != NULL;) {
        const char *name = spec->parent != 0 ? command_by_op(spec->parent)->name : spec->name;
        command->argc += command_argument(room, span_string(name));
        command->argc += append_said(room, layer);
    }
    command->arguments = buffer_span(room);
}
