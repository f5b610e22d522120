/* Which cold values a command is likely to read (kv_probe.h).
 *
 * A string or a short row is one value, which is named unless the command is known not to read it. That covers the keys
 * that a script declares. Long rows are in kv_probe_row.c. */
#include "service/kv/kv_probe.h"

#include "service/commands.h"
#include "service/kv/kv_probe_row.h"
#include "service/kv/store/kv_store.h"
#include "service/kv/tx/tx_words.h"

bool kv_may_read_values(uint16_t op, uint32_t argc)
{
    /* clang-format off */
    switch (op) {
    case OP_COPY: case OP_DEL: case OP_EXISTS: case OP_EXPIRE: case OP_EXPIREAT: case OP_EXPIRETIME: case OP_LLEN:
    case OP_MOVE: case OP_MSET: case OP_MSETNX: case OP_PERSIST: case OP_PEXPIRE: case OP_PEXPIREAT:
    case OP_PEXPIRETIME: case OP_PSETEX: case OP_PTTL: case OP_RENAME: case OP_RENAMENX: case OP_SCARD: case OP_SETEX:
    case OP_SETNX: case OP_STRLEN: case OP_TOUCH: case OP_TTL: case OP_TYPE: case OP_UNLINK: case OP_WATCH:
    case OP_ZCARD:
        return false;
    case OP_SET:
        return argc > 2;
    default:
        return true;
    }
    /* clang-format on */
}

/* Of the options of SET. */
static bool reads_old_value(struct span arguments)
{
    struct span word;
    for (uint32_t place = 0; argument_next(&arguments, &word); place++)
        if (place >= 2 &&
            (command_word_is(word, "get") || command_word_is(word, "ifeq") || command_word_is(word, "ifne") ||
             command_word_is(word, "ifdeq") || command_word_is(word, "ifdne")))
            return true;
    return false;
}

static void probe_key(const struct kv *kv, const struct command *command, uint32_t key_number, struct span key)
{
    const struct entry *entry = kv_store_find(kv, command->flags & KV_FLAG_DATABASE, key).entry;
    if (entry == nullptr)
        return;
    if (entry->type == TYPE_STRING) {
        kv_probe_want(kv, entry_cold_value(entry));
        return;
    }
    const struct items items = entry_items_view(kv, entry);
    if (items_is_tree(&items))
        kv_probe_row(&(struct probed_row){kv, command, key_number, items, entry->type, entry->encoding});
    else
        kv_probe_want(kv, items_residence_at(&items, 0).value);
}

static void probe_single(const struct kv *kv, const struct command *command)
{
    if (!kv_may_read_values(command->op, command->argc) ||
        (command->op == OP_SET && !reads_old_value(command->arguments)))
        return;
    const struct command_spec *spec = command_of_service(command->op);
    if (spec == nullptr)
        return;
    struct command_keys keys = command_keys_of(spec, command);
    struct span key;
    for (uint32_t number = 0; command_keys_next(&keys, &key); number++)
        probe_key(kv, command, number, key);
}

/* The arguments of EXEC and of a transaction's step are commands, except for the first few. */
static void probe_transaction(const struct kv *kv, struct span arguments, uint32_t others)
{
    struct span bytes;
    struct command command;
    for (uint32_t place = 0; argument_next(&arguments, &bytes); place++) {
        if (place < others || !command_open(bytes, &command))
            continue;
        command = command_innermost(command);
        probe_single(kv, &command);
    }
}

void kv_probe(const void *self, const struct command *command)
{
    const struct kv *kv = self;
    if (kv->memory.cache.places == 0 || kv->restore.running)
        return;
    if (kv->foreseen.entries < kv->foreseen.count) /* These guesses are no part of the state (kv_foresee.c). */
        kv_fetch_foreseen_stubs((struct kv *)(uintptr_t)self);
    const struct command inner = command_wraps(command->op) ? command_innermost(*command) : *command;
    if (inner.op == OP_EXEC || inner.op == OP_TX_STEP)
        probe_transaction(kv, inner.arguments, inner.op == OP_EXEC ? 1 : TX_STEP_ARGUMENTS);
    else
        probe_single(kv, &inner);
}
