/* One pass over the history for many watchers that are far behind (watch.h).
 *
 * A piece with all keys costs as much as many that pass over all but a few, so a pass is made only for a crowd.
 * Whatever is unusual, such as a compaction or a slow client, is left to the watcher's own reads. */
#include "base/compare.h"
#include "base/time.h"
#include "front/etcd/watch/watch.h"

enum { FAR_REVISIONS = 256, CROWD = 16 };
/* A watcher waits so long for others. While more keep coming it waits up to the second time, or there would be a pass
 * for every few of them. */
static const int64_t COMPANY_NS = 20 * NS_PER_MS, COMPANY_NS_MAX = 500 * NS_PER_MS;

static struct watcher *watcher_at(struct link *link)
{
    return LINK_OWNER(link, struct watcher, behind);
}

bool watch_pass_add(struct watch_feed *feed, struct watcher *watcher)
{
    struct watch_pass *pass = &feed->pass;
    int64_t now_ns = access_clock_ns(&feed->front->access);
    bool joins = !list_is_empty(&pass->joined) && watcher->next >= pass->next + (pass->skip > 0);
    /* One that has found no company reads for itself for a while, instead of waiting after each piece. */
    bool was_alone = watcher->alone_ns > now_ns && list_is_empty(&pass->joined) && list_is_empty(&pass->awaiting);
    bool is_far = watcher->next + FAR_REVISIONS <= feed->next || watcher->next <= pass->far_until;
    if (!is_far || was_alone || !etcd_call_has_room(watcher->stream->call))
        return false;
    if (!joins && list_is_empty(&pass->awaiting))
        pass->last_ns = now_ns + COMPANY_NS_MAX;
    if (!joins)
        pass->from_ns = earlier(now_ns + COMPANY_NS, pass->last_ns);
    watcher->pass = joins ? PASS_JOINED : PASS_AWAITED;
    watcher->knows_pass = true;
    watcher->stream->passing++;
    list_append(joins ? &pass->joined : &pass->awaiting, &watcher->behind);
    return true;
}

void watch_pass_remove(struct watcher *watcher)
{
    if (watcher->pass == PASS_NONE)
        return;
    watcher->pass = PASS_NONE;
    watcher->stream->passing--;
    link_remove(&watcher->behind);
}

static void dismiss(struct watch_feed *feed, struct link *watchers)
{
    while (!list_is_empty(watchers)) {
        watcher_at(watchers->next)->alone_ns = feed->front->access.now_ns + 50 * COMPANY_NS;
        watch_feed_leave_cursor(feed, watcher_at(watchers->next));
    }
}

static void begin(struct watch_feed *feed)
{
    struct watch_pass *pass = &feed->pass;
    uint32_t count = 0;
    pass->next = INT64_MAX;
    pass->skip = 0;
    for (struct link *link = pass->awaiting.next; link != &pass->awaiting; link = link->next, count++)
        pass->next = watcher_at(link)->next < pass->next ? watcher_at(link)->next : pass->next;
    if (count < CROWD)
        dismiss(feed, &pass->awaiting);
    for (struct link *link; (link = list_take(&pass->awaiting)) != NULL;) {
        watcher_at(link)->pass = PASS_JOINED;
        list_append(&pass->joined, link);
    }
}

static void take_piece(struct watch_feed *feed, struct span bytes)
{
    struct watch_pass *pass = &feed->pass;
    struct names_answer answer;
    struct names_events piece;
    bool moves = names_answer_open(bytes, &answer) && answer.error == NAMES_OK &&
                 names_take_events(&answer.rest, &piece) && (piece.next > pass->next || piece.skip > 0);
    if (moves)
        watch_feed_hand_out(feed, true, answer.rest, &piece);
    if (!moves || pass->next >= watch_feed_reach(feed))
        dismiss(feed, &pass->joined);
}

static void on_piece(const struct ask *ask, const struct answer *answer)
{
    struct watch_feed *feed = ask->context;
    feed->pass.asking = false;
    take_piece(feed, answer->kind == ANSWER_VALUE && ask->group == feed->group ? answer->bytes : (struct span){0});
}

int64_t watch_pass_next_ns(const struct watch_pass *pass)
{
    if (pass->asking)
        return INT64_MAX;
    return !list_is_empty(&pass->joined) ? 0 : !list_is_empty(&pass->awaiting) ? pass->from_ns : INT64_MAX;
}

/* It may read twice as much as the feed, so that it reaches a feed that is at its limit. */
void watch_pass_turn(struct watch_feed *feed, bool has_copy)
{
    struct watch_pass *pass = &feed->pass;
    if (watch_pass_next_ns(pass) > feed->front->access.now_ns)
        return;
    if (list_is_empty(&pass->joined))
        begin(feed);
    for (size_t bytes = 0; !list_is_empty(&pass->joined) && !pass->asking && bytes < 2 * WATCH_BYTES_A_TURN;) {
        bool composed = watch_feed_compose(feed, pass->next, pass->skip);
        pass->asking = composed && !has_copy && watch_feed_ask(feed, on_piece, pass->next);
        if (!pass->asking)
            take_piece(feed, watch_feed_read_here(feed, composed));
        bytes += feed->reply.size;
    }
}
