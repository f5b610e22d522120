/* The own rows that hold scripts (kv_script.c) and functions (kv_function.c), for those who copy them. */
#ifndef LOCKSTEP_SERVICE_KV_SCRIPT_SCRIPT_ROWS_H
#define LOCKSTEP_SERVICE_KV_SCRIPT_SCRIPT_ROWS_H

#include "service/kv/store/items.h"

#define SCRIPT_LOADED "loaded scripts"
#define SCRIPT_EVALUATED "evaluated scripts"
#define SCRIPT_ORDER "evaluated order"
#define SCRIPT_LIBRARIES "libraries"
#define SCRIPT_FUNCTIONS "functions"
#define SCRIPT_LIBRARY_FUNCTIONS "library functions"

struct kv;

uint64_t kv_script_count(const struct kv *kv);
/* Adds the scripts that are missing here, from another group's row SCRIPT_LOADED or SCRIPT_EVALUATED. */
void kv_scripts_add(struct kv *kv, const struct items *row, bool are_loaded);

#endif
