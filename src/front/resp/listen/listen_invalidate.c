/* Tracked keys, and their invalidations (listening.h). As in Redis a key is known by its name, whatever its database,
 * and is forgotten once it has been invalidated. */
#include "base/hash.h"
#include "base/key_slot.h"
#include "front/resp/core/front_internal.h"
#include "front/resp/core/front_text.h"
#include "front/resp/listen/listen_split.h"
#include "front/resp/listen/listen_unnoticed.h"

enum { TRIMMED_A_TURN_MAX = 1024, SIFTED_KEYS_MAX = 16384 };

/* Who gets a connection's invalidations; NULL: nobody can. */
static struct connection *receiver_of(struct connection *connection)
{
    struct tracking *tracking = &connection->listener->tracking;
    if (tracking->redirect_id == 0)
        return connection->resp3 ? connection : NULL;
    struct connection *other = connection->front->places[tracking->redirect_place].connection;
    if (other != NULL && other->caller.id == tracking->redirect_id && !connection_closing(other))
        return other->resp3 || listener_subscribes(other) ? other : NULL;
    tracking->flags |= TRACKING_BROKEN;
    if (connection->resp3) {
        struct buffer *push = listening_push_begin(connection->front);
        front_print(push, ">2\r\n$21\r\ntracking-redir-broken\r\n:%llu\r\n", (unsigned long long)tracking->redirect_id);
        listener_push(connection, buffer_span(push));
    }
    return NULL;
}

/* An array of keys must follow, or null for all. */
static struct buffer *invalidation_begin(const struct connection *receiver)
{
    struct buffer *push = listening_push_begin(receiver->front);
    (void)reply_append(push, span_string(receiver->resp3 ? ">2\r\n$10\r\ninvalidate\r\n"
                                                         : ">3\r\n$7\r\nmessage\r\n$20\r\n__redis__:invalidate\r\n"));
    return push;
}

void listen_invalidate_for(struct connection *connection, const struct span *key)
{
    struct connection *receiver = receiver_of(connection);
    if (receiver == NULL)
        return;
    struct buffer *push = invalidation_begin(receiver);
    if (key == NULL)
        (void)reply_null(push);
    else if (reply_array(push, 1))
        (void)reply_bulk(push, *key);
    listener_push(receiver, buffer_span(push));
}

static bool is_spared(const struct connection *connection, const struct connection *writer)
{
    return connection == writer && (connection->listener->tracking.flags & TRACKING_NOLOOP) != 0;
}

void listen_track(struct connection *asker, struct span key)
{
    const struct audience_entry entry = {key, asker->place, listener_tracking(asker).stamp};
    if (entry.stamp != 0 && !audience_add(&asker->front->listening.keys, &entry))
        connection_end(asker);
}

void listen_invalidate(struct front *front, struct span key, const struct connection *writer)
{
    struct audience *keys = &front->listening.keys;
    listen_noted_key_changed(front, &key);
    while (keys->name_count > 0) {
        struct audience_walk walk = audience_under(keys, key);
        struct audience_entry entry;
        if (!audience_next(&walk, &entry))
            return;
        struct connection *connection = front->places[entry.place].connection;
        if (connection != NULL && listener_tracking(connection).stamp == entry.stamp && !is_spared(connection, writer))
            listen_invalidate_for(connection, &key);
        audience_remove(keys, key, entry.place);
    }
}

void listen_invalidate_all(struct front *front)
{
    struct audience_walk walk = audience_from(&front->listening.audiences[AUDIENCE_TRACKERS], 0);
    for (struct audience_entry entry; audience_next(&walk, &entry);)
        if (listener_tracking(front->places[entry.place].connection).flags != 0) /* else it has yet to begin */
            listen_invalidate_for(front->places[entry.place].connection, NULL);
    audience_clear(&front->listening.keys);
    listen_noted_key_changed(front, NULL);
}

/* Nobody knows which keys the clients of BCAST have. */
static void invalidate_broadcasts(struct front *front)
{
    struct audience_walk walk = audience_from(&front->listening.audiences[AUDIENCE_TRACKERS], 0);
    for (struct audience_entry entry; audience_next(&walk, &entry);)
        if ((listener_tracking(front->places[entry.place].connection).flags & TRACKING_BCAST) != 0)
            listen_invalidate_for(front->places[entry.place].connection, NULL);
}

void listen_invalidate_slots(struct front *front, uint32_t first_slot, uint32_t end_slot)
{
    struct buffer keys = {.heap = front->heap};
    struct audience_walk walk = audience_from(&front->listening.keys, 0);
    bool is_listed = audience_count(&front->listening.keys) <= SIFTED_KEYS_MAX;
    for (struct audience_entry entry; is_listed && audience_next(&walk, &entry);)
        if (slot_of_key(entry.name) - first_slot < end_slot - first_slot)
            is_listed = command_argument(&keys, entry.name);
    for (struct span rest = buffer_span(&keys), key; is_listed && argument_next(&rest, &key);)
        listen_invalidate(front, key, NULL);
    buffer_free(&keys);
    listen_noted_key_changed(front, NULL);
    (is_listed ? invalidate_broadcasts : listen_invalidate_all)(front);
}

void listen_outdated(struct connection *asker)
{
    if (listener_tracking(asker).flags == 0)
        return;
    if (connection_unanswered(asker) > 0)
        listener_defer(asker, asker->tail - 1);
    listen_invalidate_for(asker, NULL);
}

/* ---- BCAST ---- */

/* Counts the keys with a prefix that the user may read, and appends them unless `out` is NULL. */
static uint64_t keys_under(const struct known_user *user, struct span prefix, struct span notices, unsigned kinds,
                           struct buffer *out)
{
    uint64_t count = 0;
    struct span last = {0};
    for (struct command notice; command_next(&notices, &notice);) {
        struct span key = notice_argument(&notice, 0);
        if ((kinds >> notice.op & 1) == 0 || key.size < prefix.size ||
            !span_equal(span_of(key.data, prefix.size), prefix) || (count > 0 && span_equal(key, last)))
            continue;
        if (user->restricted && !user_may_read(user->selectors, key))
            continue;
        last = key;
        count++;
        if (out != NULL)
            (void)reply_bulk(out, key);
    }
    return count;
}

void listen_broadcast(struct front *front, struct span notices, unsigned kinds, const struct connection *writer)
{
    struct audience_walk walk = audience_from(&front->listening.audiences[AUDIENCE_PREFIXES], 0);
    for (struct audience_entry entry; kinds != 0 && audience_next(&walk, &entry);) {
        struct connection *connection = front->places[entry.place].connection;
        unsigned told = is_spared(connection, writer) ? kinds & ~(1u << NOTICE_WRITTEN) : kinds;
        uint64_t count = keys_under(connection->caller.user, entry.name, notices, told, NULL);
        struct connection *receiver = count > 0 ? receiver_of(connection) : NULL;
        if (receiver == NULL)
            continue;
        struct buffer *push = invalidation_begin(receiver);
        if (reply_array(push, count))
            (void)keys_under(connection->caller.user, entry.name, notices, told, push);
        listener_push(receiver, buffer_span(push));
    }
}

/* ---- the limit ---- */

bool listen_keys_over(const struct front *front)
{
    return front->listening.keys_max != 0 && front->listening.keys.name_count > front->listening.keys_max;
}

void listen_keys_trim(struct front *front)
{
    struct listening *listening = &front->listening;
    for (int i = 0; i < TRIMMED_A_TURN_MAX && listen_keys_over(front); i++) {
        uint64_t rank = hash_mix(front->options.seed, listening->keys_evicted++) % audience_count(&listening->keys);
        struct audience_walk walk = audience_from(&listening->keys, rank);
        struct audience_entry victim;
        buffer_clear(&front->text);
        if (audience_next(&walk, &victim) && buffer_append(&front->text, victim.name.data, victim.name.size))
            listen_invalidate(front, buffer_span(&front->text), NULL);
        else
            listen_invalidate_all(front);
    }
}
