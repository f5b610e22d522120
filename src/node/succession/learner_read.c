/* Linearizable reads at a follower or replica, which need no entry in the log (Ongaro's thesis, 6.4: the read index).
 *
 * The learner sends the leader a *question*. The leader makes a linearizable read of its own, and answers with the
 * index of its state then. Once the learner has reached that index, it executes the reads that it had when it asked.
 * A question is named by its node's start and turn, so no answer is taken for that to a later one.
 *
 * A node that began with an empty directory also asks once for itself, as the question of turn 0. The answer lies
 * behind the creation of every group that a former life can have known (directory/groups_members.c). */
#include "base/time.h"
#include "node/succession/succession_internal.h"

enum { READ_INDEX_DOOR = NODE_DOORS_MAX - 4, ASKERS_MAX = 1024 };
enum { OP_OF_NO_SERVICE = UINT16_MAX }; /* every service answers it with an error, and changes nothing */

/* ---- at the learner ---- */

void member_take_reads(struct member *member, uint64_t first, uint32_t count)
{
    struct learner_reads *reads = &succession_of(member)->reads;
    if (first < reads->end) /* they come again, perhaps from another lane */
        reads->count = 0;
    reads->end = first + count;
}

void member_hears_read_index(struct member *member, const struct read_index *answer)
{
    struct learner_reads *reads = &succession_of(member)->reads;
    struct rosters *rosters = rosters_of(member->node);
    if (answer->turn == 0 && answer->start == member->node->incarnation && rosters->entered_index == 0)
        rosters->entered_index = answer->index;
    for (struct read_question *at = reads->questions; at < reads->questions + reads->count; at++) {
        if (at->is_answered || at->turn != answer->turn || answer->start != member->node->incarnation)
            continue;
        at->is_answered = true;
        at->index = rule_is_off(member->spec, REPLICA_READS_OWN_STATE) ? 0 : answer->index;
        at->time_ns = answer->time_ns;
    }
}

static void serve(struct member *member, struct learner_reads *reads)
{
    uint32_t done = reads->count;
    while (done > 0 &&
           !(reads->questions[done - 1].is_answered && reads->questions[done - 1].index <= member->state_index))
        done--;
    if (done == 0 || member->adopting.phase != ADOPT_NONE)
        return;
    const struct read_question last = reads->questions[done - 1];
    uint64_t first = member->lanes[1].first_incomplete;
    reads->count -= done;
    memmove(reads->questions, reads->questions + done, reads->count * sizeof last);
    if (first < last.end)
        member_deliver(member, &(struct effect_deliver){.kind = DELIVER_READ,
                                                        .first_number = first,
                                                        .count = (uint32_t)(last.end - first),
                                                        .time_ns = last.time_ns});
}

static void send_question(struct member *member, const struct read_ask *question, bool is_overdue)
{
    const struct group_spec *spec = member->spec;
    bool to_all = is_overdue || !node_reaches(member->node, member->orderer);
    for (uint32_t i = 0; i < spec->member_count; i++)
        if (spec->members[i] != spec->self && (to_all || spec->members[i] == member->orderer))
            succession_send(member->node, spec->group, spec->members[i], READ_ASK, question);
}

/* The last question is replaced if it is overdue and there is no room for another. */
static void ask(struct member *member, struct learner_reads *reads, bool is_overdue)
{
    struct node *node = member->node;
    const struct read_ask question = {node->counters.turns};
    reads->count -= reads->count == READ_QUESTIONS_MAX;
    reads->questions[reads->count++] = (struct read_question){.turn = question.turn, .end = reads->end};
    reads->again_ns = node->now_ns + member_patience_ns(member);
    reads->orderer = member->orderer;
    send_question(member, &question, is_overdue);
}

bool member_asks_for_bound(struct member *member)
{
    struct node *node = member->node;
    struct learner_reads *reads = &succession_of(member)->reads;
    if (node->first_from != FIRST_FROM_UNKNOWN || member != node->members[0] || !member_learns(member) ||
        !group_can(member->spec)->serve_outsiders)
        return false;
    if (rosters_of(node)->entered_index == 0 && member_repeats(member, &reads->bound_again_ns))
        send_question(member, &(struct read_ask){0}, false);
    return true;
}

void member_reads_turn(struct member *member)
{
    struct learner_reads *reads = &succession_of(member)->reads;
    const struct lane *lane = &member->lanes[1];
    if (!lane->awaits_order) /* otherwise they would overtake the reads that have become updates already */
        serve(member, reads);
    if (lane->awaits_order || lane_has_passed(lane, reads->end)) {
        reads->count = 0;
        reads->end = 0;
        return;
    }
    if (!member_follows(member)) { /* it has got a seat */
        lane_order_reads(member, lane->first_incomplete, (uint32_t)(reads->end - lane->first_incomplete));
        return;
    }
    const struct read_question *last = reads->count > 0 ? &reads->questions[reads->count - 1] : NULL;
    bool waits = last != NULL && !last->is_answered, is_overdue = waits && reads->again_ns <= member->node->now_ns;
    bool has_more = last == NULL || (last->end < reads->end && reads->count < READ_QUESTIONS_MAX);
    if (has_more || is_overdue || (waits && reads->orderer != member->orderer))
        ask(member, reads, is_overdue);
}

/* ---- at a member ---- */

static void on_answer(void *context, uint64_t cookie, const struct answer *answer)
{
    struct node *node = context;
    const struct read_asker *asker = &rosters_of(node)->askers[cookie % ASKERS_MAX];
    struct member *member = node_member_of(node, asker->group);
    if (answer->kind == ANSWER_VALUE && asker->cookie == cookie && member != NULL)
        succession_send(node, asker->group, asker->node, READ_INDEX,
                        &(struct read_index){asker->start, asker->turn, answer->index, member_time_ns(member)});
}

/* A question that finds no room is lost, and is asked again. */
void member_hears_read_ask(struct member *member, const struct header *header, const struct read_ask *question)
{
    struct node *node = member->node;
    struct rosters *rosters = rosters_of(node);
    uint32_t group = member->spec->group;
    if (rosters->askers == NULL) {
        rosters->askers = heap_alloc_zero(node->heap, ASKERS_MAX * sizeof *rosters->askers);
        node->doors[READ_INDEX_DOOR] = (struct node_door){node, READ_INDEX_DOOR, .answer = on_answer};
    }
    if (rosters->askers == NULL || member_learns(member) || member->stand_in != NULL ||
        !node_request_room(node, group, true))
        return;
    struct buffer *out = node_request_begin(node, group, true);
    size_t at = command_begin(out, OP_OF_NO_SERVICE, 0, 0);
    if (at == SIZE_MAX) {
        node_request_abandon(node, group, true);
        return;
    }
    command_end(out, at);
    uint64_t cookie = (uint64_t)READ_INDEX_DOOR << NODE_DOOR_SHIFT | ++rosters->asker_count;
    rosters->askers[cookie % ASKERS_MAX] = (struct read_asker){cookie, header->incarnation, question->turn,
                                                               header->sender, group};
    node_request_commit(node, group, true, cookie);
}
