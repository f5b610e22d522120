/* Lists of rules that are switched off (rules.h). */
#include "contract/rules.h"

#include <string.h>

#include "base/panic.h"

bool rules_search(const char *const *list, const char *rule)
{
    for (; *list != NULL; list++)
        if (strcmp(*list, rule) == 0)
            return true;
    return false;
}

void rules_add(const char *list[RULES_OFF_MAX + 1], const char *rule)
{
    uint32_t count = 0;
    if (rules_search(list, rule))
        return;
    while (list[count] != NULL)
        count++;
    invariant(count < RULES_OFF_MAX, "there are at most RULES_OFF_MAX rules");
    list[count] = rule;
    list[count + 1] = NULL;
}

bool rule_has_owner(const char *rule, const char *owner)
{
    size_t size = strlen(owner);
    return strlen(rule) > size && memcmp(rule, owner, size) == 0 && rule[size] == ':';
}
