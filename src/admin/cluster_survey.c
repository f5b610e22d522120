/* Finds and reads all nodes of a cluster (cluster.h). All but the first are asked at the same time, so nodes that do
 * not answer cost one timeout together. */
#include <pthread.h>
#include <stdio.h>
#include <string.h>

#include "admin/cluster.h"

struct visit {
    struct cluster_login login;
    cluster_reader *read;
    const json_t *peer; /* what the first node says about it */
    json_t *result;
    pthread_t thread;
    bool threaded;
};

static double id_of(const json_t *node)
{
    return json_number_value(json_object_get(node, "node"));
}

static enum cluster_outcome read_node(struct cluster_login login, const char *address, cluster_reader *read,
                                      json_t **out, char why[CLUSTER_WHY_SIZE])
{
    struct cluster_link link;
    cluster_link_init(&link, login, address);
    enum cluster_outcome outcome = read(&link, out);
    cluster_close(&link);
    if (outcome == CLUSTER_OK)
        json_object_set_new(*out, "address", json_string(address));
    else
        memcpy(why, link.why, CLUSTER_WHY_SIZE);
    return outcome;
}

static void *visit_peer(void *context)
{
    struct visit *visit = context;
    const char *address = json_string_value(json_object_get(visit->peer, "client_address"));
    char why[CLUSTER_WHY_SIZE] = "it has not connected, so its address is not known";
    if (address == NULL)
        address = "";
    if (address[0] != '\0' && read_node(visit->login, address, visit->read, &visit->result, why) == CLUSTER_OK) {
        if (id_of(visit->result) == id_of(visit->peer))
            return NULL;
        snprintf(why, sizeof why, "node %.0f answers at its address", id_of(visit->result));
        json_decref(visit->result);
    }
    visit->result = json_pack("{s:f, s:s, s:b, s:s}", "node", id_of(visit->peer), "address", address, "gateway",
                              json_is_true(json_object_get(visit->peer, "gateway")), "silent", why);
    return NULL;
}

static void insert_in_order(json_t *nodes, json_t *node)
{
    size_t place = json_array_size(nodes);
    while (place > 0 && id_of(json_array_get(nodes, place - 1)) > id_of(node))
        place--;
    json_array_insert_new(nodes, place, node);
}

enum cluster_outcome cluster_survey(struct cluster_login login, const char *address, cluster_reader *read, json_t **out,
                                    char why[CLUSTER_WHY_SIZE])
{
    json_t *first;
    *out = NULL;
    enum cluster_outcome outcome = read_node(login, address, read, &first, why);
    if (outcome != CLUSTER_OK)
        return outcome;
    struct visit visits[CLUSTER_NODES_MAX - 1];
    const json_t *peers = json_object_get(first, "peers");
    size_t count = 0;
    for (; count < json_array_size(peers) && count < CLUSTER_NODES_MAX - 1; count++) {
        struct visit *visit = &visits[count];
        *visit = (struct visit){.login = login, .read = read, .peer = json_array_get(peers, count)};
        visit->threaded = pthread_create(&visit->thread, NULL, visit_peer, visit) == 0;
    }
    *out = json_array();
    for (struct visit *visit = visits; visit < visits + count; visit++) {
        if (visit->threaded)
            pthread_join(visit->thread, NULL);
        else
            visit_peer(visit);
        insert_in_order(*out, visit->result);
    }
    insert_in_order(*out, first);
    return CLUSTER_OK;
}
