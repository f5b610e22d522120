#include "lab/plan/plan_protocols.h"

#include <stdio.h>
#include <string.h>

#include "lab/exhibit/exhibit.h"

static const struct exhibit_terms *terms_of(const struct protocol *protocol)
{
    return &exhibit_find(protocol->name)->terms;
}

static void count_members(struct plan_protocol *out, const struct exhibit_terms *terms, uint64_t k)
{
    const char *rule = members_for_k_name(out->protocol->members_for_k);
    switch (out->protocol->members_for_k) {
    case MEMBERS_ANY:
        out->members = 1;
        break;
    case MEMBERS_K_PLUS_1:
        out->members = k + 1;
        break;
    case MEMBERS_2K_PLUS_1:
        out->members = 2 * k + 1;
        break;
    case MEMBERS_3K_PLUS_1:
        out->members = 3 * k + 1;
        break;
    }
    if (terms->signatures) {
        rule = "k+2";
        out->members = k + 2;
    }
    snprintf(out->members_rule, sizeof out->members_rule, "%s", rule);
}

static void say(struct plan_protocol *out, enum plan_can can, enum plan_theorem theorem, const char *why)
{
    out->can = can;
    out->theorem = theorem;
    snprintf(out->why, sizeof out->why, "%s", why);
}

/* As one says it: "no order". */
static const char *named_order(enum order order)
{
    return order == ORDER_NONE ? "no" : order_name(order);
}

/* Members that spread what each of them took agree on nothing while they do; where no total order is asked for, none
 * of them needs the others. */
static void say_spreads(const struct plan_question *question, struct plan_protocol *out)
{
    if (question->partition == PLAN_REFUSE)
        say(out, PLAN_NO, PLAN_THEOREM_NONE, "A side that is cut off answers all the same, by what it knows.");
    else
        say(out, PLAN_YES, PLAN_THEOREM_NONE,
            "Each member answers alone, also while the network is cut; what they hold is the same once messages get "
            "through, and the service makes good what should not have happened together.");
}

/* What the card lacks; true when that ends the matter. */
static bool lacks(const struct plan_question *question, const struct exhibit_terms *terms, struct plan_protocol *out)
{
    const struct protocol *protocol = out->protocol;
    if (terms->purpose == PURPOSE_OBSERVES) {
        say(out, PLAN_NO, PLAN_THEOREM_NONE, "It observes what others do; it does not make them agree.");
    } else if (terms->purpose == PURPOSE_GATHERS) {
        say(out, PLAN_NO, PLAN_THEOREM_NONE, "It says who coordinates or who belongs, and asks no quorum for that.");
    } else if (terms->purpose == PURPOSE_CARRIES) {
        say(out, PLAN_NO, PLAN_THEOREM_NONE, "It carries messages to those that are there, and keeps no decision.");
    } else if (terms->purpose == PURPOSE_STORES) {
        say(out, PLAN_NO, PLAN_THEOREM_NONE, "It keeps registers, and reads and writes alone cannot make a decision.");
    } else if (terms->purpose == PURPOSE_SHOWS && terms->without != PLAN_TWO_GENERALS) {
        say(out, PLAN_NO, PLAN_THEOREM_NONE, "It is a lesson on another subject, and does not make members agree.");
    } else if (terms->purpose == PURPOSE_SHOWS) {
        say(out, PLAN_NO, PLAN_TWO_GENERALS,
            "It is here to be seen failing: two sides and a link that loses messages.");
    } else if (terms->purpose == PURPOSE_SPREADS && question->order == ORDER_NONE) {
        say(out, PLAN_NO, PLAN_THEOREM_NONE, "It decides nothing: members come to hold the same, each in its own order.");
    } else if (terms->purpose == PURPOSE_COMMITS && question->k > 0) {
        say(out, PLAN_NO, PLAN_SKEEN, "It waits for every member: one that is down blocks it until it is back.");
    } else if (terms->purpose == PURPOSE_COMMITS_OR_ABORTS && question->k > 0) {
        say(out, PLAN_NO, PLAN_THEOREM_NONE, "Every member must vote: while one is down, the others abort all.");
    } else if (!protocol_keeps_order(protocol, question->order)) {
        snprintf(out->why, sizeof out->why, "It delivers in %s order, and %s order is wanted.",
                 named_order(protocol->order), named_order(question->order));
        out->can = PLAN_NO;
    } else if (question->k > 0 && question->failures > protocol->masks) {
        snprintf(out->why, sizeof out->why, "It masks %s failures at most%s.", failure_model_name(protocol->masks),
                 question->failures == MASKS_VALUE
                     ? "; 2k+1 and a voter that is right mask wrong answers, not wrong orders"
                     : "");
        out->can = PLAN_NO;
    } else if (terms->k_most > 0 && question->k > terms->k_most) {
        snprintf(out->why, sizeof out->why, "It is made for k = %llu at most.", (unsigned long long)terms->k_most);
        out->can = PLAN_NO;
    } else if (terms->signatures && !question->signatures && question->k > 0) {
        say(out, PLAN_NO, PLAN_LAMPORT, "It relies on signatures, which the question does not grant.");
    } else {
        return false;
    }
    return true;
}

/* Never disagrees, but nothing in the question makes it decide. */
static void say_safe(const struct plan_question *question, const struct plan_feasible *known,
                     struct plan_protocol *out)
{
    if (known->can == PLAN_NO)
        say(out, PLAN_SAFE, known->theorem, "It never disagrees, and may never decide.");
    else if (question->k == 0)
        say(out, PLAN_SAFE, PLAN_THEOREM_NONE,
            "It never disagrees; who leads is found by timeouts, which may err for ever where nothing is bounded.");
    else
        say(out, PLAN_SAFE, PLAN_FLP,
            "It never disagrees, and may never decide: it makes no use of the order in which messages arrive.");
}

/* True when there are not enough members. */
static bool is_too_small(const struct plan_question *question, const struct plan_feasible *known,
                         struct plan_protocol *out)
{
    if (question->members == 0 || question->members >= out->members)
        return false;
    out->can = PLAN_NO;
    out->theorem = known->can == PLAN_NO ? known->theorem : PLAN_THEOREM_NONE;
    snprintf(out->why, sizeof out->why, "It needs %s = %llu members, and there are %llu.", out->members_rule,
             (unsigned long long)out->members, (unsigned long long)question->members);
    return true;
}

static bool has_bounds(const struct plan_question *question)
{
    return question->processes == PLAN_SYNCHRONOUS && question->delay_bounded && !question->lossy;
}

void plan_protocol_judge(const struct plan_question *question, const struct protocol *protocol,
                         struct plan_protocol *out)
{
    const struct exhibit_terms *terms = terms_of(protocol);
    struct plan_feasible known = plan_feasible(question);
    *out = (struct plan_protocol){.protocol = protocol};
    out->aside = terms->purpose == PURPOSE_OBSERVES || terms->purpose == PURPOSE_GATHERS ||
                 terms->purpose == PURPOSE_CARRIES || terms->purpose == PURPOSE_STORES;
    count_members(out, terms, question->k);
    if (lacks(question, terms, out) || is_too_small(question, &known, out))
        return;
    bool in_time = question->processes == PLAN_PARTIALLY_SYNCHRONOUS;
    if (terms->purpose == PURPOSE_SPREADS)
        say_spreads(question, out);
    else if (question->partition == PLAN_ANSWER)
        say(out, PLAN_NO, PLAN_GILBERT, "On a side without a quorum it refuses, so that there is one truth.");
    else if (terms->rounds && !has_bounds(question))
        say(out, PLAN_NO, question->lossy ? PLAN_TWO_GENERALS : terms->without,
            "Its rounds end by time: a message that is late or lost is taken for a failure, and members disagree.");
    else if (known.can == PLAN_NO || (terms->purpose == PURPOSE_AGREES && !in_time && !has_bounds(question)))
        say_safe(question, &known, out);
    else if (in_time)
        say(out, PLAN_IN_TIME, PLAN_THEOREM_NONE,
            "It never disagrees, and decides once messages arrive in time and a quorum is up.");
    else
        say(out, PLAN_YES, PLAN_THEOREM_NONE, "It agrees and decides.");
    if (out->can == PLAN_YES && terms->but != NULL)
        snprintf(out->why, sizeof out->why, "It agrees and decides; but %s.", terms->but);
}

uint32_t plan_protocol_quorum(const struct protocol *protocol, uint32_t members, uint32_t k)
{
    const struct exhibit_terms *terms = terms_of(protocol);
    uint32_t without_k = members > k ? members - k : 1;
    if (terms->purpose == PURPOSE_SPREADS)
        return 1;
    if (terms->rounds && terms->purpose != PURPOSE_COMMITS_OR_ABORTS)
        return without_k;
    switch (protocol->members_for_k) {
    case MEMBERS_ANY:
        return members;
    case MEMBERS_K_PLUS_1:
        return without_k;
    case MEMBERS_2K_PLUS_1:
        return members / 2 + 1;
    case MEMBERS_3K_PLUS_1:
        break;
    }
    return (members + k + 2) / 2;
}
