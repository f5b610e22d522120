/* Naming the transactions that are not whole (partial_report.h). */
#include "tools/rebuild/cluster/partial_report.h"

#include "tools/backup/backup_time.h"
#include "tools/rebuild/cluster/new_cluster.h"

enum { NAME_SIZE = 96, NAMES_SHOWN_MAX = TX_GROUPS_MAX + 1 };

static void add_group(struct text *text, const struct directory *directory, uint32_t number)
{
    const struct directory_group *group = directory_find_number(directory, number);
    text_add(text, number == 0 ? "default" : group != NULL ? group->name : "number ");
    if (number != 0 && group == NULL)
        text_add_u64(text, number);
}

static const char *group_name(char out[NAME_SIZE], const struct directory *directory, uint32_t number)
{
    struct text text = text_begin(out, NAME_SIZE);
    add_group(&text, directory, number);
    return out;
}

static void say_partial(void *context, const struct partial_transaction *partial)
{
    const struct directory *directory = context;
    char line[(NAMES_SHOWN_MAX + 8) * NAME_SIZE], other[NAME_SIZE];
    struct text text = text_begin(line, sizeof line);
    tx_id_print(&text, partial->id);
    if (partial->key.size > 0) {
        text_add(&text, " (key ");
        text_add(&text, moving_quoted(partial->key));
        text_add(&text, partial->key.size == TX_CLUE_KEY_MAX ? "...)" : ")");
    }
    text_add(&text, partial->kind == PARTIAL_HOME_UNKNOWN ? " is aborted in group" : " is committed in group");
    for (uint32_t i = 0; i < partial->group_count && i < NAMES_SHOWN_MAX; i++) {
        text_add(&text, i > 0 ? ", " : partial->group_count > 1 ? "s " : " ");
        add_group(&text, directory, partial->groups[i]);
    }
    if (partial->group_count > NAMES_SHOWN_MAX) {
        text_add(&text, " and ");
        text_add_u64(&text, partial->group_count - NAMES_SHOWN_MAX);
        text_add(&text, " more,");
    }
    moving_say("transaction %s and %s in group %s", line,
               partial->kind == PARTIAL_MISSING    ? "is missing"
               : partial->kind == PARTIAL_MAY_MISS ? "may be missing"
                                                   : "may be committed",
               group_name(other, directory, partial->other));
}

void partial_report(struct histories *histories, struct directory *directory)
{
    struct history_period early, late;
    char early_name[NAME_SIZE], late_name[NAME_SIZE];
    uint64_t count = histories_find_partial(histories, directory, say_partial, directory);
    if (count > 0)
        moving_say("transactions that may not be whole: %" PRIu64 ". These directories lack the rest of them; repair "
                   "their keys, add a survivor that got further, or restore a backup",
                   count);
    if (!histories_have_gap(histories, &early, &late))
        return;
    bool moved = late.moved_ms > late.began_ms;
    moving_say("group %s ends at %s, and %sgroup %s %s %s; if there were transactions over groups in between, they may "
               "not be whole, and cannot be named",
               group_name(early_name, directory, early.group), time_text(early.ended_ms * NS_PER_MS).text,
               moved ? "" : "the log of ", group_name(late_name, directory, late.group),
               moved ? "gives or takes keys as late as" : "begins only after its checkpoint of",
               time_text((moved ? late.moved_ms : late.began_ms) * NS_PER_MS).text);
}
