/* Tracking for commands that make no notices (listen_unnoticed.h). */
#include "front/resp/listen/listen_unnoticed.h"

#include "base/array.h"
#include "front/resp/listen/listen_state.h"
#include "service/kv/tx/tx_words.h"

struct noted_command {
    uint32_t sequence;
    size_t size;
    uint8_t command[];
};

static struct noted_command *noted_of(const struct connection *asker)
{
    const struct listen_front *state = listen_of(asker->front);
    return asker->place < state->noted_count ? state->noted[asker->place] : NULL;
}

/* ---- the keys of a command ---- */

/* False: it stops the walk. `flags` are those of the command that names the key. */
typedef bool key_visitor(struct connection *asker, struct span key, bool is_read, uint16_t flags);

static bool has_patterns(struct command command)
{
    struct span word;
    bool sorts = (command.op == OP_SORT || command.op == OP_SORT_RO) && argument_next(&command.arguments, &word);
    while (sorts && argument_next(&command.arguments, &word))
        if (word.size > 0 && memchr(word.data, '*', word.size) != NULL)
            return true;
    return false;
}

static bool declares_its_keys(const struct command_spec *spec, const struct command *command)
{
    return spec != NULL && command->op != OP_EXEC && !command_wraps(command->op) && !front_runs_script(spec) &&
           !has_patterns(*command) && (spec->kind == COMMAND_READ || !tx_is_for_all_groups(command->op));
}

static bool visit_command(struct connection *asker, const struct command *command, key_visitor *visit)
{
    const struct command_spec *spec = command_of_service(command->op);
    if (!declares_its_keys(spec, command))
        return false;
    struct command_keys keys = command_keys_of(spec, command);
    for (struct span key; command_keys_next(&keys, &key);)
        if (!visit(asker, key, (spec->flags & CMD_READONLY) != 0, command->flags))
            return false;
    return true;
}

/* False: the command may use keys that it does not declare, or the visitor has stopped. */
static bool visit_keys(struct connection *asker, struct span encoded, key_visitor *visit)
{
    struct command command;
    struct span bytes;
    if (!command_open(encoded, &command))
        return false;
    if (command.op != OP_EXEC)
        return visit_command(asker, &command, visit);
    struct span rest = command.arguments;
    (void)argument_next(&rest, &bytes); /* what is watched */
    while (argument_next(&rest, &bytes) && command_open(bytes, &command))
        if ((command.flags & TRANSACTION_LOCAL) == 0 && !visit_command(asker, &command, visit))
            return false;
    return true;
}

/* ---- before the answer ---- */

static bool note(struct connection *asker, struct span key, bool is_read, uint16_t flags)
{
    (void)flags;
    return !is_read ||
           audience_add(&listen_of(asker->front)->noted_keys, &(struct audience_entry){key, asker->place, 0});
}

static bool forget(struct connection *asker, struct span key, bool is_read, uint16_t flags)
{
    (void)flags;
    if (is_read)
        audience_remove(&listen_of(asker->front)->noted_keys, key, asker->place);
    return true;
}

void listen_forget_keys(struct connection *asker)
{
    struct noted_command *noted = noted_of(asker);
    if (noted == NULL)
        return;
    (void)visit_keys(asker, span_of(noted->command, noted->size), forget);
    heap_free(asker->front->heap, noted);
    listen_of(asker->front)->noted[asker->place] = NULL;
    front_wake(asker->front, FRONT_PART_listen);
}

void listen_forget_answered(struct connection *asker)
{
    if (noted_of(asker) != NULL && noted_of(asker)->sequence + 1 == asker->head)
        listen_forget_keys(asker);
}

void listen_note_keys(struct connection *asker, uint32_t sequence, struct span command)
{
    struct heap *heap = asker->front->heap;
    struct listen_front *state = listen_of(asker->front);
    listen_forget_keys(asker);
    if (listener_tracking(asker).flags == 0 ||
        !array_reserve(heap, &state->noted, &state->noted_capacity, asker->place + 1))
        return;
    while (state->noted_count <= asker->place)
        state->noted[state->noted_count++] = NULL;
    struct noted_command *noted = state->noted[asker->place] = heap_alloc(heap, sizeof *noted + command.size);
    if (noted == NULL)
        return;
    *noted = (struct noted_command){.sequence = sequence, .size = command.size};
    memcpy(noted->command, command.data, command.size);
    if (!visit_keys(asker, command, note))
        listen_forget_keys(asker);
}

void listen_noted_key_changed(struct front *front, const struct span *key)
{
    struct audience *noted = &listen_of(front)->noted_keys;
    if (key == NULL)
        audience_clear(noted);
    while (key != NULL && noted->name_count > 0) {
        struct audience_walk walk = audience_under(noted, *key);
        struct audience_entry entry;
        if (!audience_next(&walk, &entry))
            return;
        audience_remove(noted, *key, entry.place);
    }
}

/* ---- with the answer ---- */

static bool stands_under(const struct audience *audience, struct span key, uint32_t place, uint64_t stamp)
{
    struct audience_walk walk = audience_under(audience, key);
    for (struct audience_entry entry; audience_next(&walk, &entry);)
        if (entry.place == place)
            return entry.stamp == stamp;
    return false;
}

static bool has_prefix_of(const struct connection *asker, struct span key)
{
    for (uint32_t i = 0; i < listener_count(asker, AUDIENCE_PREFIXES); i++) {
        struct span prefix = listener_name(asker, AUDIENCE_PREFIXES, i);
        if (key.size >= prefix.size && span_equal(span_of(key.data, prefix.size), prefix))
            return true;
    }
    return false;
}

static bool settle_read(struct connection *asker, struct span key, bool is_read, uint16_t flags)
{
    bool is_tracked = (flags & KV_FLAG_TRACKED) != 0;
    if (!is_read)
        return true;
    if (!stands_under(&listen_of(asker->front)->noted_keys, key, asker->place, 0)) {
        if (is_tracked || has_prefix_of(asker, key))
            listen_invalidate_for(asker, &key);
    } else if (is_tracked) {
        listen_track(asker, key);
    }
    return true;
}

/* Some shards learn of a commit, and tell of its writes, only after the client has its answer. */
static bool settle_write(struct connection *asker, struct span key, bool is_read, uint16_t flags)
{
    struct audience *tracked = &asker->front->listening.keys;
    (void)flags;
    if (is_read)
        return true;
    bool is_tracked = stands_under(tracked, key, asker->place, listener_tracking(asker).stamp);
    if (is_tracked)
        audience_remove(tracked, key, asker->place);
    if (is_tracked || has_prefix_of(asker, key))
        listen_invalidate_for(asker, &key);
    return true;
}

void listen_unnoticed(struct connection *asker, uint32_t sequence)
{
    const struct noted_command *noted = noted_of(asker);
    if (listener_tracking(asker).flags == 0)
        return;
    listener_defer(asker, sequence);
    if (noted == NULL || noted->sequence != sequence) {
        listen_invalidate_for(asker, NULL);
        return;
    }
    (void)visit_keys(asker, span_of(noted->command, noted->size), settle_read);
    (void)visit_keys(asker, span_of(noted->command, noted->size), settle_write);
    listen_forget_keys(asker);
}
