/* The entries that a recovery leaves out (skipping.h). */
#include "tools/rebuild/sources/skipping.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "tools/rebuild/cluster/new_cluster.h"
#include "host/real/crash_file.h"

static struct {
    struct crash_file crashes;
    /* Lists of entries, each followed by a comma; the text ends with a zero. `skipped` has both names of each. */
    struct buffer wanted, skipped;
} skipping;

static const char *text_of(const struct buffer *list)
{
    return list->size > 0 ? (const char *)list->data : NULL;
}

static void add(struct buffer *list, const char *entries)
{
    list->heap = moving_heap();
    list->size -= list->size > 0;
    moving_require_memory(buffer_append(list, entries, strlen(entries)) && buffer_append(list, ",", 2));
}

/* A survivor that has not crashed twice itself may have the entry in its log too, so one list serves for all. */
static void find_fatal_entries(const char *directory, bool skips)
{
    struct crash_notes notes;
    if (!crash_file_read(directory, &notes))
        return;
    for (const struct suspect_entry *entry = notes.suspects; entry < notes.suspects + ENTRY_MARKS; entry++) {
        if (entry->index == 0 || entry->name[0] == '\0')
            continue;
        if (entry->crashes < CRASHES_MAX) {
            moving_say("%s: its node has ended more than once in entry %s (%s), perhaps because it was killed; if that "
                       "command is the cause, --skip-entry %s leaves it out",
                       directory, entry->name, entry->command, entry->name);
            continue;
        }
        moving_say("%s: its node has crashed twice in entry %s (%s)%s", directory, entry->name, entry->command,
                   skips ? "" : "; --skip would leave that out");
        if (skips && !entry_list_has(text_of(&skipping.wanted), entry->name))
            add(&skipping.wanted, entry->name);
    }
}

static void has_skipped(void *context, const struct suspect_entry *entry)
{
    (void)context;
    if (entry_list_has(text_of(&skipping.skipped), entry->name))
        return;
    char numbered[ENTRY_NAME_SIZE];
    snprintf(numbered, sizeof numbered, "%" PRIu32 ":%" PRIu64, entry->group, entry->index);
    add(&skipping.skipped, entry->name);
    add(&skipping.skipped, numbered);
    moving_say("entry %s (%s) is skipped", entry->name, entry->command);
}

/* This runs in a signal handler. Formatting numbers and strings takes neither a lock nor memory. */
static void name_own_crash(uint32_t group, uint64_t index)
{
    char line[300];
    int size = snprintf(line, sizeof line,
                        "lockstep recover: it has crashed in entry %" PRIu64 " of the group with the number %" PRIu32
                        "; to go on without that command, remove what is in --data, and add --skip-entry %" PRIu32
                        ":%" PRIu64 "\n",
                        index, group, group, index);
    ssize_t written = write(STDERR_FILENO, line, (size_t)size);
    (void)written; /* there is nobody else to tell */
}

struct last_resort *skipping_begin(const struct skip_wish *wish, char *const *directories, int count)
{
    if (wish->entries != NULL && !entry_list_is_valid(wish->entries))
        moving_fail("--skip-entry %s: expected entries as a node's log names them, such as default:1234",
                    wish->entries);
    if (wish->entries != NULL)
        add(&skipping.wanted, wish->entries);
    for (int i = 0; i < count; i++)
        find_fatal_entries(directories[i], wish->fatal);
    if (wish->fatal && skipping.wanted.size == 0)
        moving_fail("--skip: none of these nodes has crashed twice in one entry; add the directory of one that has, or "
                    "name the entry with --skip-entry");
    skipping.crashes.resort = (struct last_resort){.skipped = text_of(&skipping.wanted), .has_skipped = has_skipped};
    moving_require_memory(crash_file_open(&skipping.crashes, NULL));
    crash_file_watch(name_own_crash);
    return &skipping.crashes.resort;
}

void skipping_check(const struct skip_wish *wish)
{
    for (const char *at = wish->entries; at != NULL && *at != '\0'; at += strspn(at, ",")) {
        char name[ENTRY_NAME_SIZE];
        size_t size = strcspn(at, ",");
        snprintf(name, sizeof name, "%.*s", (int)size, at);
        if (size > 0 && !entry_list_has(text_of(&skipping.skipped), name))
            moving_fail("--skip-entry %s: these directories have no such command after their checkpoints; correct the "
                        "entry, or leave it out",
                        name);
        at += size;
    }
}

void skipping_end(void)
{
    if (skipping.skipped.size > 0)
        moving_say("a skipped command has failed and changed nothing, and the commands after it were executed without "
                   "it; if a node has answered it, that write is lost. Stop the client that sent it, because the same "
                   "command would crash the new cluster too");
    else if (skipping.wanted.size > 0)
        moving_say("nothing was skipped: these directories have no such entry after their checkpoints");
}
