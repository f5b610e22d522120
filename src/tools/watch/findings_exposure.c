/* Findings (findings.h) about ports that give anybody the keys which an etcd port guards (host/real/exposure.h). */
#include <string.h>

#include "tools/watch/quorums.h"
#include "tools/watch/remedies.h"
#include "tools/watch/tally.h"

/* Returns the ids of the nodes for which that figure holds. */
static json_t *nodes_with(const json_t *nodes, struct figure figure)
{
    json_t *ids = json_array();
    FOR_EACH (node, nodes)
        if (figure_number_of(figure_in(node, figure)) > 0)
            json_array_append(ids, figure_at(node, .node));
    return ids;
}

static const json_t *exposed_node(const struct exam *exam, const json_t *id)
{
    return figure_find(exam->nodes, .node, id_in(id));
}

/* A password for "default" would also shut out the clients of etcd that have only a certificate. */
static void advise_on_redis(struct advice advice, const json_t *ids)
{
    const json_t *node = exposed_node(advice.exam, json_array_get(ids, 0));
    remedy_begin(advice, "To leave backups and administration to a new user, admin");
    step_redis(advice, node, "ACL SETUSER admin on \">$ADMIN_PASSWORD\" allkeys allchannels allcommands");
    step_redis(advice, node,
               "ACL SETUSER default -@admin -group.ask -name.list -name.put -name.renew -name.del "
               "'+lockstep|status' '+lockstep|probe'");
}

static void advise_on_etcd(struct advice advice, const json_t *ids)
{
    remedy_begin(advice, "When etcd's clients use only ports that demand a certificate");
    FOR_EACH (id, ids) {
        const json_t *node = exposed_node(advice.exam, id);
        step_restart(advice, node,
                     figure_at(node, .tls) != NULL ? SETTINGS("etcd-port", "0", "tls-auth-clients", "yes")
                                                   : SETTINGS("etcd-port", "0"));
        step_lockstep(advice, "status --wait 10m");
    }
}

static void advise_on_peers(struct advice advice, const json_t *ids)
{
    (void)ids;
    remedy_begin(advice, "When every node has a node certificate, its key and the CA among its TLS settings");
    FOR_EACH (node, advice.exam->nodes)
        if (strcmp(figure_text(node, .settings.tls_cluster), "no") == 0)
            step_set(advice, node, "tls-cluster", "optional");
    FOR_EACH (node, advice.exam->nodes)
        step_set(advice, node, "tls-cluster", "yes");
}

/* The Redis port comes last, because its remedy takes away the rights that the others need. */
static const struct {
    struct figure figure;
    const char *port, *harm, *mend;
    void (*advise)(struct advice advice, const json_t *ids);
} doors[] = {
    {FIGURE_ENTRY(.exposure.etcd_port), "an etcd port", "read etcd's keys",
     "Close that port, or make it demand a certificate or a login too.", advise_on_etcd},
    {FIGURE_ENTRY(.exposure.peer_port), "the peer port", "act as a node, and read all of etcd's keys",
     "Let the nodes demand certificates of each other, with tls-cluster yes.", advise_on_peers},
    {FIGURE_ENTRY(.exposure.redis_port), "the Redis port", "save a backup with all of etcd's keys",
     "Take that right from the user default, or serve Redis only by TLS with client certificates (port 0, tls-port).",
     advise_on_redis},
};

void findings_of_exposure(const struct exam *exam)
{
    json_t *guarding = nodes_with(exam->nodes, FIGURE(.exposure.guards_etcd));
    for (size_t i = 0; json_array_size(guarding) > 0 && i < sizeof doors / sizeof *doors; i++) {
        json_t *open = nodes_with(exam->nodes, doors[i].figure);
        if (json_array_size(open) > 0) {
            json_t *finding = finding_add(exam, FINDING_ETCD_EXPOSED, id_in(json_array_get(open, 0)),
                                          "the etcd port of %s demands a certificate or a login, but %s of %s demands "
                                          "neither: whoever reaches it can %s\n%s",
                                          tally_nodes(guarding).text, doors[i].port, tally_nodes(open).text,
                                          doors[i].harm, doors[i].mend);
            doors[i].advise((struct advice){exam, finding}, open);
        }
        json_decref(open);
    }
    json_decref(guarding);
}
