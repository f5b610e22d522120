/* Ties: this node's own connections of which a service holds something, or may.
 *
 * The ledger says what became of them (node_ticket.c), and a tie is settled against it whenever this node may have
 * missed something. Each request is answered once, as any other. A tie is a row too, of a ledger that is not
 * replicated: its number is the connection's, its value the cookie, its bytes the command, to be asked again, and its
 * index the time of its limit, or 0. */
#include "node/node_tie.h"

#include "node/node_rules.h"
#include "node/speech/speech_internal.h"
#include "node/speech/speech_rules.h"

enum tie_flag {
    TIE_ASKED = 1, /* its request is in the lane */
    TIE_HELD = 2,  /* by the service */
    TIE_AGAIN = 4, /* was held when this node was given up */
    TIE_ENDS = 8,  /* the group is to hear that the connection has ended */
};
enum { ENDED_A_WORD_MAX = 1024, REPLY_HEAD_SIZE = 16 };

static const char ended[] = NODE_TIE_ENDED;
static const char lost[] =
    "INDETERMINATE the command waited, and its answer is lost (this node was filled from a peer)";
static const char overdue[] = "INDETERMINATE the command waited, and the group has not answered in time: it may have "
                              "been executed, or may yet be";
static const char dropped[] = "INDETERMINATE the group was dropped while the command waited";

static struct row *tie_of(const struct member *member, uint64_t connection)
{
    return ledger_find(&speech_of(member)->ties, 0, 0, connection);
}

static const struct row *asker_of(const struct member *member, const struct row *tie)
{
    uint32_t self = member->spec->self;
    return member_view_is_here(member, self) ? ledger_find(&speech_of(member)->ledger, ROW_ASKER, self, tie->number)
                                             : NULL;
}

static void tell(struct member *member, const struct row *tie, enum tie_news news, struct span bytes)
{
    const struct node_door *door = node_door_of(member->node, tie->number);
    if ((tie->flags & TIE_ENDS) == 0 && door->tied != NULL)
        door->tied(door->context, tie->number, news, bytes);
}

static void finish(struct member *member, struct row *tie, const struct answer *answer)
{
    tie->flags &= TIE_ENDS;
    ledger_keep(&speech_of(member)->ties, tie, (struct span){0});
    node_answer(member->node, tie->value, answer);
}

/* The time that it waited is not time that it took. */
static struct answer held_answer(struct member *member, enum answer_kind kind, struct span bytes)
{
    const struct delivery *delivery = speech_of(member)->delivery;
    /* A remote member hears a reply before the index that it belongs to. */
    enum answer_source source = member->role->holds_copy ? SOURCE_INDEXED : SOURCE_UNINDEXED;
    return (struct answer){.kind = kind,
                           .group = member->spec->group,
                           .source = (uint8_t)(kind == ANSWER_VALUE ? source : SOURCE_NONE),
                           .bytes = bytes,
                           .index = delivery != NULL ? delivery->index : member->state_index,
                           .taken_ns = member->node->now_ns,
                           .now_ns = member->node->now_ns};
}

static void finish_held(struct member *member, struct row *tie, enum answer_kind kind, struct span bytes)
{
    if ((tie->flags & (TIE_HELD | TIE_AGAIN)) == 0)
        return;
    const struct answer answer = held_answer(member, kind, bytes);
    finish(member, tie, &answer);
}

static void end(struct member *member, struct row *tie)
{
    tie->flags |= TIE_ENDS;
    speech_of(member)->ties_due = true;
    speech_of(member)->next_ns = member->node->now_ns;
    member_wake(member);
    member_warn_again(member);
}

static void cut(struct member *member, struct row *tie)
{
    tell(member, tie, TIE_NEWS_CUT, (struct span){0});
    end(member, tie);
}

static void settle_held(struct member *member, struct row *tie)
{
    const struct row *asker = asker_of(member, tie);
    if ((tie->flags & TIE_HELD) == 0 || (asker != NULL && (asker->flags & ASKER_WAITS) != 0))
        return;
    if (asker != NULL && (asker->flags & ASKER_ANSWERED) == 0) {
        if (!rule_is_off(member->spec, ABLATION_NOT_ASKED_AGAIN))
            tie->flags ^= TIE_HELD | TIE_AGAIN;
        speech_of(member)->ties_due = true;
    } else if (asker != NULL && asker->size > 0) {
        struct answer kept = held_answer(member, ANSWER_VALUE, row_bytes(asker));
        kept.unnoticed = true;
        finish(member, tie, &kept);
    } else {
        finish_held(member, tie, ANSWER_INDETERMINATE, span_string(lost));
    }
}

void member_ties_settle(struct member *member, bool skipped)
{
    member_warn_again(member);
    for (uint32_t i = 0; i < speech_of(member)->ties.count; i++) {
        struct row *tie = &speech_of(member)->ties.rows[i];
        const struct row *asker = asker_of(member, tie);
        settle_held(member, tie);
        bool missed = asker != NULL && (asker->flags & (skipped ? ASKER_LISTENS : ASKER_DEAF)) != 0;
        if (missed && !rule_is_off(member->spec, ABLATION_MISSED_PUSH_IGNORED))
            cut(member, tie);
    }
}

/* ---- from the front ---- */

static bool ask(struct member *member, uint64_t connection, struct span command)
{
    if (!member_say_anyway(member, &(struct word){.op = OP_FROM, .number = connection, .bytes = command}, connection))
        return false;
    struct lane *lane = &member->lanes[0];
    lane->ring[(lane->next_number - 1) & lane->mask].tied = true;
    return true;
}

static struct row *open_tie(struct member *member, uint64_t connection)
{
    if (!member_hears(member) && speech_of(member)->ties.count == 0)
        node_wake_parts(member->node);
    return ledger_open(&speech_of(member)->ties, 0, 0, connection);
}

bool node_request_tied(struct node *node, uint32_t group, uint64_t connection, struct span command, uint64_t cookie)
{
    struct member *member = node_asker_of(node, group);
    if (speech_of(member)->ties.kept_bytes + command.size > SPEECH_KEPT_MAX || !ask(member, connection, command))
        return false;
    struct row *tie = open_tie(member, connection);
    tie->flags |= TIE_ASKED;
    tie->value = cookie;
    ledger_keep(&speech_of(member)->ties, tie, command);
    return true;
}

bool node_request_listening(struct node *node, uint32_t group, uint64_t connection, struct span command,
                            uint64_t cookie)
{
    struct member *member = node_asker_of(node, group);
    if (!member_say_anyway(member, &(struct word){.op = OP_FROM, .number = connection, .bytes = command}, cookie))
        return false;
    (void)open_tie(member, connection);
    return true;
}

void node_tie_limit(struct node *node, uint32_t group, uint64_t connection, int64_t patience_ns)
{
    tie_of(node_asker_of(node, group), connection)->index = (uint64_t)(node->now_ns + patience_ns);
}

static void untie(struct member *member, uint64_t connection)
{
    struct row *tie = tie_of(member, connection);
    if (tie != NULL && !rule_is_off(member->spec, ABLATION_END_UNTOLD))
        end(member, tie);
}

void node_untie(struct node *node, uint64_t connection)
{
    for (struct member *member = node->awake; member != NULL; member = member->rest.next)
        untie(member, connection);
    for (uint32_t i = 0; i < node->remote_count; i++)
        untie(node->remotes[i], connection);
}

/* ---- from the group ---- */

void member_tie_answered(struct member *member, uint64_t connection, const struct answer *answer)
{
    struct row *tie = tie_of(member, connection);
    if (answer->kind == ANSWER_VALUE && span_equal(answer->bytes, span_string(SPEECH_HELD))) {
        tie->flags ^= TIE_ASKED | TIE_HELD;
        tell(member, tie, TIE_NEWS_HELD, (struct span){0});
        settle_held(member, tie);
        return;
    }
    finish(member, tie, answer);
    if (answer->kind == ANSWER_INDETERMINATE)
        cut(member, tie); /* it may be held yet, with nobody to hear the reply */
    else if (asker_of(member, tie) == NULL)
        ledger_remove(&speech_of(member)->ties, tie, 1);
}

static void reply_now(struct member *member, uint64_t connection, struct span value)
{
    struct row *tie = tie_of(member, connection);
    if (tie != NULL)
        finish_held(member, tie, ANSWER_VALUE, value);
}

/* A cache must hear that a key has changed before it gets an answer that shows it (contract/notice.h), and a front
 * that gets one may read the service's state. */
void member_tie_reply(struct member *member, uint64_t connection, struct span value)
{
    bool behind_notices = member->service->speaks_on_demand;
    uint8_t *at = behind_notices ? buffer_grow(&speech_of(member)->replies, REPLY_HEAD_SIZE + value.size) : NULL;
    if (at == NULL) {
        reply_now(member, connection, value);
        return;
    }
    const struct row *tie = tie_of(member, connection);
    if (tie != NULL && (tie->flags & TIE_HELD) != 0)
        tell(member, tie, TIE_NEWS_SERVED, (struct span){0});
    store_u64(at, connection);
    store_u64(at + 8, value.size);
    memcpy(at + REPLY_HEAD_SIZE, value.data, value.size);
}

void member_ties_flush(struct member *member)
{
    struct buffer *replies = &speech_of(member)->replies;
    if (replies->size == 0)
        return;
    for (const uint8_t *at = replies->data; at < replies->data + replies->size;
         at += REPLY_HEAD_SIZE + load_u64(at + 8))
        reply_now(member, load_u64(at), span_of(at + REPLY_HEAD_SIZE, load_u64(at + 8)));
    buffer_free(replies);
}

void member_tie_push(struct member *member, uint64_t connection, struct span value)
{
    const struct row *tie = tie_of(member, connection);
    if (tie != NULL)
        tell(member, tie, TIE_NEWS_PUSH, value);
}

void member_tie_ended(struct member *member, uint64_t connection)
{
    struct row *tie = tie_of(member, connection);
    if (tie == NULL || (tie->flags & TIE_ASKED) != 0)
        return;
    finish_held(member, tie, ANSWER_REFUSED, span_string(ended));
    ledger_remove(&speech_of(member)->ties, tie, 1);
}

void member_ties_drop(struct member *member)
{
    for (uint32_t i = 0; i < speech_of(member)->ties.count; i++)
        finish_held(member, &speech_of(member)->ties.rows[i], ANSWER_INDETERMINATE, span_string(dropped));
    member_ties_settle(member, true);
}

void member_ties_warn(struct member *member)
{
    const struct speech *speech = speech_of(member);
    struct buffer list = {.heap = member->node->heap};
    for (uint32_t i = 0; speech->ties_due && i < speech->ties.count && list.size < SPEECH_BYTES_MAX; i++) {
        const struct row *tie = &speech->ties.rows[i];
        uint8_t *at = (tie->flags & TIE_ENDS) != 0 && tie->flags != TIE_ENDS ? buffer_grow(&list, 8) : NULL;
        if (at != NULL)
            store_u64(at, tie->number);
    }
    if (list.size > 0)
        (void)member_say_anyway(member, &(struct word){.op = OP_ENDED, .bytes = buffer_span(&list)}, NODE_COOKIE_OWN);
    buffer_free(&list);
}

void member_ties_expire(struct member *member)
{
    for (uint32_t i = 0; i < speech_of(member)->ties.count; i++) {
        struct row *tie = &speech_of(member)->ties.rows[i];
        if (tie->index == 0 || (int64_t)tie->index > member->node->now_ns || (tie->flags & (TIE_HELD | TIE_AGAIN)) == 0)
            continue;
        if (node_client_waits(member->node, tie->value))
            continue;
        end(member, tie);
        finish_held(member, tie, ANSWER_INDETERMINATE, span_string(overdue));
    }
}

void member_ties_turn(struct member *member)
{
    struct speech *speech = speech_of(member);
    uint8_t list[8 * ENDED_A_WORD_MAX];
    size_t size = 0;
    if (!speech->ties_due)
        return;
    bool due = false;
    for (uint32_t i = 0; i < speech->ties.count; i++) {
        struct row *tie = &speech->ties.rows[i];
        if (tie->flags == TIE_AGAIN && ask(member, tie->number, row_bytes(tie)))
            tie->flags = TIE_ASKED;
        if ((tie->flags & TIE_ENDS) != 0 && size < sizeof list && member_repeats(member, &tie->again_ns)) {
            store_u64(list + size, tie->number);
            size += 8;
        }
        due |= (tie->flags & (TIE_AGAIN | TIE_ENDS)) != 0;
    }
    speech->ties_due = due;
    if (size > 0)
        (void)member_say(member, &(struct word){.op = OP_ENDED, .bytes = {list, size}}, NODE_COOKIE_OWN);
}
