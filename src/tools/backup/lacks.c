/* What a partial backup lacks, in words (lacks.h). */
#include "tools/backup/lacks.h"

#include "contract/text.h"
#include "tools/backup/backup_time.h"

enum { NAMED_MAX = 6 };

static void add_lack(struct text *text, const struct lacked_shard *lack)
{
    text_add(text, lack->has_state ? "slots " : "all keys of slots ");
    text_add_u64(text, lack->shard.first_slot);
    text_add(text, " to ");
    text_add_u64(text, lack->shard.end_slot - 1);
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
