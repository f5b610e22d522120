#include "lib/check/check.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/check/causal/causal.h"
#include "lib/check/history/read_history.h"
#include "lib/check/object/object.h"
#include "lib/check/txn/txn.h"

/* causal_verify() takes time that grows with the square of the history. */
enum { CAUSAL_VERIFY_MAX = 2000, NO_LEVEL = -1 };

/* The levels of each checker by their numbers. */
static const char *object_level_name(int level)
{
    return level == OBJECT_LINEARIZABLE ? "linearizable" : level == OBJECT_SEQUENTIAL ? "sequential" : NULL;
}

static const char *level_name(enum check_checker checker, int level)
{
    switch (checker) {
    case CHECK_OBJECT:
        return object_level_name(level);
    case CHECK_CAUSAL:
        return level < CAUSAL_LEVEL_COUNT ? causal_level_name((enum causal_level)level) : NULL;
    case CHECK_LIST_APPEND:
    case CHECK_RW_REGISTER:
    case CHECK_KV_TRANSACTIONS:
    case CHECK_BANK:
        break;
    }
    return level < TXN_LEVELS ? txn_level_name((enum txn_level)level) : NULL;
}

/* The checkers of a model, the usual one first. */
static const struct {
    const char *model;
    enum check_checker checker;
    int type;
} rows[] = {
    {"register", CHECK_OBJECT, OBJECT_REGISTER},
    {"register", CHECK_CAUSAL, 0},
    {"cas-register", CHECK_OBJECT, OBJECT_REGISTER},
    {"multi-register", CHECK_OBJECT, OBJECT_MULTI_REGISTER},
    {"set", CHECK_OBJECT, OBJECT_SET},
    {"queue", CHECK_OBJECT, OBJECT_QUEUE},
    {"stack", CHECK_OBJECT, OBJECT_STACK},
    {"mutex", CHECK_OBJECT, OBJECT_MUTEX},
    {"fenced-mutex", CHECK_OBJECT, OBJECT_FENCED_MUTEX},
    {"counter", CHECK_OBJECT, OBJECT_COUNTER},
    {"kv", CHECK_OBJECT, OBJECT_KV},
    {"kv", CHECK_CAUSAL, 0},
    {"kv", CHECK_KV_TRANSACTIONS, 0},
    {"collections", CHECK_OBJECT, OBJECT_COLLECTIONS},
    {"list-append", CHECK_LIST_APPEND, 0},
    {"rw-register", CHECK_RW_REGISTER, 0},
    {"bank", CHECK_BANK, 0},
};
enum { ROW_COUNT = sizeof rows / sizeof rows[0] };

size_t check_list(char *out, size_t size)
{
    size_t used = 0;
    out[0] = '\0';
    for (unsigned row = 0; row < ROW_COUNT; row++) {
        bool first = row == 0 || strcmp(rows[row].model, rows[row - 1].model) != 0;
        if (first && used < size)
            used += (size_t)snprintf(out + used, size - used, "%s%s:", row == 0 ? "" : "\n", rows[row].model);
        for (int level = 0; level_name(rows[row].checker, level) != NULL && used < size; level++)
            used += (size_t)snprintf(out + used, size - used, " %s", level_name(rows[row].checker, level));
    }
    return used < size ? used : size - 1;
}

static bool has_transactions(const struct record *record)
{
    for (uint32_t at = 0; at < record->operation_count; at++)
        if (span_equal(record_text_of(record, record->operations[at].function), span_string("txn")))
            return true;
    return false;
}

/* The level's number in a row; NO_LEVEL when the row has none of that name. */
static int row_level(unsigned row, const char *level)
{
    for (int at = 0; level_name(rows[row].checker, at) != NULL; at++)
        if (level == NULL || strcmp(level_name(rows[row].checker, at), level) == 0)
            return at;
    return NO_LEVEL;
}

/* Lists what the model can be checked at, or all models. */
static void say_missing(const char *model, const char *level, char *why, size_t size)
{
    size_t used = 0;
    bool known = false;
    for (unsigned row = 0; row < ROW_COUNT; row++)
        known = known || strcmp(rows[row].model, model) == 0;
    if (known)
        used = (size_t)snprintf(why, size, "the model %s has no level '%s'; it has:", model, level);
    else
        used = (size_t)snprintf(why, size, "there is no model '%s'; there are:", model);
    for (unsigned row = 0; row < ROW_COUNT; row++) {
        bool first = row == 0 || strcmp(rows[row].model, rows[row - 1].model) != 0;
        if (!known && first && used < size)
            used += (size_t)snprintf(why + used, size - used, " %s", rows[row].model);
        for (int at = 0; known && strcmp(rows[row].model, model) == 0 && level_name(rows[row].checker, at) != NULL &&
                         used < size; at++)
            used += (size_t)snprintf(why + used, size - used, " %s", level_name(rows[row].checker, at));
    }
}

bool check_find(const char *model, const char *level, const struct record *record, struct check_choice *out, char *why,
                size_t why_size)
{
    bool transactions = record != NULL && has_transactions(record);
    for (unsigned row = 0; row < ROW_COUNT; row++) {
        if (strcmp(rows[row].model, model) != 0 || row_level(row, level) == NO_LEVEL)
            continue;
        if (level == NULL && strcmp(model, "kv") == 0 && transactions != (rows[row].checker == CHECK_KV_TRANSACTIONS))
            continue;
        *out = (struct check_choice){.model = rows[row].model, .type = rows[row].type, .at = row_level(row, level)};
        out->level = level_name(rows[row].checker, out->at);
        out->checker = rows[row].checker;
        if (transactions && out->checker == CHECK_OBJECT && out->type == OBJECT_REGISTER)
            out->type = OBJECT_MULTI_REGISTER; /* micro-operations name their registers */
        return true;
    }
    say_missing(model, level == NULL ? "" : level, why, why_size);
    return false;
}

bool check_begin_with(const struct check_choice *choice, struct record *record, const char *text, char *why,
                      size_t why_size)
{
    uint32_t value;
    bool registers =
        choice->checker == CHECK_CAUSAL || choice->checker == CHECK_RW_REGISTER ||
        (choice->checker == CHECK_OBJECT &&
         (choice->type == OBJECT_REGISTER || choice->type == OBJECT_KV || choice->type == OBJECT_MULTI_REGISTER));
    if (!registers)
        snprintf(why, why_size, "%s begins with nothing inside; an initial value is for registers and single keys",
                 choice->checker == CHECK_KV_TRANSACTIONS ? "a kv with transactions" : choice->model);
    else if (!read_value(record, span_string(text), &value))
        snprintf(why, why_size, "the initial value '%.40s' is neither JSON nor EDN", text);
    else if (choice->type == OBJECT_KV && choice->checker == CHECK_OBJECT && record_kind(record, value) >= VALUE_LIST)
        snprintf(why, why_size, "a key holds a string or a number, and not '%.40s'", text);
    else {
        record_begin_with(record, value);
        return true;
    }
    return false;
}

/* ---- what a record does not tell ---- */

/* Is the level about which operations were over before others began? */
static bool is_timed(const struct check_choice *choice)
{
    if (choice->checker == CHECK_OBJECT)
        return choice->at == OBJECT_LINEARIZABLE;
    return choice->at == (choice->checker == CHECK_CAUSAL ? (int)CAUSAL_LEVEL_EVENTUAL : (int)TXN_STRICT_SERIALIZABLE);
}

/* Is it about the order in which each process did things? */
static bool is_by_process(const struct check_choice *choice)
{
    return choice->checker == CHECK_CAUSAL || (choice->checker == CHECK_OBJECT && choice->at == OBJECT_SEQUENTIAL);
}

/* Lists the model's levels that need less. */
static void say_others(const struct check_choice *choice, char *why, size_t size)
{
    size_t used = strlen(why);
    const char *before = "; without, there are: ";
    for (unsigned row = 0; row < ROW_COUNT; row++) {
        struct check_choice other = {.checker = rows[row].checker};
        for (; strcmp(rows[row].model, choice->model) == 0 && level_name(other.checker, other.at) != NULL; other.at++)
            if (!is_timed(&other) && used < size) {
                used += (size_t)snprintf(why + used, size - used, "%s%s", before, level_name(other.checker, other.at));
                before = " ";
            }
    }
}

/* An operation that asks for something and got an error with its ok; RECORD_NEVER when there is none. A key-value store
 * answers so in its turn; of other objects nobody knows what that means. */
static uint32_t find_error(const struct check_choice *choice, const struct record *record)
{
    bool kv = choice->checker == CHECK_OBJECT && choice->type == OBJECT_KV;
    for (uint32_t at = 0; at < record->operation_count && !kv; at++) {
        const struct record_operation *operation = &record->operations[at];
        bool asks = operation->called == VALUE_NONE || record_kind(record, operation->called) == VALUE_NULL ||
                    record_kind(record, operation->called) >= VALUE_LIST;
        if (operation->error == RECORD_ERROR_ANSWERED && asks)
            return at;
    }
    return RECORD_NEVER;
}

/* Does the record tell what the level is about? */
static bool tells(const struct check_choice *choice, const struct record *record, char *why, size_t size)
{
    if (record->operation_count == 0)
        return true;
    const struct record_operation *first = &record->operations[0];
    uint32_t error = find_error(choice, record);
    if (error != RECORD_NEVER) {
        char text[200];
        record_print_operation(record, error, text, sizeof text);
        snprintf(why, size,
                 "line %" PRIu32 ": %s: an ok end with an error and no value may mean anything: let it end as fail or "
                 "info, or say the value",
                 record->operations[error].line, text);
    } else if (record->untimed && is_timed(choice)) {
        snprintf(why, size,
                 "line %" PRIu32 ": process %" PRId64 " ends what it did not invoke; %s needs to know when operations "
                 "began",
                 first->line, record->process_names[first->process], choice->level);
        say_others(choice, why, size);
    } else if (record->unattributed && is_by_process(choice)) {
        snprintf(why, size, "line %" PRIu32 ": no event has the member process, and %s is about what each process did",
                 first->line, choice->level);
    } else {
        return true;
    }
    return false;
}

static bool examine(const struct check_choice *choice, const struct record *record, const struct verdict *verdict,
                    struct heap *heap, char *why, size_t why_size, bool *examined)
{
    *examined = true;
    switch (choice->checker) {
    case CHECK_OBJECT:
        return object_verify(record, (enum object_type)choice->type, (enum object_level)choice->at, verdict, heap, why,
                             why_size);
    case CHECK_LIST_APPEND:
    case CHECK_RW_REGISTER:
        return txn_verify(record, (enum txn_level)choice->at, verdict, heap, why, why_size);
    case CHECK_CAUSAL:
        if (record->operation_count <= CAUSAL_VERIFY_MAX) {
            const char *wrong = causal_verify(record, (enum causal_level)choice->at, verdict, heap);
            snprintf(why, why_size, "%s", wrong == NULL ? "" : wrong);
            return wrong == NULL;
        }
        break;
    case CHECK_KV_TRANSACTIONS:
    case CHECK_BANK:
        break;
    }
    *examined = false;
    return true;
}

void check_run(const struct check_choice *choice, const struct record *record, const struct verdict_bounds *bounds,
               struct heap *heap, struct verdict *verdict, bool *examined)
{
    *verdict = (struct verdict){.kind = VERDICT_UNKNOWN};
    *examined = false;
    if (!tells(choice, record, verdict->reason, sizeof verdict->reason))
        return;
    switch (choice->checker) {
    case CHECK_OBJECT:
        object_check(record, (enum object_type)choice->type, (enum object_level)choice->at, bounds, heap, verdict);
        break;
    case CHECK_CAUSAL:
        causal_check(record, (enum causal_level)choice->at, bounds, heap, verdict);
        break;
    case CHECK_LIST_APPEND:
        txn_check_list_append(record, (enum txn_level)choice->at, bounds, heap, verdict);
        break;
    case CHECK_RW_REGISTER:
        txn_check_rw_register(record, (enum txn_level)choice->at, bounds, heap, verdict);
        break;
    case CHECK_KV_TRANSACTIONS:
        txn_check_kv(record, (enum txn_level)choice->at, bounds, heap, verdict);
        break;
    case CHECK_BANK:
        txn_check_bank(record, (enum txn_level)choice->at, bounds, heap, verdict);
        break;
    }
    char why[VERDICT_REASON_SIZE / 2];
    if (verdict->kind != VERDICT_OK || examine(choice, record, verdict, heap, why, sizeof why, examined))
        return;
    verdict_clear(verdict, heap);
    bool memory = strstr(why, "the memory") == why;
    snprintf(verdict->reason, sizeof verdict->reason, "%s%s",
             memory ? "" : "the checker's own witness was refused, which is an error of the checker: ", why);
}
