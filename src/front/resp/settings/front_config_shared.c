/* The replicated settings (service/kv/kv_setting.h) as parameters: between Redis' words and the service's numbers. */
#include <stdio.h>

#include "base/number.h"
#include "base/time.h"
#include "front/resp/settings/parameters.h"
#include "front/resp/core/front_text.h"
#include "front/resp/settings/cluster_settings.h"
#include "front/resp/settings/settings_state.h"

/* Their places are behind those of the settings. */
static const struct {
    const char *name;
    enum kv_setting setting;
} aliases[] = {
    {"hash-max-ziplist-entries", KV_HASH_ENTRIES}, {"hash-max-ziplist-value", KV_HASH_VALUE},
    {"zset-max-ziplist-entries", KV_ZSET_ENTRIES}, {"zset-max-ziplist-value", KV_ZSET_VALUE},
    {"list-max-ziplist-size", KV_LIST_SIZE},
};
_Static_assert(KV_SETTING_COUNT + sizeof aliases / sizeof aliases[0] <= 64, "front.wished_places has a bit for each");

#define POLICY_NAME(constant, name) name,
#define POLICY_LISTED(constant, name) ", " name
static const char *const policies[] = {KV_POLICY_LIST(POLICY_NAME)};

/* The letter A. */
enum { EVENTS_USUAL = (NOTIFY_NEW - 1) & ~(NOTIFY_KEYSPACE | NOTIFY_KEYEVENT | NOTIFY_MISS) };

static uint32_t setting_at(uint32_t place)
{
    return place < KV_SETTING_COUNT ? place : (uint32_t)aliases[place - KV_SETTING_COUNT].setting;
}

/* ---- reading values ---- */

/* 0: it is no such letter. */
static int events_of_letter(int letter)
{
    for (int bit = 0; KV_EVENT_LETTERS[bit] != '\0'; bit++)
        if (KV_EVENT_LETTERS[bit] == letter)
            return 1 << bit;
    return letter == 'A' ? EVENTS_USUAL : 0;
}

static bool events_read(struct span text, int64_t *out, char *why)
{
    snprintf(why, WHY_SIZE_MAX, "Invalid event class character. Use 'Ag$lshzxeKEtmdn'.");
    *out = 0;
    for (size_t i = 0; i < text.size; i++) {
        if (events_of_letter(text.data[i]) == 0)
            return false;
        *out |= events_of_letter(text.data[i]);
    }
    return true;
}

static bool policy_read(struct span text, int64_t *out, char *why)
{
    static const char listed[] = KV_POLICY_LIST(POLICY_LISTED);
    for (*out = 0; *out <= kv_setting_specs[KV_POLICY].max; ++*out)
        if (front_same(text, policies[*out]))
            return true;
    snprintf(why, WHY_SIZE_MAX, "argument(s) must be one of the following:%s", listed + 1);
    return false;
}

static bool number_read(uint32_t setting, struct span text, int64_t *out, char *why)
{
    const struct kv_setting_spec *spec = &kv_setting_specs[setting];
    uint64_t amount;
    bool parsed = setting == KV_LFU_DECAY              ? config_time_read(text, 60 * NS_PER_S, &amount)
                  : setting == KV_STREAM_IDMP_DURATION ? config_time_read(text, NS_PER_S, &amount)
                                                       : config_bytes_read(text, &amount);
    if (parsed && amount <= INT64_MAX) {
        *out = (int64_t)amount;
    } else if (!number_parse_i64(text, out)) {
        snprintf(why, WHY_SIZE_MAX, "argument couldn't be parsed into an integer");
        return false;
    }
    if (*out >= spec->min && *out <= spec->max)
        return true;
    snprintf(why, WHY_SIZE_MAX, "argument must be between %lld and %lld inclusive", (long long)spec->min,
             (long long)spec->max);
    return false;
}

bool front_settings_choose(struct shared_settings *settings, uint32_t place, struct span value, char *why)
{
    uint32_t setting = setting_at(place);
    int64_t *out = &settings->values[setting];
    settings->chosen[setting] = setting == KV_EVENTS   ? events_read(value, out, why)
                                : setting == KV_POLICY ? policy_read(value, out, why)
                                                       : number_read(setting, value, out, why);
    return settings->chosen[setting];
}

/* ---- to the service and back ---- */

bool front_settings_encode(const struct shared_settings *settings, struct buffer *out)
{
    char digits[KV_SETTING_COUNT][NUMBER_INTEGER_SIZE_MAX];
    struct span arguments[2 * KV_SETTING_COUNT] = {0};
    uint32_t count = 0;
    for (uint32_t i = 0; i < KV_SETTING_COUNT; i++) {
        if (!settings->chosen[i])
            continue;
        arguments[count++] = span_string(kv_setting_specs[i].name);
        arguments[count++] = span_of(digits[i], number_print_i64(digits[i], settings->values[i]));
    }
    return access_compose(out, OP_CONFIGURE, arguments, count);
}

bool front_settings_read(struct span answer, struct shared_settings *out)
{
    if (answer.size == 0 || answer.data[0] != '%')
        return false;
    for (struct span rest = resp_elements(answer); rest.size > 0;) {
        struct span name = resp_content(resp_next(&rest)), text = resp_content(resp_next(&rest));
        char why[WHY_SIZE_MAX];
        for (uint32_t i = 0; i < KV_SETTING_COUNT; i++)
            if (front_same(name, kv_setting_specs[i].name))
                out->chosen[i] = number_read(i, text, &out->values[i], why);
    }
    return true;
}

struct shared_settings front_settings_now(struct front *front)
{
    struct buffer answer;
    buffer_init(&answer, front->heap);
    if (access_read_here(&front->access, 0, OP_SETTINGS, NULL, &answer))
        (void)front_settings_read(buffer_span(&answer), &settings_of(front)->heard);
    buffer_free(&answer);
    struct shared_settings now;
    for (uint32_t i = 0; i < KV_SETTING_COUNT; i++) {
        now.chosen[i] = true;
        now.values[i] = settings_of(front)->heard.chosen[i] ? settings_of(front)->heard.values[i]
                                                            : kv_setting_specs[i].usual;
    }
    return now;
}

/* ---- the family ---- */

static const char *shared_name(const struct front *front, uint32_t place)
{
    (void)front;
    if (place < KV_SETTING_COUNT)
        return kv_setting_specs[place].name;
    place -= KV_SETTING_COUNT;
    return place < sizeof aliases / sizeof aliases[0] ? aliases[place].name : NULL;
}

static void events_print(int64_t events, struct buffer *out)
{
    for (const char *letter = "Ag$lshzxetdnKEm"; *letter != '\0'; letter++) {
        int bits = events_of_letter(*letter);
        if ((events & bits) != bits)
            continue;
        front_print(out, "%c", *letter);
        events &= ~bits;
    }
}

void front_settings_print(uint32_t setting, int64_t value, struct buffer *out)
{
    if (setting == KV_EVENTS)
        events_print(value, out);
    else if (setting == KV_POLICY)
        front_print(out, "%s", policies[value]);
    else
        front_print(out, "%lld", (long long)value);
}

static void shared_print(struct front *front, uint32_t place, struct buffer *out)
{
    front_settings_print(setting_at(place), front_settings_now(front).values[setting_at(place)], out);
}

/* The groups have taken it by the time that it is committed. */
static bool shared_set(struct front *front, uint32_t place, struct span value, bool commit, char *why)
{
    struct shared_settings tried;
    if (commit)
        cluster_settings_were_set(front);
    return front_settings_choose(commit ? &settings_of(front)->heard : &tried, place, value, why);
}

const struct config_family config_shared = {shared_name, shared_print, shared_set};

/* ---- CONFIG SET ---- */

bool front_config_is_valid(const struct front_call *call)
{
    FOR_FRONT_PARTS_IN(call->front, FRONT_PARTS_ALL,
                       if (part->takes_config != NULL && !part->takes_config(call)) return false);
    return true;
}

/* The replicated settings of a CONFIG SET without fault; false when there are none. */
static bool shared_part(const struct front_call *call, struct shared_settings *out)
{
    if (call->spec->op != OP_CONFIG_SET || !front_config_is_valid(call))
        return false;
    bool any = false;
    *out = (struct shared_settings){0};
    for (uint32_t i = 2; i < call->words.count; i += 2) {
        const char *name;
        char why[WHY_SIZE_MAX];
        for (uint32_t place = 0; (name = shared_name(call->front, place)) != NULL; place++)
            if (front_same(call_argument(call, i), name))
                any = front_settings_choose(out, place, call_argument(call, i + 1), why);
    }
    return any;
}

bool front_config_is_shared(const struct front_call *call)
{
    struct shared_settings settings;
    return shared_part(call, &settings);
}

bool front_config_encode(const struct front_call *call, struct buffer *out)
{
    struct shared_settings settings;
    if (!shared_part(call, &settings))
        return false;
    cluster_settings_expect(call->front, &settings);
    return front_settings_encode(&settings, out);
}
