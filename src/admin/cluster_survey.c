/* Finds and reads all nodes of a cluster (cluster.h).
 *
 * The survey goes in rounds. The first asks the addresses that it was given, and each further one asks the peers that
 * the earlier ones have named. The nodes of a round are asked at the same time, so those that do not answer cost one
 * timeout together. */
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "admin/addresses.h"
#include "admin/cluster.h"
#include "admin/figures.h"

enum cluster_outcome cluster_status(struct cluster_link *link, json_t **out)
{
    struct resp_value answer;
    *out = NULL;
    enum cluster_outcome outcome = cluster_ask(link, (const char *const[]){"LOCKSTEP", "STATUS", NULL}, &answer);
    if (outcome != CLUSTER_OK)
        return outcome;
    /* Incarnations take all 64 bits, which jansson's integers cannot hold. */
    json_t *status = answer.text != NULL ? json_loadb(answer.text, answer.size, JSON_DECODE_INT_AS_REAL, NULL) : NULL;
    resp_value_free(&answer);
    if (json_is_number(figure_at(status, .node))) {
        *out = status;
        return CLUSTER_OK;
    }
    json_decref(status);
    return cluster_fail(link, CLUSTER_UNKNOWN, "the answer of %s is not the status of a node", link->address);
}

enum cluster_outcome cluster_status_at(const char *address, int timeout_ms, json_t **out, char why[CLUSTER_WHY_SIZE])
{
    struct cluster_link link;
    cluster_link_init(&link, cluster_login_of_process(timeout_ms), address);
    enum cluster_outcome outcome = cluster_status(&link, out);
    cluster_close(&link);
    memcpy(why, link.why, CLUSTER_WHY_SIZE);
    return outcome;
}

struct visit {
    struct cluster_link link;
    cluster_reader *read;
    enum cluster_outcome outcome;
    json_t *node; /* NULL: it did not answer */
    pthread_t thread;
    bool threaded;
};

struct visits {
    struct cluster_login login;
    cluster_reader *read;
    size_t count, done;
    struct visit list[CLUSTER_NODES_MAX];
};

#define EACH_VISIT(item, visits)                                                                                       \
    for (const struct visit *item = (visits)->list; item < (visits)->list + (visits)->done; item++)

static uint32_t id_of(const json_t *node)
{
    return figure_id(node, .node);
}

/* Gateways and nodes with an empty directory name no cluster, and may belong to any. */
static bool belongs_to(const json_t *node, const char *cluster)
{
    const char *own = figure_text(node, .cluster_id);
    return own[0] == '\0' || cluster[0] == '\0' || strcmp(own, cluster) == 0;
}

/* ---- asking ---- */

static const struct visit *visit_at(const struct visits *visits, const char *address)
{
    for (size_t i = 0; i < visits->count; i++)
        if (strcmp(visits->list[i].link.address, address) == 0)
            return &visits->list[i];
    return NULL;
}

static const json_t *answer_of(const struct visits *visits, uint32_t id, const char *cluster)
{
    EACH_VISIT (visit, visits)
        if (visit->node != NULL && id_of(visit->node) == id && belongs_to(visit->node, cluster))
            return visit->node;
    return NULL;
}

static void plan_visit(struct visits *visits, const char *address)
{
    if (address[0] == '\0' || visits->count == CLUSTER_NODES_MAX || visit_at(visits, address) != NULL)
        return;
    struct visit *visit = &visits->list[visits->count++];
    cluster_link_init(&visit->link, visits->login, address);
    visit->read = visits->read;
}

static void plan_peers(struct visits *visits, const json_t *node)
{
    FOR_EACH (peer, figure_list(node, .peers))
        if (answer_of(visits, id_of(peer), figure_text(node, .cluster_id)) == NULL)
            plan_visit(visits, figure_text(peer, .client_address));
}

static void *make_visit(void *context)
{
    struct visit *visit = context;
    visit->outcome = visit->read(&visit->link, &visit->node);
    cluster_close(&visit->link);
    if (visit->outcome == CLUSTER_OK)
        figure_set(visit->node, .address, json_string(visit->link.address));
    return NULL;
}

static void make_round(struct visits *visits)
{
    struct visit *first = visits->list + visits->done, *end = visits->list + visits->count;
    for (struct visit *visit = first + 1; visit < end; visit++)
        visit->threaded = pthread_create(&visit->thread, NULL, make_visit, visit) == 0;
    for (struct visit *visit = first; visit < end; visit++) {
        if (visit->threaded)
            pthread_join(visit->thread, NULL);
        else
            make_visit(visit);
    }
    visits->done = visits->count;
    for (const struct visit *visit = first; visit < end; visit++)
        plan_peers(visits, visit->node);
}

/* ---- the result ---- */

/* The cluster of which most nodes have answered. Of two such clusters, it is the one with more nodes. */
static const char *main_cluster(const struct visits *visits)
{
    const char *best = "";
    size_t best_weight = 0;
    EACH_VISIT (visit, visits) {
        const char *cluster = figure_text(visit->node, .cluster_id);
        size_t weight = json_array_size(figure_list(visit->node, .peers));
        EACH_VISIT (other, visits)
            if (strcmp(figure_text(other->node, .cluster_id), cluster) == 0 &&
                answer_of(visits, id_of(other->node), cluster) == other->node)
                weight += CLUSTER_NODES_MAX;
        if (cluster[0] != '\0' && weight > best_weight) {
            best = cluster;
            best_weight = weight;
        }
    }
    return best;
}

static bool has_lower_id(const json_t *node, const json_t *other)
{
    return id_of(node) < id_of(other);
}

/* The client address of a node, from any node that knows it; "": none does. */
static const char *address_of(const json_t *nodes, uint32_t id)
{
    FOR_EACH (node, nodes) {
        const char *address = figure_text(figure_find(figure_list(node, .peers), .node, id), .client_address);
        if (address[0] != '\0')
            return address;
    }
    return "";
}

static json_t *silent_node(uint32_t id, const char *address, bool gateway, const char *why)
{
    return json_pack("{s:f, s:s, s:b, s:s}", FIGURE_NAME(.node), (double)id, FIGURE_NAME(.address), address,
                     FIGURE_NAME(.gateway), gateway, FIGURE_NAME(.silent), why);
}

static json_t *foreign_node(uint32_t id, json_t *foreign)
{
    char why[CLUSTER_WHY_SIZE];
    snprintf(why, sizeof why, "node %u of another cluster answers at %s", id_of(foreign),
             figure_text(foreign, .address));
    json_t *node = silent_node(id, figure_text(foreign, .address), false, why);
    json_object_set(node, FIGURE_NAME(.foreign), foreign);
    return node;
}

/* An embedded node may have no port for clients. The others then know it, but not its address. */
static bool is_connected(const json_t *nodes, uint32_t id)
{
    FOR_EACH (node, nodes)
        if (figure_holds(figure_find(figure_list(node, .peers), .node, id), .connected))
            return true;
    return false;
}

static json_t *portless_node(uint32_t id)
{
    json_t *node = silent_node(id, "", false, "it has no port for clients");
    figure_set(node, .portless, json_true());
    return node;
}

static json_t *missing_node(const struct visits *visits, const json_t *nodes, const json_t *peer, const char *cluster)
{
    const char *address = address_of(nodes, id_of(peer));
    const struct visit *visit = visit_at(visits, address);
    char why[CLUSTER_WHY_SIZE] = "it is not connected, and its address is not known";
    EACH_VISIT (other, visits)
        if (address[0] == '\0' && other->node != NULL && id_of(other->node) == id_of(peer))
            visit = other;
    if (visit == NULL && address[0] == '\0' && is_connected(nodes, id_of(peer)))
        return portless_node(id_of(peer));
    if (visit != NULL && visit->node != NULL && !belongs_to(visit->node, cluster))
        return foreign_node(id_of(peer), visit->node);
    if (visit != NULL && visit->node != NULL)
        snprintf(why, sizeof why, "node %u answers at its address", id_of(visit->node));
    else if (visit != NULL)
        memcpy(why, visit->link.why, sizeof why);
    json_t *node = silent_node(id_of(peer), address, figure_holds(peer, .gateway), why);
    if (visit != NULL && cluster_refuses(visit->outcome))
        figure_set(node, .refuses, json_true());
    return node;
}

/* A node that has been cut off or removed may have an old list of peers, so the list comes from the member that has
 * seen the most of `default`. A gateway that was asked first has a list too, which names no other gateways. */
static const json_t *best_informed(const struct visits *visits, const char *cluster)
{
    const json_t *best = NULL;
    double best_applied = -1;
    EACH_VISIT (visit, visits) {
        if (visit->node == NULL || !belongs_to(visit->node, cluster))
            continue;
        bool gateway = json_is_true(figure_at(visit->node, .gateway));
        if (gateway && best == NULL)
            return visit->node;
        const json_t *first = json_array_get(figure_list(visit->node, .groups), 0);
        double applied = json_number_value(figure_at(first, .applied));
        if (!gateway && applied > best_applied) {
            best = visit->node;
            best_applied = applied;
        }
    }
    return best;
}

static bool lists_foreign(const json_t *nodes, const json_t *foreign)
{
    FOR_EACH (node, nodes) {
        const json_t *listed = figure_at(node, .foreign);
        if (listed != NULL && id_of(listed) == id_of(foreign) && belongs_to(listed, figure_text(foreign, .cluster_id)))
            return true;
    }
    return false;
}

static json_t *assemble(const struct visits *visits)
{
    const char *cluster = main_cluster(visits);
    json_t *nodes = json_array();
    EACH_VISIT (visit, visits)
        if (visit->node != NULL && answer_of(visits, id_of(visit->node), cluster) == visit->node)
            insert_in_order(nodes, visit->node, has_lower_id, SIZE_MAX);
    const json_t *peers = figure_at(best_informed(visits, cluster), .peers);
    FOR_EACH (peer, peers)
        if (json_array_size(nodes) < CLUSTER_NODES_MAX && figure_find(nodes, .node, id_of(peer)) == NULL) {
            json_t *missing = missing_node(visits, nodes, peer, cluster);
            insert_in_order(nodes, missing, has_lower_id, SIZE_MAX);
            json_decref(missing);
        }
    EACH_VISIT (visit, visits)
        if (visit->node != NULL && !belongs_to(visit->node, cluster) && !lists_foreign(nodes, visit->node) &&
            json_array_size(nodes) < CLUSTER_NODES_MAX)
            json_array_append_new(nodes, foreign_node(id_of(visit->node), visit->node));
    return nodes;
}

/* CLUSTER_OK if any node has answered. Otherwise a failure that needs the operator comes before one that may pass. */
static enum cluster_outcome overall_outcome(const struct visits *visits, char why[CLUSTER_WHY_SIZE])
{
    const struct visit *worst = visits->list;
    EACH_VISIT (visit, visits) {
        if (visit->outcome == CLUSTER_OK)
            return CLUSTER_OK;
        if (cluster_may_pass(worst->outcome) && !cluster_may_pass(visit->outcome))
            worst = visit;
    }
    snprintf(why, CLUSTER_WHY_SIZE, "%.440s%s", worst->link.why,
             visits->done > 1 ? ", and no other address of the list answers" : "");
    return worst->outcome;
}

enum cluster_outcome cluster_survey(struct cluster_login login, const char *addresses, cluster_reader *read,
                                    json_t **out, char why[CLUSTER_WHY_SIZE])
{
    struct visits *visits = calloc(1, sizeof *visits);
    *out = NULL;
    if (visits == NULL) {
        snprintf(why, CLUSTER_WHY_SIZE, "there is no memory for the answers");
        return CLUSTER_REFUSED;
    }
    visits->login = login;
    visits->read = read;
    for (char address[CLUSTER_ADDRESS_SIZE]; addresses_next(&addresses, address, sizeof address);)
        plan_visit(visits, address);
    while (visits->done < visits->count)
        make_round(visits);
    enum cluster_outcome outcome = CLUSTER_BAD_ADDRESS;
    if (visits->count > 0)
        outcome = overall_outcome(visits, why);
    else
        snprintf(why, CLUSTER_WHY_SIZE, "the address of the node is not known");
    if (outcome == CLUSTER_OK)
        *out = assemble(visits);
    EACH_VISIT (visit, visits)
        json_decref(visit->node);
    free(visits);
    return outcome;
}
