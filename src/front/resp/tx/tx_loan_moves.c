/* The moves of a job with loans (tx_loans.h). Each is planned when the one before it has been answered. */
#include "base/time.h"
#include "front/resp/tx/tx_loans.h"
#include "upgrade/front_loans.h"

static const char no_memory[] = "OOM no memory left for the values of the transaction; nothing was executed";

static bool append(struct buffer *out, struct span bytes)
{
    return buffer_append(out, bytes.data, bytes.size);
}

static struct span earlier_of(const struct lender *lender)
{
    return span_of(lender->commands.data, lender->earlier_size);
}

static struct span later_of(const struct lender *lender)
{
    return span_from(buffer_span(&lender->commands), lender->earlier_size);
}

/* Returns the party, whose parcel and commands the caller fills. */
static struct party *move_at(struct coordinator *coordinator, uint32_t party, uint32_t flags)
{
    coordinator->move = 0;
    coordinator->moves[0] = (struct move){party, upgrade_step_flags(coordinator, TX_LOANS | TX_RECORDS | flags)};
    return &coordinator->parties[party];
}

static bool add_commands(struct party *party, struct span commands, uint32_t count)
{
    party->count += count;
    return append(&party->commands, commands);
}

/* ---- leases ---- */

/* A job that carries pieces, or has many stages, may take longer than one request as long as it makes progress. No part
 * of it is prepared yet. */
static void renew_patience(struct coordinator *coordinator)
{
    const struct front *front = coordinator->front;
    int64_t timeout_ns = node_request_timeout_ns(front->node);
    if (2 * (int64_t)await_left_ms(&front->access, &coordinator->patience) * NS_PER_MS > timeout_ns)
        return;
    timeout_ns += (coordinator->move_count + 1) * node_travel_ns(front->node);
    coordinator->patience.until_ns = await_begin(&front->access, timeout_ns).until_ns;
    for (uint32_t i = 0; coordinator->depth == 0 && i < coordinator->loans->lender_count; i++)
        coordinator->loans->lenders[i].is_to_be_renewed = coordinator->parties[i].joined;
}

static bool renews_lease(struct coordinator *coordinator)
{
    for (uint32_t i = 0; i < coordinator->loans->lender_count; i++) {
        if (coordinator->loans->lenders[i].is_to_be_renewed) {
            coordinator->loans->lenders[i].is_to_be_renewed = false;
            (void)move_at(coordinator, i, 0);
            return true;
        }
    }
    return false;
}

/* ---- lending ---- */

/* Its step that prepares or decides is enough. */
static bool is_idle(const struct coordinator *coordinator, uint32_t place)
{
    const struct lender *lender = &coordinator->loans->lenders[place];
    const struct party *party = &coordinator->parties[place];
    return coordinator->loans->commits && party->joined &&
           lender->needs.size + lender->commands.size + party->watched.size == 0;
}

/* Returns the party that is to lend next. If there is none, it returns the number of parties, and the host is known. */
static uint32_t next_lender(struct coordinator *coordinator)
{
    struct loan_job *job = coordinator->loans;
    uint32_t last = job->places[job->place_count - 1];
    uint64_t most_kept = 0;
    job->host = last;
    for (const uint32_t *place = job->places; place < job->places + job->place_count; place++) {
        const struct lender *lender = &job->lenders[*place];
        if (lender->state == LENDER_UNASKED && !is_idle(coordinator, *place) && (*place != last || most_kept > 0))
            return *place;
        if (lender->kept_bytes > most_kept) {
            most_kept = lender->kept_bytes;
            job->host = *place;
        }
    }
    for (uint32_t i = 0; i < job->lender_count; i++)
        if (job->lenders[i].state == LENDER_KEEPS && i != job->host)
            return i;
    return job->lender_count;
}

static bool plan_lending(struct coordinator *coordinator, uint32_t place)
{
    const struct lender *lender = &coordinator->loans->lenders[place];
    bool is_first = lender->state == LENDER_UNASKED;
    uint32_t flags = lender->needs.size == 0 ? 0 : is_first ? TX_LEND | TX_MAY_KEEP : TX_LEND;
    struct party *party = move_at(coordinator, place, flags);
    coordinator->loans->does = DOES_LEND;
    return append(&party->parcel, buffer_span(&lender->needs)) &&
           (!is_first || add_commands(party, earlier_of(lender), lender->earlier_count));
}

static bool note_if_bulky(struct loan_job *job, struct tx_parcelled item, uint32_t owner)
{
    uint8_t party[4];
    store_u32(party, owner);
    return !loan_has_mark(item.value, LOAN_IN_PIECES) ||
           tx_parcel_add(&job->bulky, (struct tx_parcelled){item.db, item.key, span_of(party, sizeof party)});
}

static bool take_lent(struct loan_job *job, uint32_t place, struct span parcel)
{
    struct lender *lender = &job->lenders[place];
    struct span rest = parcel;
    lender->state = LENDER_HAS_LENT;
    for (struct tx_parcelled item; !job->has_dumps && tx_parcel_next(&rest, &item);) {
        if (loan_word_of(item.value) == LOAN_KEPT && item.value.size == 9) {
            lender->state = LENDER_KEEPS;
            lender->kept_bytes = load_u64(item.value.data + 1);
            return true;
        }
        if (!note_if_bulky(job, item, place))
            return false;
    }
    return append(&job->guests, parcel);
}

/* ---- pieces: to the host before it has run the commands, and from it afterwards ---- */

static bool plan_carrying(struct coordinator *coordinator)
{
    struct loan_job *job = coordinator->loans;
    struct span rest = span_from(buffer_span(&job->bulky), job->bulky_done), fetched = buffer_span(&job->piece);
    struct tx_parcelled item = {0}, piece;
    (void)tx_parcel_next(&rest, &item);
    uint32_t owner = load_u32(item.value.data);
    if (!tx_parcel_next(&fetched, &piece)) {
        uint8_t fetch[1 + LOAN_POSITION_SIZE] = {LOAN_FETCH};
        memcpy(fetch + 1, job->position, sizeof job->position);
        item.value = span_of(fetch, sizeof fetch);
        job->does = DOES_FETCH;
        return tx_parcel_add(&move_at(coordinator, job->has_run ? job->host : owner, TX_HOST)->parcel, item);
    }
    if (loan_has_mark(piece.value, LOAN_IS_LAST)) {
        memset(job->position, 0, sizeof job->position);
        job->bulky_done = job->bulky.size - rest.size;
    }
    bool whole = tx_parcel_add(&move_at(coordinator, job->has_run ? owner : job->host, TX_HOST)->parcel, piece);
    buffer_clear(&job->piece);
    return whole;
}

static const char *take_piece(struct loan_job *job, struct span parcel)
{
    struct span rest = parcel;
    struct tx_parcelled piece;
    if (!tx_parcel_next(&rest, &piece) || piece.value.size < LOAN_PIECE_HEAD_SIZE)
        return TX_ERROR_MALFORMED;
    memcpy(job->position, piece.value.data + 2, sizeof job->position);
    return append(&job->piece, parcel) ? NULL : no_memory;
}

/* ---- the host ---- */

/* The notifications of a key must stay in order, so those of a guest go to its shard. But if the host commits first and
 * nothing else has touched the keys, it tells them all, in the order in which one shard would. */
static bool tells_all(const struct coordinator *coordinator)
{
    const struct loan_job *job = coordinator->loans;
    return job->commits && job->host == job->home && coordinator->stages.kind == STAGE_NONE &&
           job->hosted_count == coordinator->command_count;
}

/* Of its own needs it only takes the locks, which only later stages lack. */
static bool plan_hosting(struct coordinator *coordinator)
{
    struct loan_job *job = coordinator->loans;
    const struct lender *lender = &job->lenders[job->host];
    bool may_want = job->hosts_all && coordinator->whole.size > 0;
    uint32_t flags = TX_HOST | (tells_all(coordinator) ? TX_MAY_KEEP : 0u) | (may_want ? TX_MAY_WANT : 0u);
    struct party *party = move_at(coordinator, job->host, flags);
    bool is_first = lender->state == LENDER_UNASKED;
    bool locks = is_first && job->locks_ahead;
    buffer_free(&party->parcel);
    party->parcel = job->guests;
    job->guests = (struct buffer){.heap = party->parcel.heap};
    job->does = DOES_HOST;
    return (!locks || append(&party->parcel, buffer_span(&lender->needs))) &&
           (!is_first || add_commands(party, earlier_of(lender), lender->earlier_count)) &&
           add_commands(party, buffer_span(&job->hosted), job->hosted_count) &&
           add_commands(party, later_of(lender), lender->later_count);
}

static struct span take_answers(struct span *answers, uint32_t count)
{
    struct span all = *answers;
    while (count-- > 0)
        (void)resp_next(answers);
    return span_of(all.data, all.size - answers->size);
}

/* The host has answered its earlier commands first. This puts its answers into the client's order. */
static bool order_answers(struct coordinator *coordinator)
{
    const struct loan_job *job = coordinator->loans;
    struct party *host = &coordinator->parties[job->host];
    struct buffer ordered = {.heap = host->answers.heap};
    struct span later = buffer_span(&host->answers);
    struct span earlier = take_answers(&later, job->lenders[job->host].earlier_count);
    struct span hosted = take_answers(&later, job->hosted_count);
    bool whole = true;
    for (struct route *route = coordinator->routes; route < coordinator->routes + coordinator->route_count; route++) {
        if (route->party != ROUTE_HOSTED && route->party != job->host)
            continue;
        struct span *answers = route->party == ROUTE_HOSTED ? &hosted : earlier.size > 0 ? &earlier : &later;
        whole = whole && append(&ordered, resp_next(answers));
        route->party = job->host;
    }
    buffer_free(&host->answers);
    host->answers = ordered;
    return whole;
}

static const char *take_changed(struct coordinator *coordinator, struct span parcel)
{
    struct loan_job *job = coordinator->loans;
    job->has_run = true;
    for (struct tx_parcelled item; tx_parcel_next(&parcel, &item);) {
        const struct party *owner = plan_party_of(coordinator, item.key);
        uint32_t place = owner != NULL ? (uint32_t)(owner - coordinator->parties) : job->host;
        if (job->lenders[place].state != LENDER_HAS_LENT || place == job->host)
            return TX_ERROR_STRAYS;
        job->lenders[place].gets_excerpt |= !job->has_dumps && loan_has_mark(item.value, LOAN_IS_EXCERPT);
        if (!tx_parcel_add(&job->lenders[place].changed, item) || (!job->has_dumps && !note_if_bulky(job, item, place)))
            return no_memory;
    }
    return order_answers(coordinator) ? NULL : no_memory;
}

/* ---- returning, and committing ---- */

static bool has_return(const struct loan_job *job, uint32_t place)
{
    const struct lender *lender = &job->lenders[place];
    return place != job->host && lender->state != LENDER_IS_DONE && lender->changed.size + lender->later_count > 0;
}

static bool plan_returning(struct coordinator *coordinator, uint32_t place, uint32_t flags)
{
    struct lender *lender = &coordinator->loans->lenders[place];
    bool returns = has_return(coordinator->loans, place);
    struct party *party = move_at(coordinator, place, flags | (returns ? TX_RETURN : 0u));
    lender->state = LENDER_IS_DONE;
    return !returns || ((!lender->gets_excerpt || append(&party->parcel, buffer_span(&lender->needs))) &&
                        append(&party->parcel, buffer_span(&lender->changed)) &&
                        add_commands(party, later_of(lender), lender->later_count));
}

/* The record of ONCE needs all answers before the step that decides. */
static bool plan_ending(struct coordinator *coordinator)
{
    struct loan_job *job = coordinator->loans;
    for (const uint32_t *place = job->places; place < job->places + job->place_count; place++) {
        if (job->commits && *place != job->home && job->lenders[*place].state != LENDER_IS_DONE)
            return plan_returning(coordinator, *place, TX_PREPARE);
        if (has_return(job, *place) && (!job->commits || coordinator_has_token(coordinator)))
            return plan_returning(coordinator, *place, 0);
    }
    if (job->commits && !job->has_decided) {
        job->has_decided = true;
        return plan_returning(coordinator, job->home, TX_DECIDE);
    }
    coordinator->move = coordinator->move_count;
    return true;
}

/* ---- one move after the other ---- */

static bool plan_next(struct coordinator *coordinator)
{
    struct loan_job *job = coordinator->loans;
    uint32_t lender = job->has_run ? job->lender_count : next_lender(coordinator);
    bool carries = lender == job->lender_count && job->bulky_done < job->bulky.size;
    job->does = DOES_OTHER;
    if (carries)
        renew_patience(coordinator);
    if (renews_lease(coordinator))
        return true;
    if (lender < job->lender_count)
        return plan_lending(coordinator, lender);
    return (carries ? plan_carrying : job->has_run ? plan_ending : plan_hosting)(coordinator);
}

const char *loans_go_on(struct coordinator *coordinator)
{
    return plan_next(coordinator) ? NULL : no_memory;
}

const char *loans_start(struct coordinator *coordinator, bool commits, uint32_t home)
{
    struct loan_job *job = coordinator->loans;
    job->commits = commits;
    job->home = home;
    for (uint32_t i = 0; i < job->lender_count; i++) {
        struct party *party = &coordinator->parties[i];
        struct lender *lender = &job->lenders[i];
        lender->earlier_count = lender->has_later ? lender->earlier_count : party->count;
        lender->earlier_size = lender->has_later ? lender->earlier_size : party->commands.size;
        lender->later_count = party->count - lender->earlier_count;
        lender->commands = party->commands;
        party->commands = (struct buffer){.heap = lender->commands.heap};
        party->count = 0;
    }
    coordinator->move_count = 2 * job->place_count; /* as a rule, for the time that they may travel */
    if (coordinator->stages.kind != STAGE_NONE && coordinator->stages.begin > 0)
        renew_patience(coordinator);
    return loans_go_on(coordinator);
}

const char *loans_take(struct coordinator *coordinator, struct span parcel)
{
    struct loan_job *job = coordinator->loans;
    switch (job->does) {
    case DOES_LEND:
        return take_lent(job, coordinator->moves[0].party, parcel) ? NULL : no_memory;
    case DOES_FETCH:
        return take_piece(job, parcel);
    case DOES_HOST:
        return take_changed(coordinator, parcel);
    default:
        return NULL;
    }
}
