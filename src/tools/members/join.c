/* Being admitted (join.h). Nothing is noted here but the secret: a seat that has this node's address and key, was never
 * a member's and is not in use, is from an attempt that crashed. */
#include "tools/members/join.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <sodium.h>

#include "admin/addresses.h"
#include "admin/cluster.h"
#include "base/error.h"
#include "tools/members/census.h"
#include "host/real/proof_sodium.h"
#include "host/real/tls/tls_context.h"

enum { PEER_PORT_MS = 1000, GATEWAYS_MS = 3000 };
enum { QUICK_ATTEMPTS = 30, SLOW_PAUSES = 10 }; /* after so many attempts, there are so many pauses between two */

static bool is_loopback(const char *text)
{
    struct socket_address address;
    char why[256];
    return socket_address_parse(text, &address, why, sizeof why) == OK && socket_address_is_loopback(&address);
}

static bool describe_self(struct census *census, const struct join_wish *wish, struct seat *out)
{
    char address[MEMBERS_ADDRESS_SIZE_MAX];
    snprintf(address, sizeof address, "%s", wish->address);
    members_address_narrow(address, sizeof address, census->local);
    if (strlen(address) >= sizeof out->address) {
        snprintf(census->why, sizeof census->why, "the address %s is over the limit of 127 bytes", address);
        return false;
    }
    if (is_loopback(address) && !is_loopback(census->local)) {
        snprintf(census->why, sizeof census->why,
                 "its nodes could not reach this one at %s; give --listen an address of this machine", address);
        return false;
    }
    strcpy(out->address, address);
    return !listed_group_masks_lies(census_group(census, 0)) ||
           proof_sodium_own(wish->keys, out->key, census->why, sizeof census->why) == OK;
}

static bool is_like(const struct listed_node *node, const struct seat *own)
{
    return node != NULL && strcmp(node->seat.address, own->address) == 0 &&
           memcmp(node->seat.key, own->key, sizeof own->key) == 0;
}

static const char *or_empty(const char *text)
{
    return text != NULL ? text : "";
}

/* A switch of sites leaves the command lines of the replicas that it promotes as they are. */
static bool is_promoted(const struct listed_node *node)
{
    return node != NULL && node->replica.node != 0 && node->replica.promoted;
}

static bool has_role(const struct listed_node *node, const struct join_wish *wish)
{
    if (!wish->replica || is_promoted(node))
        return true;
    return listed_node_is_replica(node) && strcmp(node->replica.site, or_empty(wish->site)) == 0 &&
           strcmp(node->replica.groups, or_empty(wish->groups)) == 0;
}

static bool has_seat(const struct member_view *view, uint32_t node)
{
    for (const struct listed_group *group = view->groups; group < view->groups + view->group_count; group++)
        if (node_set_has(&group->members, node) || node_set_has(&group->planned, node))
            return true;
    return false;
}

static uint32_t choose_number(const struct member_view *view, const struct seat *own)
{
    for (const struct listed_node *node = view->nodes; node < view->nodes + view->node_count; node++)
        if (is_like(node, own) && !node->connected && !node_set_has(&view->groups[0].members, node->seat.node) &&
            !node_set_has(&view->groups[0].leaving, node->seat.node))
            return node->seat.node;
    return view->next;
}

static enum asked admit(struct census *census, const struct join_wish *wish, const struct seat *own,
                        const struct listed_node *seated)
{
    bool replace = seated != NULL;
    char number[16], key[2 * PROOF_KEY_SIZE + 1];
    snprintf(number, sizeof number, "%u", own->node);
    sodium_bin2hex(key, sizeof key, own->key, sizeof own->key);
    const char *words[12] = {"MEMBER.ADMIT", number, own->address, "KEY", key, replace ? "REPLACE" : NULL};
    const char *const as_replica[] = {"REPLICA", "SITE", or_empty(wish->site), "GROUPS", or_empty(wish->groups)};
    if (wish->replica && !is_promoted(seated))
        memcpy(words + 5 + replace, as_replica, sizeof as_replica);
    enum asked asked = census_command(census, census_group(census, 0), words);
    if (asked == ASKED_DONE) /* the next look shows it */
        snprintf(census->why, sizeof census->why, "it has been admitted as node %u, but is not listed yet", own->node);
    return asked == ASKED_DONE ? ASKED_AGAIN : asked;
}

static void take_over(const struct member_view *view, uint32_t node, struct joining *out)
{
    const struct listed_group *first = &view->groups[0];
    *out = (struct joining){.node = node, .k = first->k, .tag = view->tag, .signatures = view->signatures};
    strcpy(out->name, view->name);
    strcpy(out->protocol, first->protocol);
    for (uint32_t i = 0; i < view->node_count && out->member_count < ROSTER_MEMBERS_MAX; i++)
        if (node_set_has(&first->members, view->nodes[i].seat.node))
            out->members[out->member_count++] = view->nodes[i].seat;
    out->gateway_count = view->gateway_count;
    memcpy(out->gateways, view->gateways, sizeof out->gateways);
}

/* A peer port says what it is in plain text, whether it takes TLS or not. */
static bool is_peer_port(const char *address)
{
    struct resp_client *client = NULL;
    struct resp_value answer = {.type = '_'};
    char why[CLUSTER_WHY_SIZE];
    if (resp_client_connect(&client, &(struct reach){0}, address, PEER_PORT_MS, why, sizeof why) == OK)
        (void)resp_client_command(client, 1, (const char *const[]){"PING"}, &answer);
    bool found = resp_value_is_peer_port(&answer);
    resp_value_free(&answer);
    resp_client_close(client);
    return found;
}

static bool names_peer_port(struct census *census)
{
    char address[CLUSTER_ADDRESS_SIZE];
    for (const char *list = census->contact; addresses_next(&list, address, sizeof address);) {
        if (!is_peer_port(address))
            continue;
        snprintf(census->why, sizeof census->why,
                 "%s is a peer port, which is for the other nodes; give --join the address at which clients reach that "
                 "node (its --listen or --tls-port)",
                 address);
        return true;
    }
    return false;
}

/* Old stored data may give one number to a gateway and to a node that has yet to join. False also if the cluster does
 * not tell, since a node may join without the right to ask. */
static bool is_enrolled(const struct member_view *view, uint32_t node)
{
    struct cluster_link link;
    struct resp_value clients;
    cluster_link_init(&link, cluster_login_of_process(GATEWAYS_MS), view->address);
    enum cluster_outcome outcome = cluster_ask(&link, (const char *const[]){"GROUP.CLIENTS", NULL}, &clients);
    cluster_close(&link);
    if (outcome != CLUSTER_OK)
        return false;
    bool found = false;
    for (size_t i = 0; i < clients.count; i++)
        found |= clients.items[i].count > 0 && clients.items[i].items[0].integer == node;
    resp_value_free(&clients);
    return found;
}

static enum asked attempt(struct census *census, const struct join_wish *wish, struct joining *out)
{
    enum asked asked = census_take(census);
    if (asked != ASKED_DONE)
        return asked;
    const struct member_view *view = census_witness(census, 0);
    struct seat own = {0};
    if (view->cluster == 0) {
        snprintf(census->why, sizeof census->why, "it has not formed yet, or none of its members answers");
        return ASKED_AGAIN;
    }
    if (wish->cluster != 0 && wish->cluster != view->cluster) {
        snprintf(census->why, sizeof census->why,
                 "the data directory belongs to another cluster; give an empty --data");
        return ASKED_REFUSED;
    }
    if (!describe_self(census, wish, &own))
        return ASKED_REFUSED;
    own.node = wish->node != 0 ? wish->node : choose_number(view, &own);
    const struct listed_node *seated = member_view_node(view, own.node);
    if (seated != NULL && seated->connected) {
        snprintf(census->why, sizeof census->why, "node %u is running, at %s; leave --id out to join as a new node",
                 own.node, seated->client_address);
        return seated->follower || census_view_of(census, own.node) != NULL ? ASKED_REFUSED : ASKED_AGAIN;
    }
    if (!has_role(seated, wish) && has_seat(view, own.node)) {
        snprintf(census->why, sizeof census->why, "node %u has a vote, so it is no replica; leave --replica out",
                 own.node);
        return ASKED_REFUSED;
    }
    if (!is_like(seated, &own) || !has_role(seated, wish))
        return admit(census, wish, &own, seated);
    if (!has_seat(view, own.node) && is_enrolled(view, own.node)) {
        snprintf(
            census->why, sizeof census->why,
            "%u was given to this node and to a gateway at the same time; send `GROUP.EXPEL %u`, enrol the gateway "
            "under another number, and start this node again",
            own.node, own.node);
        return ASKED_REFUSED;
    }
    take_over(view, own.node, out);
    return ASKED_DONE;
}

/* The nodes that have answered before may have other addresses by now. */
static enum asked attempt_by_contact(struct census *census, const struct join_wish *wish, struct joining *out)
{
    uint32_t known = census->count;
    census->count = 0;
    enum asked asked = attempt(census, wish, out);
    if (census->count > 0)
        return asked;
    census->count = known;
    return known == 0 && names_peer_port(census) ? ASKED_REFUSED : asked;
}

static int join_ask(const struct join_wish *wish, struct joining *out, char *why, size_t why_size)
{
    struct census *census = calloc(1, sizeof *census);
    if (census == NULL)
        return ERROR_NO_MEMORY;
    census->contact = wish->contact;
    census->skips_followers = true;
    enum asked asked = attempt_by_contact(census, wish, out);
    for (uint32_t failures = 1; asked == ASKED_AGAIN; failures++) {
        wish->waits(wish->context, census->why);
        for (uint32_t i = 0; i < (failures < QUICK_ATTEMPTS ? 1 : SLOW_PAUSES); i++)
            census_pause();
        asked = failures % QUICK_ATTEMPTS == 0 ? attempt_by_contact(census, wish, out) : attempt(census, wish, out);
    }
    if (asked != ASKED_DONE)
        snprintf(why, why_size, "cannot join the cluster at %s: %s", wish->contact, census->why);
    free(census);
    return asked == ASKED_DONE ? OK : ERROR_PERMISSION;
}

void join_prepare(struct host_options *options)
{
    struct reach *reach = reach_of_process();
    const char *const *tls = options->tls;
    options->ask_to_join = join_ask;
    if (options->join == NULL)
        return;
    if (cluster_login_of_process(0).password == NULL && options->password != NULL) {
        setenv("REDISCLI_AUTH", options->password, 1);
        unsetenv("LOCKSTEP_CLI_USER"); /* that password is the one of the user default */
        reach->user = NULL;
    }
    reach->passphrase = tls[TLS_KEY_FILE_PASS];
    if (reach_has_tls(reach) || getenv("LOCKSTEP_CLI_TLS") != NULL || !tls_given(tls[TLS_PORT]) ||
        strcmp(tls[TLS_PORT], "0") == 0)
        return;
    bool apart = tls_given(tls[TLS_CLIENT_CERT_FILE]);
    reach->cacert = tls[TLS_CA_CERT_FILE];
    reach->cacert_directory = tls[TLS_CA_CERT_DIR];
    reach->cert = tls[apart ? TLS_CLIENT_CERT_FILE : TLS_CERT_FILE];
    reach->key = tls[apart ? TLS_CLIENT_KEY_FILE : TLS_KEY_FILE];
}
