/* lockstep name: keeps services and records in the name service, from which DNS answers (name.h). */
#include "tools/name/name.h"

#include <limits.h>

#include "base/time.h"
#include "tools/cli.h"
#include "tools/reach_options.h"

static const struct {
    const char *name;
    name_verb *run;
    int least, most; /* of its words */
    const char *usage;
} verbs[] = {
    {"register", name_register, 1, INT_MAX, "SERVICE --port PORT [-- COMMAND...]"},
    {"find", name_find, 0, 1, "[SERVICE]"},
    {"set", name_set, 3, INT_MAX, "NAME TYPE DATA..."},
    {"delegate", name_delegate, 2, 9, "ZONE SERVER..., with at most 8 servers"},
    {"remove", name_remove, 1, 2, "NAME [TYPE]"},
    {"list", name_show, 0, 1, "[NAME]"},
};

static int name(int argc, char **argv)
{
    static struct name_client client;
    const int64_t usual_lease_ns = 10 * NS_PER_S;
    struct name_wish wish = {.priority = 10, .weight = 100, .lease_ns = usual_lease_ns, .ttl_ns = -1};
    int count = subcommand_read(&cli_name, &wish, argc, argv);
    argv[count + 1] = NULL;
    for (size_t i = 0; count > 0 && i < sizeof verbs / sizeof verbs[0]; i++) {
        if (strcmp(argv[1], verbs[i].name) != 0)
            continue;
        if (count - 1 < verbs[i].least || count - 1 > verbs[i].most)
            subcommand_refuse(&cli_name, "expected %s %s", verbs[i].name, verbs[i].usage);
        if (wish.port != 0 && verbs[i].run != name_register)
            subcommand_refuse(&cli_name, "--port is the port of a service to register; name a node with -p or -a");
        if (wish.lease_ns != usual_lease_ns && verbs[i].run != name_register)
            subcommand_refuse(&cli_name, "--lease is only for `register`; other records stay until you remove them");
        if (wish.ttl_ns > 0 && wish.ttl_ns % NS_PER_S != 0)
            subcommand_refuse(&cli_name, "--ttl takes whole seconds, as DNS does");
        if (wish.ttl_ns < 0)
            wish.ttl_ns = verbs[i].run == name_register ? 0 : 60 * NS_PER_S;
        name_client_init(&client);
        int status = verbs[i].run(&client, &wish, argv + 2, count - 1);
        cluster_close(&client.nodes.link);
        return status;
    }
    subcommand_refuse(&cli_name, "expected register, find, set, delegate, remove or list");
}

static const char *take_tag(void *field, const struct option *option, const char *value)
{
    struct name_tags *tags = field;
    (void)option;
    if (tags->count == NAME_TAGS_MAX || !name_is_label(value, strlen(value), "-_="))
        return "a tag of 1 to 63 letters, digits, -, _ and =, at most 32 times";
    tags->list[tags->count++] = value;
    return NULL;
}

#define AT(field) OPTION_AT(struct name_wish, field)

static const struct option options[] = {
    {"node-port", 'p', OPTION_OWN, "PORT", .take = reach_take_port,
     .help = "the client port of any node on this machine (default: 7001)"},
    {"address", 'a', OPTION_OWN, "HOST:PORT,...", .take = reach_take_addresses,
     .help = "the client addresses of any nodes, of which one must answer (default: the variable "
             "LOCKSTEP_CLI_ADDRESS)"},
    {"port", 0, OPTION_NUMBER, "PORT", AT(port), 1, UINT16_MAX,
     .help = "the port on which the registered service listens"},
    {"host", 0, OPTION_TEXT, "ADDRESS", AT(host), 1,
     .help = "the service's IP address (default: the one from which this machine reaches the cluster)"},
    {"id", 0, OPTION_TEXT, "LABEL", AT(id), 1,
     .help = "the name of this instance (default: made of its address and port)"},
    {"tag", 0, OPTION_OWN, "TAG", AT(tags), .take = take_tag,
     .help = "a tag of the registered instance, or one that `find` requires; may be repeated"},
    {"check", 0, OPTION_TEXT, "URL", AT(check), 1,
     .help = "keep the instance registered only while this URL answers: http:// or https:// with a status of 2xx, or "
             "tcp://"},
    {"lease", 0, OPTION_SECONDS, "TIME", AT(lease_ns), 2 * NS_PER_S, 86400 * NS_PER_S,
     .help = "how long the instance stays registered after its last renewal"},
    {"domain", 0, OPTION_TEXT, "NAME", AT(domain), 1,
     .help = "the zone of the services (default: the first in the node's --dns-domain)"},
    {"priority", 0, OPTION_NUMBER, "N", AT(priority), 0, UINT16_MAX,
     .help = "the priority of SRV records; lower ones are tried first"},
    {"weight", 0, OPTION_NUMBER, "N", AT(weight), 0, UINT16_MAX,
     .help = "the weight of SRV records among those of the same priority"},
    {"ttl", 0, OPTION_SECONDS, "TIME", AT(ttl_ns), 0, 86400 * NS_PER_S,
     .help = "how long resolvers may cache the records (default: 60s, and 0 for `register`)"},
    {"recursive", 0, OPTION_ON, NULL, AT(recursive), .help = "resolve and cache the delegated zone for clients"},
    {"output", 'o', OPTION_WORD, "table|json", AT(json), .help = "the output format of `find` and `list`"},
    REACH_OPTIONS,
    {0}};

const struct subcommand cli_name = {
    "name",
    "register and find services, and set records of DNS",
    name,
    "register|find|set|delegate|remove|list [ARGUMENT]...",
    .options = options,
    .about =
        "Nodes with --dns-port answer from what is kept here. NAME and ZONE are full names, such as www.lockstep.\n"
        "\n"
        "  register SERVICE --port PORT [-- COMMAND...]\n"
        "                            keeps an instance in SERVICE.service.lockstep while it, or the command, runs\n"
        "  find [SERVICE]            shows the instances that have all the tags\n"
        "  set NAME TYPE DATA...     replaces the records of one type: A, AAAA, TXT, CNAME, SRV with HOST:PORT,\n"
        "                            or PTR, whose NAME may be an address\n"
        "  delegate ZONE SERVER...   hands a zone to other servers, each an address, ADDRESS:PORT or a name\n"
        "  remove NAME [TYPE]        removes what was set or delegated; the type of a delegation is NS\n"
        "  list [NAME]               shows the keys at and below a name"};
