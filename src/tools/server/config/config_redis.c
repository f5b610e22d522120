/* The directives of Redis that mean here what they mean there (config_redis.h). */
#include "tools/server/config/config_redis.h"

#include <string.h>
#include <strings.h>

#include "tools/words.h"
#include "host/real/socket.h"

static bool is_yes(const struct config_line *line)
{
    return line != NULL && strcasecmp(line->value, "yes") == 0;
}

const char *config_redis_option_name(const char *name)
{
    static const char *const names[][2] = {
        {"dir", "data"}, {"proto-max-bulk-len", "max-value-size"}, {"cluster-enabled", "client-mode"}};
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        if (strcmp(name, names[i][0]) == 0)
            return names[i][1];
    return name;
}

bool config_redis_is_path(const char *name)
{
    if (strncmp(name, "tls-", 4) == 0)
        return words_end_with(name, "-file") || words_end_with(name, "-dir");
    return strcmp(name, "logfile") == 0 || strcmp(name, "aclfile") == 0;
}

const char *config_redis_option_value(struct config_lines *lines, const struct config_line *line)
{
    if (strcmp(line->name, "log-format") == 0 && strcasecmp(line->value, "legacy") == 0)
        return "text";
    if (strcmp(line->name, "cluster-enabled") == 0)
        return is_yes(line) ? "cluster" : strcasecmp(line->value, "no") == 0 ? "standalone" : line->value;
    return config_redis_is_path(line->name) ? config_path(lines, line->value) : line->value;
}

struct config_line *config_redis_last(const struct config_lines *lines, const char *name)
{
    struct config_line *last = NULL;
    for (struct config_line *line = lines->first; line != NULL; line = line->next)
        if (line->problem == NULL && strcmp(line->name, name) == 0)
            last = line;
    return last;
}

/* ---- addresses ---- */

static const char *address_of(struct config_lines *lines, const char *host, const char *port)
{
    return config_text(lines, strchr(host, ':') != NULL ? "[%s]:%s" : "%s:%s", host, port);
}

/* Replaces the host, the port or both; NULL keeps a part. An address that is wrong stays, to be refused later. */
static const char *address_with(struct config_lines *lines, const char *address, const char *host, const char *port)
{
    char old_host[SOCKET_HOST_SIZE_MAX], old_port[SOCKET_PORT_SIZE_MAX];
    if (socket_address_fault(address, old_host, old_port) != NULL)
        return address;
    return address_of(lines, host != NULL ? host : old_host, port != NULL ? port : old_port);
}

static bool is_port(const char *text)
{
    uint64_t number;
    return text != NULL && words_whole(text, 1, UINT16_MAX, &number);
}

void config_redis_apply_port(struct config_lines *lines, struct host_options *host)
{
    if (!is_port(host->tls[TLS_PLAIN_PORT]))
        return;
    host->listen = address_with(lines, host->listen, NULL, host->tls[TLS_PLAIN_PORT]);
    host->tls[TLS_PLAIN_PORT] = NULL;
}

struct bound_host {
    const char *name;
    bool optional;
};

/* One host becomes that of --listen, at which the node tells others to reach it and listens for other nodes. It should
 * be one that is certain to exist, and then one that other machines can reach. */
static int rank_of(struct bound_host host)
{
    bool local = strncmp(host.name, "127.", 4) == 0 || strcmp(host.name, "::1") == 0 ||
                 strcmp(host.name, "localhost") == 0;
    return 2 * !host.optional + !local;
}

/* Returns their number, or 0 after a problem. */
static size_t hosts_read(struct config_lines *lines, struct config_line *line, struct bound_host out[CLIENT_HOSTS_MAX])
{
    size_t count = 0;
    for (const char *at = line->value; *(at += strspn(at, " ")) != '\0'; at += strcspn(at, " ")) {
        bool optional = *at == '-';
        const char *name = config_text(lines, "%.*s", (int)strcspn(at + optional, " "), at + optional);
        name = strcmp(name, "*") == 0 ? "0.0.0.0" : strcmp(name, "::*") == 0 ? "::" : name;
        char host[SOCKET_HOST_SIZE_MAX], port[SOCKET_PORT_SIZE_MAX];
        if (name[0] == '#' || socket_address_fault(address_of(lines, name, "1"), host, port) != NULL)
            line->problem = config_text(lines, "bind takes addresses without ports, not '%.100s'%s", name,
                                        name[0] == '#' ? ": a comment has a line of its own" : "");
        else if (count == CLIENT_HOSTS_MAX)
            line->problem = config_text(lines, "bind takes at most %d addresses", CLIENT_HOSTS_MAX);
        if (line->problem != NULL)
            return 0;
        out[count++] = (struct bound_host){name, optional};
    }
    if (count == 0)
        line->problem = "bind needs at least one address, such as 127.0.0.1";
    return count;
}

static void bind_take(struct config_lines *lines, struct config_line *line, struct host_options *host)
{
    struct bound_host hosts[CLIENT_HOSTS_MAX];
    size_t count = hosts_read(lines, line, hosts), best = 0;
    if (count == 0)
        return;
    for (size_t i = 1; i < count; i++)
        best = rank_of(hosts[i]) > rank_of(hosts[best]) ? i : best;
    host->listen = address_with(lines, host->listen, hosts[best].name, NULL);
    const char *more = "";
    for (size_t i = 0; i < count; i++)
        if (i != best)
            more = config_text(lines, "%s%s%s%s", more, more[0] != '\0' ? " " : "", hosts[i].optional ? "-" : "",
                               hosts[i].name);
    host->more_hosts = more;
}

static const char *const announced_hosts[] = {"cluster-announce-ip", "replica-announce-ip", "slave-announce-ip", NULL};
static const char *const announced_ports[] = {"cluster-announce-port", "replica-announce-port", "slave-announce-port",
                                              NULL};

static bool is_among(const char *name, const char *const *names)
{
    while (*names != NULL && strcmp(*names, name) != 0)
        names++;
    return *names != NULL;
}

void config_redis_announce(struct config_lines *lines, struct host_options *host)
{
    bool chosen = host->advertise != NULL && host->advertise[0] != '\0';
    const char *name = NULL, *port = NULL;
    for (struct config_line *line = lines->first; line != NULL; line = line->next) {
        bool of_host = is_among(line->name, announced_hosts), of_port = is_among(line->name, announced_ports);
        if (line->problem != NULL || (!of_host && !of_port) || line->value[0] == '\0' || strcmp(line->value, "0") == 0)
            continue;
        if (chosen)
            line->no_effect = "`advertise` chooses the address that clients are told";
        else
            *(of_host ? &name : &port) = line->value;
    }
    if (name != NULL || port != NULL)
        host->advertise = address_with(lines, host->listen, name, port);
}

/* ---- the rest ---- */

static void databases_take(struct config_lines *lines, struct config_line *line)
{
    uint64_t count;
    if (!words_whole(line->value, 1, 16, &count))
        line->problem = config_text(lines,
                                    "databases %.30s: there are 16, numbered from 0 to 15; give 16, and move the "
                                    "keys of higher databases before you import them",
                                    line->value);
    else if (count < 16)
        line->no_effect = "there are always 16 databases";
}

bool config_redis_take(struct config_lines *lines, struct config_line *line, struct host_options *host)
{
    const char *name = line->name;
    if (strcmp(name, "bind") == 0) {
        bind_take(lines, line, host);
    } else if (strcmp(name, "databases") == 0) {
        databases_take(lines, line);
    } else if (strcmp(name, "tls-replication") == 0) {
        if (!is_yes(line) && strcasecmp(line->value, "no") != 0)
            line->problem = config_text(lines, "%s takes yes or no, not '%.100s'", name, line->value);
    } else if (is_among(name, announced_ports)) {
        if (!is_port(line->value) && strcmp(line->value, "0") != 0)
            line->problem = config_text(lines, "%s takes a number up to 65535, not '%.100s'", name, line->value);
    } else if (is_among(name, announced_hosts) || strcmp(name, "pidfile") == 0 ||
               strcmp(name, "tls-client-key-file-pass") == 0) {
        if (line->value_count != 1)
            line->problem = config_text(lines,
                                        "%s takes one value: with spaces it stands in quotes, and a comment has "
                                        "a line of its own",
                                        name);
    } else {
        return config_redis_judge(lines, line);
    }
    return true;
}

void config_redis_finish(struct config_lines *lines, struct host_options *host)
{
    /* Nodes replicate over the connections that tls-cluster protects. */
    if (is_yes(config_redis_last(lines, "tls-replication"))) {
        struct config_line *own = config_redis_last(lines, "tls-cluster");
        if (own != NULL && !is_yes(own))
            own->warning = "tls-cluster is overridden by `tls-replication yes`, which means `tls-cluster yes`";
        host->tls[TLS_CLUSTER] = "yes";
    }
    struct config_line *clustered = config_redis_last(lines, "cluster-enabled");
    if (is_yes(clustered) && host->peers == NULL && host->join == NULL)
        clustered->warning =
            "cluster-enabled only chooses what clients are told; without `peers` or `join` this node is "
            "a cluster of one, with all slots";
    struct config_line *second = config_redis_last(lines, "tls-client-key-file-pass");
    const char **passphrase = &host->tls[TLS_KEY_FILE_PASS];
    if (second == NULL || second->value[0] == '\0')
        return;
    if (*passphrase == NULL || **passphrase == '\0')
        *passphrase = second->value;
    else if (strcmp(*passphrase, second->value) != 0)
        second->problem = "tls-client-key-file-pass differs from tls-key-file-pass, but a node has one passphrase for "
                          "all its keys; encrypt both keys with the same one";
}
