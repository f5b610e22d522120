/* A front's copy of the users (rights.h). It is replaced whole; connections find their user in the new one by name. */
#include "front/resp/core/front_internal.h"
#include "front/resp/rights/rights_state.h"

enum { LOG_COUNT_USUAL = 128 };

static struct known_user user_of(struct span name, struct span text)
{
    struct known_user user = {.name = name, .text = text, .selectors = user_selectors(text)};
    user.consistency = user_consistency(text);
    user.restricted = !user_may_do_all(user.selectors);
    for (enum user_limit limit = 0; limit < USER_LIMIT_COUNT; limit++)
        user.limits[limit] = user_limit(text, limit);
    return user;
}

bool rights_init(struct front *front)
{
    struct rights *rights = &front->rights;
    *rights = (struct rights){
        .owner = user_of(span_string(USER_DEFAULT), span_string(USER_DEFAULT_TEXT)),
        .nobody = user_of(span_string(USER_DEFAULT), span_string(" off\n\n\n\n\n -@all\n")),
        .users.keeper = {front, rights_log_outside, limits_charge_outside, limits_take_outside, limits_count_outside},
        .users.confirmed = front->options.users_patience_ns == 0,
        .keep_ns = INT64_MAX,
        .log_count_max = LOG_COUNT_USUAL,
    };
    buffer_init(&rights->users.table, front->heap);
    buffer_init(&rights->named, front->heap);
    return rights_adopt(front, 0, (struct span){0});
}

void rights_free(struct front *front)
{
    rights_log_trim(front, 0);
    buffer_free(&front->rights.users.table);
    buffer_free(&front->rights.named);
    heap_free(front->heap, front->rights.users.list);
}

/* ---- connections ---- */

void rights_bind(struct connection *connection, struct known_user *user)
{
    if (connection->broken) /* it is never reviewed, so it must not point into a copy */
        user = &connection->front->rights.nobody;
    if (connection->caller.user != NULL)
        connection->caller.user->connections--;
    connection->caller.user = user;
    user->connections++;
    limits_apply(connection);
}

bool rights_may_hear(const struct connection *connection, unsigned topic_kind, struct span name)
{
    const struct known_user *user = connection->caller.user;
    return !user->restricted || user_may_hear(user->selectors, name, topic_kind == TOPIC_PATTERN);
}

/* With what it waits for, or listens to. */
static bool may_go_on(const struct connection *connection)
{
    for (unsigned kind = 0; kind < TOPIC_KINDS && !listener_is_local(connection); kind++)
        for (uint32_t place = 0; place < listener_count(connection, kind); place++)
            if (!rights_may_hear(connection, kind, listener_name(connection, kind, place)))
                return false;
    struct command waiting;
    if (connection->blocks &&
        !(command_open(buffer_span(&connection->blocking), &waiting) && caller_may_give(&connection->caller, &waiting)))
        return false;
    if (connection->may_get_pushes && connection->tie != 0 &&
        !caller_may_give(&connection->caller, &(struct command){.op = OP_GROUP_ASK}))
        return false;
    return listener_count(connection, AUDIENCE_MONITORS) + listener_count(connection, AUDIENCE_NEXT_MONITORS) == 0 ||
           caller_may_give(&connection->caller, &(struct command){.op = OP_MONITOR});
}

bool rights_review(struct connection *connection)
{
    struct rights *rights = &connection->front->rights;
    if ((connection->lacks & LACKS_LOGIN) != 0 || connection->caller.user == &rights->owner) {
        limits_apply(connection);
        return true;
    }
    if (connection->caller.user->succeeded && !login_of(connection)->on_trial) {
        connection_break(connection);
        return false;
    }
    struct known_user *user = users_find(&connection->front->rights.users, connection_user(connection));
    rights_bind(connection, user != NULL ? user : &rights->nobody);
    if (user == NULL) /* commands wait for the confirmation, which may bring the user; pushes do not */
        return !rights->users.confirmed && connection->listener == NULL;
    return front_login_review(connection) && (!connection->caller.user->restricted || may_go_on(connection));
}

void rights_review_all(struct front *front)
{
    for (uint32_t place = 0; place < front->place_count; place++) {
        struct connection *connection = front->places[place].connection;
        if (connection == NULL || connection->broken)
            continue;
        /* Who makes a change gets its answer first. */
        if (!rights_review(connection) && !(connection->errand != NULL && rights_op_changes(connection->last_op)))
            connection_break(connection);
    }
}

/* ---- a new copy ---- */

static bool table_make(struct buffer *table, uint64_t version, struct span list)
{
    if (buffer_grow(table, USERS_VERSION_SIZE) == NULL)
        return false;
    store_u64(table->data, version);
    if (list.size > 0)
        return buffer_append(table, list.data, list.size);
    return version == 0 && users_append(table, span_string(USER_DEFAULT), span_string(USER_DEFAULT_TEXT));
}

/* The former copy is still there. */
static void rebind_outside(struct rights *rights)
{
    for (struct outside_place *place = rights->outside; place != NULL; place = place->next) {
        const struct known_user *former = place->user;
        place->user = former != NULL && !former->succeeded ? users_find(&rights->users, former->name) : NULL;
        if (place->user != NULL)
            place->user->connections++;
    }
}

bool rights_adopt(struct front *front, uint64_t version, struct span list)
{
    struct rights *rights = &front->rights;
    struct buffer table, old_table = rights->users.table;
    front_wake(front, FRONT_PART_rights);
    buffer_init(&table, front->heap);
    bool made = table_make(&table, version, version == 0 ? buffer_span(&rights->named) : list);
    list = span_from(buffer_span(&table), USERS_VERSION_SIZE);
    uint32_t count = made ? users_count(list) : 0;
    struct known_user *users = count > 0 ? heap_alloc(front->heap, count * sizeof *users) : NULL;
    if (users == NULL) {
        buffer_free(&table);
        return false;
    }
    struct known_user *user = users, *old_users = rights->users.list;
    for (struct span name, text; users_next(&list, &name, &text); user++) {
        struct known_user *before = users_find(&front->rights.users, name);
        *user = user_of(name, text);
        if (before != NULL)
            before->succeeded = rights->users.version > 0 && users_birth(before->text) != users_birth(text);
        if (before != NULL && before->limits[USER_RATE] == user->limits[USER_RATE])
            user->paid_ns = before->paid_ns;
    }
    if (version != rights->users.version)
        rights->keep_ns = front->now_ns;
    rights->users.table = table;
    rights->users.version = version;
    rights->users.list = users;
    rights->users.count = count;
    rebind_outside(rights);
    rights_review_all(front);
    heap_free(front->heap, old_users);
    buffer_free(&old_table);
    return true;
}
