/* A process dies in the middle of an entry (world_fatal_entry.h). */
#include "lab/world/world_fatal_entry.h"

#include "base/panic.h"
#include "base/time.h"
#include "lab/world/world_state.h"

enum { RESTART_MS = 100 };

static void trap(void *context, uint32_t group, uint64_t index, const struct command *command)
{
    struct process *process = context;
    struct fatal_entry *entry = process->world->options.fatal_entry;
    uint32_t *deaths = &entry->nodes[process->place].deaths;
    (void)command;
    if (entry->death == NULL || group != WORLD_GROUP || index < entry->index || (entry->chosen && index > entry->index))
        return;
    if (!entry->chosen && entry->on_thread && entry->nodes[process->place].notes.marks[0].index != 0)
        return;
    entry->chosen = true;
    entry->index = index;
    if (entry->kills > 0 && *deaths == entry->kills)
        return;
    if (entry->kills == 0 && *deaths == CRASHES_MAX)
        world_fail(process->world, "LAST-RESORT", "node %u executes entry %llu, in which it has crashed twice",
                   process->id, (unsigned long long)index);
    ++*deaths;
    entry->nodes[process->place].last_end = entry->kills > 0 ? LAST_END_KILLED : LAST_END_CRASHED;
    longjmp(*entry->death, 1);
}

void fatal_entry_boot(struct process *process)
{
    struct fatal_entry *entry = process->world->options.fatal_entry;
    if (entry == NULL)
        return;
    invariant(process->place < FATAL_ENTRY_NODES_MAX, "a world with a fatal entry is small");
    struct last_resort *resort = &entry->nodes[process->place].resort;
    *resort = (struct last_resort){.notes = &entry->nodes[process->place].notes, .context = process, .trap = trap};
    last_resort_begin(resort, entry->nodes[process->place].last_end);
    entry->nodes[process->place].last_end = LAST_END_KILLED;
    process->options.last_resort = resort;
}

void fatal_entry_run(struct process *process)
{
    jmp_buf death;
    process->world->options.fatal_entry->death = &death;
    if (setjmp(death) == 0) {
        process_run(process);
    } else {
        process->world->stepping = NULL;
        process_crash(process, RESTART_MS * NS_PER_MS, process->boots);
    }
    process->world->options.fatal_entry->death = NULL;
}
