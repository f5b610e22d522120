/* Whose a connection is, whether it must log in, and the rights that its scripts carry to the service. */
#include "front/resp/core/front_internal.h"
#include "node/capabilities.h"

struct span connection_user(const struct connection *connection)
{
    return span_string(connection->user_name != NULL ? connection->user_name : USER_DEFAULT);
}

/* A gateway cannot see what a script does, so the members need its client's address to log a flush. */
static struct span address_carried(const struct front_call *call)
{
    bool carries = !node_can(call->front->node)->keep_data && call->connection->peer != NULL;
    return span_string(carries ? call->connection->peer : "");
}

/* They need the name of its user too. */
static bool is_carried(const struct front_call *call, const struct known_user *user)
{
    return user->restricted || !node_can(call->front->node)->keep_data;
}

/* A route has all rights, but whoever may load functions can replace its converter. So that may call nothing. */
static const struct known_user *user_of_script(const struct front_call *call)
{
    return call->connection->of_route ? &call->front->rights.nobody : call->connection->caller.user;
}

size_t rights_carried_size(const struct front_call *call)
{
    const struct known_user *user = user_of_script(call);
    if (!front_runs_script(call->spec) || !is_carried(call, user))
        return 0;
    size_t address_size = address_carried(call).size;
    return ARGUMENT_HEADER_SIZE + user->name.size + (address_size > 0) + address_size + 1 + user->selectors.size;
}

void rights_carry(const struct front_call *call, struct buffer *out)
{
    const struct known_user *user = user_of_script(call);
    uint8_t size[ARGUMENT_HEADER_SIZE];
    store_u32(size, (uint32_t)(rights_carried_size(call) - sizeof size));
    (void)buffer_append(out, size, sizeof size);
    (void)buffer_append(out, user->name.data, user->name.size);
    struct span address = address_carried(call);
    if (address.size > 0) {
        (void)buffer_append(out, " ", 1);
        (void)buffer_append(out, address.data, address.size);
    }
    (void)buffer_append(out, "\n", 1);
    (void)buffer_append(out, user->selectors.data, user->selectors.size);
}

bool front_has_password(const struct front *front)
{
    return users_demand_login(&front->rights.users);
}
