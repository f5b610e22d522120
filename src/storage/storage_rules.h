/* The rules of storage that the laboratory can switch off (contract/rules.h).
 * Each comment says what happens without the rule. */
#ifndef LOCKSTEP_STORAGE_STORAGE_RULES_H
#define LOCKSTEP_STORAGE_STORAGE_RULES_H

#include "contract/rules.h"

/* A write's error is dropped, and checks read the cache. */
#define SAFEGUARD_WRITE_ERROR "storage:write-error-unseen"

#define STORAGE_RULES SAFEGUARD_WRITE_ERROR

#endif
