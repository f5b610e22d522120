/* Suspect entries: how they are counted, named and judged (last_resort.h). */
#include "node/last_resort.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/hash.h"
#include "contract/reply.h"
#include "node/kernel/node_internal.h"
#include "node/node_rules.h"
#include "service/commands.h"

_Static_assert(ENTRY_MARKS == 1 + NODE_AHEAD_MAX, "the loop and each job have a mark");
enum { KEY_SHOWN_MAX = 40 };

/* ---- suspects ---- */

static struct suspect_entry *suspect_find(struct crash_notes *notes, uint32_t group, uint64_t index)
{
    for (struct suspect_entry *suspect = notes->suspects; suspect < notes->suspects + ENTRY_MARKS; suspect++)
        if (suspect->index == index && suspect->group == group)
            return suspect;
    return NULL;
}

/* Takes a free place, or else that of the suspect with the fewest crashes. */
static struct suspect_entry *suspect_add(struct crash_notes *notes, uint32_t group, uint64_t index)
{
    struct suspect_entry *place = notes->suspects;
    for (struct suspect_entry *other = place; other < notes->suspects + ENTRY_MARKS && place->index != 0; other++)
        if (other->index == 0 || other->crashes < place->crashes)
            place = other;
    *place = (struct suspect_entry){.index = index, .group = group};
    return place;
}

static void update_careful(struct last_resort *resort)
{
    resort->careful = resort->skipped != NULL;
    for (uint32_t i = 0; i < ENTRY_MARKS; i++)
        resort->careful |= resort->notes->suspects[i].index != 0;
}

void last_resort_begin(struct last_resort *resort, enum last_end end)
{
    struct crash_notes *notes = resort->notes;
    for (struct entry_mark *mark = notes->marks; mark < notes->marks + ENTRY_MARKS; mark++) {
        uint64_t index = mark->index;
        mark->index = 0; /* first, so that a kill at this point cannot count one crash twice */
        if (index == 0 || end == LAST_END_UNKNOWN)
            continue;
        struct suspect_entry *suspect = suspect_find(notes, mark->group, index);
        if (suspect == NULL)
            suspect = suspect_add(notes, mark->group, index);
        suspect->crashes += end == LAST_END_CRASHED;
    }
    for (struct suspect_entry *suspect = notes->suspects; suspect < notes->suspects + ENTRY_MARKS; suspect++)
        suspect->name[ENTRY_NAME_SIZE - 1] = suspect->command[ENTRY_NAME_SIZE - 1] = '\0';
    update_careful(resort);
}

/* Earlier suspects go too: a checkpoint from another node has carried this one past them. */
void last_resort_acquit(struct last_resort *resort, uint32_t group, uint64_t index)
{
    struct crash_notes *notes = resort->notes;
    for (struct suspect_entry *suspect = notes->suspects; suspect < notes->suspects + ENTRY_MARKS; suspect++)
        if (suspect->index != 0 && suspect->index <= index && suspect->group == group)
            *suspect = (struct suspect_entry){0};
    update_careful(resort);
}

bool last_resort_wants(const struct last_resort *resort, uint32_t group, uint64_t index)
{
    return resort->skipped != NULL || suspect_find(resort->notes, group, index) != NULL;
}

/* ---- names ---- */

bool entry_list_is_valid(const char *list)
{
    for (const char *at = list;; at++) {
        const char *end = at + strcspn(at, ","), *digits = end;
        while (digits > at && digits[-1] >= '0' && digits[-1] <= '9')
            digits--;
        if (digits == end || *digits == '0' || digits - at < 2 || digits[-1] != ':')
            return false;
        if (*end == '\0')
            return true;
        at = end;
    }
}

bool entry_list_has(const char *list, const char *name)
{
    for (const char *at = list; at != NULL && *at != '\0'; at += strspn(at, ",")) {
        size_t size = strcspn(at, ",");
        if (span_equal(span_of(at, size), span_string(name)))
            return true;
        at += size;
    }
    return false;
}

static bool is_listed(const char *list, const struct suspect_entry *entry)
{
    char numbered[ENTRY_NAME_SIZE];
    snprintf(numbered, sizeof numbered, "%" PRIu32 ":%" PRIu64, entry->group, entry->index);
    return entry_list_has(list, entry->name) || entry_list_has(list, numbered);
}

/* A command that may wait travels as the second argument of one that names its connection. */
static struct command clients_command(const struct command *command)
{
    struct span rest = command->arguments, head, bytes;
    struct command inner;
    bool wrapped = command->op == OP_FROM && argument_next(&rest, &head) && argument_next(&rest, &bytes) &&
                   command_open(bytes, &inner);
    return wrapped ? inner : *command;
}

static void describe(const struct command *entry, char out[ENTRY_NAME_SIZE])
{
    struct command command = clients_command(entry);
    const struct command_spec *spec = command_by_op(command.op);
    if (spec == NULL) {
        snprintf(out, ENTRY_NAME_SIZE, "internal command %u", command.op);
        return;
    }
    char shown[KEY_SHOWN_MAX + 1] = "";
    struct command_keys keys = command_keys_of(spec, &command);
    struct span key;
    if (!command_keys_next(&keys, &key))
        key.size = 0;
    for (size_t i = 0; i < key.size && i < KEY_SHOWN_MAX; i++)
        shown[i] = key.data[i] >= ' ' && key.data[i] <= '~' ? (char)key.data[i] : '?';
    snprintf(out, ENTRY_NAME_SIZE, "%s%s%s%s", spec->name, key.size > 0 ? " " : "", shown,
             key.size > KEY_SHOWN_MAX ? "..." : "");
}

/* ---- judging ---- */

static void stop_before(struct node *node, const struct suspect_entry *suspect)
{
    char sentence[sizeof node->failure];
    snprintf(sentence, sizeof sentence,
             "it has crashed twice in entry %.56s (%.72s); `lockstep recover --skip` goes on without that command, and "
             "--retry-entry tries it again",
             suspect->name, suspect->command);
    node_fail(node, "%s", sentence, ERROR_INVALID);
}

enum entry_verdict last_resort_judge(struct member *member, uint64_t index, const struct command *command)
{
    static const uint64_t key[2] = {1, 2};
    struct last_resort *resort = member->node->options->last_resort;
    struct suspect_entry *suspect = suspect_find(resort->notes, member->spec->group, index);
    if (suspect == NULL && resort->skipped == NULL)
        return ENTRY_EXECUTE;
    struct suspect_entry entry = {.index = index, .group = member->spec->group};
    snprintf(entry.name, sizeof entry.name, "%s:%" PRIu64, member->spec->name, index);
    bool skipped = is_listed(resort->skipped, &entry);
    if (suspect == NULL && !skipped)
        return ENTRY_EXECUTE;
    describe(command, entry.command);
    if (suspect != NULL) {
        /* Another command at the same index means that the notes have outlived the log that they were about. */
        entry.checksum = hash_keyed(key, command->whole.data, command->whole.size) | 1;
        entry.crashes = suspect->checksum == 0 || suspect->checksum == entry.checksum ? suspect->crashes : 0;
        *suspect = entry;
    }
    bool fatal = entry.crashes >= CRASHES_MAX && !is_listed(resort->retried, &entry) &&
                 !rule_is_off(member->spec, SAFEGUARD_LAST_RESORT);
    if (skipped) {
        buffer_clear(&member->reply);
        (void)reply_error(&member->reply, "ERR the command was skipped, because it crashes the nodes");
        resort->has_skipped(resort->context, &entry);
        return ENTRY_SKIP;
    }
    if (fatal)
        stop_before(member->node, &entry);
    return fatal ? ENTRY_STOP : ENTRY_EXECUTE;
}
