/* Resolves names in the zones that are delegated with recursion, and caches the results (RFC 1034, 5.3.3; RFC 2308).
 *
 * It asks the servers of the delegation, and follows their referrals downwards. It knows no other servers, so it is no
 * open resolver. A reply counts only if it comes from the address that was asked, to a fresh port, with an id that
 * cannot be guessed, and repeats the question (RFC 5452). Only records inside the zone of that server are taken.
 * A server whose reply is truncated is asked again over TCP, as part of the same try (RFC 7766).
 *
 * A question is resolved once, however many clients wait for it. So a circle of delegations ends at its second visit
 * to a node, where it waits for itself until its tries are used up. That failure is cached too (RFC 9520), or the
 * last tries of each node in the circle would start the one before it again, for ever. */
#ifndef LOCKSTEP_DNS_DNS_RESOLVER_H
#define LOCKSTEP_DNS_DNS_RESOLVER_H

#include "front/dns/dns_cache.h"
#include "front/dns/dns_zone.h"

enum { DNS_TRIES_MAX = 4, DNS_TRY_MS = 800, DNS_FAILURE_S = 5, DNS_REFERRALS_MAX = 8, DNS_WAITERS_MAX = 1024 };

/* A client's query. The owner puts this at the beginning of a struct of its own. */
struct dns_waiter {
    struct dns_waiter *next;
};

/* Called once for each waiter, which it may free. Without a response, `why` is the reason for SERVFAIL. */
typedef void dns_resolved(struct dns_waiter *waiter, struct dns_response *response, uint32_t age_s, const char *why);

struct dns_resolver {
    struct dns_cache cache; /* its heap and its secret serve the resolver too */
    dns_resolved *resolved;
    struct dns_resolution *open[FRONT_INQUIRIES_MAX]; /* by the place of their inquiry */
    bool due[FRONT_INQUIRIES_MAX];                    /* the host has not heard of the last change of that place */
    uint32_t open_count, due_count, waiter_count;
    uint64_t draws;
    struct buffer message; /* of the last inquiry */
};

void dns_resolver_init(struct dns_resolver *resolver, struct heap *heap, const uint64_t secret[2],
                       dns_resolved *resolved);
/* `resolved` may be called before this returns. */
void dns_resolve(struct dns_resolver *resolver, const struct dns_question *question,
                 const struct dns_delegation *delegation, struct dns_waiter *waiter, int64_t now_ns);

/* These four are as in struct front_kind. */
bool dns_resolver_next_inquiry(struct dns_resolver *resolver, struct inquiry *out);
void dns_resolver_reply(struct dns_resolver *resolver, uint32_t place, struct span bytes, int64_t now_ns);
void dns_resolver_turn(struct dns_resolver *resolver, int64_t now_ns);
int64_t dns_resolver_next_ns(const struct dns_resolver *resolver);

#endif
