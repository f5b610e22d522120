/* An import that is under way, from LEVEL_IMPORTS on (tools/moving/import.h). Each group with keys has that state, and
 * the two commands go to all of them in one transaction.
 *
 *     IMPORT.BEGIN   keys and fields keep their deadlines, but none expires; clients are refused
 *     IMPORT.END     ends that, in a time that does not depend on the data
 *
 * The cluster is behind the import's source. If keys expired by its own clock, it would lose one whose deadline the
 * source has extended in time. So it waits for the source to delete them, as any replica does (kv_expired_until_ms).
 *
 * Until the import ends, the keys are a partial or stale copy, which no application may take for its data. Only
 * commands with KV_FLAG_NO_TOUCH reach them, which is how tools differ from applications. This guards against mistakes,
 * and is no access control.
 *
 * The own row KV_IMPORT_ROW has one item while an import is under way. */
#ifndef LOCKSTEP_SERVICE_KV_IMPORT_H
#define LOCKSTEP_SERVICE_KV_IMPORT_H

#include "contract/service.h"

#define KV_IMPORT_ROW "import"
/* The key in database 0 in which an import numbers its transactions. It is all that an import of release 1.0 leaves. */
#define KV_IMPORT_KEY "lockstep:import"

#define KV_ERROR_IMPORTING                                                                                             \
    "IMPORTING the keys are not served, because `lockstep import` is running or has not finished; `lockstep doctor` "  \
    "says what to do"

struct kv;
struct kv_call;

enum import_state kv_import_state(const struct kv *kv);

/* Every group knows of an import of this release. Of one of release 1.0, only the group with KV_IMPORT_KEY does. */
static inline bool kv_import_is_unfinished(const struct kv *kv)
{
    return kv_import_state(kv) != IMPORT_NONE;
}

/* Sets WATCHER_IMPORT from the row. */
void kv_import_load(struct kv *kv);
/* For a command that arrives while that is set. True after an answered error. */
bool kv_import_refuses(struct kv_call *call);

#endif
