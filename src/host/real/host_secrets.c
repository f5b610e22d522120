/* The file of a node's secrets (host_secrets.h). */
#include "host/real/host_secrets.h"

#include <errno.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "base/crc32c.h"
#include "base/error.h"
#include "front/resp/rights/front_secrets.h"
#include "host/real/durable.h"
#include "host/real/host_internal.h"

struct secrets_file {
    uint8_t crc[4];
    struct secrets_note note;
};

static bool keep(void *context, const struct secrets_note *note)
{
    struct real_host *host = context;
    struct secrets_file file = {.note = *note};
    char path[HOST_PATH_SIZE];
    store_u32(file.crc, crc32c(0, note, sizeof *note));
    if (durable_replace(host_home_file(host, SECRETS_FILE, path), span_of(&file, sizeof file), 0600)) {
        host_mirror_share(host, SECRETS_FILE);
        return true;
    }
    report(&host->report, REPORT_WARNING,
           "cannot write %s: %s. Until it can, the node may need a password to come back after a restart", path,
           strerror(errno));
    return false;
}

static void write_log(void *context, bool warns, const char *sentence)
{
    report(&((struct real_host *)context)->report, warns ? REPORT_WARNING : REPORT_NOTICE, "%s", sentence);
}

static bool recall(struct real_host *host, struct secrets_file *out)
{
    char path[HOST_PATH_SIZE];
    FILE *file = fopen(host_home_file(host, SECRETS_FILE, path), "re");
    if (file == NULL && errno == ENOENT)
        return false;
    bool is_whole = file != NULL && fread(out, sizeof *out, 1, file) == 1 &&
                    load_u32(out->crc) == crc32c(0, &out->note, sizeof out->note);
    if (!is_whole)
        report(&host->report, REPORT_WARNING,
               "cannot use %s: %s. If the cluster has a login, the node may need a password to connect", path,
               file == NULL ? strerror(errno) : "it is damaged");
    if (file != NULL)
        fclose(file);
    return is_whole;
}

int host_secrets_begin(struct real_host *host)
{
    struct secrets_file file;
    if (sodium_init() < 0)
        return ERROR_IO;
    front_secrets_begin(host->front, &(struct secrets_host){host, keep, write_log},
                        recall(host, &file) ? &file.note : NULL);
    return OK;
}
