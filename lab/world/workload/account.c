/* Clients of the bank open accounts, transfer money and ask for the total. */
#include <stdio.h>

#include "lab/world/workload/workload.h"

enum { ACCOUNTS = 6, OPENING_BALANCE = 100, AMOUNT_MAX = 30 };

static void ask_account(struct world *world, struct client *client, uint32_t node, bool read)
{
    struct random *random = &client->random;
    char text[WORKLOAD_TEXT_SIZE] = "TOTAL";
    if (!read && random_chance(random, 1, 5)) {
        char name = (char)('0' + random_below(random, ACCOUNTS));
        snprintf(text, sizeof text, "OPEN account-%c %d", name, OPENING_BALANCE);
    } else if (!read) {
        char from = (char)('0' + random_below(random, ACCOUNTS)), to = (char)('0' + random_below(random, ACCOUNTS));
        snprintf(text, sizeof text, "TRANSFER account-%c account-%c %llu", from, to,
                 (unsigned long long)(1 + random_below(random, AMOUNT_MAX)));
    }
    workload_say(world, client, node, text);
}

const struct workload account_workload = {.service = "account", .ask_raw = ask_account};
