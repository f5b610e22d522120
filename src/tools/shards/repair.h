/* lockstep shard repair (node/node_repair.h). It gets the shard's state as rebuild/source.h describes. */
#ifndef LOCKSTEP_CLI_SHARDS_REPAIR_H
#define LOCKSTEP_CLI_SHARDS_REPAIR_H

#include "tools/backup/pieces/secret.h"
#include "tools/shards/shard_client.h"

struct repair_options {
    const char *accepted; /* the name of the shard whose loss the operator accepts; NULL: none */
    bool is_empty;
    struct secret secret;
};

/* For a table of options whose structure has the field `repair`. */
/* clang-format off */
#define REPAIR_OPTIONS(type)                                                                                           \
    {"accept-loss", 0, OPTION_TEXT, "NAME", OPTION_AT(type, repair.accepted), 1,                                       \
     .help = "let `repair` change the shard NAME, and accept what that may lose"},                                     \
    {"empty", 0, OPTION_ON, NULL, OPTION_AT(type, repair.is_empty),                                                    \
     .help = "let `repair` go on without any of the shard's keys, if there is no copy and no backup"},                 \
    {"key-file", 0, OPTION_TEXT, "FILE", OPTION_AT(type, repair.secret.key_file), 1,                                   \
     .help = "the backup for `repair` is encrypted with the key in FILE"},                                             \
    {"passphrase-file", 0, OPTION_TEXT, "FILE", OPTION_AT(type, repair.secret.passphrase_file), 1,                     \
     .help = "the backup for `repair` is encrypted with the passphrase in FILE, which may be a pipe"}
/* clang-format on */

static inline bool repair_options_are_given(const struct repair_options *options)
{
    return options->accepted != NULL || options->is_empty || options->secret.key_file != NULL ||
           options->secret.passphrase_file != NULL;
}

/* The arguments are the shard's name, and perhaps the files of a backup. False: the loss was not accepted, so nothing
 * was changed. Any other failure says why, and ends the process. */
bool shard_repair(const struct shard_client *client, struct repair_options *options, char **arguments, int count);

#endif
