#include "lab/cli/sim_history.h"

#include <errno.h>
#include <string.h>

#include "base/address_space.h"
#include "base/heap_system.h"
#include "lib/check/history/write_history.h"
#include "lab/cli/cli.h"
#include "lab/search/run_history.h"

static const size_t HEAP_BYTES = HEAP_GIB(64); /* address space */

static int complain(const struct sim_history *history, const char *why)
{
    fprintf(stderr, "lockstep sim: %s: %s\n", history->path, why);
    return CLI_FAILED;
}

int sim_history_begin(struct sim_history *history)
{
    if (history->path == NULL)
        return CLI_OK;
    history->file = fopen(history->path, "w");
    return history->file != NULL ? CLI_OK : complain(history, strerror(errno));
}

void sim_history_take(struct sim_history *history, const struct campaign_options *options,
                      const struct campaign_result *result, const struct world *world)
{
    if (history->path == NULL)
        return;
    if (strcmp(result->world.property, "CRASH") == 0) {
        complain(history, "the run broke off in the middle of a step, and what its clients saw is lost");
        return;
    }
    struct heap *heap = heap_create_system(address_space_share(HEAP_BYTES, 75));
    struct record *record = heap == NULL ? NULL : record_create(heap);
    errno = ENOMEM;
    history->written = record != NULL && run_history(world, options->world.client_count, 0, record) &&
                       write_history(record, history->file);
    if (!history->written)
        complain(history, strerror(errno));
    heap_destroy_system(heap);
    if (!world_history_whole(world))
        fprintf(stderr,
                "lockstep sim: %s: any key could be evicted in this run, so `lockstep check` may call it illegal\n",
                history->path);
    if ((result->world.classes_drawn & (WORLD_VALUE | WORLD_TRANSITION | WORLD_BYZANTINE)) != 0)
        fprintf(
            stderr,
            "lockstep sim: %s: nodes lied in this run; what one ordered in the name of its own clients is in nobody's "
            "history, so `lockstep check` may call it illegal\n",
            history->path);
}

int sim_history_end(struct sim_history *history)
{
    if (history->path == NULL)
        return CLI_OK;
    bool whole = !ferror(history->file), closed = fclose(history->file) == 0 && whole;
    if (history->written && !closed)
        complain(history, strerror(errno));
    return history->written && closed ? CLI_OK : CLI_FAILED;
}
