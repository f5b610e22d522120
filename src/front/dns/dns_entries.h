/* What the keys of the name service say about a name, in SkyDNS' layout.
 *
 * The key of web.example.org is /skydns/org/example/web. Its value is an *entry* in JSON, or an array of them. A name
 * has the entries of its own key and of the keys directly below that. A last part that begins with a dot can be no
 * label, so such a key adds entries to a name without being a name itself. The one called .ns delegates the name. */
#ifndef LOCKSTEP_DNS_DNS_ENTRIES_H
#define LOCKSTEP_DNS_DNS_ENTRIES_H

#include "front/dns/dns_name.h"

#define DNS_KEY_ROOT "/skydns/"

enum { DNS_ENTRIES_MAX = 512, DNS_KEYS_VISITED_MAX = 4096, DNS_VALUE_SIZE_MAX = 65536 };

struct dns_entry {
    struct ip_address address; /* "host", if that is an address */
    struct dns_name target;    /* "host", if that is a name; else a name that has the address */
    uint16_t port, priority, weight;
    uint32_t ttl;
    bool has_text, recursive;
    size_t text_at, text_size; /* in dns_entries.texts */
};

struct dns_entries {
    struct dns_entry *list;
    uint32_t count, capacity;
    struct buffer texts; /* its heap holds the list too */
    uint32_t visited;    /* keys, in all searches */
    bool exists;         /* the name has a key, or there is one at any depth below it */
    bool cut;            /* a limit has ended the search */
    bool failed;         /* memory was lacking, or the copy could not be read */
};

/* The node's own copy, as one user may see it. */
struct dns_keys {
    struct access *access;
    uint32_t group;
    struct span selectors; /* of the user; the keys that it may not read do not exist */
};

void dns_entries_clear(struct dns_entries *entries);
void dns_entries_free(struct dns_entries *entries);
void dns_entries_add(struct dns_entries *entries, const struct dns_entry *entry);

/* These add to `out`. With `tags`, only the entries count that have each of its labels as a tag; it may be NULL. */
void dns_entries_of_name(const struct dns_keys *keys, const struct dns_name *name, const struct dns_name *tags,
                         struct dns_entries *out);
/* The servers to which exactly that name is delegated. */
void dns_entries_of_delegation(const struct dns_keys *keys, const struct dns_name *name, struct dns_entries *out);
/* Of one value, which may be any bytes. What is no entry is passed over. */
void dns_entries_of_value(struct span value, const struct dns_name *owner, const struct dns_name *tags,
                          struct dns_entries *out);

#endif
