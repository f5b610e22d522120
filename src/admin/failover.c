/* A link to any node of a cluster (failover.h). */
#include "admin/failover.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "admin/addresses.h"

enum { REDIRECTS_MAX = 4 };

/* Returns its place, or the present one if the list is full. */
static uint32_t add_address(struct failover *nodes, const char *address)
{
    for (uint32_t i = 0; i < nodes->count; i++)
        if (strcmp(nodes->addresses[i], address) == 0)
            return i;
    if (nodes->count == CLUSTER_NODES_MAX)
        return nodes->place;
    snprintf(nodes->addresses[nodes->count], CLUSTER_ADDRESS_SIZE, "%s", address);
    return nodes->count++;
}

void failover_add(struct failover *nodes, const char *list)
{
    for (char address[CLUSTER_ADDRESS_SIZE]; addresses_next(&list, address, sizeof address);)
        (void)add_address(nodes, address);
}

void failover_init(struct failover *nodes, struct cluster_login login, const char *list)
{
    nodes->count = nodes->turn = nodes->place = 0;
    failover_add(nodes, list);
    cluster_link_init(&nodes->link, login, nodes->addresses[0]);
}

void failover_move_on(struct failover *nodes)
{
    nodes->place = nodes->turn = (nodes->turn + 1) % nodes->count;
}

enum cluster_outcome failover_open(struct failover *nodes)
{
    struct cluster_link *link = &nodes->link;
    if (strcmp(link->address, nodes->addresses[nodes->place]) != 0) {
        cluster_close(link);
        cluster_link_init(link, link->login, nodes->addresses[nodes->place]);
    }
    if (link->client != NULL)
        return CLUSTER_OK;
    enum cluster_outcome outcome = cluster_open(link);
    if (outcome != CLUSTER_OK || !(cluster_error_is(link, "CLUSTERDOWN") || cluster_error_is(link, "LOADING")))
        return outcome;
    cluster_close(link); /* the node could not judge the login yet, and would soon answer NOAUTH */
    return CLUSTER_BUSY;
}

/* The error is "MOVED SLOT HOST:PORT", where an IPv6 host has no brackets. */
static bool follow_redirect(struct failover *nodes)
{
    char error[CLUSTER_WHY_SIZE], address[CLUSTER_ADDRESS_SIZE];
    strcpy(error, nodes->link.error);
    char *host = strrchr(error, ' '), *colon = strrchr(error, ':');
    if (!cluster_error_is(&nodes->link, "MOVED ") || colon == NULL || colon < host)
        return false;
    *colon = '\0';
    struct resp_value parts[] = {{.text = host + 1}, {.integer = strtol(colon + 1, NULL, 10)}};
    cluster_slots_address(nodes->link.address, &(struct resp_value){.items = parts, .count = 2}, address,
                          sizeof address);
    nodes->place = add_address(nodes, address);
    return true;
}

enum cluster_outcome failover_ask(struct failover *nodes, const char *const *words, const size_t *sizes,
                                  struct resp_value *out)
{
    *out = (struct resp_value){.type = '_'};
    for (int redirects = 0;; redirects++) {
        enum cluster_outcome outcome = failover_open(nodes);
        if (outcome == CLUSTER_OK)
            outcome = cluster_ask_sized(&nodes->link, words, sizes, out);
        if (outcome != CLUSTER_REFUSED || redirects == REDIRECTS_MAX || !follow_redirect(nodes))
            return outcome;
    }
}
