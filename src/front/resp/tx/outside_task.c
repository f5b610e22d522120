/* Identifiers, and performing a task (outside.h). Nothing here touches a front. */
#include "front/resp/core/front_text.h"
#include "front/resp/tx/outside.h"

static const char OURS[] = "lockstep-";

void outside_id_print(char out[LOCKSTEP_PARTICIPANT_ID_SIZE], const char *name, uint64_t cluster,
                      const struct outside_found *of)
{
    struct text text = text_begin(out, LOCKSTEP_PARTICIPANT_ID_SIZE);
    text_add(&text, OURS);
    text_add(&text, name);
    text_add(&text, "-");
    text_add_u64(&text, cluster);
    text_add(&text, "-");
    if (of == NULL)
        return;
    text_add_u64(&text, of->home);
    text_add(&text, "-");
    tx_id_print(&text, of->id);
}

static bool parse_rest(const char *rest, struct outside_found *out)
{
    uint64_t home;
    size_t digits = strcspn(rest, "-");
    if (rest[digits] == '\0' || !front_number(span_of(rest, digits), &home) || home > UINT32_MAX)
        return false;
    out->home = (uint32_t)home;
    return tx_id_parse(span_string(rest + digits + 1), &out->id);
}

struct listing {
    const char *prefix;
    struct outside_result *out;
};

static void take_found(void *context, const char *id)
{
    const struct listing *listing = context;
    struct outside_result *out = listing->out;
    size_t size = strlen(listing->prefix), named = sizeof OURS + strcspn(listing->prefix + sizeof OURS - 1, "-");
    if (strncmp(id, listing->prefix, size) == 0) {
        if (out->found_count < OUTSIDE_FOUND_MAX && parse_rest(id + size, &out->found[out->found_count]))
            out->found_count++;
    } else if (strncmp(id, listing->prefix, named) == 0 && out->foreign[0] == '\0') {
        struct text text = text_begin(out->foreign, sizeof out->foreign);
        text_add(&text, id);
    }
}

void outside_perform(const struct lockstep_participant *functions, const struct outside_task *task,
                     struct outside_result *out)
{
    out->found_count = 0;
    out->foreign[0] = out->call.why[0] = '\0';
    if (task->word == TX_VOTE)
        out->answer = functions->is_prepared(&out->call, task->id);
    else if (task->word == TX_COMMIT)
        out->answer = functions->commit(&out->call, task->id);
    else if (task->word == TX_ABORT)
        out->answer = functions->abort(&out->call, task->id);
    else
        out->answer = functions->list(&out->call, take_found, &(struct listing){task->id, out});
    if (out->answer != LOCKSTEP_PARTICIPANT_YES && out->answer != LOCKSTEP_PARTICIPANT_NO)
        out->answer = LOCKSTEP_PARTICIPANT_UNREACHABLE;
    out->call.why[sizeof out->call.why - 1] = '\0';
}
