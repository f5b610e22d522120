/* Clients of the tills deposit, withdraw and ask for balances. */
#include <stdio.h>

#include "lab/world/workload/workload.h"

enum { TILL_ACCOUNTS = 3, AMOUNT_MAX = 30 };

/* As much is paid out as in, so that accounts are often about to be overdrawn. */
static void ask_till(struct world *world, struct client *client, uint32_t node, bool read)
{
    struct random *random = &client->random;
    char text[WORKLOAD_TEXT_SIZE], name = (char)('0' + random_below(random, TILL_ACCOUNTS));
    unsigned long long amount = 1 + random_below(random, AMOUNT_MAX);
    if (read)
        snprintf(text, sizeof text, "BALANCE account-%c%s", name, random_chance(random, 1, 4) ? "/reversed" : "");
    else
        snprintf(text, sizeof text, "%s account-%c %llu", random_chance(random, 1, 2) ? "DEPOSIT" : "WITHDRAW", name,
                 amount);
    workload_say(world, client, node, text);
}

const struct workload till_workload = {.service = "till", .ask_raw = ask_till};
