/* Calls to other groups and to connectors.
 *
 * A call stays in the caller's ledger until its answer is ordered there, and is made again and again.
 * The callee keeps each caller's last number and answer, so it executes once (Birrell and Nelson, "Implementing Remote
 * Procedure Calls", TOCS 1984, section 3.2), whoever leads on either side.
 *
 * A group hears words from its own members only. Between groups that mask crashes, a node that is no member says the
 * word through a remote member, and so enters the view. If it can have none, it sends the word to a member.
 * Where either masks lies nothing is passed on: each node that belongs to both says in one what
 * its own copy of the other holds, so there must be 2k+1 such nodes. */
#include "node/speech/speech_internal.h"
#include "node/speech/speech_rules.h"
#include "protocol/registry.h"

enum { UNKNOWN_ROUNDS_MAX = 5 }; /* in which a node may yet hear of a group that is new */

static const char gone[] = "-INDETERMINATE the group that was called does not exist, or has been dropped\r\n";
static const char unconnected[] = "-ERR this cluster has no connectors; nothing was executed\r\n";
static const char unordered[] = "-ERR the group that was called does not order by quorums; nothing was executed\r\n";
static const char apart[] = "-ERR a call from or to a group that masks lies needs 2k+1 nodes that belong to both "
                            "groups; nothing was executed\r\n";
static const char too_long[] = "-ERR the call was executed, but its answer is over the limit of 32 KiB\r\n";

static const struct field word_fields[] = {MESSAGE_FIELDS(node_word, NODE_WORD_FIELDS)};
static const struct message_type word_type = MESSAGE_TYPE("WORD", node_word, word_fields);

/* Members, k and protocol of a group, whether it is hosted here or not. False: this node knows of none. `out` may point
 * into `members`. */
static bool look_up(const struct node *node, uint32_t group, struct group_spec *out,
                    uint32_t members[ROSTER_MEMBERS_MAX])
{
    const struct member *member = node_member_of(node, group);
    const struct directory_group *listed = directory_find_number(&node->directory, group);
    *out = member != NULL ? *member->spec : (struct group_spec){.group = group};
    if (member == NULL && listed != NULL) {
        out->members = listed->members;
        out->member_count = listed->member_count;
        out->k = listed->k;
        const struct roster *roster = node_known_roster(node, group);
        if (roster != NULL) {
            out->members = members;
            out->member_count = roster_list(roster, SEAT_MEMBER, members);
            out->k = roster->k;
        }
        out->protocol = protocol_find(listed->protocol);
    }
    return out->protocol != NULL;
}

static bool doubts(const struct member *member, const struct group_spec *other)
{
    return !group_can(member->spec)->trust_one_node || !group_can(other)->trust_one_node;
}

/* Says a word in another group. */
static void carry(struct member *member, const struct group_spec *to, const struct word *word)
{
    struct node *node = member->node;
    struct member *here = node_reach_asker(node, to->group);
    if (here != NULL && !member_has_said(here, word))
        (void)member_say(here, word, NODE_COOKIE_OWN);
    if (here != NULL || doubts(member, to))
        return;
    uint64_t first = random_below(&member->random, to->member_count);
    for (uint32_t i = 0; i < to->member_count; i++) {
        struct peer *peer = node_peer_of(node, to->members[(first + i) % to->member_count]);
        if (peer == NULL || !peer->connected || peer->out.size > node->options->peer_output_bytes_max)
            continue;
        const struct node_word body = {to->group, word->op, word->who, word->number, word->bytes};
        node_talk_send(node, peer, NODE_WORD, &word_type, &body);
        return;
    }
}

void node_word_carried(struct node *node, uint32_t from, const struct node_word *body)
{
    struct member *member = node_member_of(node, body->group);
    const struct word word = {(uint16_t)body->op, body->who, body->number, body->bytes};
    struct group_spec other;
    uint32_t members[ROSTER_MEMBERS_MAX];
    if (member == NULL || !look_up(node, body->who, &other, members))
        node_reject(node, REJECT_GROUP);
    else if (doubts(member, &other) || spec_member_place(&other, from) < 0)
        node_reject(node, REJECT_ROLE);
    else if ((body->op != OP_CALL && body->op != OP_ANSWER) || body->bytes.size > SPEECH_BYTES_MAX)
        node_reject(node, REJECT_BODY);
    else
        (void)member_say(member, &word, NODE_COOKIE_OWN);
}

void node_word_receive(struct node *node, struct peer *from, const struct header *header, struct span body)
{
    struct node_word word;
    (void)header;
    if (node_talk_decode(node, &word_type, body, &word))
        node_word_carried(node, from->id, &word);
}

/* ---- the caller ---- */

uint64_t member_call(void *context, uint32_t to, struct span command)
{
    struct member *member = context;
    struct ledger *ledger = &speech_of(member)->ledger;
    uint32_t unanswered;
    (void)ledger_kind(ledger, ROW_CALL, &unanswered);
    if (unanswered >= SPEECH_CALLS_MAX || command.size > SPEECH_BYTES_MAX ||
        ledger->kept_bytes + command.size > SPEECH_KEPT_MAX)
        return 0;
    uint64_t number = ++ledger_open(ledger, ROW_CALLEE, to, 0)->value;
    ledger_keep(ledger, ledger_open(ledger, ROW_CALL, to, number), command);
    speech_of(member)->next_ns = member->node->now_ns;
    return number;
}

static uint64_t answered_by(const struct member *member, uint32_t callee)
{
    const struct row *row = ledger_find(&speech_of(member)->ledger, ROW_CALLEE, callee, 0);
    return row != NULL ? row->index : 0;
}

/* The one that is under way, or NULL. */
static struct row *call_to(const struct member *member, uint32_t callee)
{
    return ledger_find(&speech_of(member)->ledger, ROW_CALL, callee, answered_by(member, callee) + 1);
}

void member_call_answered(struct member *member, const struct word *word)
{
    struct ledger *ledger = &speech_of(member)->ledger;
    const struct row *call = call_to(member, word->who);
    if (call == NULL || call->number != word->number || !member_believes(member, word))
        return;
    struct row *next = ledger_find(ledger, ROW_CALL, word->who, word->number + 1);
    if (next != NULL && call_to(member, word->who)->rounds > 1)
        next->rounds = 1; /* what waited behind an overdue call is overdue */
    ledger_remove(ledger, call_to(member, word->who), 1);
    ledger_open(ledger, ROW_CALLEE, word->who, 0)->index = word->number;
    speech_of(member)->next_ns = member->node->now_ns;
    member_hear(member, (struct news){.kind = NEWS_ANSWER, .answer = {word->who, word->number, word->bytes}});
}

static struct span bounded(struct span answer)
{
    return answer.size <= SPEECH_BYTES_MAX && !service_left_unbuilt(answer) ? answer : span_string(too_long);
}

static void say_answer(struct member *member, uint32_t callee, uint64_t number, struct span value)
{
    carry(member, member->spec, &(struct word){OP_ANSWER, callee, number, bounded(value)});
}

/* It comes at a moment of the connector's choosing, and on a slow group some request may be overdue at each of those.
 */
void node_connector_answer(struct node *node, const struct connector_call *call, struct span value)
{
    struct member *member = node_member_of(node, call->group);
    const struct word word = {OP_ANSWER, SPEECH_CONNECTOR | call->connector, call->number, bounded(value)};
    if (member != NULL && node_log_room(node) > 0 && !member_has_said(member, &word))
        (void)member_say_anyway(member, &word, NODE_COOKIE_OWN);
}

static void call_connector(struct member *member, const struct row *call)
{
    const struct connector_door *door = &member->node->options->connectors;
    const struct connector_call asked = {.connector = call->who & ~SPEECH_CONNECTOR,
                                         .group = member->spec->group,
                                         .number = call->number,
                                         .witnesses = group_liars(member->spec) + 1};
    if (door->call != NULL)
        door->call(door->context, &asked, row_bytes(call));
    else
        say_answer(member, call->who, call->number, span_string(unconnected));
}

static bool are_apart(const struct group_spec *one, const struct group_spec *other)
{
    uint32_t shared = 0;
    for (uint32_t i = 0; i < one->member_count; i++)
        shared += spec_member_place(other, one->members[i]) >= 0;
    return shared <= 2 * group_liars(one) || shared <= 2 * group_liars(other);
}

static bool orders_by_quorums(const struct group_spec *spec)
{
    return protocol_is_consensus(group_protocol(spec));
}

const char *node_calls_hindered(const struct node *node, uint32_t one, uint32_t other)
{
    struct group_spec first, second;
    uint32_t members[2][ROSTER_MEMBERS_MAX];
    if (!look_up(node, one, &first, members[0]) || !look_up(node, other, &second, members[1]) ||
        !orders_by_quorums(&first) || !orders_by_quorums(&second))
        return "a group that does not order by quorums";
    bool doubted = !group_can(&first)->trust_one_node || !group_can(&second)->trust_one_node;
    return doubted && are_apart(&first, &second) ? "a group that masks lies and shares at most 2k nodes with another"
                                                 : NULL;
}

/* The speaker's own member of the other group may be stuck, so what is overdue everybody asks. */
static bool is_due(struct member *member, struct row *call, bool speaker)
{
    if (!member_repeats(member, &call->again_ns))
        return false;
    return call->rounds++ == 0 ? speaker : !rule_is_off(member->spec, ABLATION_CALL_NOT_REPEATED);
}

static void make_call(struct member *member, struct row *call)
{
    struct group_spec callee;
    uint32_t members[ROSTER_MEMBERS_MAX];
    bool known = look_up(member->node, call->who, &callee, members), doubted = known && doubts(member, &callee);
    if (!is_due(member, call, doubted || member_is_speaker(member)))
        return;
    if ((call->who & SPEECH_CONNECTOR) != 0)
        call_connector(member, call);
    else if (known && !protocol_is_consensus(callee.protocol))
        say_answer(member, call->who, call->number, span_string(unordered));
    else if (doubted && are_apart(member->spec, &callee))
        say_answer(member, call->who, call->number, span_string(apart));
    else if (known)
        carry(member, &callee, &(struct word){OP_CALL, member->spec->group, call->number, row_bytes(call)});
    else if (member_is_speaker(member) && call->who < member->node->directory.next_number)
        say_answer(member, call->who, call->number, span_string(SPEECH_DROPPED));
    else if (member_is_speaker(member) && call->rounds > UNKNOWN_ROUNDS_MAX)
        say_answer(member, call->who, call->number, span_string(gone));
}

void member_calls_turn(struct member *member)
{
    uint32_t count;
    struct row *calls = ledger_kind(&speech_of(member)->ledger, ROW_CALL, &count);
    for (uint32_t i = 0; i < count; i++)
        if (i == 0 || calls[i].who != calls[i - 1].who)
            make_call(member, &calls[i]);
}

/* ---- the callee ---- */

/* Who brought the call takes the answer back; where several must say it, all do as it is executed. */
static void answer_call(struct member *member, const struct row *last, bool executed_now)
{
    struct group_spec caller;
    uint32_t members[ROSTER_MEMBERS_MAX];
    const struct member *here = node_member_of(member->node, last->who);
    if (!look_up(member->node, last->who, &caller, members))
        return;
    const struct row *awaited = here != NULL ? call_to(here, member->spec->group) : NULL;
    bool witness = executed_now && !group_can(&caller)->trust_one_node && awaited != NULL &&
                   awaited->number == last->value;
    if (member->started && (speech_of(member)->delivery->asked_here || witness))
        carry(member, &caller, &(struct word){OP_ANSWER, member->spec->group, last->value, row_bytes(last)});
}

void member_called(struct member *member, const struct word *word)
{
    struct ledger *ledger = &speech_of(member)->ledger;
    struct row *last = ledger_find(ledger, ROW_CALLER, word->who, 0);
    if (last != NULL && word->number <= last->value && !rule_is_off(member->spec, ABLATION_CALL_NOT_NUMBERED)) {
        if (word->number == last->value)
            answer_call(member, last, false);
        return;
    }
    if (!member_believes(member, word))
        return;
    member_execute_within(member, word->bytes);
    last = ledger_open(ledger, ROW_CALLER, word->who, 0);
    last->value = word->number;
    ledger_keep(ledger, last, bounded(buffer_span(&member->reply)));
    answer_call(member, last, true);
}
