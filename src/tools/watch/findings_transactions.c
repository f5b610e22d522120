/* Findings (findings.h) of transactions that keep their keys for long. */
#include <string.h>

#include "tools/watch/remedies.h"

enum {
    STUCK_MS = 5000, /* by then one in doubt has asked its home, under the usual request-timeout */
    OPEN_LONG_MS = 60000,
};

/* A node that lags or is cut off still has transactions that have ended. */
static const json_t *furthest_in(const json_t *nodes, const char *name)
{
    const json_t *furthest = NULL;
    double applied = 0;
    FOR_EACH (node, nodes)
        FOR_EACH (group, figure_list(node, .groups))
            if (strcmp(figure_text(group, .name), name) == 0 && figure(group, .applied) > applied) {
                furthest = node;
                applied = figure(group, .applied);
            }
    return furthest;
}

/* The group that a transaction waits for; NULL if it waits for something else. */
static const json_t *awaited_group(const struct exam *exam, const json_t *transaction)
{
    FOR_EACH (group, exam->groups)
        if (strcmp(phrase_of("group %s", figure_text(group, .name)).text, figure_text(transaction, .waits_for)) == 0)
            return group;
    return NULL;
}

static void remedy_resolve(struct advice advice, const json_t *node, const json_t *transaction, const char *outcome)
{
    step_redis(advice, node,
               phrase_of("TX.RESOLVE %s %s", shell_word(figure_text(transaction, .id)).text, outcome).text);
}

/* No node that answers may host the awaited group, and then any node that is down may be a member. */
static void remedy_start_awaited(struct advice advice, const json_t *transaction)
{
    const json_t *group = awaited_group(advice.exam, transaction);
    json_t *ids = group != NULL ? json_incref(figure_at(group, .member_ids)) : json_array();
    FOR_EACH (node, group != NULL ? NULL : advice.exam->nodes)
        json_array_append(ids, figure_at(node, .node));
    remedy_start_down(advice, ids);
    json_decref(ids);
}

static void advise_on_doubt(struct advice advice, const json_t *node, const json_t *transaction)
{
    const char *awaited = figure_text(transaction, .waits_for);
    remedy_start_awaited(advice, transaction);
    remedy_begin(advice, "If %s is lost for good, and the transaction should have no effect", awaited);
    remedy_resolve(advice, node, transaction, "ABORT");
    remedy_begin(advice, "If %s is lost for good, and the transaction should take effect", awaited);
    remedy_resolve(advice, node, transaction, "COMMIT");
}

static void advise_on_silence(struct advice advice, const json_t *node, const json_t *transaction)
{
    static const char participant[] = "participant ";
    const char *awaited = figure_text(transaction, .waits_for);
    if (strncmp(awaited, participant, strlen(participant)) != 0) {
        remedy_start_awaited(advice, transaction);
        return;
    }
    remedy_begin(advice, "If the participant is up, but its address or login has changed");
    step_restart(advice, node,
                 SETTINGS("participant", phrase_of("%s $CONNECTION", awaited + strlen(participant)).text));
}

static void look_at_transaction(const struct exam *exam, const json_t *node, const json_t *transaction)
{
    const char *id = figure_text(transaction, .id), *group = figure_text(transaction, .transaction->group);
    const char *state = figure_text(transaction, .state), *awaited = figure_text(transaction, .waits_for);
    double age_ms = figure(transaction, .age_ms);
    struct amount age = amount_of_us(age_ms * 1000);
    struct advice advice = {.exam = exam};
    if (strcmp(state, "in doubt") == 0 && age_ms > STUCK_MS) {
        advice.finding = finding_add(exam, FINDING_IN_DOUBT, figure_id(node, .node),
                                     "transaction %s is in doubt in group %s and %s old, so its keys there cannot be "
                                     "used\nBring back a quorum of %s and of group %s; it then ends by itself. "
                                     "TX.RESOLVE is for a group that is lost for good.",
                                     id, group, age.text, awaited, group);
        advise_on_doubt(advice, node, transaction);
    } else if (strcmp(state, "open") == 0 && age_ms > (figure_holds(transaction, .waiters) ? STUCK_MS : OPEN_LONG_MS)) {
        advice.finding = finding_add(exam, FINDING_LONG_TRANSACTION, figure_id(node, .node),
                                     "transaction %s of %s has been open for %s in group %s; commands waiting: %.0f\n"
                                     "TX.LIST names a key that it holds. It ends with its lease, or by TX.RESOLVE.",
                                     id, awaited, age.text, group, figure(transaction, .waiters));
        remedy_begin(advice, "If its client has given it up");
        remedy_resolve(advice, node, transaction, "ABORT");
    } else if (strcmp(state, "open") != 0 && age_ms > OPEN_LONG_MS) {
        advice.finding = finding_add(exam, FINDING_UNCONFIRMED_TRANSACTION, figure_id(node, .node),
                                     "transaction %s is %s in group %s, and has waited %s for %s\n"
                                     "Bring that back: it keeps its part locked until it has answered.",
                                     id, state, group, age.text, awaited);
        advise_on_silence(advice, node, transaction);
    }
}

void findings_of_transactions(const struct exam *exam)
{
    FOR_EACH (node, exam->nodes)
        FOR_EACH (transaction, figure_list(node, .transactions))
            if (furthest_in(exam->nodes, figure_text(transaction, .transaction->group)) == node)
                look_at_transaction(exam, node, transaction);
}
