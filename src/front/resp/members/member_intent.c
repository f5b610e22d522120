/* MEMBER.INTEND (member_intent.h). */
#include "access/figure_writer.h"
#include "front/resp/core/front_directory.h"
#include "front/resp/core/front_text.h"
#include "front/resp/members/members_state.h"
#include "front/resp/members/membership.h"
#include "node/capabilities.h"
#include "node/node_balance.h"

enum { VERBS = 3, NO_K = 255, NOTE_HEAD_SIZE = 10, NOTE_SIZE_MAX = NOTE_HEAD_SIZE + 8 * ROSTER_MEMBERS_MAX };
static const char *const verbs[VERBS] = {"add", "remove", "replace"};

/* NONE gives neither a verb nor nodes, and DONE only nodes. */
static bool read_intent(const struct front_call *call, struct member_intent *out)
{
    uint32_t end = call->words.count;
    for (size_t i = 0; i < VERBS; i++)
        if (front_same(call_argument(call, 1), verbs[i]))
            out->verb = verbs[i];
    if (out->verb == NULL && !front_same(call_argument(call, 1), "done"))
        return end == 2 && front_same(call_argument(call, 1), "none");
    if (end > 3 && front_same(call_argument(call, end - 2), "k")) {
        uint64_t k;
        if (!front_number(call_argument(call, end - 1), &k) || k >= ROSTER_MEMBERS_MAX)
            return false;
        out->has_k = true;
        out->k = (uint32_t)k;
        end -= 2;
    }
    for (uint32_t i = 2; i < end; i++)
        if (out->count == 2 * ROSTER_MEMBERS_MAX ||
            !front_group_node(call_argument(call, i), &out->nodes[out->count++]))
            return false;
    return out->count > 0 && (out->count % 2 == 0 || !front_same(call_argument(call, 1), "replace"));
}

/* ---- stored notes ---- */

static uint32_t lowest_node(const struct member_intent *intent)
{
    uint32_t lowest = UINT32_MAX;
    for (uint32_t i = 0; i < intent->count; i++)
        lowest = intent->nodes[i] < lowest ? intent->nodes[i] : lowest;
    return lowest;
}

static struct span encode_note(const struct node *node, const struct member_intent *intent, uint8_t out[NOTE_SIZE_MAX])
{
    store_u64(out, node_cluster_number(node));
    for (out[8] = 0; verbs[out[8]] != intent->verb;)
        out[8]++;
    out[9] = intent->has_k ? (uint8_t)intent->k : NO_K;
    for (size_t i = 0; i < intent->count; i++)
        store_u32(out + NOTE_HEAD_SIZE + 4 * i, intent->nodes[i]);
    return span_of(out, NOTE_HEAD_SIZE + 4 * (size_t)intent->count);
}

/* False if the goal is no note, or is obsolete: it came with a backup of another cluster, or all its nodes have gone.
 */
static bool decode_note(const struct node *node, struct goal_entry goal, struct member_intent *out)
{
    const uint8_t *at = goal.kind == GOAL_INTENT ? span_take(&goal.value, NOTE_HEAD_SIZE) : NULL;
    if (at == NULL || load_u64(at) != node_cluster_number(node) || at[8] >= VERBS)
        return false;
    *out = (struct member_intent){.verb = verbs[at[8]], .has_k = at[9] != NO_K, .k = at[9]};
    bool any_stays = false;
    while (out->count < 2 * ROSTER_MEMBERS_MAX && (at = span_take(&goal.value, 4)) != NULL) {
        out->nodes[out->count++] = load_u32(at);
        any_stays |= node_cluster_node(node, load_u32(at), &(struct cluster_node){0});
    }
    return any_stays;
}

/* Every node is told the same, so most find that nothing is left to change. False: no memory. */
static bool list_changes(const struct node *node, const struct member_intent *intent, struct buffer *out)
{
    uint8_t bytes[NOTE_SIZE_MAX];
    const struct goal_entry note = {GOAL_INTENT, lowest_node(intent),
                                    intent->verb != NULL ? encode_note(node, intent, bytes) : (struct span){0}};
    bool is_new = intent->verb != NULL, good = true;
    struct goal_entry goal;
    for (uint64_t place = 0; node_goal_at(node, place, &goal); place++) {
        bool is_named = goal.number == note.number || intent->count == 0;
        if (goal.kind != GOAL_INTENT)
            continue;
        if (is_named && span_equal(goal.value, note.value))
            is_new = false;
        else if (is_named || !decode_note(node, goal, &(struct member_intent){0}))
            good &= goal_append(out, (struct goal_entry){GOAL_INTENT, goal.number, {0}});
    }
    return good && (!is_new || goal_append(out, note));
}

static bool encode_changes(struct buffer *out, const void *changes)
{
    return goals_command(out, buffer_span(changes));
}

static bool stores_notes(const struct front_call *call)
{
    return node_can(call->front->node)->change_cluster && front_group_has_directory(call);
}

enum front_outcome front_member_intend(struct front_call *call)
{
    struct member_intent intent = {0};
    if (!read_intent(call, &intent))
        return front_group_error(call, "ERR syntax error; it is MEMBER.INTEND ADD|REMOVE|REPLACE node... [K k], with "
                                       "at most 32 nodes, or MEMBER.INTEND DONE node..., or MEMBER.INTEND NONE");
    if (connection_unanswered(call->connection) > 0) /* it is compared with the notes that those leave */
        return front_stall(call->connection, &for_answers);
    struct buffer changes = {.heap = call->front->heap};
    enum front_outcome outcome = FRONT_DONE;
    bool stores = stores_notes(call);
    members_of(call->front)->intent = stores ? (struct member_intent){0} : intent;
    if (stores && !list_changes(call->front->node, &intent, &changes))
        outcome = front_group_error(call, "OOM no memory left to hold the request");
    else if (changes.size > 0)
        outcome = front_group_update(call, encode_changes, &changes);
    else
        connection_answer_new(call->connection, span_string("+OK\r\n"));
    buffer_free(&changes);
    return outcome;
}

/* ---- showing them ---- */

static void print_intent(const struct member_intent *intent, struct buffer *out)
{
    figure_put(out, .verb, intent->verb);
    figure_put_ids(out, .nodes, intent->nodes, intent->count);
    if (intent->has_k)
        figure_put(out, .k, intent->k);
}

/* The note of this node comes before those that the cluster has stored. `place` starts at 0. */
static bool next_intent(const struct front *front, uint64_t *place, struct member_intent *out)
{
    struct goal_entry goal;
    *out = members_of(front)->intent;
    if (*place == 0) {
        *place = 1;
        if (out->verb != NULL)
            return true;
    }
    while (node_goal_at(front->node, (*place)++ - 1, &goal))
        if (decode_note(front->node, goal, out))
            return true;
    return false;
}

void front_print_intents(const struct front *front, struct buffer *out)
{
    struct member_intent intent;
    if (next_intent(front, &(uint64_t){0}, &intent))
        FIGURES_IN (out, .intent)
            print_intent(&intent, out);
    FIGURES_IF_ANY (out, .intents)
        for (uint64_t place = 0; next_intent(front, &place, &intent);)
            FIGURES_OBJECT (out)
                print_intent(&intent, out);
}
