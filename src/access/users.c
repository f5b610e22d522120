/* Looking into the copy of the users, and at their limits (users.h). */
#include "access/users.h"

#include <stdio.h>

#include "access/access.h"
#include "base/sorted.h"
#include "service/users/user_roles.h"

uint32_t users_place_of(const struct users *users, struct span name)
{
    uint32_t low = 0;
    sorted_search(low, users->count, span_compare(users->list[middle]->name, name) < 0);
    return low;
}

struct known_user *users_find(const struct users *users, struct span name)
{
    uint32_t place = users_place_of(users, name);
    return place < users->count && span_equal(users->list[place]->name, name) ? users->list[place] : NULL;
}

bool users_question(const struct users *users, struct buffer *out)
{
    uint8_t known[USERS_VERSION_SIZE + 1] = {0};
    store_u64(known, users->version);
    return access_compose(out, OP_USERS, &(struct span){known, sizeof known}, 1);
}

bool users_password_is_of(const struct users *users, struct span name)
{
    return users->has_password && span_equal(name, span_string(USER_DEFAULT));
}

bool users_admit(const struct users *users, const struct known_user *user, const uint8_t hash[USER_HASH_SIZE])
{
    if (user == NULL || !user_has_flag(user->text, "on"))
        return false;
    if (user_has_hash(user->text, hash))
        return true;
    return users_password_is_of(users, user->name) ? user_hashes_equal(users->password_hash, hash)
                                                   : user_has_flag(user->text, "nopass");
}

bool users_demand_login(const struct users *users)
{
    static const uint8_t no_hash[USER_HASH_SIZE];
    return !users_admit(users, users_find(users, span_string(USER_DEFAULT)), no_hash);
}

bool users_demand_etcd_login(const struct users *users)
{
    return users_demand_login(users) ||
           roles_have(users_find(users, span_string(USER_DEFAULT))->text, ROLES_LOGIN, (struct span){0});
}

void outside_client_init(struct outside_client *client, const char *address, const char *local, int64_t now_ns,
                         bool (*kill)(struct outside_client *client))
{
    *client = (struct outside_client){.since_ns = now_ns, .kill = kill};
    snprintf(client->address, sizeof client->address, "%s", address);
    snprintf(client->local, sizeof client->local, "%s", local);
}

bool users_take_place(const struct users *users, struct outside_place *place, struct known_user *user,
                      struct outside_client *client)
{
    if (!users->keeper.take_place(users->keeper.context, place, NULL, user))
        return false;
    place->client = client;
    return true;
}

void users_leave_place(struct outside_place *place)
{
    if (place->link_in != NULL)
        *place->link_in = place->next;
    if (place->next != NULL)
        place->next->link_in = place->link_in;
    if (place->user != NULL)
        place->user->connections--;
    *place = (struct outside_place){0};
}

bool users_allow_output(const struct users *users, const struct outside_place *place, uint64_t bytes)
{
    uint64_t most = place->user != NULL ? place->user->limits[USER_OUTPUT] : 0;
    if (most == 0 || bytes <= most)
        return true;
    users->keeper.count_refusal(users->keeper.context, USER_OUTPUT);
    return false;
}
