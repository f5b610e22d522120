/* Whose keys are a command's? (directory_keys.h) */
#include "service/directory/directory_keys.h"

#include "service/commands.h"

enum { WATCH_HEAD_SIZE = 12 };

/* Keys among the arguments of a command and of those that it wraps, by the table of commands. */
static bool find_among_keys(struct command command, key_test *test, void *context, struct span *out)
{
    do {
        const struct command_spec *spec = command_of_service(command.op);
        if (spec == NULL)
            return false;
        struct command_keys keys = command_keys_of(spec, &command);
        while (command_keys_next(&keys, out))
            if (test(context, *out))
                return true;
    } while (command_unwrap(&command, &command));
    return false;
}

/* EXEC: what is watched (u64 version, u32 size, key; repeated), then whole commands. */
static bool find_in_transaction(const struct command *command, key_test *test, void *context, struct span *out)
{
    struct span rest = command->arguments, argument;
    if (!argument_next(&rest, &argument))
        return false;
    while (argument.size >= WATCH_HEAD_SIZE) {
        size_t size = load_u32(argument.data + 8);
        if (size > argument.size - WATCH_HEAD_SIZE)
            return false;
        *out = span_of(argument.data + WATCH_HEAD_SIZE, size);
        if (test(context, *out))
            return true;
        argument = span_of(argument.data + WATCH_HEAD_SIZE + size, argument.size - WATCH_HEAD_SIZE - size);
    }
    while (argument_next(&rest, &argument)) {
        struct command inner;
        if (!command_open(argument, &inner))
            return false; /* kv answers what is wrong with it */
        if (find_among_keys(inner, test, context, out))
            return true;
    }
    return false;
}

bool command_find_key(const struct command *command, key_test *test, void *context, struct span *out)
{
    struct command meant = *command;
    if (meant.op == OP_ONCE) /* it has no keys of its own, and may wrap a transaction */
        (void)command_unwrap(&meant, &meant);
    return meant.op == OP_EXEC ? find_in_transaction(&meant, test, context, out)
                               : find_among_keys(meant, test, context, out);
}

struct span command_patterns(const struct command *command)
{
    struct span rest = command->arguments, key;
    return (command->op == OP_SORT || command->op == OP_SORT_RO) && argument_next(&rest, &key) ? rest
                                                                                               : (struct span){0};
}

bool command_pattern_next(struct span *rest, struct span *head)
{
    for (struct span word; argument_next(rest, &word);) {
        if ((!command_word_is(word, "by") && !command_word_is(word, "get")) || !argument_next(rest, head))
            continue;
        const uint8_t *star = head->size > 0 ? memchr(head->data, '*', head->size) : NULL;
        if (star != NULL) {
            head->size = (size_t)(star - head->data);
            return true;
        }
    }
    return false;
}

struct search {
    const struct directory *directory;
    const struct directory_group *owner;
};

static bool has_prefix(void *context, struct span key)
{
    struct search *search = context;
    search->owner = directory_owner(search->directory, key);
    return search->owner != NULL;
}

const struct directory_group *directory_owner_of_command(const struct directory *directory,
                                                         const struct command *command)
{
    struct search search = {directory, NULL};
    struct span key;
    return directory->prefix_count > 0 && command_find_key(command, has_prefix, &search, &key) ? search.owner : NULL;
}
