/* The table of features, and which of them a run has (mix.h). */
#include <string.h>

#include "contract/text.h"
#include "lab/mix/feature.h"

#define DECLARE(name) extern const struct feature name##_feature;
MIX_FEATURES(DECLARE)

#define ADDRESS(name) &name##_feature,
const struct feature *const mix_features[FEATURE_COUNT] = {MIX_FEATURES(ADDRESS)};

_Static_assert((int)FEATURE_COUNT <= (int)MIX_FEATURES_MAX, "a set of features is one word");

uint32_t mix_feature_count(void)
{
    return FEATURE_COUNT;
}

const char *mix_feature_name(uint32_t place)
{
    return mix_features[place]->name;
}

const char *mix_feature_evidence(uint32_t place)
{
    return mix_features[place]->evidence;
}

void mix_list(uint64_t features, char out[MIX_LIST_SIZE])
{
    struct text text = text_begin(out, MIX_LIST_SIZE);
    for (uint32_t place = 0; place < FEATURE_COUNT; place++) {
        if ((features >> place & 1) == 0)
            continue;
        text_add(&text, out[0] != '\0' ? "," : "");
        text_add(&text, mix_features[place]->name);
    }
}

static uint32_t find(struct span name)
{
    uint32_t place = 0;
    while (place < FEATURE_COUNT && !span_equal(name, span_string(mix_features[place]->name)))
        place++;
    return place;
}

bool mix_choose(const char *text, struct mix_choice *out, char *why, size_t why_size)
{
    *out = (struct mix_choice){.draws = strcmp(text, "all") == 0};
    for (bool more = !out->draws; more; text++) {
        size_t size = strcspn(text, ",");
        uint32_t place = find(span_of(text, size));
        if (place == FEATURE_COUNT) {
            char all[MIX_LIST_SIZE];
            mix_list(UINT64_MAX, all);
            snprintf(why, why_size, "there is no feature '%.*s'; give all, or some of %s", (int)size, text, all);
            return false;
        }
        out->features |= UINT64_C(1) << place | mix_features[place]->needs;
        text += size;
        more = *text == ',';
    }
    return true;
}

uint64_t mix_draw(struct mix_choice choice, uint64_t seed)
{
    uint64_t features = choice.features;
    for (uint32_t place = 0; choice.draws && place < FEATURE_COUNT; place++) {
        const struct feature *feature = mix_features[place];
        if ((feature->needs & ~features) == 0 && world_key(seed, KEY_OUTSIDE, 3, place) % 100 < feature->percent)
            features |= UINT64_C(1) << place;
    }
    return features != 0 ? features : FEATURE_BIT(transactions);
}
