/* The notes on prefixes, and the goals that go with them (node_prefixes.h). A note's bytes are its verdict, its
 * releases and its prefix. */
#include <stdio.h>

#include "base/escape.h"
#include "node/balance/balance_internal.h"

enum { NOTE_HEAD_SIZE = 2 };

static bool read_note(struct goal_entry goal, struct prefix_note *out)
{
    const uint8_t *head = goal.kind == GOAL_PREFIX_NOTE ? span_take(&goal.value, NOTE_HEAD_SIZE) : nullptr;
    if (head == nullptr || head[0] >= PREFIX_VERDICTS)
        return false;
    *out = (struct prefix_note){key_prefix_of(goal.value), head[0], head[1]};
    return true;
}

bool node_next_prefix_note(const struct node *node, uint64_t *place, struct prefix_note *out)
{
    for (struct goal_entry goal; node_goal_at(node, (*place)++, &goal) && goal.kind <= GOAL_PREFIX_NOTE;)
        if (read_note(goal, out))
            return true;
    return false;
}

static uint32_t number_of(const struct key_prefix *prefix)
{
    return goal_number_of(key_prefix_span(prefix));
}

bool node_prefix_note(const struct node *node, const struct key_prefix *prefix, struct prefix_note *out)
{
    struct goal_entry goal = {GOAL_PREFIX_NOTE, number_of(prefix), {}};
    return balance_find_goal(node, &goal) && read_note(goal, out) && key_prefix_equal(&out->prefix, prefix);
}

bool node_prefix_is_operators(const struct node *node, const struct key_prefix *prefix)
{
    struct prefix_note note;
    return !node_prefix_note(node, prefix, &note) || note.verdict == PREFIX_APART;
}

const char *prefix_note_describe(const struct prefix_note *note, char out[PREFIX_TEXT_SIZE])
{
    static const char *const reasons[PREFIX_VERDICTS] = {
        [PREFIX_KEPT] = "scripts or transactions use several of its keys",
        [PREFIX_APART] = "`lockstep shard apart` has asked for that",
        [PREFIX_LARGE] = "its keys are too large for one shard",
        [PREFIX_BUSY] = "its keys get many commands that gain nothing by one shard",
        [PREFIX_UNUSED] = "scripts and transactions no longer use it",
        [PREFIX_GIVEN_UP] = "the gathering of its keys has failed or was cancelled",
        [PREFIX_REPLACED] = "a longer or shorter prefix has taken its place",
        [PREFIX_CROWDED] = "too many others are kept together"};
    char prefix[ESCAPED_SIZE(KEY_PREFIX_SIZE_MAX)];
    (void)escape_text(prefix, sizeof prefix, key_prefix_span(&note->prefix), "");
    snprintf(out, PREFIX_TEXT_SIZE, "the balancer %s the prefix %s together, because %s",
             note->verdict == PREFIX_KEPT ? "keeps" : "does not keep", prefix, reasons[note->verdict]);
    return out;
}

bool prefix_note_put(struct buffer *goals, const struct prefix_note *note)
{
    uint8_t bytes[NOTE_HEAD_SIZE + KEY_PREFIX_SIZE_MAX] = {(uint8_t)note->verdict, note->releases};
    memcpy(bytes + NOTE_HEAD_SIZE, note->prefix.bytes, note->prefix.size);
    return goal_append(goals, (struct goal_entry){GOAL_PREFIX_NOTE, number_of(&note->prefix),
                                                  span_of(bytes, NOTE_HEAD_SIZE + (size_t)note->prefix.size)});
}

bool prefix_note_delete(struct buffer *goals, const struct key_prefix *prefix)
{
    return balance_delete_goal(goals, GOAL_PREFIX_NOTE, number_of(prefix));
}

bool node_spread_prefix(const struct node *node, const struct key_prefix *prefix, struct buffer *goals)
{
    const struct directory_group *shard = directory_prefix_shard(&node->directory, prefix);
    return balance_delete_goal(goals, GOAL_GATHER, number_of(prefix)) &&
           (shard == nullptr || goal_append(goals, (struct goal_entry){GOAL_SCATTER, shard->number, span_string("1")}));
}

bool node_gather_prefix(const struct node *node, const struct key_prefix *prefix, struct buffer *goals)
{
    const struct directory_group *shard = directory_prefix_shard(&node->directory, prefix);
    bool good = shard == nullptr || balance_delete_goal(goals, GOAL_SCATTER, shard->number);
    struct key_prefix other;
    struct prefix_note note;
    for (uint64_t place = 0; node_next_wanted_prefix(node, &place, &other);) {
        if (other.size == prefix->size || !prefixes_overlap(key_prefix_span(&other), key_prefix_span(prefix)) ||
            !node_prefix_note(node, &other, &note) || note.verdict == PREFIX_APART)
            continue;
        note.verdict = PREFIX_REPLACED;
        good &= node_spread_prefix(node, &other, goals) && prefix_note_put(goals, &note);
    }
    return good && goal_append(goals, (struct goal_entry){GOAL_GATHER, number_of(prefix), key_prefix_span(prefix)});
}

/* The first places are the directory's claims, and the others the goals. */
bool node_next_wanted_prefix(const struct node *node, uint64_t *place, struct key_prefix *out)
{
    const struct directory *directory = &node->directory;
    while (*place < directory->claims.count) {
        uint32_t owner = directory->claim_owners[*place];
        *out = directory->claims.claims[(*place)++].prefix;
        if (!balance_scatters(node, owner))
            return true;
    }
    for (struct goal_entry goal; node_goal_at(node, (*place)++ - directory->claims.count, &goal);) {
        *out = key_prefix_of(goal.value);
        if (goal.kind == GOAL_GATHER && directory_prefix_shard(directory, out) == nullptr)
            return true;
    }
    return false;
}
