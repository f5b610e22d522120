/* Limits of connections and of users (rights.h). Each node counts for itself, so a refusal asks nobody. */
#include "base/time.h"
#include "front/resp/consistency/consistency.h"
#include "front/resp/core/front_internal.h"
#include "front/resp/core/front_text.h"
#include "front/resp/rights/rights_state.h"

/* Who has not logged in takes hardly any memory. */
enum { STRANGER_OUTPUT_MAX = 1 << 20 };
static const struct request_limits stranger_limits = {
    .value_bytes_max = 16384, .query_bytes_max = 1 << 18, .arguments_max = 10, .strict = true};

/* ---- sizes ---- */

static bool is_lower(uint64_t limit, uint64_t than)
{
    return limit != 0 && limit < than;
}

/* A route moves messages that were accepted elsewhere or earlier, so the limits for clients must not stop it. */
static const struct request_limits route_limits = {.value_bytes_max = FRONT_VALUE_BYTES_MAX,
                                                   .query_bytes_max = 2 * FRONT_VALUE_BYTES_MAX,
                                                   .arguments_max = FRONT_ARGUMENTS_MAX};

void limits_apply(struct connection *connection)
{
    struct front *front = connection->front;
    struct known_user *user = connection->caller.user;
    bool stranger = (connection->lacks & LACKS_LOGIN) != 0;
    connection->limits = stranger ? &stranger_limits : &front->limits;
    if (connection->of_route) {
        connection->limits = &route_limits;
    } else if (is_lower(user->limits[USER_REQUEST], front->limits.query_bytes_max)) {
        user->parsing = front->limits;
        user->parsing.query_bytes_max = user->limits[USER_REQUEST];
        user->parsing.of_user = true;
        connection->limits = &user->parsing;
    }
    uint64_t own = stranger ? STRANGER_OUTPUT_MAX : user->limits[USER_OUTPUT], usual = front->options.output_bytes_max;
    uint64_t of_class = front->listening.limits[LIMIT_NORMAL].hard_bytes;
    usual = is_lower(of_class, usual) ? of_class : usual;
    connection->output_bytes_max = is_lower(own, usual) ? own : usual;
    if (connection->of_route)
        connection->output_bytes_max = route_limits.query_bytes_max;
    bool watched = user->restricted || user->limits[USER_RATE] != 0 || user->limits[USER_REQUEST] != 0 ||
                   front->rights.client_rate_max != 0 || !front->rights.users.confirmed;
    connection->lacks &= (uint8_t)~LACKS_FREEDOM;
    if (watched && user != &front->rights.owner)
        connection_lack(connection, LACKS_FREEDOM);
    consistency_review(connection);
}

void limits_apply_all(struct front *front)
{
    for (uint32_t place = 0; place < front->place_count; place++)
        if (front->places[place].connection != NULL)
            limits_apply(front->places[place].connection);
}

static bool refuse(struct front *front, enum user_limit limit, const struct known_user *user, struct buffer *reply)
{
    static const char *const units[] = {[USER_CONNECTIONS] = "connections to this node; close one",
                                        [USER_RATE] = "requests a second at this node; send it again later",
                                        [USER_REQUEST] = "bytes of a request; send less at once"};
    front->counters.over_limit[limit]++;
    front_print(reply, "-LIMIT nothing was executed: user %.*s is limited to %s=%llu %s\r\n", (int)user->name.size,
                (const char *)user->name.data, user_limit_name(limit), (unsigned long long)user->limits[limit],
                units[limit]);
    return false;
}

/* ---- rates ---- */

/* Each request moves a time on by its share of a second. That time may be one second ahead, which is the burst. */
static bool pay(int64_t *paid_ns, uint64_t rate, int64_t now_ns)
{
    if (rate == 0)
        return true;
    int64_t next_ns = (*paid_ns > now_ns ? *paid_ns : now_ns) + NS_PER_S / (int64_t)rate;
    if (next_ns > now_ns + NS_PER_S)
        return false;
    *paid_ns = next_ns;
    return true;
}

/* What follows one of these in a pipeline would do something else if it was refused. */
static bool is_free(uint16_t op)
{
    return op == OP_MULTI || op == OP_EXEC || op == OP_DISCARD || op == OP_SELECT || op == OP_RESET || op == OP_QUIT ||
           op == OP_TX_BEGIN || op == OP_TX_COMMIT || op == OP_TX_ABORT;
}

bool limits_allow(struct front_call *call, struct buffer *reply)
{
    struct front *front = call->front;
    struct login *login = login_of(call->connection);
    struct known_user *user = call->connection->caller.user;
    if (is_lower(user->limits[USER_REQUEST], call->words.size)) /* a line, which the parser does not limit */
        return refuse(front, USER_REQUEST, user, reply);
    uint64_t own_rate = front->rights.client_rate_max, command = call->connection->commands + 1;
    uint64_t user_rate = (call->spec->flags & CMD_NO_AUTH) != 0 ? 0 : user->limits[USER_RATE];
    if ((own_rate == 0 && user_rate == 0) || is_free(call->spec->op) || login->paid_command == command)
        return true;
    login->paid_command = command; /* one that stalls comes here again */
    int64_t now_ns = front_clock_ns(front, front->now_ns);
    if (pay(&login->paid_ns, own_rate, now_ns))
        return pay(&user->paid_ns, user_rate, now_ns) || refuse(front, USER_RATE, user, reply);
    front->counters.over_limit[USER_RATE]++;
    front_print(reply,
                "-LIMIT nothing was executed: a connection is limited to client-rate-max %llu requests a second; send "
                "it again later\r\n",
                (unsigned long long)own_rate);
    return false;
}

enum user_limit limits_charge_outside(void *context, struct known_user *user, uint64_t bytes, bool may_wait)
{
    struct front *front = context;
    if (is_lower(user->limits[USER_REQUEST], bytes)) {
        front->counters.over_limit[USER_REQUEST]++;
        return USER_REQUEST;
    }
    if (pay(&user->paid_ns, user->limits[USER_RATE], front_clock_ns(front, front->now_ns)))
        return USER_LIMIT_COUNT;
    front->counters.over_limit[USER_RATE] += !may_wait;
    return USER_RATE;
}

void limits_count_outside(void *context, enum user_limit limit)
{
    ((struct front *)context)->counters.over_limit[limit]++;
}

/* ---- connections ---- */

bool limits_have_place(const struct connection *connection, const struct known_user *user)
{
    return connection->caller.user == user || !is_lower(user->limits[USER_CONNECTIONS], user->connections + 1);
}

void limits_refuse_place(struct front *front, const struct known_user *user, struct buffer *reply)
{
    (void)refuse(front, USER_CONNECTIONS, user, reply);
}

/* Would the peer's address be over its limit with so many more connections? Those of all fronts count. */
static bool is_crowded(const struct front *front, const char *peer, uint64_t count)
{
    uint64_t most = front->rights.address_clients_max;
    const char *colon = strrchr(peer, ':');
    if (colon == NULL || most == 0 || (front->rights.outside == NULL && front->counters.clients + count <= most))
        return false;
    size_t size = (size_t)(colon + 1 - peer);
    for (uint32_t place = 0; place < front->place_count && count <= most; place++) {
        const struct connection *other = front->places[place].connection;
        count += other != NULL && !other->broken && strncmp(other->peer, peer, size) == 0;
    }
    for (const struct outside_place *other = front->rights.outside; other != NULL && count <= most; other = other->next)
        count += other->address != NULL && strncmp(other->address, peer, size) == 0;
    return count > most;
}

bool limits_take_outside(void *context, struct outside_place *place, const char *address, struct known_user *user)
{
    struct front *front = context;
    struct rights *rights = &front->rights;
    if (user != NULL ? is_lower(user->limits[USER_CONNECTIONS], user->connections + 1)
                     : is_crowded(front, address, 1)) {
        front->counters.over_limit[USER_CONNECTIONS]++;
        return false;
    }
    *place = (struct outside_place){rights->outside, &rights->outside, address, user, NULL};
    if (place->next != NULL)
        place->next->link_in = &place->next;
    rights->outside = place;
    if (user != NULL)
        user->connections++;
    return true;
}

void limits_check_address(struct connection *connection)
{
    struct front *front = connection->front;
    if (!is_crowded(front, connection->peer, 0))
        return;
    front->counters.refused_connections++;
    buffer_clear(&front->value);
    front_print(&front->value,
                "-LIMIT one address is limited to maxclients-per-address %llu connections to this node; close one\r\n",
                (unsigned long long)front->rights.address_clients_max);
    connection_answer_new(connection, buffer_span(&front->value));
    connection_end(connection);
}

void limits_print_stats(const struct front *front, struct buffer *out)
{
    const struct front_counters *counters = &front->counters;
    front_print(
        out,
        "limit_refused_connections:%llu\r\nlimit_refused_rate:%llu\r\nlimit_refused_size:%llu\r\n"
        "limit_refused_output:%llu\r\nlimit_refused_memory:%llu\r\nevicted_clients:%llu\r\n",
        (unsigned long long)(counters->over_limit[USER_CONNECTIONS] + counters->refused_connections),
        (unsigned long long)counters->over_limit[USER_RATE], (unsigned long long)counters->over_limit[USER_REQUEST],
        (unsigned long long)(counters->over_limit[USER_OUTPUT] + counters->closed_slow),
        (unsigned long long)(counters->evicted + counters->refused_reserve), (unsigned long long)counters->evicted);
}
