/* The nodes of a cluster (members.h). */
#include "host/real/members.h"

#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/error.h"
#include "base/hash.h"
#include "host/real/socket.h"

/* Two ways of writing one address: "DB-1:7001" and "db-1:07001". */
static bool same_address(const char *a, const char *b)
{
    char host[2][SOCKET_HOST_SIZE_MAX], port[2][SOCKET_PORT_SIZE_MAX];
    return socket_address_fault(a, host[0], port[0]) == NULL && socket_address_fault(b, host[1], port[1]) == NULL &&
           strcasecmp(host[0], host[1]) == 0 && strtol(port[0], NULL, 10) == strtol(port[1], NULL, 10);
}

/* Reads "2=127.0.0.1:17002". NULL, or what is wrong with it. */
static const char *entry_parse(const char *entry, uint32_t *node, char address[MEMBERS_ADDRESS_SIZE_MAX])
{
    size_t digits = strspn(entry, "0123456789");
    if (digits == 0 || digits > 9 || entry[digits] != '=')
        return "it does not begin with a node's number and =";
    *node = (uint32_t)strtoul(entry, NULL, 10);
    if (*node == 0)
        return "nodes are numbered from 1 on";
    char host[SOCKET_HOST_SIZE_MAX], port[SOCKET_PORT_SIZE_MAX];
    const char *fault = socket_address_fault(entry + digits + 1, host, port);
    if (fault == NULL && strtol(port, NULL, 10) == 0)
        fault = "nobody can connect to port 0";
    if (fault == NULL)
        snprintf(address, MEMBERS_ADDRESS_SIZE_MAX, "%s", entry + digits + 1);
    return fault;
}

/* Puts a member in its place. */
static int insert(struct members *out, uint32_t node, const char *address, char *why, size_t why_size)
{
    uint32_t place = out->count;
    for (uint32_t i = 0; i < out->count; i++) {
        if (out->nodes[i] == node) {
            snprintf(why, why_size,
                     "--peers lists node %" PRIu32 " twice, at %s and at %s; each node has a number of its own", node,
                     out->addresses[i], address);
            return ERROR_INVALID;
        }
        if (same_address(out->addresses[i], address)) {
            snprintf(why, why_size, "--peers lists the address %s twice, for node %" PRIu32 " and for node %" PRIu32,
                     address, out->nodes[i], node);
            return ERROR_INVALID;
        }
        if (out->nodes[i] > node && place == out->count)
            place = i;
    }
    for (uint32_t i = out->count; i > place; i--) {
        out->nodes[i] = out->nodes[i - 1];
        memcpy(out->addresses[i], out->addresses[i - 1], sizeof out->addresses[i]);
    }
    out->nodes[place] = node;
    snprintf(out->addresses[place], sizeof out->addresses[place], "%s", address);
    out->count++;
    return OK;
}

static int entries_parse(const char *text, struct members *out, char *why, size_t why_size)
{
    int status = OK;
    for (const char *at = text; at != NULL && status == OK;) {
        at += strspn(at, " ");
        const char *comma = strchr(at, ',');
        size_t size = comma != NULL ? (size_t)(comma - at) : strlen(at);
        while (size > 0 && at[size - 1] == ' ')
            size--;
        uint32_t node;
        char entry[MEMBERS_ADDRESS_SIZE_MAX + 16], address[MEMBERS_ADDRESS_SIZE_MAX];
        snprintf(entry, sizeof entry, "%.*s", (int)(size < sizeof entry ? size : sizeof entry), at);
        const char *fault = size == 0 ? "there is nothing between two commas, or after the last"
                                      : entry_parse(entry, &node, address);
        if (fault != NULL) {
            snprintf(why, why_size,
                     "'%.300s' is no entry of --peers, since %s: expected id=host:port, with commas between the "
                     "entries, for example 1=10.0.0.1:17001,2=10.0.0.2:17001",
                     entry, fault);
            return ERROR_INVALID;
        }
        if (out->count == MEMBERS_MAX) {
            snprintf(why, why_size,
                     "--peers lists more than %d nodes; list three to seven, and start the others with --join",
                     MEMBERS_MAX);
            return ERROR_INVALID;
        }
        status = insert(out, node, address, why, why_size);
        at = comma != NULL ? comma + 1 : NULL;
    }
    return status;
}

int members_parse(const char *text, uint32_t self, struct members *out, char *why, size_t why_size)
{
    out->count = 0;
    if (text == NULL || text[0] == '\0') {
        out->count = 1;
        out->nodes[0] = self;
        out->addresses[0][0] = '\0';
        return OK;
    }
    int status = entries_parse(text, out, why, why_size);
    if (status != OK || self == 0)
        return status;
    for (uint32_t i = 0; i < out->count; i++)
        if (out->nodes[i] == self)
            return OK;
    snprintf(why, why_size,
             "--peers does not list this node, %" PRIu32 "; it lists all nodes of the cluster, and --id is one of them",
             self);
    return ERROR_INVALID;
}

const char *members_address(const struct members *members, uint32_t node)
{
    for (uint32_t i = 0; i < members->count; i++)
        if (members->nodes[i] == node)
            return members->addresses[i];
    return "";
}

void members_address_narrow(char *address, size_t size, const char *seen)
{
    char host[SOCKET_HOST_SIZE_MAX], port[SOCKET_PORT_SIZE_MAX], seen_port[SOCKET_PORT_SIZE_MAX];
    if (socket_address_fault(address, host, port) == NULL &&
        (strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0) &&
        socket_address_fault(seen, host, seen_port) == NULL)
        snprintf(address, size, strchr(host, ':') != NULL ? "[%s]:%s" : "%s:%s", host, port);
}

void members_print(const uint32_t *nodes, uint32_t count, char *out, size_t size)
{
    snprintf(out, size, "-");
    for (size_t i = 0, length = 0; i < count && length < size; i++)
        length += (size_t)snprintf(out + length, size - length, "%s%" PRIu32, i > 0 ? "," : "", nodes[i]);
}

uint64_t members_identity(const struct members *members, const char *cluster_name)
{
    static const uint64_t key[2] = {UINT64_C(0x6c6f636b73746570), UINT64_C(0x636c757374657231)};
    uint64_t identity = hash_keyed(key, cluster_name, strlen(cluster_name));
    for (uint32_t i = 0; i < members->count; i++) {
        identity = hash_mix(identity, members->nodes[i]);
        identity = hash_mix(identity, hash_keyed(key, members->addresses[i], strlen(members->addresses[i])));
    }
    return identity;
}

uint64_t members_tag(const struct members *members, const char *cluster_name, const char *protocol)
{
    static const uint64_t key[2] = {UINT64_C(0x61677265656d656e), UINT64_C(0x7470726f746f636f)};
    uint64_t identity = members_identity(members, cluster_name);
    return strcmp(protocol, "raft") == 0 ? identity : hash_mix(identity, hash_keyed(key, protocol, strlen(protocol)));
}

/* ---- from a tag back to its list ---- */

enum { GUESSED_NODES_MAX = 16 };
static const char digits[] = "0123456789";
_Static_assert((int)MEMBERS_MAX <= (int)IDENTITY_FOUNDERS_MAX, "an identity has room for every list");

/* Makes the list of the nodes 1 to GUESSED_NODES_MAX. `number` points at the digits, within the first address of
 * `given`, that are counted on for the nodes that it lacks. */
static void guess_addresses(const struct members *given, const char *number, struct members *out)
{
    const char *model = given->addresses[0];
    int width = (int)strspn(number, digits);
    for (uint32_t node = 1; node <= GUESSED_NODES_MAX; node++) {
        const char *known = members_address(given, node);
        char *address = out->addresses[node - 1];
        out->nodes[node - 1] = node;
        if (known[0] != '\0')
            snprintf(address, MEMBERS_ADDRESS_SIZE_MAX, "%s", known);
        else
            snprintf(address, MEMBERS_ADDRESS_SIZE_MAX, "%.*s%0*llu%s", (int)(number - model), model,
                     number[0] == '0' ? width : 1, strtoull(number, NULL, 10) + node - given->nodes[0], number + width);
    }
}

static bool fits_tag(const struct members *members, const char *cluster_name, const char *protocol, uint64_t tag,
                     struct identity_nodes *out)
{
    if (members_tag(members, cluster_name, protocol) != tag)
        return false;
    out->count = members->count;
    memcpy(out->ids, members->nodes, members->count * sizeof out->ids[0]);
    return true;
}

bool members_find_tagged(const struct members *given, uint32_t self, const char *cluster_name, const char *protocol,
                         uint64_t tag, struct identity_nodes *out)
{
    struct members guess = {.count = 1, .nodes = {self}};
    out->count = 0;
    if (fits_tag(given, cluster_name, protocol, tag, out) || fits_tag(&guess, cluster_name, protocol, tag, out))
        return true;
    const char *number = strpbrk(given->addresses[0], digits);
    for (; number != NULL; number = strpbrk(number + strspn(number, digits), digits)) {
        guess_addresses(given, number, &guess);
        for (guess.count = 1; guess.count <= GUESSED_NODES_MAX; guess.count++)
            if (fits_tag(&guess, cluster_name, protocol, tag, out))
                return true;
    }
    return false;
}
