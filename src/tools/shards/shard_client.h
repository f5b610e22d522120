/* Giving the balancer a goal, and watching it get there. Functions that fail have said why on standard error. */
#ifndef LOCKSTEP_CLI_SHARDS_SHARD_CLIENT_H
#define LOCKSTEP_CLI_SHARDS_SHARD_CLIENT_H

#include "admin/figures.h"

struct shard_client {
    const char *command;   /* the subcommand's name, for messages */
    const char *addresses; /* admin/addresses.h */
    int64_t timeout_ns;    /* of shard_await */
    bool quiet;            /* standard output is for a program, so progress goes to standard error */
    bool changes_voters;   /* the command does that itself afterwards, so the obstacles of `default` are not told */
    bool tells_if_stale;   /* a reply from a node that knows no leader of `default` comes with a warning */
    bool doubts_port;      /* no node has answered at `addresses` before, so silence may mean a wrong port */
    bool (*goes_on)(void *context); /* NULL, or called at each look of shard_await, which fails silently on false */
    void *context;
    bool lacked_room;  /* shard_await has seen a transfer given up for that reason */
    char others[2048]; /* more nodes to ask, which shard_await finds */
};

/* Sends words that end with NULL. Returns the reply, which the caller frees, or NULL. */
json_t *shard_ask(const struct shard_client *client, const char *const *words);
/* The same for a command whose reply is OK. */
bool shard_tell(const struct shard_client *client, const char *const *words);
/* The same for one that must not be repeated if it may have taken effect. */
bool shard_tell_once(const struct shard_client *client, const char *const *words);
/* Prints progress until nothing is pending. False if a request was given up, or the time is over. */
bool shard_await(struct shard_client *client);
/* False if that node still has a copy of some shard. */
bool shard_is_drained(const struct shard_client *client, uint32_t node);

#endif
