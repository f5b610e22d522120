/* The verbs of `lockstep name` that end at once (name.h). The records of one name and type are one key, so they change
 * together. */
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "base/escape.h"
#include "base/time.h"
#include "tools/cli.h"
#include "tools/name/name.h"

enum type { TYPE_A, TYPE_AAAA, TYPE_TXT, TYPE_SRV, TYPE_CNAME, TYPE_PTR, TYPE_NS, TYPE_COUNT };
static const char *const TYPES[TYPE_COUNT] = {"a", "aaaa", "txt", "srv", "cname", "ptr", "ns"};

enum { ENTRIES_MAX = 512, DNS_PORT = 53 };

/* ---- words ---- */

static enum type type_of(const char *word)
{
    for (enum type type = 0; type < TYPE_COUNT; type++)
        if (strcasecmp(word, TYPES[type]) == 0)
            return type;
    subcommand_refuse(&cli_name, "the types are A, AAAA, TXT, SRV, CNAME, PTR and NS, not '%s'", word);
}

/* An address stands for its name in in-addr.arpa or ip6.arpa. */
static void key_of(const char *name, char out[NAME_KEY_SIZE])
{
    uint8_t bytes[16];
    int family = name_address(name, bytes);
    if (family == AF_INET) {
        snprintf(out, NAME_KEY_SIZE, "/skydns/arpa/in-addr/%u/%u/%u/%u", bytes[0], bytes[1], bytes[2], bytes[3]);
    } else if (family == AF_INET6) {
        size_t size = (size_t)snprintf(out, NAME_KEY_SIZE, "/skydns/arpa/ip6");
        for (size_t i = 0; i < sizeof bytes; i++)
            size += (size_t)snprintf(out + size, NAME_KEY_SIZE - size, "/%x/%x", bytes[i] >> 4, bytes[i] & 15U);
    } else if (!name_key(name, out)) {
        subcommand_refuse(&cli_name,
                          "'%s' is no name: that has at most 253 bytes, in labels of 1 to 63 letters, digits, - and _",
                          name);
    }
}

struct typed_key {
    char text[NAME_KEY_SIZE + 8];
};

static struct typed_key key_of_type(const char *key, enum type type)
{
    struct typed_key typed;
    snprintf(typed.text, sizeof typed.text, "%s/.%s", key, TYPES[type]);
    return typed;
}

/* No top-level domain is a number (RFC 1123, 2.1), so a name that ends in one is a mistyped address. */
static bool is_host_name(const char *text, char key[NAME_KEY_SIZE])
{
    const char *top = key + strlen("/skydns/");
    return name_key(text, key) && strspn(top, "0123456789") < strcspn(top, "/");
}

/* Takes HOST:PORT apart. A word without a port is all host, and has the port 0. */
static int split(const char *word, char host[SOCKET_HOST_SIZE_MAX])
{
    char port[SOCKET_PORT_SIZE_MAX];
    uint8_t bytes[16];
    if (name_address(word, bytes) == 0 && socket_address_fault(word, host, port) == NULL)
        return (int)strtol(port, NULL, 10);
    snprintf(host, SOCKET_HOST_SIZE_MAX, "%s", word);
    return 0;
}

static json_t *server_entry(const struct name_wish *wish, const char *zone_key, const char *word)
{
    char host[SOCKET_HOST_SIZE_MAX], key[NAME_KEY_SIZE];
    uint8_t bytes[16];
    int port = split(word, host);
    bool named = name_address(host, bytes) == 0;
    if ((named && (wish->recursive || !is_host_name(host, key))) || (port == 0 && strcmp(host, word) != 0))
        subcommand_refuse(&cli_name, "'%s' is no server: give an IP address, or without --recursive a name", word);
    if (named && name_below(key, zone_key) != NULL)
        subcommand_refuse(&cli_name, "%s is inside the delegated zone, so no resolver could find it; give its address",
                          host);
    if (port != 0 && port != DNS_PORT && !wish->recursive)
        subcommand_refuse(&cli_name, "a referral cannot name a port; leave it out of '%s', or add --recursive", word);
    return json_pack("{s:s, s:i, s:b}", "host", host, "port", port != 0 ? port : DNS_PORT, "recursive",
                     wish->recursive);
}

/* NULL: the word is no data of that type. */
static json_t *entry_of(const struct name_wish *wish, const char *own_key, enum type type, const char *word)
{
    char host[SOCKET_HOST_SIZE_MAX], key[NAME_KEY_SIZE];
    uint8_t bytes[16];
    int family = name_address(word, bytes), port = split(word, host);
    switch (type) {
    case TYPE_NS:
        return server_entry(wish, own_key, word);
    case TYPE_TXT:
        return json_pack("{s:s}", "text", word);
    case TYPE_SRV:
        return port == 0 || !is_host_name(host, key) ? NULL
                                                     : json_pack("{s:s, s:i, s:i, s:i}", "host", host, "port", port,
                                                                 "priority", wish->priority, "weight", wish->weight);
    case TYPE_A:
    case TYPE_AAAA:
        return family == (type == TYPE_A ? AF_INET : AF_INET6) ? json_pack("{s:s}", "host", word) : NULL;
    default:
        return is_host_name(word, key) ? json_pack("{s:s}", "host", word) : NULL;
    }
}

/* ---- set and delegate ---- */

/* Refuses what could never be answered. Another node may have other zones, so a name outside them is only noted. */
static void check_place(struct name_client *client, const char *name, const char *key, enum type type)
{
    char zones[NAME_ZONES_SIZE], list[NAME_ZONES_SIZE], zone_key[NAME_KEY_SIZE], *rest = list;
    bool reverse = name_below(key, "/skydns/arpa/in-addr") != NULL || name_below(key, "/skydns/arpa/ip6") != NULL,
         inside = false;
    if (type == TYPE_PTR ? !reverse : type == TYPE_CNAME && reverse)
        subcommand_refuse(&cli_name, "the names in in-addr.arpa and ip6.arpa take PTR, and all others CNAME");
    name_zones(client, zones, sizeof zones);
    if (zones[0] == '\0')
        return;
    strcpy(list, zones);
    for (const char *zone; (zone = strsep(&rest, ", ")) != NULL;) {
        const char *part = name_key(zone, zone_key) ? name_below(key, zone_key) : NULL;
        if (part == NULL)
            continue;
        inside = true;
        if (part[0] == '\0' && (type == TYPE_NS || type == TYPE_CNAME))
            subcommand_refuse(&cli_name, "%s is a zone of this cluster; choose a name below it", name);
        if (zone == list && (name_below(part, "/node") || name_below(part, "/leader") || name_below(part, "/addr")))
            subcommand_refuse(&cli_name, "the nodes make node, leader and addr in %s themselves; choose another name",
                              zone);
    }
    if (inside)
        name_warn_if_hidden(client, zones, name, key, type == TYPE_NS);
    else
        fprintf(stderr, "lockstep name: %s is in no zone of the node's --dns-domain, so that node refuses it\n", name);
}

/* A name with a CNAME has no other records (RFC 1034, 3.6.2). False after a complaint. */
static bool check_neighbours(struct name_client *client, const char *name, const char *key, enum type type)
{
    for (enum type other = 0; type != TYPE_NS && other < TYPE_NS; other++) {
        if ((other == TYPE_CNAME) == (type == TYPE_CNAME))
            continue;
        json_t *found = name_list(client, key_of_type(key, other).text);
        bool free_of_it = found != NULL && json_object_size(found) == 0;
        if (found != NULL && !free_of_it)
            fprintf(stderr,
                    "lockstep name: a CNAME cannot stand beside other records; first run `lockstep name remove "
                    "%s %s`\n",
                    name, TYPES[other]);
        json_decref(found);
        if (!free_of_it)
            return false;
    }
    return true;
}

static int put_records(struct name_client *client, const struct name_wish *wish, const char *name, enum type type,
                       char **data, int count)
{
    static const char *const expected[TYPE_COUNT] = {"an IPv4 address", "an IPv6 address", "text in UTF-8", "NAME:PORT",
                                                     "a name",          "a name",          "a server"};
    char key[NAME_KEY_SIZE];
    key_of(name, key);
    if (count > (type == TYPE_CNAME ? 1 : ENTRIES_MAX))
        subcommand_refuse(&cli_name, "a name has one CNAME, or at most %d other records", ENTRIES_MAX);
    json_t *entries = json_array();
    for (int i = 0; i < count; i++) {
        json_t *entry = entry_of(wish, key, type, data[i]);
        if (entry == NULL)
            subcommand_refuse(&cli_name, "expected %s, not '%s'", expected[type], data[i]);
        json_object_set_new(entry, "ttl", json_integer(wish->ttl_ns / NS_PER_S));
        json_array_append_new(entries, entry);
    }
    check_place(client, name, key, type);
    char *value = json_dumps(count == 1 ? json_array_get(entries, 0) : entries, JSON_COMPACT);
    const struct typed_key typed = key_of_type(key, type);
    bool done = value != NULL && check_neighbours(client, name, key, type) &&
                name_ask(client, (const char *const[]){"NAME.PUT", typed.text, value, NULL}, NULL);
    free(value);
    json_decref(entries);
    return done ? CLI_OK : CLI_FAILED;
}

int name_set(struct name_client *client, const struct name_wish *wish, char **words, int count)
{
    enum type type = type_of(words[1]);
    if (type == TYPE_NS)
        subcommand_refuse(&cli_name, "NS records are made by `lockstep name delegate ZONE SERVER...`");
    return put_records(client, wish, words[0], type, words + 2, count - 2);
}

int name_delegate(struct name_client *client, const struct name_wish *wish, char **words, int count)
{
    return put_records(client, wish, words[0], TYPE_NS, words + 1, count - 1);
}

/* ---- remove ---- */

int name_remove(struct name_client *client, const struct name_wish *wish, char **words, int count)
{
    (void)wish;
    char key[NAME_KEY_SIZE];
    key_of(words[0], key);
    enum type first = count > 1 ? type_of(words[1]) : 0, last = count > 1 ? first : TYPE_NS;
    int64_t removed = 0;
    for (enum type type = first; type <= last; type++) {
        const struct typed_key typed = key_of_type(key, type);
        struct resp_value answer;
        if (!name_ask(client, (const char *const[]){"NAME.DEL", typed.text, NULL}, &answer))
            return CLI_FAILED;
        removed += answer.integer;
        resp_value_free(&answer);
    }
    if (removed == 0)
        fprintf(stderr, "lockstep name: %s has no such records; `lockstep name list` shows the keys\n", words[0]);
    return removed > 0 ? CLI_OK : CLI_FAILED;
}

/* ---- list and find ---- */

/* Returns the width of what it has printed. */
static int print_text(const char *text)
{
    char escaped[ESCAPED_SIZE(2 * NAME_TEXT_SIZE)];
    (void)escape_text(escaped, sizeof escaped, span_string(text != NULL ? text : "-"), " ");
    return printf("%s", escaped);
}

static void print_json(const json_t *json, size_t flags)
{
    (void)json_dumpf(json, stdout, flags | JSON_ENSURE_ASCII | JSON_ENCODE_ANY);
    putchar('\n');
}

int name_show(struct name_client *client, const struct name_wish *wish, char **words, int count)
{
    char top[NAME_KEY_SIZE] = "/skydns";
    if (count > 0)
        key_of(words[0], top);
    json_t *found = name_list(client, top), *value;
    const char *key;
    if (found == NULL)
        return CLI_FAILED;
    if (wish->json)
        print_json(found, JSON_INDENT(2));
    json_object_foreach (wish->json ? NULL : found, key, value) {
        (void)print_text(key);
        putchar(' ');
        print_json(value, JSON_COMPACT);
    }
    json_decref(found);
    return CLI_OK;
}

static bool has_tags(const json_t *entry, const struct name_tags *wanted)
{
    const json_t *tags = json_object_get(entry, "tags");
    for (uint32_t i = 0; i < wanted->count; i++) {
        bool found = false;
        for (size_t j = 0; j < json_array_size(tags); j++) {
            const char *tag = json_string_value(json_array_get(tags, j));
            found |= tag != NULL && strcasecmp(tag, wanted->list[i]) == 0;
        }
        if (!found)
            return false;
    }
    return true;
}

/* `path` is SERVICE or SERVICE/INSTANCE. */
static void add_instances(json_t *instances, const char *path, json_t *value, const struct name_tags *tags)
{
    size_t size = strcspn(path, "/");
    const char *id = path + size + (path[size] == '/');
    for (size_t i = 0; strchr(id, '/') == NULL && i < (json_is_array(value) ? json_array_size(value) : 1); i++) {
        json_t *entry = json_is_array(value) ? json_array_get(value, i) : value;
        if (!json_is_string(json_object_get(entry, "host")) || !has_tags(entry, tags) || strcmp(id, ".ns") == 0)
            continue;
        json_t *instance = json_pack("{s:s%, s:s}", "service", path, size, "id", id);
        json_object_update_missing(instance, entry);
        json_array_append_new(instances, instance);
    }
}

static void print_instance(const json_t *instance)
{
    static const struct {
        const char *field;
        int width;
    } columns[] = {{"service", 16}, {"id", 24}, {"host", 16}};
    for (size_t i = 0; i < sizeof columns / sizeof columns[0]; i++) {
        int width = print_text(json_string_value(json_object_get(instance, columns[i].field)));
        printf("%*s", width < columns[i].width ? columns[i].width - width : 1, "");
    }
    printf("%5lld", (long long)json_integer_value(json_object_get(instance, "port")));
    const json_t *tags = json_object_get(instance, "tags");
    for (size_t i = 0; i < json_array_size(tags); i++) {
        fputs(i == 0 ? "  " : ",", stdout);
        (void)print_text(json_string_value(json_array_get(tags, i)));
    }
    putchar('\n');
}

int name_find(struct name_client *client, const struct name_wish *wish, char **words, int count)
{
    char name[NAME_TEXT_SIZE], top[NAME_KEY_SIZE];
    name_of_service(client, wish, words[0], name);
    (void)name_key(name, top);
    json_t *found = name_list(client, top), *value;
    if (found == NULL)
        return CLI_FAILED;
    size_t services_size = strlen(top) - (count > 0 ? 1 + strlen(words[0]) : 0);
    json_t *instances = json_array();
    const char *key;
    json_object_foreach (found, key, value) {
        if (strlen(key) > services_size)
            add_instances(instances, key + services_size + 1, value, &wish->tags);
    }
    size_t total = json_array_size(instances);
    if (wish->json)
        print_json(instances, JSON_INDENT(2));
    else if (total > 0)
        printf("%-16s%-24s%-16s%5s  %s\n", "SERVICE", "INSTANCE", "HOST", "PORT", "TAGS");
    for (size_t i = 0; !wish->json && i < total; i++)
        print_instance(json_array_get(instances, i));
    if (total == 0)
        fprintf(stderr, "lockstep name: %s has no instance%s\n", name, wish->tags.count > 0 ? " with these tags" : "");
    json_decref(instances);
    json_decref(found);
    return total > 0 ? CLI_OK : CLI_FAILED;
}
