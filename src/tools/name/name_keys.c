/* Names as keys, and asking the cluster for them (name.h). */
#include <arpa/inet.h>
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "admin/addresses.h"
#include "base/escape.h"
#include "base/time.h"
#include "tools/cli.h"
#include "tools/name/name.h"
#include "host/real/clock.h"

enum { LABEL_SIZE_MAX = 63, NAME_SIZE_MAX = 253 };
/* The first timeout is short, so that the user soon hears of a cluster that does not answer. */
enum { FIRST_TIMEOUT_MS = 2000, TIMEOUT_MS = 4000, SILENCE_S = 1, PATIENCE_S = 10, PAUSE_US = 100000 };

/* ---- the cluster ---- */

/* The size of the key of the nearest zone that has that key; 0: none has it. */
static size_t zone_size(const char *zones, const char *key)
{
    char list[NAME_ZONES_SIZE], zone_key[NAME_KEY_SIZE], *rest = list;
    size_t size = 0;
    snprintf(list, sizeof list, "%s", zones);
    for (const char *zone; (zone = strsep(&rest, ", ")) != NULL;)
        if (name_key(zone, zone_key) && name_below(key, zone_key) != NULL && strlen(zone_key) > size)
            size = strlen(zone_key);
    return size;
}

void name_client_init(struct name_client *client)
{
    failover_init(&client->nodes, cluster_login_of_process(FIRST_TIMEOUT_MS), addresses_of_process());
}

/* Adds each setting to the node's status under its own name, if this user may know it. */
static enum cluster_outcome read_node(struct cluster_link *link, json_t **out)
{
    static const char *const settings[] = {"dns-port", "dns-domain"};
    enum cluster_outcome outcome = cluster_status(link, out);
    for (size_t i = 0; outcome == CLUSTER_OK && i < sizeof settings / sizeof settings[0]; i++) {
        struct resp_value answer;
        if (cluster_ask(link, (const char *const[]){"CONFIG", "GET", settings[i], NULL}, &answer) != CLUSTER_OK)
            break;
        json_object_set_new(*out, settings[i],
                            json_string(answer.count == 2 && answer.items[1].text != NULL ? answer.items[1].text : ""));
        resp_value_free(&answer);
    }
    return outcome;
}

static void warn_if_unserved(struct name_client *client, const json_t *nodes, const char *name)
{
    char key[NAME_KEY_SIZE];
    const char *others = NULL; /* the zones of a node that refuses the name */
    bool may_have_dns = json_array_size(nodes) == 0;
    (void)name_key(name, key);
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const char *port = json_string_value(json_object_get(json_array_get(nodes, i), "dns-port"));
        const char *zones = json_string_value(json_object_get(json_array_get(nodes, i), "dns-domain"));
        if (port != NULL && strtol(port, NULL, 10) == 0)
            continue;
        may_have_dns = true;
        if (zones != NULL && zone_size(zones, key) > 0) {
            name_warn_if_hidden(client, zones, name, key, false);
            return;
        }
        others = zones != NULL ? zones : others;
    }
    if (!may_have_dns) {
        fprintf(stderr, "lockstep name: no node of this cluster answers DNS; start one with --dns-port\n");
    } else if (others != NULL) {
        char shown[NAME_TEXT_SIZE];
        (void)escape_text(shown, sizeof shown, span_string(others), "");
        fprintf(stderr,
                "lockstep name: no node that is up answers DNS for %s; give --domain a zone of their --dns-domain, "
                "such as %.*s\n",
                name, (int)strcspn(shown, ", "), shown);
    }
}

void name_client_discover(struct name_client *client, const char *name)
{
    json_t *nodes = NULL;
    char why[CLUSTER_WHY_SIZE];
    (void)cluster_survey(client->nodes.link.login, client->nodes.link.address, read_node, &nodes, why);
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const char *address = json_string_value(json_object_get(json_array_get(nodes, i), "address"));
        if (address != NULL && json_object_get(json_array_get(nodes, i), "foreign") == NULL)
            failover_add(&client->nodes, address);
    }
    if (name != NULL)
        warn_if_unserved(client, nodes, name);
    json_decref(nodes);
}

static enum cluster_outcome try_sized(struct name_client *client, const char *const *words, const size_t *sizes,
                                      struct resp_value *out)
{
    enum cluster_outcome outcome = failover_ask(&client->nodes, words, sizes, out);
    if (outcome != CLUSTER_OK)
        failover_move_on(&client->nodes);
    return outcome;
}

enum cluster_outcome name_try(struct name_client *client, const char *const *words, struct resp_value *out)
{
    return try_sized(client, words, NULL, out);
}

void name_complain(const struct name_client *client, enum cluster_outcome outcome, const char *next)
{
    bool down = outcome == CLUSTER_TIMEOUT || cluster_error_is(&client->nodes.link, "CLUSTERDOWN") ||
                cluster_error_is(&client->nodes.link, "INDETERMINATE");
    fprintf(stderr, "lockstep name: %s%s%s%s\n", client->nodes.link.why,
            down ? "; the cluster may have no quorum, so start the nodes that `lockstep status` shows as down" : "",
            next != NULL ? "; " : "", next != NULL ? next : "");
}

/* One that is not patient waits for a cluster that is busy, but not for one of which no node is there. */
static enum cluster_outcome insist(struct name_client *client, const char *const *words, const size_t *sizes,
                                   struct resp_value *out)
{
    int64_t began_ns = clock_monotone_ns();
    unsigned said = 0; /* a bit for each outcome */
    for (uint32_t unreachable = 0;; usleep(PAUSE_US)) {
        enum cluster_outcome outcome = try_sized(client, words, sizes, out);
        int64_t waited_ns = clock_monotone_ns() - began_ns;
        unreachable = outcome == CLUSTER_UNREACHABLE ? unreachable + 1 : 0;
        bool is_enough = unreachable == client->nodes.count || waited_ns >= PATIENCE_S * NS_PER_S;
        if (!cluster_may_pass(outcome) || (is_enough && !client->patient))
            return outcome;
        if (outcome == CLUSTER_TIMEOUT)
            client->nodes.link.login.timeout_ms = TIMEOUT_MS;
        if ((said >> outcome & 1) == 0 && waited_ns >= SILENCE_S * NS_PER_S) {
            name_complain(client, outcome,
                          client->patient ? "trying again until that works" : "trying again for some seconds");
            said |= 1u << outcome;
        }
    }
}

static bool ask_sized(struct name_client *client, const char *const *words, const size_t *sizes, struct resp_value *out)
{
    struct resp_value unwanted = {0};
    enum cluster_outcome outcome = insist(client, words, sizes, out != NULL ? out : &unwanted);
    resp_value_free(&unwanted);
    if (outcome != CLUSTER_OK)
        name_complain(client, outcome, NULL);
    return outcome == CLUSTER_OK;
}

bool name_ask(struct name_client *client, const char *const *words, struct resp_value *out)
{
    return ask_sized(client, words, NULL, out);
}

bool name_connect(struct name_client *client)
{
    struct resp_value answer = {0};
    enum cluster_outcome outcome = insist(client, (const char *const[]){"PING", NULL}, NULL, &answer);
    resp_value_free(&answer);
    if (outcome == CLUSTER_OK || (client->nodes.link.client != NULL && cluster_error_is(&client->nodes.link, "NOPERM")))
        return true;
    name_complain(client, outcome, NULL);
    return false;
}

static struct span last_key(const struct resp_value *page)
{
    const struct resp_value *key = page->count >= 2 ? &page->items[page->count - 2] : NULL;
    return key != NULL && key->text != NULL ? span_of(key->text, key->size) : span_string("");
}

/* False after a complaint. Backslashes are escaped too, so that no two keys become the same. */
static bool add_page(json_t *found, const struct resp_value *page)
{
    bool added = true;
    for (size_t i = 0; added && i + 1 < page->count; i += 2) {
        const struct resp_value *key = &page->items[i];
        char *shown = malloc(ESCAPED_SIZE(key->size));
        if (shown != NULL)
            (void)escape_text(shown, ESCAPED_SIZE(key->size), span_of(key->text, key->size), "\\");
        json_t *value = json_loadb(page->items[i + 1].text, page->items[i + 1].size, 0, NULL);
        added = json_object_set_new(found, shown, value != NULL ? value : json_null()) == 0;
        free(shown);
    }
    if (!added)
        fprintf(stderr, "lockstep name: there is no memory left for the keys\n");
    return added;
}

json_t *name_list(struct name_client *client, const char *key)
{
    json_t *found = json_object();
    struct resp_value page = {0}, next;
    bool read, advances;
    do {
        struct span after = last_key(&page);
        read = ask_sized(client, (const char *const[]){"NAME.LIST", key, (const char *)after.data, NULL},
                         (const size_t[]){strlen("NAME.LIST"), strlen(key), after.size}, &next) &&
               add_page(found, &next);
        advances = read && span_compare(last_key(&next), after) > 0;
        resp_value_free(&page);
        page = next;
    } while (advances);
    resp_value_free(&page);
    if (read)
        return found;
    json_decref(found);
    return NULL;
}

void name_zones(struct name_client *client, char *out, size_t size)
{
    struct resp_value answer = {0};
    const char *const words[] = {"CONFIG", "GET", "dns-domain", NULL};
    enum cluster_outcome outcome = insist(client, words, NULL, &answer);
    if (cluster_may_pass(outcome)) {
        name_complain(client, outcome, NULL);
        exit(CLI_FAILED);
    }
    snprintf(out, size, "%s", answer.count == 2 && answer.items[1].text != NULL ? answer.items[1].text : "");
    resp_value_free(&answer);
}

void name_warn_if_hidden(struct name_client *client, const char *zones, const char *name, const char *key,
                         bool delegates)
{
    size_t size = zone_size(zones, key);
    for (bool going = size > 0; going && key[size] != '\0';) {
        size += 1 + strcspn(key + size + 1, "/");
        if (delegates && key[size] == '\0')
            return;
        char servers[NAME_KEY_SIZE + sizeof "/.ns"];
        struct resp_value answer;
        snprintf(servers, sizeof servers, "%.*s/.ns", (int)size, key);
        if (name_try(client, (const char *const[]){"NAME.LIST", servers, NULL}, &answer) != CLUSTER_OK)
            return;
        going = answer.count == 0;
        if (!going)
            fprintf(stderr, "lockstep name: the delegation in %s hides %s; set the name at that zone's servers\n",
                    servers, name);
        resp_value_free(&answer);
    }
}

/* ---- names ---- */

bool name_is_label(const char *text, size_t size, const char *also)
{
    for (size_t i = 0; i < size; i++)
        if (!isalnum((unsigned char)text[i]) && strchr(also, text[i]) == NULL)
            return false;
    return size > 0 && size <= LABEL_SIZE_MAX;
}

bool name_key(const char *name, char out[NAME_KEY_SIZE])
{
    size_t end = strlen(name), size = (size_t)snprintf(out, NAME_KEY_SIZE, "/skydns");
    end -= end > 0 && name[end - 1] == '.';
    if (end > NAME_SIZE_MAX)
        return false;
    for (;;) {
        size_t begin = end;
        while (begin > 0 && name[begin - 1] != '.')
            begin--;
        if (!name_is_label(name + begin, end - begin, "-_"))
            return false;
        out[size++] = '/';
        for (size_t i = begin; i < end; i++)
            out[size++] = (char)tolower((unsigned char)name[i]);
        out[size] = '\0';
        if (begin == 0)
            return true;
        end = begin - 1;
    }
}

const char *name_below(const char *key, const char *top)
{
    size_t size = strlen(top);
    return strncmp(key, top, size) == 0 && (key[size] == '\0' || key[size] == '/') ? key + size : NULL;
}

void name_of_service(struct name_client *client, const struct name_wish *wish, const char *service,
                     char out[NAME_TEXT_SIZE])
{
    char domain[NAME_TEXT_SIZE] = "", key[NAME_KEY_SIZE];
    if (service != NULL && !name_is_label(service, strlen(service), "-"))
        subcommand_refuse(&cli_name, "a service has a name of 1 to 63 letters, digits and -, such as web");
    if (wish->domain == NULL)
        name_zones(client, domain, sizeof domain);
    domain[strcspn(domain, ", ")] = '\0';
    const char *zone = wish->domain != NULL ? wish->domain : domain[0] != '\0' ? domain : "lockstep";
    int size = snprintf(out, NAME_TEXT_SIZE, "%s%sservice.%s", service != NULL ? service : "",
                        service != NULL ? "." : "", zone);
    if (size >= NAME_TEXT_SIZE || !name_key(out, key))
        subcommand_refuse(&cli_name, "--domain takes a name such as example.org, which with the service has at most "
                                     "253 bytes");
}

int name_address(const char *text, uint8_t out[16])
{
    return inet_pton(AF_INET, text, out) == 1 ? AF_INET : inet_pton(AF_INET6, text, out) == 1 ? AF_INET6 : 0;
}
