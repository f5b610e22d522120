/* lockstep keys: the keys by which nodes and clients prove their messages, where members may lie. */
#include <errno.h>
#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/error.h"
#include "tools/cli.h"
#include "host/real/durable.h"
#include "host/real/proof_sodium.h"

struct wish {
    const char *directory;
    uint32_t id;
};

static int fail(const char *why)
{
    fprintf(stderr, "lockstep keys: %s\n", why);
    return CLI_FAILED;
}

static int make_new(const struct wish *wish)
{
    char why[512];
    if (!durable_make_directory(wish->directory, 0700)) {
        snprintf(why, sizeof why, "cannot make the directory %s: %s", wish->directory, strerror(errno));
        return fail(why);
    }
    if (proof_sodium_new(wish->directory, wish->id, why, sizeof why) != OK)
        return fail(why);
    printf("made %s/secret, which stays here, and %s/node-%" PRIu32 ", which the other nodes need in their keys "
           "directories\n",
           wish->directory, wish->directory, wish->id);
    return CLI_OK;
}

static int show(const struct wish *wish)
{
    char why[512];
    uint8_t key[PROOF_KEY_SIZE];
    if (proof_sodium_show(wish->directory, key, why, sizeof why) != OK)
        return fail(why);
    for (size_t i = 0; i < sizeof key; i++)
        printf("%02x", key[i]);
    putchar('\n');
    return CLI_OK;
}

static int keys(int argc, char **argv)
{
    struct wish wish = {.id = 0};
    int count = subcommand_read(&cli_keys, &wish, argc, argv);
    bool new = count == 1 && strcmp(argv[1], "new") == 0;
    if (!new && (count != 1 || strcmp(argv[1], "show") != 0))
        subcommand_refuse(&cli_keys, "it takes `new` or `show`");
    if (wish.directory == NULL)
        subcommand_refuse(&cli_keys, "name the directory with --dir");
    if (new != (wish.id != 0))
        subcommand_refuse(&cli_keys, new ? "give the node's number with --id"
                                         : "the secret says whose it is, so `show` takes no --id");
    return new ? make_new(&wish) : show(&wish);
}

static const struct option options[] = {
    {"dir", 0, OPTION_TEXT, "DIR", OPTION_AT(struct wish, directory), 1,
     .help = "the directory of the keys; a server looks in DATA/keys unless --keys says otherwise"},
    {"id", 0, OPTION_NUMBER, "N", OPTION_AT(struct wish, id), 1, 999999999, .help = "the id of the node or gateway"},
    {0}};

const struct subcommand cli_keys = {
    "keys",
    "make and show the keys of nodes and gateways",
    keys,
    .argument = "new|show",
    .options = options,
    .about =
        "Protocols that mask arbitrary failures (pbft) need to know who a message is from. Each node, and each gateway,\n"
        "has a directory of keys: its own `secret`, which never leaves it, and one file `node-N` of public bytes for\n"
        "itself and for every node and gateway that it talks to.\n"
        "\n"
        "  new    makes DIR, if there is none, with `secret` and `node-N`. What is there is never overwritten.\n"
        "         Copy `node-N` into the keys directories of the others, and theirs into this one.\n"
        "  show   prints the public bytes that belong to `secret`, in hexadecimal: what GROUP.ENROL takes"};
