/* The names of consistency levels (consistency_level.h). */
#include "service/users/consistency_level.h"

#include "base/number.h"
#include "service/users/user.h"

static const char *const names[] = {"default", "linearizable", "session", "bounded", "eventual"};

bool consistency_parse(struct span text, struct consistency *out)
{
    struct span name = {text.data, 0};
    while (name.size < text.size && text.data[name.size] != ':' && text.data[name.size] != ' ')
        name.size++;
    unsigned kind = 0;
    while (kind <= CONSISTENCY_EVENTUAL && !command_word_is(name, names[kind]))
        kind++;
    int64_t bound_ms = 0;
    bool good = kind == CONSISTENCY_BOUNDED ? number_parse_i64(span_from(text, name.size + 1), &bound_ms) &&
                                                  bound_ms >= 1 && bound_ms <= CONSISTENCY_BOUND_MS_MAX
                                            : kind <= CONSISTENCY_EVENTUAL && name.size == text.size;
    if (good)
        *out = (struct consistency){(enum consistency_kind)kind, (uint32_t)bound_ms};
    return good;
}

void consistency_print(struct text *out, struct consistency level, const char *separator)
{
    text_add(out, names[level.kind]);
    if (level.kind != CONSISTENCY_BOUNDED)
        return;
    text_add(out, separator);
    text_add_u64(out, level.bound_ms);
}
