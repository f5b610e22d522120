/* Two clients, at nodes that do not lead, each want to count once: take the lock, read the counter, add to it under
 * GUARD, release. After any error they begin again. What docs/using/locks.md promises:
 *
 *     FENCE     nobody else has written between a client's read and its write
 *     RISE      a token is higher than all that were answered before it was asked for
 *     PROGRESS  each living client gets its turn, the lock is free in the end, and the members are equal */
#include "base/number.h"
#include "lab/search/story.h"

enum { GROUP = 0, BEGIN_MS = 500, TTL_MS = 400, FIRST_CLIENT = 2, LAST_CLIENT = 3, NO_FENCING = 1 };

struct contender {
    enum { ACQUIRES, READS, WRITES, RELEASES, DONE } step;
    int64_t token, token_before, count;
};

struct lock_story {
    struct story story;
    struct contender contenders[STORY_NODES_MAX]; /* by id */
    int64_t token_heard;                          /* the highest */
};

static void ask_next(struct lock_story *self, uint32_t id)
{
    struct story *story = &self->story;
    struct contender *contender = &self->contenders[id];
    long long token = contender->token;
    if (contender->step == ACQUIRES) {
        contender->token_before = self->token_heard;
        story_ask(story, id, "LOCK.ACQUIRE l TTL %d WAIT 0 BOUND", TTL_MS);
    } else if (contender->step == READS) {
        story_ask(story, id, "STRLEN n");
    } else if (contender->step == WRITES && story->rule == NO_FENCING) {
        story_ask(story, id, "APPEND n x");
    } else if (contender->step == WRITES) {
        story_ask(story, id, "GUARD l %lld APPEND n x", token);
    } else {
        story_ask(story, id, "LOCK.RELEASE l %lld", token);
    }
}

static bool contends(const struct lock_story *self, uint32_t id)
{
    return id >= FIRST_CLIENT && id <= LAST_CLIENT && id != self->story.dead && self->contenders[id].step != DONE;
}

static void acts(struct story *story)
{
    struct lock_story *self = (struct lock_story *)story;
    for (uint32_t id = FIRST_CLIENT; id <= LAST_CLIENT; id++)
        if (contends(self, id) && !story_is_asking(story, id))
            ask_next(self, id);
}

static void answered(struct story *story, uint32_t id, const struct world_answer *answer)
{
    struct lock_story *self = (struct lock_story *)story;
    struct contender *contender = &self->contenders[id];
    int64_t number = 0;
    if (!contends(self, id))
        return;
    if (answer->kind != WORLD_ANSWER_VALUE) {
        contender->step = contender->step == RELEASES ? DONE : ACQUIRES;
        return;
    }
    if (answer->bytes.data[0] != ':' ||
        !number_parse_i64(span_of(answer->bytes.data + 1, answer->bytes.size - 3), &number))
        world_violate(story->world, "REPLY", "a client gets no number");
    if (contender->step == ACQUIRES) {
        if (number <= contender->token_before || number == self->token_heard)
            world_violate(story->world, "RISE", "a token is no higher than one before it");
        contender->token = number;
        self->token_heard = number > self->token_heard ? number : self->token_heard;
    } else if (contender->step == READS) {
        contender->count = number;
    } else if (contender->step == WRITES && number != contender->count + 1) {
        world_violate(story->world, "FENCE", "another client has written between the read and the write of a holder");
    }
    contender->step++;
}

/* A lease that nobody has released must end, and a waiter that has gone must leave the line. */
static const char *look(struct story *story, uint64_t ms)
{
    struct lock_story *self = (struct lock_story *)story;
    if (ms < BEGIN_MS)
        return "PROGRESS it has not begun";
    acts(story);
    story->part = contends(self, FIRST_CLIENT) || contends(self, LAST_CLIENT) ? STORY_MIDDLE : STORY_AFTER;
    if (story->part == STORY_MIDDLE)
        return "PROGRESS a client does not get its turn";
    if (!story_serves_all(story, 1, "LOCK.ACQUIRE l TTL 1 WAIT 0"))
        return "PROGRESS the lock does not become free";
    return story_is_level(story, 1, GROUP) ? NULL : "PROGRESS a member stays behind";
}

static const struct plot_rule rules[] = {{"no-fencing", NO_FENCING}, {0}};

const struct plot lock_plot = {.name = "lock",
                               .about = "clients at nodes 2 and 3 write under a lock",
                               .size = sizeof(struct lock_story),
                               .rules = rules,
                               .look = look,
                               .answered = answered,
                               .acts = acts};
