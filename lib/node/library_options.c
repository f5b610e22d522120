/* The library's options (library_options.h). */
#include "lib/node/library_options.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "base/time.h"
#include "node/last_resort.h"

/* The shortest structure that a program or a binding may have; it does not grow. */
static const size_t SIZE_FIRST = offsetof(struct lockstep_options, protocol);
_Static_assert(offsetof(struct lockstep_options, protocol) % sizeof(uint64_t) == 0,
               "later fields begin behind its padding");
static const size_t SIZE_MAX_BELIEVED = 4096; /* a larger one was never filled in */

/* ---- sizes ---- */

void lockstep_options_init_sized(struct lockstep_options *options, size_t size)
{
    const struct lockstep_options defaults = {.size = size, .id = 1};
    memset(options, 0, size);
    memcpy(options, &defaults, size < sizeof defaults ? size : sizeof defaults);
}

static bool is_zero(const char *bytes, size_t size)
{
    for (size_t i = 0; i < size; i++)
        if (bytes[i] != 0)
            return false;
    return true;
}

int library_options_widen(void *out, size_t out_size, const void *given, size_t size_first, const char *name, char *why,
                          size_t why_size)
{
    size_t size = *(const size_t *)given;
    if (size < size_first || size > SIZE_MAX_BELIEVED) {
        snprintf(why, why_size, "options.size is %zu: struct %s begins with %s_init", size, name, name);
        return LOCKSTEP_ERROR_INVALID;
    }
    if (size > out_size && !is_zero((const char *)given + out_size, size - out_size)) {
        snprintf(why, why_size,
                 "the program was built for a later release of liblockstep and sets an option that this one, %s, "
                 "does not know: install the later one, or leave the option out",
                 lockstep_version());
        return LOCKSTEP_ERROR_INVALID;
    }
    memset(out, 0, out_size);
    memcpy(out, given, size < out_size ? size : out_size);
    return LOCKSTEP_OK;
}

int library_options_read(struct lockstep_options *out, const struct lockstep_options *given, char *why, size_t why_size)
{
    return library_options_widen(out, sizeof *out, given, SIZE_FIRST, "lockstep_options", why, why_size);
}

/* ---- the host's ---- */

static int apply_tls(struct host_options *out, const char *const *pair, char *why, size_t why_size)
{
    for (; pair != NULL && pair[0] != NULL; pair += 2) {
        uint32_t setting = 0;
        while (setting < TLS_SETTINGS && strcmp(tls_setting_name(setting), pair[0]) != 0)
            setting++;
        if (setting == TLS_SETTINGS || pair[1] == NULL) {
            snprintf(why, why_size,
                     "options.tls: '%.100s' %s; it lists names such as tls-cert-file, each with its value", pair[0],
                     setting == TLS_SETTINGS ? "is no setting of TLS" : "has no value");
            return LOCKSTEP_ERROR_INVALID;
        }
        out->tls[setting] = pair[1];
    }
    return LOCKSTEP_OK;
}

int library_options_apply(struct host_options *out, const struct lockstep_options *options, char *why, size_t why_size)
{
    host_options_default(out);
    out->word = library_options_name;
    out->poll_ns = 0; /* the processor is the program's */
    out->data = options->data;
    out->id = options->id;
    out->peers = options->peers;
    out->peer_listen = options->peer_listen;
    out->listen = options->listen;
    out->advertise = options->advertise;
    out->init = options->init != 0;
    out->init_without = options->init_without;
    out->accept_loss = options->accept_loss;
    out->original_level = options->original_level;
    out->counts_crashes = options->count_crashes != 0;
    out->retry_entry = options->retry_entry;
    out->password = options->password;
    out->protected_mode = options->open_to_network == 0;
    out->memory_bytes_max = options->memory_bytes_max;
    if (options->cluster_name != NULL)
        out->cluster_name = options->cluster_name;
    if (options->request_timeout_ms > 0)
        out->request_timeout_ns = options->request_timeout_ms * NS_PER_MS;
    if (options->election_timeout_ms > 0)
        out->election_timeout_ns = options->election_timeout_ms * NS_PER_MS;
    if (out->election_timeout_ns < 2 * out->heartbeat_ns) {
        snprintf(why, why_size, "options.election_timeout_ms is %u: give at least %d, which is two heartbeats",
                 options->election_timeout_ms, (int)(2 * out->heartbeat_ns / NS_PER_MS));
        return LOCKSTEP_ERROR_INVALID;
    }
    if (options->retry_entry != NULL && !entry_list_is_valid(options->retry_entry)) {
        snprintf(why, why_size, "options.retry_entry is '%.100s': give entries such as default:1234,orders:7",
                 options->retry_entry);
        return LOCKSTEP_ERROR_INVALID;
    }
    if (options->clients_max > 0)
        out->clients_max = options->clients_max;
    if (apply_tls(out, options->tls, why, why_size) != LOCKSTEP_OK)
        return LOCKSTEP_ERROR_INVALID;
    if (options->protocol == NULL)
        return LOCKSTEP_OK;
    out->protocol = options->protocol;
    if (strcmp(options->protocol, "raft") == 0 || strcmp(options->protocol, "paxos") == 0)
        return LOCKSTEP_OK;
    /* A program believes the node in its own process, so it gains nothing where nodes that lie are masked. */
    snprintf(why, why_size, "options.protocol is '%.100s': a node inside a program agrees by raft or paxos",
             options->protocol);
    return LOCKSTEP_ERROR_INVALID;
}

/* ---- names ---- */

/* Those that a program may be told of. tests/library_names_test.py looks for missing ones. */
static const struct {
    const char *option, *field;
} names[] = {
    {"--accept-loss", "options.accept_loss"},
    {"--advertise", "options.advertise"},
    {"--cluster-name", "options.cluster_name"},
    {"--data", "options.data"},
    {"--id", "options.id"},
    {"--init", "options.init"},
    {"--init-without", "options.init_without"},
    {"--listen", "options.listen"},
    {"--max-connections", "options.clients_max"},
    {"--maxmemory", "options.memory_bytes_max"},
    {"--original-level", "options.original_level"},
    {"--peer-listen", "options.peer_listen"},
    {"--peers", "options.peers"},
    {"--protected-mode no", "options.open_to_network"},
    {"--protocol", "options.protocol"},
    {"--requirepass", "options.password"},
    {"--request-timeout", "options.request_timeout_ms"},
    {"--retry-entry", "options.retry_entry"},
};

static bool continues_word(char byte)
{
    return byte == '-' || byte == '_' || byte == '/' || (byte >= 'a' && byte <= 'z') || (byte >= 'A' && byte <= 'Z') ||
           (byte >= '0' && byte <= '9');
}

/* The field that an option at the beginning of this text stands for, and how long its name is; else NULL. */
static const char *field_at(const char *text, size_t *length)
{
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        *length = strlen(names[i].option);
        if (strncmp(text, names[i].option, *length) == 0 && !continues_word(text[*length]))
            return names[i].field;
    }
    return NULL;
}

void library_options_name(char *out, size_t size, const char *sentence)
{
    size_t used = 0;
    bool typed = false; /* between backticks */
    char before = ' ';
    while (*sentence != '\0' && used + 1 < size) {
        size_t length = 1;
        const char *field = NULL;
        if (*sentence == '-' && !typed && !continues_word(before))
            field = field_at(sentence, &length);
        if (field == NULL) {
            typed = typed != (*sentence == '`');
            before = out[used++] = *sentence++;
            continue;
        }
        int written = snprintf(out + used, size - used, "%s", field);
        used = used + (size_t)written < size ? used + (size_t)written : size - 1;
        sentence += length;
        before = 'a';
    }
    if (size > 0)
        out[used] = '\0';
}
