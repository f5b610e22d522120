/* A list in the order of first use, and an array by client (open_files.h). */
#include "lessons/shape/open_files.h"

static uint32_t list_slot_of(struct open_files *table, uint32_t client)
{
    const uint8_t *found = memchr(table->clients, (int)client, table->used);
    if (found != NULL)
        return (uint32_t)(found - table->clients);
    table->clients[table->used] = (uint8_t)client;
    return (uint32_t)table->used++;
}

static void list_hand_over(const struct open_files *table, struct open_file by_client[CLERK_MEMBERS_MAX])
{
    memset(by_client, 0, sizeof table->slots);
    for (uint64_t slot = 0; slot < table->used; slot++)
        by_client[table->clients[slot]] = table->slots[slot];
}

static uint32_t array_slot_of(struct open_files *table, uint32_t client)
{
    (void)table;
    return client;
}

static void array_hand_over(const struct open_files *table, struct open_file by_client[CLERK_MEMBERS_MAX])
{
    memcpy(by_client, table->slots, sizeof table->slots);
}

const struct open_files_module open_files_modules[] = {{list_slot_of, list_hand_over},
                                                       {array_slot_of, array_hand_over}};
const char *const open_files_names[] = {"list", "array", NULL};

uint32_t open_files_convert(struct open_files *table, const struct open_files_module *from,
                            const struct open_files_module *to)
{
    struct open_file by_client[CLERK_MEMBERS_MAX];
    uint32_t count = 0;
    from->hand_over(table, by_client);
    *table = (struct open_files){0};
    for (uint32_t client = 0; client < CLERK_MEMBERS_MAX; client++) {
        if (by_client[client].handle == 0)
            continue;
        table->slots[to->slot_of(table, client)] = by_client[client];
        count++;
    }
    return count;
}
