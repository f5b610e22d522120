/* Lookouts (lookout.h). Answers come inside the node's turn, so they only wake commands and make a lookout due. */
#include "front/resp/block/lookout.h"

#include "base/hash.h"
#include "base/time.h"
#include "front/resp/block/block_state.h"
#include "front/resp/core/front_text.h"
#include "front/resp/core/front_directory.h"
#include "node/node_shards.h"
#include "service/kv/wait/kv_ready.h"

struct lookout {
    struct front *front;
    struct lookout *next; /* in its bucket */
    struct link link;     /* among those that are due or retired */
    struct link line;
    struct patience patience;
    bool wakes_all, asks, is_retired;
    uint64_t round;   /* how many answers it has had */
    uint32_t called;  /* posts of this round that have not been released */
    int64_t again_ns; /* it does not ask before then */
    size_t size;
    uint8_t question[];
};

static struct span question_of(const struct lookout *lookout)
{
    return span_of(lookout->question, lookout->size);
}

/* Returns the link to the lookout with that question, or else the last link of its bucket. */
static struct lookout **find(struct front *front, struct span question)
{
    const uint64_t key[2] = {front->options.seed, 0};
    struct lookout **at = &lookouts_of(front)->buckets[hash_keyed(key, question.data, question.size) % LOOKOUT_BUCKETS];
    while (*at != NULL && !span_equal(question_of(*at), question))
        at = &(*at)->next;
    return at;
}

static void make_due(struct lookout *lookout)
{
    if (lookout->link.next == NULL)
        list_append(&lookouts_of(lookout->front)->due, &lookout->link);
    front_wake(lookout->front, FRONT_PART_block);
}

static void destroy(struct lookout *lookout)
{
    link_remove(&lookout->link);
    heap_free(lookout->front->heap, lookout);
}

/* ---- the line ---- */

bool lookout_join(struct front *front, struct post *post, struct span question, bool wakes_all)
{
    struct lookout **at = find(front, question), *lookout = *at;
    if (lookout == NULL) {
        lookout = *at = heap_alloc(front->heap, sizeof *lookout + question.size);
        if (lookout == NULL)
            return false;
        *lookout = (struct lookout){.front = front, .wakes_all = wakes_all, .size = question.size};
        memcpy(lookout->question, question.data, question.size);
        list_init(&lookout->line);
    }
    post->lookout = lookout;
    list_append(&lookout->line, &post->link);
    make_due(lookout);
    return true;
}

void lookout_release(struct post *post)
{
    struct lookout *lookout = post->lookout;
    if (lookout == NULL)
        return;
    if (post->called_in != 0 && post->called_in == lookout->round && --lookout->called == 0)
        lookout->again_ns = 0;
    post->called_in = 0;
    make_due(lookout);
}

void lookout_leave(struct post *post)
{
    lookout_release(post);
    link_remove(&post->link);
    post->lookout = NULL;
}

/* The first post behind `after` whose command sleeps; NULL: there is none. */
static struct post *next_asleep(const struct lookout *lookout, const struct link *after)
{
    for (struct link *at = after->next; at != &lookout->line; at = at->next)
        if (LINK_OWNER(at, struct post, link)->sleeper->sleeps)
            return LINK_OWNER(at, struct post, link);
    return NULL;
}

static void call(struct lookout *lookout, uint64_t count, enum lookout_news news)
{
    struct post *post = next_asleep(lookout, &lookout->line);
    for (; post != NULL && lookout->called < count; post = next_asleep(lookout, &post->link)) {
        post->called_in = lookout->round;
        lookout->called++;
        post->sleeper->wake(post->sleeper, post->key, news);
    }
}

/* ---- asking ---- */

/* How many commands the answer has something for. Only the elements of lists and sorted sets are counted. */
static uint64_t ready_count(struct span value)
{
    if (value.size > 0 && value.data[0] == '*' && resp_elements(value).size > 0)
        value = resp_elements(value);
    else if (!span_equal(value, span_string(READY_YES)))
        return 0;
    uint64_t count = 0;
    return front_number(resp_content(value), &count) ? count : 0;
}

static void hear(const struct ask *ask, const struct answer *answer)
{
    struct lookout *lookout = ask->context;
    struct front *front = lookout->front;
    lookout->asks = false;
    if (lookout->is_retired) {
        destroy(lookout);
        return;
    }
    struct span value = answer->kind == ANSWER_VALUE ? answer->bytes : span_string("");
    bool is_over = span_equal(value, span_string("*-1\r\n")) || span_equal(value, span_string("_\r\n"));
    uint64_t count = is_over ? 0 : ready_count(value);
    enum lookout_news news = count > 0 ? LOOKOUT_READY : is_over ? LOOKOUT_TIME_OVER : LOOKOUT_FAILED;
    lookout->round++;
    lookout->called = 0;
    call(lookout, lookout->wakes_all ? UINT64_MAX : count, news);
    lookout->again_ns = news == LOOKOUT_FAILED ? front->now_ns + LOOKOUT_REST_MS * NS_PER_MS
                        : lookout->called > 0 ? front->now_ns + READY_GRACE_MS * NS_PER_MS + node_travel_ns(front->node)
                                              : 0;
    make_due(lookout);
}

/* The group hears of that together with the next question, so it costs no log write of its own. */
static void untie(struct lookout *lookout)
{
    struct access *access = &lookout->front->access;
    access->handed_in |= lookout->patience.tie != 0;
    await_answered(access, &lookout->patience);
}

static void ask_again(struct lookout *lookout)
{
    struct front *front = lookout->front;
    struct command command = {0};
    struct span key = {0};
    (void)command_open(question_of(lookout), &command);
    (void)argument_next(&command.arguments, &key);
    const struct ask ask = {
        .group = front_group_of_key(front, key), .command = question_of(lookout), .done = hear, .context = lookout};
    untie(lookout);
    lookout->patience = await_begin(&front->access, LOOKOUT_WATCH_MS * NS_PER_MS);
    lookout->asks = node_reach_group(front->node, ask.group) && node_request_room(front->node, ask.group, false) &&
                    ask_once(&front->access, &ask, &lookout->patience) == NULL;
    if (!lookout->asks)
        lookout->again_ns = front->now_ns + LOOKOUT_REST_MS * NS_PER_MS;
}

static void retire(struct lookout *lookout)
{
    *find(lookout->front, question_of(lookout)) = lookout->next;
    untie(lookout);
    lookout->is_retired = true;
    if (lookout->asks)
        list_append(&lookouts_of(lookout->front)->retired, &lookout->link);
    else
        destroy(lookout);
}

/* ---- all of them ---- */

static bool has_to_ask(const struct lookout *lookout)
{
    return !lookout->asks && next_asleep(lookout, &lookout->line) != NULL;
}

void lookouts_turn(struct front *front)
{
    struct link due;
    list_move(&due, &lookouts_of(front)->due);
    for (struct link *link; (link = list_take(&due)) != NULL;) {
        struct lookout *lookout = LINK_OWNER(link, struct lookout, link);
        if (list_is_empty(&lookout->line)) {
            retire(lookout);
            continue;
        }
        if (lookout->again_ns <= front->now_ns && has_to_ask(lookout))
            ask_again(lookout);
        if (has_to_ask(lookout))
            make_due(lookout);
    }
}

int64_t lookouts_next_ns(const struct front *front)
{
    const struct link *due = &lookouts_of(front)->due;
    int64_t next_ns = INT64_MAX;
    for (struct link *at = due->next; at != due; at = at->next) {
        const struct lookout *lookout = LINK_OWNER(at, struct lookout, link);
        next_ns = front_earlier_ns(next_ns, list_is_empty(&lookout->line) ? 0 : lookout->again_ns);
    }
    return next_ns < front->now_ns ? front->now_ns : next_ns;
}

void lookouts_init(struct front *front)
{
    list_init(&lookouts_of(front)->due);
    list_init(&lookouts_of(front)->retired);
}

/* All connections have been freed, so each lookout is due or retired. */
void lookouts_free(struct front *front)
{
    struct lookouts *all = lookouts_of(front);
    if (all->due.next == NULL)
        return;
    for (struct link *link; (link = list_take(&all->due)) != NULL || (link = list_take(&all->retired)) != NULL;)
        destroy(LINK_OWNER(link, struct lookout, link));
}
