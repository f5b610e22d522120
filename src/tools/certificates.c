/* lockstep certificates: a CA, and certificates of nodes and clients. */
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "tools/authority.h"
#include "tools/cli.h"

struct wish {
    const char *directory, *hosts;
    uint32_t days;
    bool renew;
    const char *const *names;
    int count;
};

static void check(const struct wish *wish)
{
    bool any_node = false;
    for (int i = 0; i < wish->count; i++) {
        if (!authority_is_name(wish->names[i]))
            subcommand_refuse(&cli_certificates,
                              "'%s' is no name for a certificate: up to %d letters, digits, - _ and "
                              "inner dots, and not `ca`",
                              wish->names[i], AUTHORITY_NAME_SIZE_MAX);
        any_node = any_node || authority_is_node(wish->names[i]);
    }
    if (wish->hosts != NULL && !authority_are_hosts(wish->hosts))
        subcommand_refuse(&cli_certificates, "--hosts takes DNS names and IP addresses without ports, not '%s'",
                          wish->hosts);
    if (wish->hosts != NULL && !any_node)
        subcommand_refuse(&cli_certificates, "--hosts is for names such as node-4 or gateway-101; others are clients");
}

static bool is_missing(const struct wish *wish, const char *name, const char *suffix)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/%s.%s", wish->directory, name, suffix);
    return access(path, F_OK) != 0 && errno == ENOENT;
}

/* Whoever starts again because a key was stolen must not believe that it has been replaced. */
static void tell_reused_key(const struct wish *wish, const char *name)
{
    printf("warning: %s/%s.key already existed, and the new certificate uses it; for new keys, give an empty --dir\n",
           wish->directory, name);
}

static bool issue_all(struct authority *authority, const struct wish *wish, bool had_ca_key)
{
    if (authority->is_new)
        printf("%s/ca.crt: a new CA, for all nodes and clients; ca.key stays here\n", wish->directory);
    if (authority->is_new && had_ca_key)
        tell_reused_key(wish, "ca");
    for (int i = 0; i < wish->count; i++) {
        if (authority_has(authority, wish->names[i]) == wish->renew)
            continue;
        snprintf(authority->why, sizeof authority->why, "%s/%s.crt %s", wish->directory, wish->names[i],
                 wish->renew ? "is not there to be renewed; check --dir"
                             : "is there already; give another name, or replace it with --renew");
        return false;
    }
    for (int i = 0; i < wish->count; i++) {
        const char *name = wish->names[i];
        bool had_key = !is_missing(wish, name, "key");
        if (!authority_issue(authority, name, wish->hosts, wish->days))
            return false;
        printf("%s/%s.crt, %s.key: for a %s, %u days\n", wish->directory, name, name,
               authority_is_node(name) ? "node or gateway" : "client", wish->days);
        if (!wish->renew && had_key)
            tell_reused_key(wish, name);
        if (wish->renew && !had_key)
            printf("%s/%s.key was missing, so this is a new key: install it together with %s.crt\n", wish->directory,
                   name, name);
    }
    if (authority_days_left(authority) < wish->days)
        printf("warning: %s/ca.crt expires in %u days, and these certificates stop working with it; replace the CA "
               "before then\n",
               wish->directory, authority_days_left(authority));
    return true;
}

static int certificates(int argc, char **argv)
{
    static const char *const usual[] = {"node-1", "node-2", "node-3", "client"};
    struct wish wish = {.directory = "tls", .days = AUTHORITY_USUAL_DAYS};
    int count = subcommand_read(&cli_certificates, &wish, argc, argv);
    wish.names = count > 0 ? (const char *const *)argv + 1 : usual;
    wish.count = count > 0 ? count : (int)(sizeof usual / sizeof usual[0]);
    check(&wish);
    if (wish.renew && is_missing(&wish, "ca", "crt")) {
        fprintf(stderr,
                "lockstep certificates: cannot renew without %s/ca.crt; run this where the set was made, or check "
                "--dir\n",
                wish.directory);
        return CLI_FAILED;
    }
    struct authority authority;
    bool had_ca_key = !is_missing(&wish, "ca", "key");
    bool done = authority_open(&authority, wish.directory) && issue_all(&authority, &wish, had_ca_key);
    if (!done)
        fprintf(stderr, "lockstep certificates: %s\n", authority.why);
    authority_close(&authority);
    return done ? CLI_OK : CLI_FAILED;
}

#define AT(field) OPTION_AT(struct wish, field)

static const struct option options[] = {
    {"dir", 0, OPTION_TEXT, "DIR", AT(directory), 1, .help = "the directory of the CA and the certificates"},
    {"hosts", 0, OPTION_LIST, "HOST,...", AT(hosts), 1,
     .help = "the names and addresses at which clients reach these nodes, in addition to loopback"},
    {"days", 0, OPTION_NUMBER, "N", AT(days), 1, AUTHORITY_OWN_DAYS, .help = "how long the certificates are valid"},
    {"renew", 0, OPTION_ON, NULL, AT(renew),
     .help = "replace existing certificates; they keep their keys, and their hosts unless --hosts is given"},
    {0}};

const struct subcommand cli_certificates = {
    "certificates",
    "make certificates for TLS",
    certificates,
    "[NAME]...",
    .options = options,
    .about =
        "Makes NAME.crt and NAME.key for each name; without any, for node-1, node-2, node-3 and client. Names such as\n"
        "node-4 and gateway-101 get a certificate that the cluster takes for one of its own, all others a client's.\n"
        "The CA in DIR signs them; if there is none, ca.crt and ca.key are made first, for ten years."};
