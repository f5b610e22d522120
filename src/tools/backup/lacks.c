/* What a partial backup lacks, in words (lacks.h). */
#include "tools/backup/lacks.h"

#include "contract/text.h"
#include "tools/backup/backup_time.h"
#include "tools/common/moving.h"

enum { NAMED_MAX = 6 };

struct lacks_text slots_text(const struct key_prefix *prefix, uint32_t first_slot, uint32_t end_slot)
{
    struct lacks_text out;
    struct text text = text_begin(out.text, sizeof out.text);
    text_add(&text, "slots ");
    text_add_u64(&text, first_slot);
    text_add(&text, " to ");
    text_add_u64(&text, end_slot - 1);
    if (prefix->size > 0) {
        text_add(&text, " for the prefix ");
        text_add(&text, moving_quoted(key_prefix_span(prefix)));
    }
    return out;
}

static void add_lack(struct text *text, const struct lacked_shard *lack)
{
    const struct directory_shard *shard = &lack->shard;
    if (shard->end_slot == 0) {
        text_add(text, "the last transactions of an emptied shard");
    } else {
        text_add(text, lack->has_state ? "" : "all keys of ");
        text_add(text, slots_text(&shard->prefix, shard->first_slot, shard->end_slot).text);
    }
    text_add(text, " (");
    text_add(text, lack->name);
    text_add(text, ")");
    if (!lack->has_state)
        return;
    text_add(text, " from ");
    text_add(text, lack->since_ns != 0 ? time_text(lack->since_ns).text : "its last checkpoint");
    text_add(text, " on");
}

struct lacks_text lacks_text(const struct lacked_shard *lacks, uint32_t count)
{
    struct lacks_text out;
    struct text text = text_begin(out.text, sizeof out.text);
    for (uint32_t i = 0; i < count && i < NAMED_MAX; i++) {
        text_add(&text, i == 0 ? "" : i + 1 == count ? " and " : ", ");
        add_lack(&text, &lacks[i]);
    }
    if (count > NAMED_MAX) {
        text_add(&text, " and the slots of ");
        text_add_u64(&text, count - NAMED_MAX);
        text_add(&text, " more, which `lockstep backup check` lists");
    }
    return out;
}
