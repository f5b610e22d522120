/* What the parts of `lockstep name` share.
 *
 *     name.c           the options, and the choice of the verb
 *     name_keys.c      names as keys, and asking any node of the cluster for them
 *     name_records.c   find, set, delegate, remove and list
 *     name_register.c  register
 *     name_check.c     its health check
 *
 * The layout of keys and values is described in docs/reference/ports.md. */
#ifndef LOCKSTEP_CLI_NAME_NAME_H
#define LOCKSTEP_CLI_NAME_NAME_H

#include "admin/cluster.h"
#include "admin/failover.h"
#include "host/real/socket.h"

enum { NAME_TAGS_MAX = 32, NAME_TEXT_SIZE = 256, NAME_KEY_SIZE = 384, NAME_ZONES_SIZE = 4096 };

struct name_tags {
    const char *list[NAME_TAGS_MAX];
    uint32_t count;
};

struct name_wish {
    const char *domain, *host, *id, *check;
    struct name_tags tags;
    uint16_t port, priority, weight;
    int64_t lease_ns, ttl_ns;
    bool recursive;
    uint8_t json;
};

/* ---- name_keys.c ---- */

/* Asks one node, and goes on to the next when that one fails. */
struct name_client {
    struct failover nodes;
    bool patient; /* it waits for the cluster without a limit, even if no node is there */
};

void name_client_init(struct name_client *client);
/* Adds the addresses of the nodes that the known ones name, if this user may ask for them. With a full name, which may
 * be NULL, it warns if these nodes say that they do not answer DNS for it. */
void name_client_discover(struct name_client *client, const char *name);
/* Waits as name_ask does until the link is open, and needs no right to any command. False after a complaint. */
bool name_connect(struct name_client *client);
/* One attempt. After a failure, the next attempt goes to the next node. */
enum cluster_outcome name_try(struct name_client *client, const char *const *words, struct resp_value *out);
/* Says why the last attempt has failed, what to do about it, and `next` if that is not NULL. */
void name_complain(const struct name_client *client, enum cluster_outcome outcome, const char *next);
/* Tries for some seconds unless it is patient, and says soon what it waits for. False after a complaint. `out`
 * may be NULL. */
bool name_ask(struct name_client *client, const char *const *words, struct resp_value *out);
/* The keys at and below that key, as an object of their values in the keys' order; NULL after a complaint. A value that
 * is no JSON is null. The keys are escaped (escape.h), since they may hold any bytes. */
json_t *name_list(struct name_client *client, const char *key);
/* The zones of the node that is asked, with commas between them; "" if this user may not know. It ends the process if
 * the cluster does not answer. */
void name_zones(struct name_client *client, char *out, size_t size);
/* Warns if a delegation in the nearest of those zones hides the name. With `delegates`, its own does not count. */
void name_warn_if_hidden(struct name_client *client, const char *zones, const char *name, const char *key,
                         bool delegates);

/* Is it 1 to 63 letters, digits and characters of `also`? */
bool name_is_label(const char *text, size_t size, const char *also);
/* The key of a full name. False: it is no name. */
bool name_key(const char *name, char out[NAME_KEY_SIZE]);
/* What follows `top` in a key at or below it; NULL for any other key. */
const char *name_below(const char *key, const char *top);
/* The full name of a service, or with NULL of all services. It ends the process if that is no name. */
void name_of_service(struct name_client *client, const struct name_wish *wish, const char *service,
                     char out[NAME_TEXT_SIZE]);
/* AF_INET or AF_INET6, with the bytes in `out`; 0: it is no address. */
int name_address(const char *text, uint8_t out[16]);

/* ---- name_check.c ---- */

struct name_check {
    enum { CHECK_TCP, CHECK_HTTP, CHECK_HTTPS } kind;
    char authority[NAME_TEXT_SIZE], address[NAME_TEXT_SIZE + 8]; /* as in the URL, and with a port in any case */
    const char *path;
    struct reach reach;
};

/* False: it is no URL of these kinds. The URL is borrowed. */
bool name_check_read(const char *url, struct name_check *out);
bool name_check_passes(struct name_check *check, int timeout_ms, char *why, size_t why_size);

/* ---- the verbs; `words` follow the verb and end with NULL. They return the exit status ---- */

typedef int name_verb(struct name_client *client, const struct name_wish *wish, char **words, int count);
name_verb name_register, name_find, name_set, name_delegate, name_remove, name_show;

#endif
