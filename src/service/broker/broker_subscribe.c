/* SUBSCRIBE and UNSUBSCRIBE, and the retained messages that a subscription brings. */
#include "proto/mqtt/mqtt_packet.h"
#include "service/broker/broker_state.h"

enum {
    AT_ONCE_EFFORT = 2048, /* of the retained messages that one SUBSCRIBE sends without a walk */
    PEEK_EFFORT = 8,       /* beyond that, to see that a filter has none */
};

/* What is to become of one filter of a SUBSCRIBE. */
struct plan {
    uint8_t reason;
    bool needs_room, gets_retained, needs_walk;
};

/* What a SUBSCRIBE may still send at once. */
struct allowance {
    uint64_t effort_max;
    uint64_t places; /* in the queue */
    bool is_spent;   /* there is a walk, which nothing may overtake */
};

struct item_key broker_subscription_key(struct broker *broker, struct span path, uint64_t session)
{
    struct buffer *key = broker_scratch(broker, SCRATCH_BOUND);
    scratch_add(key, path);
    store_u64(scratch_grow(key, 8), __builtin_bswap64(session));
    return key_of_text(buffer_span(key));
}

static struct item_key own_key(uint64_t session, struct span path)
{
    struct item_key key = key_of(session);
    key.tail = path;
    return key;
}

static bool is_valid(struct span text)
{
    struct span share, filter;
    size_t levels = 1;
    if (text.size > BROKER_TEXT_BYTES_MAX || !mqtt_is_filter(text) || memchr(text.data, 0, text.size) != NULL)
        return false;
    (void)mqtt_filter_is_shared(text, &share, &filter);
    for (size_t i = 0; i < filter.size; i++)
        levels += filter.data[i] == '/';
    return levels <= BROKER_LEVELS_MAX;
}

/* Of a valid filter. It lies in SCRATCH_PATH. */
static struct span path_for(struct broker *broker, struct span text)
{
    struct buffer *path = broker_scratch(broker, SCRATCH_PATH);
    struct span share, filter;
    (void)mqtt_filter_is_shared(text, &share, &filter);
    scratch_add(path, filter);
    *scratch_grow(path, 1) = 0;
    scratch_add(path, share);
    *scratch_grow(path, 1) = 0;
    return buffer_span(path);
}

static bool is_shared(struct span path)
{
    return path.data[path.size - 2] != 0;
}

/* ---- subscribing ---- */

static bool gets_retained(const struct broker_filter *filter, struct span path, bool is_new)
{
    return !is_shared(path) && (filter->options & BROKER_OPTION_RETAINED_NEVER) == 0 &&
           (is_new || (filter->options & BROKER_OPTION_RETAINED_IF_NEW) == 0);
}

static struct allowance allowance_of(struct broker *broker, struct session session)
{
    if (!broker_speaks(broker, LEVEL_STEPS))
        return (struct allowance){.effort_max = UINT64_MAX, .places = UINT64_MAX};
    session.queued_bytes += (uint64_t)AT_ONCE_EFFORT * BROKER_LOOK_BYTES;
    uint64_t places = broker_queue_is_full(broker, &session) ? 0 : broker_queue_max(broker, &session) - session.queued;
    return (struct allowance){
        .effort_max = broker->effort + AT_ONCE_EFFORT, .places = places, .is_spent = session.walks > 0};
}

/* At least what the filter's retained messages add to broker_bytes. */
static uint64_t plan_retained(struct broker *broker, const struct session *session, const struct broker_filter *filter,
                              struct allowance *allowance, struct plan *plan)
{
    struct retained_walk walk = {.filter = filter->text, .effort_max = broker->effort + PEEK_EFFORT};
    uint64_t count = 0, entries = 0, queued = 0;
    if (!allowance->is_spent && walk.effort_max < allowance->effort_max)
        walk.effort_max = allowance->effort_max;
    for (uint64_t number; (number = broker_retained_next(broker, &walk)) != 0; count++) {
        struct letter letter = broker_letter_load(broker, number);
        broker->effort += effort_of(&letter);
        entries += (filter->options & BROKER_OPTION_QOS) > 0 && entries < broker_queue_max(broker, session);
        queued += (filter->options & BROKER_OPTION_QOS) > 0 && letter.message.qos > 0;
    }
    bool is_much = allowance->is_spent || broker->effort > allowance->effort_max || queued > allowance->places;
    plan->needs_walk = !broker_retained_is_over(broker, &walk) || (count > 0 && is_much);
    allowance->is_spent |= plan->needs_walk;
    allowance->places -= plan->needs_walk ? 0 : queued;
    return plan->needs_walk ? 3 * (uint64_t)ITEM_BYTES + filter->text.size : entries * 2 * ITEM_BYTES;
}

/* At least what a valid filter adds to broker_bytes. */
static uint64_t bytes_for(struct broker *broker, const struct session *session, const struct broker_filter *filter,
                          struct allowance *allowance, struct plan *plan)
{
    struct span path = path_for(broker, filter->text);
    bool is_new = !broker_get(broker, ROW_SUBSCRIBED, own_key(session->number, path), NULL);
    return (is_new ? 3 * (ITEM_BYTES + path.size) : 0) +
           (gets_retained(filter, path, is_new) ? plan_retained(broker, session, filter, allowance, plan) : 0);
}

/* Appends a plan for each filter, and returns the bytes that they need together. */
static uint64_t plan_all(struct broker *broker, const struct session *session, struct span filters,
                         struct buffer *plans)
{
    uint64_t bytes = 0, effort_max = broker->effort + BROKER_RETAINED_LOOKS_MAX;
    struct allowance allowance = allowance_of(broker, *session);
    struct broker_filter filter;
    for (struct wire list = {.rest = filters}; broker_filter_next(&list, &filter);) {
        struct plan plan = {.reason = filter.options & BROKER_OPTION_QOS};
        if (filter.refusal >= BROKER_FAILURE) {
            plan.reason = filter.refusal;
        } else if (!is_valid(filter.text)) {
            plan.reason = BROKER_FILTER_INVALID;
        } else if (broker->effort > effort_max && !broker_speaks(broker, LEVEL_STEPS)) {
            plan.reason = BROKER_QUOTA_EXCEEDED;
        } else {
            uint64_t needed = bytes_for(broker, session, &filter, &allowance, &plan);
            plan.needs_room = needed > 0;
            bytes += needed;
        }
        scratch_add(plans, span_of(&plan, sizeof plan));
    }
    return bytes;
}

/* Returns whether it gets retained messages. */
static bool subscribe(struct broker *broker, uint64_t session, const struct broker_filter *filter, uint32_t identifier)
{
    struct span path = path_for(broker, filter->text);
    bool is_new = !broker_get(broker, ROW_SUBSCRIBED, own_key(session, path), NULL);
    uint8_t value[5] = {filter->options};
    store_u32(value + 1, identifier);
    if (is_shared(path) && !broker_get(broker, ROW_SUBSCRIPTIONS, broker_subscription_key(broker, path, 0), NULL))
        broker_set_number(broker, ROW_SUBSCRIPTIONS, broker_subscription_key(broker, path, 0), 0);
    broker_set(broker, ROW_SUBSCRIPTIONS, broker_subscription_key(broker, path, session), span_of(value, sizeof value));
    if (is_new)
        broker_set(broker, ROW_SUBSCRIBED, own_key(session, path), (struct span){0});
    broker->effort++;
    return gets_retained(filter, path, is_new);
}

/* A walk that the subscription still has would only send the same again. */
static void begin_walk(struct broker *broker, struct session *session, const struct broker_filter *filter,
                       struct span identifiers)
{
    const struct item_key key = own_key(session->number, path_for(broker, filter->text));
    struct span value = {0};
    (void)broker_get(broker, ROW_SUBSCRIBED, key, &value);
    uint64_t former = value.size > 0 ? load_u64(value.data) : 0;
    broker_set_number(broker, ROW_SUBSCRIBED, key, broker_walk_begin(broker, session, filter, identifiers, former));
}

static void send_retained(struct broker *broker, struct session *session, const struct broker_filter *filter,
                          struct span identifiers)
{
    struct retained_walk walk = {.filter = filter->text, .effort_max = UINT64_MAX};
    uint8_t granted = filter->options & BROKER_OPTION_QOS;
    for (uint64_t number; (number = broker_retained_next(broker, &walk)) != 0;) {
        struct letter letter = broker_letter_copy(broker, number);
        const struct entry entry = {.qos = granted < letter.message.qos ? granted : letter.message.qos,
                                    .retain = true,
                                    .is_asked_for = broker_speaks(broker, LEVEL_STEPS),
                                    .identifiers = identifiers};
        if (!broker_letter_has_expired(broker, letter.expires_ms) &&
            broker_queue_offer(broker, session, &letter, entry))
            broker_letter_use(broker, number);
    }
}

static void tell_reasons(struct broker *broker, struct link link, const struct broker_step *step, uint8_t kind,
                         const struct buffer *reasons)
{
    broker_tell(
        broker, link,
        &(struct broker_event){
            .kind = kind, .packet = step->packet, .connection = step->connection, .reasons = buffer_span(reasons)});
}

bool broker_subscribe(struct broker *broker, uint64_t number, const struct broker_step *step)
{
    struct buffer *plans = broker_scratch(broker, SCRATCH_PLANS), *reasons = broker_scratch(broker, SCRATCH_REASONS);
    struct broker_filter filter;
    struct session session;
    broker_session_load(broker, number, &session);
    enum row_room room = broker_room(broker, plan_all(broker, &session, step->filters, plans));
    if (room == ROOM_COMING)
        return false;
    broker_session_load(broker, number, &session);
    struct plan *plan = (struct plan *)(void *)plans->data;
    bool shares = false;
    for (struct wire list = {.rest = step->filters}; broker_filter_next(&list, &filter); plan++) {
        if (plan->needs_room && room == ROOM_LACKING)
            plan->reason = BROKER_QUOTA_EXCEEDED;
        plan->gets_retained = plan->reason < BROKER_FAILURE && subscribe(broker, number, &filter, step->identifier);
        *scratch_grow(reasons, 1) = plan->reason;
        shares |= span_begins(filter.text, span_string("$share/"));
    }
    tell_reasons(broker, session.link, step, BROKER_SUBSCRIBED, reasons);
    plan = (struct plan *)(void *)plans->data;
    uint8_t identifier[4];
    struct span identifiers = span_of(identifier, step->identifier != 0 ? sizeof identifier : 0);
    store_u32(identifier, step->identifier);
    for (struct wire list = {.rest = step->filters}; broker_filter_next(&list, &filter); plan++)
        if (plan->gets_retained)
            (plan->needs_walk ? begin_walk : send_retained)(broker, &session, &filter, identifiers);
    if (session.walks > 0)
        broker_queue_pump(broker, &session, 0);
    broker_session_save(broker, &session);
    if (shares)
        broker_shares_join(broker, number);
    return true;
}

/* ---- unsubscribing ---- */

/* The path must not lie in a row. */
static bool unsubscribe(struct broker *broker, uint64_t session, struct span path)
{
    broker->effort++;
    if (!broker_remove(broker, ROW_SUBSCRIBED, own_key(session, path)))
        return false;
    (void)broker_remove(broker, ROW_SUBSCRIPTIONS, broker_subscription_key(broker, path, session));
    if (!is_shared(path))
        return true;
    uint64_t rank = broker_rank(broker, ROW_SUBSCRIPTIONS, broker_subscription_key(broker, path, 0));
    if (broker_share_size(broker, rank) == 0)
        items_erase(&broker->rows[ROW_SUBSCRIPTIONS], rank, 1);
    return true;
}

void broker_unsubscribe(struct broker *broker, struct link link, uint64_t number, const struct broker_step *step)
{
    struct buffer *reasons = broker_scratch(broker, SCRATCH_REASONS);
    struct broker_filter filter;
    for (struct wire list = {.rest = step->filters}; broker_filter_next(&list, &filter);) {
        uint8_t reason = filter.refusal >= BROKER_FAILURE ? filter.refusal : BROKER_FILTER_INVALID;
        if (filter.refusal < BROKER_FAILURE && is_valid(filter.text))
            reason = unsubscribe(broker, number, path_for(broker, filter.text)) ? BROKER_SUCCESS
                                                                                : BROKER_NO_SUBSCRIPTION;
        *scratch_grow(reasons, 1) = reason;
    }
    tell_reasons(broker, link, step, BROKER_UNSUBSCRIBED, reasons);
}

void broker_unsubscribe_all(struct broker *broker, uint64_t number)
{
    struct item item;
    for (uint64_t rank; broker_first(broker, ROW_SUBSCRIBED, key_of(number), &rank, &item);) {
        struct buffer *path = broker_scratch(broker, SCRATCH_PATH);
        scratch_add(path, span_behind(item.key, 8));
        (void)unsubscribe(broker, number, buffer_span(path));
    }
}
