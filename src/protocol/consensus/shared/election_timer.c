/* How long a member waits for a leader (election_timer.h). */
#include "protocol/consensus/shared/election_timer.h"

#include "base/time.h"

enum { LATE_TIMES = 3, ADDED_TIMEOUTS_MAX = 3, OVERLAP_MS = 10 };

static int64_t added_ns(const struct election_timer *timer)
{
    int64_t most_ns = ADDED_TIMEOUTS_MAX * timer->timeout_ns;
    return timer->late_ns < most_ns / LATE_TIMES ? timer->late_ns * LATE_TIMES : most_ns;
}

int64_t election_timer_patience_ns(const struct election_timer *timer)
{
    return timer->timeout_ns + added_ns(timer);
}

bool election_timer_tries_overlap(const struct election_timer *timer)
{
    return timer->late_ns >= OVERLAP_MS * NS_PER_MS;
}

void election_timer_postpone(struct election_timer *timer, int64_t now_ns)
{
    timer->since_ns = now_ns;
    timer->deadline_ns = now_ns + timer->drawn_ns + added_ns(timer);
}

void election_timer_fired(struct election_timer *timer)
{
    int64_t deadline_ns = timer->since_ns + timer->drawn_ns + added_ns(timer);
    bool quick = timer->deadline_ns - timer->since_ns < timer->drawn_ns;
    timer->at_ns = EFFECT_DISARM;
    if (!quick && deadline_ns > timer->deadline_ns)
        timer->deadline_ns = deadline_ns;
}

void election_timer_draw(struct election_timer *timer, int64_t now_ns)
{
    timer->drawn_ns = timer->timeout_ns + (int64_t)random_below(timer->random, (uint64_t)timer->timeout_ns);
    election_timer_postpone(timer, now_ns);
}

void election_timer_try(struct election_timer *timer, int64_t now_ns)
{
    election_timer_draw(timer, now_ns);
    if (timer->quick_tries == 0)
        return;
    timer->quick_tries--;
    int64_t quick_ns = random_between(timer->random, 10 * NS_PER_MS, 20 * NS_PER_MS);
    if (quick_ns < timer->drawn_ns)
        timer->deadline_ns = now_ns + quick_ns;
}

bool election_timer_leaves(struct election_timer *timer, bool full, int64_t now_ns)
{
    if (!full || timer->left)
        return false;
    timer->left = true;
    election_timer_draw(timer, now_ns);
    return true;
}

void election_timer_broken(struct election_timer *timer, int64_t now_ns)
{
    timer->quick_tries = ELECTION_QUICK_TRIES;
    int64_t most_ns = timer->timeout_ns / 4;
    if (most_ns > 10 * NS_PER_MS)
        most_ns = 10 * NS_PER_MS;
    timer->deadline_ns = now_ns + random_between(timer->random, 0, most_ns);
}

void election_timer_arm(struct election_timer *timer, struct effects *out)
{
    if (timer->at_ns <= timer->deadline_ns)
        return; /* it fires before, and looks at the deadline then */
    timer->at_ns = timer->deadline_ns;
    effect_arm(out, timer->slot, timer->name, 0, timer->deadline_ns);
}
