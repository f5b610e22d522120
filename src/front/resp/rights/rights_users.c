/* A front's copy of the users (rights.h). Each user is a block that stays in place while the user exists. */
#include "base/array.h"
#include "base/hash.h"
#include "front/resp/core/front_internal.h"
#include "front/resp/log/audit.h"
#include "front/resp/rights/rights_state.h"
#include "front/resp/rights/secrets.h"
#include "front/resp/tx/coordinator.h"
#include "service/users/user_roles.h"
#include "service/users/user_since.h"
#include "service/users/user_trace.h"

enum { LOG_COUNT_USUAL = 128 };

static bool is_device(const struct known_user *user)
{
    struct span selectors = user->selectors;
    for (struct selector selector; user_next_selector(&selectors, &selector);)
        if (selector.keys.size > 0)
            return false;
    return !span_equal(user->name, span_string(USER_DEFAULT)) && roles_rules(user->text).size == 0 &&
           user_judge(user->selectors, &(struct user_request){.spec = command_by_op(OP_INFO)}).kind == DENIED_COMMAND;
}

static struct known_user user_of(const struct users *users, struct span name, struct span text)
{
    struct known_user user = {.name = name, .text = text, .selectors = user_selectors(text), .all = users};
    user.consistency = user_consistency(text);
    user.restricted = !user_may_do_all(user.selectors);
    user.is_device = is_device(&user);
    for (enum user_limit limit = 0; limit < USER_LIMIT_COUNT; limit++)
        user.limits[limit] = user_limit(text, limit);
    return user;
}

static void user_free(struct front *front, struct known_user *user)
{
    heap_free(front->heap, (void *)user->name.data);
    heap_free(front->heap, user);
}

static void hear(void *front, struct span answer)
{
    if (((struct front *)front)->rights.users.confirmed)
        (void)rights_heard(front, answer);
}

bool rights_init(struct front *front)
{
    struct rights *rights = &front->rights;
    *rights = (struct rights){
        .owner = user_of(&rights->users, span_string(USER_DEFAULT), span_string(USER_DEFAULT_TEXT)),
        .nobody = user_of(&rights->users, span_string(USER_DEFAULT), span_string(" off\n\n\n\n\n -@all\n")),
        .users.keeper = {front, rights_log_outside, limits_charge_outside, limits_take_outside, limits_count_outside,
                         audit_outside_change, hear},
        .users.confirmed = front->options.users_patience_ns == 0,
        .keep_ns = INT64_MAX,
        .log_count_max = LOG_COUNT_USUAL,
    };
    buffer_init(&rights->named, front->heap);
    return rights_adopt(front, 0, (struct span){0});
}

void rights_free(struct front *front)
{
    rights_log_trim(front, 0);
    for (uint32_t i = 0; i < front->rights.users.count; i++)
        user_free(front, front->rights.users.list[i]);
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

uint64_t rights_digest_of(const struct known_user *user)
{
    return user->restricted ? hash_keyed((const uint64_t[2]){0}, user->selectors.data, user->selectors.size) : 0;
}

/* With what it waits for, or listens to. What an open transaction has done by earlier permissions cannot be judged
 * again, so that must not commit. */
static bool may_go_on(const struct connection *connection)
{
    if (connection->coordinator != NULL && connection->coordinator->depth > 0 &&
        connection->coordinator->permissions != rights_digest_of(connection->caller.user))
        return false;
    for (unsigned kind = 0; kind < TOPIC_KINDS && !listener_is_local(connection); kind++)
        for (uint32_t place = 0; place < listener_count(connection, kind); place++)
            if (!listener_may_hear(connection, kind, listener_name(connection, kind, place)))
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
        if (!rights_review(connection) && !connection_changes_logins(connection))
            connection_break(connection);
    }
}

/* ---- changes ---- */

struct adoption {
    struct front *front;
    struct users *users;
    struct known_user *gone;
    bool revokes; /* a user that was there has changed, or is gone */
};

static void retire(struct adoption *adoption, struct known_user *user)
{
    adoption->users->bytes -= users_listed_size(user->name, user->text);
    adoption->revokes = user->is_gone = true;
    user->next_gone = adoption->gone;
    adoption->gone = user;
}

/* Returns the user that has this name and text from now on. `old` may be NULL. NULL: the heap is full, and `old` stays.
 */
static struct known_user *renew(struct adoption *adoption, struct known_user *old, struct span name, struct span text)
{
    struct heap *heap = adoption->front->heap;
    bool is_reborn = old != NULL && users_birth(old->text) != users_birth(text);
    if (old != NULL && !is_reborn && span_equal(old->text, text))
        return old;
    bool stays = old != NULL && (!is_reborn || !secrets_of(adoption->front)->has_users);
    uint8_t *block = heap_alloc(heap, name.size + USERS_VERSION_SIZE + text.size);
    struct known_user *user = stays || block == NULL ? old : heap_alloc(heap, sizeof *user);
    if (block == NULL || user == NULL) {
        heap_free(heap, block);
        return NULL;
    }
    memcpy(block, name.data, name.size);
    memcpy(block + name.size, text.data - USERS_VERSION_SIZE, USERS_VERSION_SIZE + text.size);
    struct known_user made = user_of(adoption->users, span_of(block, name.size),
                                     span_of(block + name.size + USERS_VERSION_SIZE, text.size));
    adoption->users->bytes += users_listed_size(name, text);
    if (stays) {
        made.connections = old->connections;
        made.paid_ns = old->limits[USER_RATE] == made.limits[USER_RATE] ? old->paid_ns : 0;
        adoption->users->bytes -= users_listed_size(old->name, old->text);
        adoption->revokes = true;
        heap_free(heap, (void *)old->name.data);
    } else if (old != NULL) {
        old->succeeded = true;
        retire(adoption, old);
    }
    *user = made;
    return user;
}

/* Even if memory runs out, the list stays sorted and keeps "default". */
static bool take_list(struct adoption *adoption, struct span list)
{
    struct users *users = adoption->users;
    struct heap *heap = adoption->front->heap;
    uint32_t listed = users_count(list), capacity = listed + users->count, count = 0, place = 0;
    struct known_user **merged = listed > 0 ? heap_alloc(heap, capacity * sizeof *merged) : NULL;
    if (merged == NULL)
        return false;
    bool whole = true;
    for (struct span name, text; whole && users_next(&list, &name, &text);) {
        while (place < users->count && span_compare(users->list[place]->name, name) < 0)
            retire(adoption, users->list[place++]);
        bool is_there = place < users->count && span_equal(users->list[place]->name, name);
        whole = (merged[count] = renew(adoption, is_there ? users->list[place] : NULL, name, text)) != NULL;
        count += whole;
        place += whole && is_there;
    }
    for (; place < users->count; place++)
        if (whole)
            retire(adoption, users->list[place]);
        else
            merged[count++] = users->list[place];
    heap_free(heap, users->list);
    users->list = merged;
    users->count = count;
    users->capacity = capacity;
    return whole;
}

/* An empty record removes the user. */
static bool take_change(struct adoption *adoption, struct span name, struct span record)
{
    struct users *users = adoption->users;
    uint32_t place = users_place_of(users, name);
    struct known_user *old = users_find(users, name), *user = NULL;
    if (record.size <= USERS_VERSION_SIZE) {
        if (span_equal(name, span_string(USER_DEFAULT)))
            return false;
        adoption->revokes = true; /* even one that was never seen here may have left something behind */
        if (old == NULL)
            return true;
        retire(adoption, old);
        memmove(users->list + place, users->list + place + 1, (--users->count - place) * sizeof user);
        return true;
    }
    if ((user_name_check(name) != NULL && !users_is_trace(name)) ||
        record.size > USERS_VERSION_SIZE + USER_STORED_SIZE_MAX ||
        !array_reserve(adoption->front->heap, &users->list, &users->capacity, users->count + 1) ||
        (user = renew(adoption, old, name, span_from(record, USERS_VERSION_SIZE))) == NULL)
        return false;
    if (old == NULL)
        memmove(users->list + place + 1, users->list + place, (users->count++ - place) * sizeof user);
    users->list[place] = user;
    return true;
}

static bool take(struct adoption *adoption, uint64_t version, struct span list)
{
    struct rights *rights = &adoption->front->rights;
    struct span changes = list, name, record;
    if (list.size == 0 && rights->named.size > 0)
        return take_list(adoption, buffer_span(&rights->named));
    if (list.size == 0) {
        struct buffer usual = {.heap = adoption->front->heap};
        bool taken = users_append(&usual, span_string(USER_DEFAULT), span_string(USER_DEFAULT_TEXT)) &&
                     take_list(adoption, buffer_span(&usual));
        buffer_free(&usual);
        return taken;
    }
    if (!argument_next(&changes, &name) || name.size > 0) {
        adoption->revokes = version > rights->users.version + 1; /* a user may have come and gone */
        return take_list(adoption, list);
    }
    while (argument_next(&changes, &name))
        if (!argument_next(&changes, &record) || !take_change(adoption, name, record))
            return false;
    return changes.size == 0;
}

bool rights_adopt(struct front *front, uint64_t version, struct span list)
{
    struct rights *rights = &front->rights;
    struct adoption adoption = {.front = front, .users = &rights->users};
    front_wake(front, FRONT_PART_rights);
    password_take(front, &list);
    bool taken = take(&adoption, version, version > 0 ? list : (struct span){0});
    secrets_of(front)->has_users = taken ? version > 0 && list.size > 0 : secrets_of(front)->has_users;
    adoption.revokes |= password_apply(front);
    if (taken && version != rights->users.version)
        rights_keep_soon(front);
    rights->users.version = taken ? version : rights->users.version;
    rights->users.revocations += adoption.revokes;
    for (struct outside_place *place = rights->outside; adoption.gone != NULL && place != NULL; place = place->next)
        if (place->user != NULL && place->user->is_gone)
            place->user = NULL;
    if (adoption.revokes || !rights->users.confirmed)
        rights_review_all(front);
    for (struct known_user *user; (user = adoption.gone) != NULL; user_free(front, user))
        adoption.gone = user->next_gone;
    return taken;
}

bool rights_table(const struct front *front, struct buffer *out)
{
    const struct users *users = &front->rights.users;
    uint8_t version[USERS_VERSION_SIZE];
    store_u64(version, users->version);
    bool whole = buffer_append(out, version, sizeof version) && password_append(front, out);
    for (uint32_t i = 0; whole && secrets_of(front)->has_users && i < users->count; i++) {
        const struct known_user *user = users->list[i];
        if (users->bytes <= USERS_FEW_BYTES || (!user->is_device && out->size < USERS_FEW_BYTES) ||
            span_equal(user->name, span_string(USER_DEFAULT)))
            whole = command_argument(out, user->name) &&
                    command_argument(
                        out, span_of(user->text.data - USERS_VERSION_SIZE, USERS_VERSION_SIZE + user->text.size));
    }
    return whole;
}
