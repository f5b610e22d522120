/* A user's maxconnections and maxoutput (places.h). */
#include "front/etcd/auth/places.h"

#include <stdio.h>

#include "front/etcd/etcd_front.h"

struct etcd_place {
    struct outside_place place;
    struct etcd_place *next;
};

static bool refuse(struct etcd_call *call, const char *outcome, const struct known_user *user, enum user_limit limit,
                   const char *advice)
{
    char text[256];
    snprintf(text, sizeof text, "lockstep: %s: this user is limited to %s=%llu %s", outcome, user_limit_name(limit),
             (unsigned long long)user->limits[limit], advice);
    if (limit == USER_OUTPUT)
        etcd_call_drop(call, text);
    else
        etcd_call_finish(call, GRPC_RESOURCE_EXHAUSTED, text);
    return false;
}

/* That user's; or else one that is free, because its user was refused or has been deleted. NULL: the heap is full. */
static struct outside_place *place_for(struct etcd_connection *connection, const struct known_user *user)
{
    struct etcd_place *spare = NULL;
    for (struct etcd_place *at = connection->places; at != NULL; at = at->next) {
        if (at->place.user == user)
            return &at->place;
        spare = at->place.user == NULL ? at : spare;
    }
    if (spare == NULL && (spare = heap_alloc(connection->front->access.heap, sizeof *spare)) != NULL) {
        *spare = (struct etcd_place){.next = connection->places};
        connection->places = spare;
    }
    return spare != NULL ? &spare->place : NULL;
}

bool place_call(struct etcd_call *call, struct known_user *user)
{
    struct outside_place *place = place_for(call->connection, user);
    call->place = place;
    if (place == NULL) {
        etcd_call_lacks_memory(call);
        return false;
    }
    if (place->user == user)
        return true;
    users_leave_place(place);
    return users_take_place(call->front->access.users, place, user, &call->connection->client) ||
           refuse(call, "nothing was executed", user, USER_CONNECTIONS, "connections to this node; close one");
}

bool etcd_may_respond(struct etcd_call *call, size_t size)
{
    if (call->place == NULL)
        return true;
    size_t unread = etcd_connection_unread(call->connection);
    return users_allow_output(call->front->access.users, call->place, unread + size) ||
           refuse(call, "the request was executed, but its response was dropped", call->place->user, USER_OUTPUT,
                  "bytes that a connection has not read; ask for less at once");
}

void etcd_leave_places(struct etcd_connection *connection)
{
    for (struct etcd_place *at; (at = connection->places) != NULL;) {
        connection->places = at->next;
        users_leave_place(&at->place);
        heap_free(connection->front->access.heap, at);
    }
}
