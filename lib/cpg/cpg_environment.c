/* Options from the environment (cpg_environment.h). Each variable is the field's name in capitals, behind a prefix. */
#define _GNU_SOURCE /* secure_getenv */
#include "lib/cpg/cpg_environment.h"

#include <ctype.h>
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <sodium.h>

#include "host/real/report.h"

#define PREFIX "LOCKSTEP_CPG_"

enum { KEY_SIZE_MAX = 4096, RETRY_MS = 20 };

/* NULL where it is empty too. */
static const char *text_of(const char *name)
{
    const char *text = secure_getenv(name);
    return text != NULL && text[0] != '\0' ? text : NULL;
}

static bool read_number(const char *name, uint32_t *out, char *why)
{
    const char *text = text_of(name);
    if (text == NULL)
        return true;
    unsigned long long number = strtoull(text, NULL, 10);
    *out = (uint32_t)number;
    snprintf(why, LOCKSTEP_WHY_SIZE, "%s is '%.100s': expected a number up to %u", name, text, UINT32_MAX);
    return text[strspn(text, "0123456789")] == '\0' && number <= UINT32_MAX;
}

static bool read_choice(const char *name, const char *zero, const char *one, int *out, char *why)
{
    const char *text = text_of(name);
    if (text == NULL)
        return true;
    *out = strcmp(text, one) == 0;
    snprintf(why, LOCKSTEP_WHY_SIZE, "%s is '%.100s': expected %s or %s", name, text, zero, one);
    return *out || strcmp(text, zero) == 0;
}

static bool read_key(struct lockstep_station_options *options, unsigned char key[KEY_SIZE_MAX], char *why)
{
    const char *path = text_of(PREFIX "KEY_FILE");
    if (path == NULL)
        return true;
    FILE *file = fopen(path, "rbe");
    options->key = key;
    options->key_size = file != NULL ? fread(key, 1, KEY_SIZE_MAX, file) : 0;
    bool good = file != NULL && !ferror(file);
    snprintf(why, LOCKSTEP_WHY_SIZE, PREFIX "KEY_FILE %.500s cannot be read: %s", path, strerror(errno));
    if (file != NULL)
        fclose(file);
    return good;
}

/* "options.peers" becomes "LOCKSTEP_CPG_PEERS". */
static void name_variables(char *out, size_t size, const char *sentence)
{
    static const char field[] = "options.";
    size_t used = 0;
    while (*sentence != '\0' && used + sizeof PREFIX "KEY_FILE" < size) {
        if (strncmp(sentence, field, strlen(field)) != 0) {
            out[used++] = *sentence++;
            continue;
        }
        sentence += strlen(field);
        size_t length = strspn(sentence, "abcdefghijklmnopqrstuvwxyz_");
        bool is_key = strncmp(sentence, "key", 3) == 0;
        used += (size_t)sprintf(out + used, PREFIX "%s", is_key ? "KEY_FILE" : "");
        for (size_t i = 0; !is_key && i < length && used + 1 < size; i++)
            out[used++] = (char)toupper(sentence[i]);
        sentence += length;
    }
    out[used] = '\0';
}

static void say(void *context, enum lockstep_log_level level, const char *sentence)
{
    (void)context;
    report(&(struct report){.word = name_variables}, (enum report_level)level, "%s", sentence);
}

/* Under Corosync the program would have found the others without being told, so nobody expects this. */
static void say_alone(void)
{
    static bool said;
    if (!said)
        say(NULL, LOCKSTEP_LOG_WARNING,
            "this process is alone in its cpg groups, because options.peers is not set. To reach other processes, set "
            "it and options.id as `man 3 lockstep_cpg` describes");
    said = true;
}

struct lockstep_station *cpg_environment_open(int patience_ms)
{
    struct lockstep_station_options options;
    lockstep_station_options_init(&options);
    options.peers = text_of(PREFIX "PEERS");
    options.cluster_name = text_of(PREFIX "CLUSTER_NAME");
    options.multicast = text_of(PREFIX "MULTICAST");
    options.detector = text_of(PREFIX "DETECTOR");
    options.partitionable = 1;
    options.tag = (uint32_t)getpid();
    options.log = say;
    int udp = options.multicast != NULL;
    unsigned char key[KEY_SIZE_MAX];
    char why[LOCKSTEP_WHY_SIZE];
    struct lockstep_station *station = NULL;
    if (read_number(PREFIX "ID", &options.id, why) && read_number(PREFIX "HEARTBEAT_MS", &options.heartbeat_ms, why) &&
        read_number(PREFIX "TIMEOUT_MS", &options.timeout_ms, why) &&
        read_choice(PREFIX "TRANSPORT", "tcp", "udp", &udp, why) &&
        read_choice(PREFIX "PARTITIONABLE", "no", "yes", &options.partitionable, why) &&
        read_choice(PREFIX "OPEN_TO_NETWORK", "no", "yes", &options.open_to_network, why) &&
        read_key(&options, key, why)) {
        options.transport = udp ? LOCKSTEP_UDP : LOCKSTEP_TCP;
        for (; lockstep_station_open(&options, &station, why, sizeof why) == LOCKSTEP_ERROR_BUSY && patience_ms > 0;
             patience_ms -= RETRY_MS)
            poll(NULL, 0, RETRY_MS);
    }
    sodium_memzero(key, sizeof key);
    if (station == NULL)
        say(NULL, LOCKSTEP_LOG_ERROR, why);
    else if (options.peers == NULL)
        say_alone();
    return station;
}
