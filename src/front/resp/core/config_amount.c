/* Sizes and times with their units, as CONFIG SET reads them (front_text.h). */
#include "base/time.h"
#include "front/resp/core/front_internal.h"
#include "front/resp/core/front_text.h"

enum { MIB = 1 << 20 };

struct unit {
    const char *name;
    uint64_t factor;
};

/* Digits, and one of those units. The last has no name. */
static bool amount_read(struct span text, const struct unit *units, uint64_t *out)
{
    size_t digits = 0;
    while (digits < text.size && text.data[digits] >= '0' && text.data[digits] <= '9')
        digits++;
    uint64_t number;
    if (!front_number(span_of(text.data, digits), &number))
        return false;
    for (const struct unit *unit = units; unit->name != NULL; unit++) {
        if (front_same(span_from(text, digits), unit->name) && number <= UINT64_MAX / unit->factor) {
            *out = number * unit->factor;
            return true;
        }
    }
    return false;
}

bool config_bytes_read(struct span text, uint64_t *out)
{
    static const struct unit units[] = {{"", 1},           {"b", 1},           {"k", 1000},
                                        {"kb", 1024},      {"m", 1000000},     {"mb", MIB},
                                        {"g", 1000000000}, {"gb", 1024 * MIB}, {0}};
    return amount_read(text, units, out);
}

bool config_time_read(struct span text, int64_t unit_ns, uint64_t *out)
{
    static const struct unit units[] = {{"us", NS_PER_US},    {"ms", NS_PER_MS},      {"s", NS_PER_S},
                                        {"m", 60 * NS_PER_S}, {"h", 3600 * NS_PER_S}, {0}};
    uint64_t ns;
    if (!amount_read(text, units, &ns))
        return config_bytes_read(text, out);
    *out = ns / (uint64_t)unit_ns;
    return ns % (uint64_t)unit_ns == 0;
}
