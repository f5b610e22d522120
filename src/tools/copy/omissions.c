/* Refusing or leaving out (omissions.h). */
#include "tools/copy/omissions.h"

#include "tools/common/moving.h"

enum { TOLD_MAX = 1000 };

static void refuse(struct omissions *omissions, const char *sentence)
{
    if (!omissions->defers)
        moving_fail("%s", sentence);
    if (omissions->refusal[0] == '\0')
        (void)snprintf(omissions->refusal, sizeof omissions->refusal, "%s", sentence);
}

void omit(struct omissions *omissions, struct span name, const char *why, const char *remedy)
{
    if (!omissions->are_allowed) {
        char sentence[sizeof omissions->refusal];
        (void)snprintf(sentence, sizeof sentence, "%s %s; %s%s--skip-unsupported leaves it out", moving_quoted(name),
                       why, remedy != nullptr ? remedy : "", remedy != nullptr ? ". Or " : "");
        refuse(omissions, sentence);
        return;
    }
    if (omissions->told.heap == nullptr)
        intern_init(&omissions->told, moving_heap());
    uint32_t count = omissions->told.count;
    if (count < TOLD_MAX && intern_id(&omissions->told, name) == count)
        moving_warn("%s %s, so it is left out%s", moving_quoted(name), why,
                    count + 1 == TOLD_MAX ? ". Further ones are not named" : "");
}

void omissions_check(struct omissions *omissions, struct state state)
{
    uint32_t place = 0;
    if (state_is_of_import(state))
        refuse(omissions, "an import is running, or has not finished; `lockstep doctor` says what to do");
    for (const char *group; (group = state_next_lacking_group(state, &place)) != nullptr;)
        omit(omissions, span_string(group), "is a group whose protocol keeps no common log of its keys", nullptr);
}
