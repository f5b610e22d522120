/* The outcome of a transaction, and telling it to its groups (coordinator.h). */
#include "base/time.h"
#include "front/resp/tx/coordinator.h"
#include "front/resp/tx/tx_state.h"
#include "node/node_shards.h"

enum { RETELL_MS = 250 };
/* A commit is told with the next request of this front, or after so long: a write of its own would hold that one up. */
enum { COMPANY_MS = 1 };

/* In doubt, the home of one that stays open is told to abort: where the decision has come first, that is nothing. */
static bool is_to_be_told(const struct coordinator *coordinator, uint32_t party)
{
    if (coordinator->outcome == TX_ASK)
        return party == coordinator->home && coordinator->depth > 0;
    return coordinator->outcome == TX_ABORT || party != coordinator->home;
}

void coordinator_conclude(struct coordinator *coordinator, enum tx_word outcome)
{
    coordinator->outcome = outcome;
    if (outcome == TX_COMMIT && !coordinator->queues)
        coordinator->retell_ns = coordinator->front->now_ns + COMPANY_MS * NS_PER_MS;
    for (uint32_t i = 0; i < coordinator->party_count; i++)
        coordinator->parties[i].untold = coordinator->parties[i].joined && is_to_be_told(coordinator, i);
    coordinator_list(coordinator);
}

void coordinator_abort(struct coordinator *coordinator)
{
    if (coordinator->outcome == 0)
        coordinator_conclude(coordinator, TX_ABORT);
}

/* An abort finds nothing to end while the first step waits for a key, and that step would then hold the key for the
 * whole lease. It was ordered before the first abort that is heard, so it waits at most its patience from then on. */
static bool step_may_wait(struct coordinator *coordinator, const struct party *party)
{
    int64_t now_ns = coordinator->front->now_ns;
    if (party->may_join_late && coordinator->late_until_ns == 0)
        coordinator->late_until_ns = now_ns + coordinator->patience.until_ns - coordinator->patience.since_ns +
                                     TX_GRACE_MS * NS_PER_MS;
    return party->may_join_late && now_ns < coordinator->late_until_ns;
}

/* A node that restarts leaves the view, which ends its transactions. */
static void hear_of_letter(const struct ask *ask, const struct answer *answer)
{
    struct front *front = ask->context;
    struct coordinator *at = tx_of(front)->coordinators.first;
    while (at != NULL && at->id.number != ask->note)
        at = at->next;
    if (at == NULL)
        return;
    struct party *party = at->parties;
    while (party->group != ask->group)
        party++;
    party->telling = false;
    bool heard = answer->kind == ANSWER_VALUE;
    party->untold = (!heard || step_may_wait(at, party)) && front->now_ns < at->lease.until_ns &&
                    !front->handover.leaves;
    if (party->untold && !heard)
        at->retell_ns = front->now_ns + RETELL_MS * NS_PER_MS;
    else if (party->untold && at->retell_ns <= front->now_ns)
        at->retell_ns = at->late_until_ns; /* only once more, since the group may be short of time already */
}

/* The groups find out by themselves if this is lost; but of the abort of one that stays open, only when its lease is
 * over. So that is told until it is heard. */
void coordinator_tell(struct coordinator *coordinator, struct party *party)
{
    struct front *front = coordinator->front;
    struct buffer mail = {.heap = front->heap};
    uint8_t letter[TX_LETTER_SIZE];
    enum tx_word word = coordinator->outcome == TX_COMMIT ? TX_COMMIT : TX_ABORT;
    bool insists = word == TX_ABORT && coordinator->lease.until_ns != 0;
    party->untold = false;
    tx_letter_store(letter, (struct tx_letter){coordinator->id, word});
    if (node_reach_group(front->node, party->group) &&
        tx_mail_encode(&mail, coordinator->parties[coordinator->home].group, span_of(letter, sizeof letter))) {
        const struct ask ask = {.group = party->group,
                                .command = buffer_span(&mail),
                                .done = insists ? hear_of_letter : NULL,
                                .context = front,
                                .note = coordinator->id.number};
        party->telling = ask_once(&front->access, &ask, NULL) == NULL && insists;
    }
    buffer_free(&mail);
}
