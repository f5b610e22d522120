/* Checks promises on files of observations (lib/check/promise/read_observations.h). */
#include "lab/cli/check_promise.h"

#include <stdbool.h>
#include <string.h>

#include "base/address_space.h"
#include "base/heap_system.h"
#include "lib/check/check.h"
#include "lib/check/promise/promise.h"
#include "lab/cli/check_input.h"
#include "lab/cli/cli.h"
#include "lockstep_check.h"

void check_promise_help(FILE *out)
{
    for (const struct promise *promise = promise_list(); promise->name != NULL; promise++)
        fprintf(out, "  %-27s %s\n", promise->name, promise->says);
}

static int check_file(const char *path, const char *name)
{
    char why[LOCKSTEP_CHECK_WHY_SIZE] = "there is no memory";
    struct heap *heap = heap_create_system(address_space_share(CHECK_MEMORY_USUAL, 90));
    enum lockstep_verdict verdict = LOCKSTEP_VERDICT_UNKNOWN;
    struct buffer text;
    if (heap != NULL) {
        buffer_init(&text, heap);
        if (check_input_read(path, &text, why, sizeof why))
            verdict = lockstep_check_promise(text.size > 0 ? (char *)text.data : "", text.size, name, why, sizeof why);
    }
    printf("%s: %s%s%s\n", path, verdict_name((enum verdict_kind)verdict), why[0] != '\0' ? " " : "", why);
    heap_destroy_system(heap);
    return (int)verdict;
}

int check_promise_files(const char *name, int count, char **paths)
{
    if (strcmp(name, "all") != 0 && promise_find(span_string(name)) == NULL) {
        fprintf(stderr, "lockstep check: there is no promise '%s'; there are:\n", name);
        check_promise_help(stderr);
        return CLI_USAGE;
    }
    bool illegal = false, unknown = false;
    for (int i = 0; i < count; i++) {
        int status = check_file(paths[i], name);
        illegal = illegal || status == CLI_FAILED;
        unknown = unknown || status == CLI_USAGE;
    }
    return illegal ? CLI_FAILED : unknown ? CLI_USAGE : CLI_OK;
}
