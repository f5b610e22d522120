/* Measuring keys. The tool scans all databases in small steps, so no node is held. */
#ifndef LOCKSTEP_CLI_SHARDS_KEY_SCAN_H
#define LOCKSTEP_CLI_SHARDS_KEY_SCAN_H

#include "admin/cluster_link.h"
#include "base/bytes.h"

struct key_scan {
    const char *purpose; /* for the lines of progress */
    void *context;
    void (*begin)(void *context); /* also when the scan begins again after an error */
    void (*add)(void *context, struct span key, int64_t bytes);
    /* If these are NULL, all keys are measured. */
    bool (*wants)(const void *context, struct span key);
    bool (*goes_on)(const void *context);
};

/* Asks the node at `address`, and prints its progress to standard error if it takes long. If it returns false, `why`
 * says why. */
bool key_scan_run(const char *address, const struct key_scan *scan, char why[CLUSTER_WHY_SIZE]);

#endif
