/* Finding the transactions that a repair may tear (repair_torn.h). */
#include "node/repair/repair_torn.h"

#include <stdlib.h>

#include "base/time.h"
#include "service/commands.h"
#include "service/directory/directory_keys.h"

bool torn_search_begin(struct torn_search *out, uint32_t shard, struct revival *revival, int64_t ended_ns,
                       struct heap *heap)
{
    int64_t from_ns = ended_ns - TORN_MARGIN_MS * NS_PER_MS;
    *out = (struct torn_search){shard, from_ns > 0 ? from_ns : 0, {.heap = heap}};
    return revival == NULL || revival_take_clues(revival, &out->clues);
}

/* A step that has had to wait is the second argument of one or two other commands. */
static bool find_step(struct command *command)
{
    while (command->op == OP_FROM || command->op == OP_TX_AWAIT) {
        struct span rest = command->arguments, first, inner;
        if (!argument_next(&rest, &first) || !argument_next(&rest, &inner) || !command_open(inner, command))
            return false;
    }
    return command->op == OP_TX_STEP;
}

/* Does the step commit a part that the shard has prepared, or prepare one about which the shard decides? */
static bool involves(const struct command *step, uint32_t shard, struct tx_head *head)
{
    struct span rest = step->arguments, first, others;
    if (!argument_next(&rest, &first) || !tx_head_load(first, head) || !argument_next(&rest, &others))
        return false;
    for (const uint8_t *other; (head->flags & TX_DECIDE) != 0 && (other = span_take(&others, 4)) != NULL;)
        if (load_u32(other) == shard)
            return true;
    return (head->flags & TX_PREPARE) != 0 && head->home == shard;
}

static bool is_any_key(void *context, struct span key)
{
    (void)context, (void)key;
    return true;
}

static struct span first_key(const struct command *step)
{
    struct span rest = step->arguments, bytes, key;
    struct command command;
    for (uint32_t place = 0; argument_next(&rest, &bytes); place++)
        if (place >= TX_STEP_ARGUMENTS && command_open(bytes, &command) &&
            command_find_key(&command, is_any_key, NULL, &key))
            return key;
    return (struct span){0};
}

static bool add_command(struct torn_search *search, uint32_t group, struct command command)
{
    struct tx_head head;
    if (!find_step(&command) || !involves(&command, search->shard, &head))
        return true;
    struct tx_clue clue = {.group = group, .other = group, .kind = TX_CLUE_PREPARED};
    tx_id_store(clue.id, head.id);
    for (struct span key = first_key(&command); clue.key_size < key.size && clue.key_size < TX_CLUE_KEY_MAX;
         clue.key_size++)
        clue.key[clue.key_size] = key.data[clue.key_size];
    return buffer_append(&search->clues, &clue, sizeof clue);
}

bool torn_search_add(struct torn_search *search, uint32_t group, struct span deliveries)
{
    for (struct stream_delivery delivery; stream_next(&deliveries, &delivery);) {
        struct bundle bundle;
        if (delivery.time_ns < search->from_ns || !bundle_open(delivery.bundle, &bundle))
            continue;
        for (struct command command; command_next(&bundle.commands, &command);)
            if (!add_command(search, group, command))
                return false;
    }
    return true;
}

static int compare_clues(const void *one, const void *other)
{
    const struct tx_clue *a = one, *b = other;
    int order = memcmp(a->id, b->id, TX_ID_SIZE);
    return order != 0 ? order : (a->group > b->group) - (a->group < b->group);
}

uint64_t torn_search_end(struct torn_search *search, void (*found)(void *context, const struct tx_clue *clue),
                         void *context)
{
    size_t count;
    uint64_t suspects = 0;
    const struct tx_clue *clues = tx_clues(&search->clues, &count);
    if (count > 0)
        qsort(search->clues.data, count, sizeof *clues, compare_clues);
    for (size_t first = 0, end; first < count; first = end) {
        struct tx_clue merged = clues[first];
        bool is_whole = false;
        for (end = first; end < count && memcmp(clues[end].id, merged.id, TX_ID_SIZE) == 0; end++) {
            is_whole |= clues[end].kind == TX_CLUE_COMMITTED;
            uint32_t other = merged.other != search->shard ? merged.other : clues[end].other;
            if (merged.key_size == 0)
                merged = clues[end];
            merged.other = other;
        }
        if (!is_whole)
            found(context, &merged);
        suspects += !is_whole;
    }
    return suspects;
}
