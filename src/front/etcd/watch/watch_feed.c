/* Reading the history, for all watchers at once and for those that are behind (watch.h). */
#include "base/compare.h"
#include "base/time.h"
#include "front/etcd/etcd_memory.h"
#include "front/etcd/watch/watch.h"
#include "service/names/names_request.h"

enum {
    SMALL_BYTES = ETCD_ROOM_BYTES / 2, /* of events; half leaves room for the encoding of their response */
    FEED_PIECES_A_TURN = 64,
    BEHIND_PIECES_A_TURN = 16, /* so that other work gets between */
    BURST_BYTES_A_WATCHER = 256,
    BURST_BYTES_MAX = 2 << 20,
    PIECE_HEAD_BYTES = 256, /* about what it costs to turn to a watcher */
};
/* Without a copy, the feed polls often after a change, and less and less often while nothing happens. */
static const int64_t REST_NS_MIN = NS_PER_MS, REST_NS_MAX = 50 * NS_PER_MS;

static struct watch_stream *stream_at(struct link *link)
{
    return LINK_OWNER(link, struct watch_stream, link);
}

static struct watcher *first_behind(const struct watch_stream *stream)
{
    return LINK_OWNER(stream->behind.next, struct watcher, behind);
}

static bool is_current(const struct watcher *watcher)
{
    return watcher->behind.next == NULL;
}

static void move_feed(struct watch_feed *feed, int64_t next)
{
    feed->light_from = feed->next = next;
    feed->light_bytes = feed->skip = 0;
}

/* Of a piece that has ended inside a revision: the events of the revisions before. */
static struct span whole_revisions(struct span events, const struct names_events *piece)
{
    struct span rest = events, behind = events;
    if (piece->skip == 0)
        return events;
    for (struct names_event event; names_take_event(&rest, &event) && event.kv.mod_revision < piece->next;)
        behind = rest;
    return span_of(events.data, events.size - behind.size);
}

/* ---- watchers and streams ---- */

/* It goes on even without room, or a client that has stopped reading would keep all others from gathering. */
static bool gathers(const struct watch_feed *feed, const struct watch_stream *stream)
{
    return feed->gatherer != NULL && feed->gatherer->stream == stream && !etcd_call_is_over(stream->call);
}

static void end_gathering(struct watch_feed *feed)
{
    feed->gatherer = NULL;
    chain_free(&feed->gathered);
}

/* Each watcher gets its own copy of an event, so they leave a quarter of the heap to everything else. The piece that
 * has just been read does not count, or it would be read and dropped again and again. */
static bool is_short_of_memory(const struct watch_feed *feed)
{
    return heap_used(feed->front->access.heap) - feed->reply.capacity > etcd_memory_short_bytes(feed->front);
}

/* False: events of that size must wait, and no wake tells when that changes. An inner watch keeps no responses. */
static bool can_take(const struct watch_feed *feed, const struct watch_stream *stream, size_t size)
{
    const struct etcd_connection *connection = stream->call->connection;
    if (size > SMALL_BYTES && etcd_call_is_crowded(stream->call))
        return false;
    return connection == NULL || !is_short_of_memory(feed) ||
           (size <= SMALL_BYTES && etcd_connection_unread(connection) <= SMALL_BYTES);
}

/* Thousands of watchers on one stream would fill its room with one small event each, and most would fall behind. So
 * their connection may hold about as much again as they take themselves. */
static bool has_room_for_burst(const struct watch_stream *stream)
{
    const struct etcd_call *call = stream->call;
    size_t bytes = smaller((uint64_t)stream->count * BURST_BYTES_A_WATCHER, BURST_BYTES_MAX);
    return etcd_call_has_room(call) ||
           (!etcd_call_is_over(call) && call->connection != NULL && etcd_connection_unread(call->connection) < bytes);
}

void watch_feed_serve(struct watch_feed *feed, struct watch_stream *stream)
{
    if (gathers(feed, stream) && stream->queued.next == NULL)
        list_append(&feed->queue, &stream->queued);
    if (gathers(feed, stream) || !etcd_call_has_room(stream->call))
        return;
    if (list_is_empty(&stream->behind))
        stream->refused_bytes = 0;
    else if (first_behind(stream)->retry_ns > feed->front->access.now_ns)
        etcd_call_wake_at(stream->call, first_behind(stream)->retry_ns);
    else if (!can_take(feed, stream, stream->refused_bytes))
        etcd_call_wake_at(stream->call, feed->front->access.now_ns + REST_NS_MAX);
    else if (stream->queued.next == NULL)
        list_append(&feed->queue, &stream->queued);
    if (list_is_empty(&stream->behind) && stream->passing == 0 && stream->owes_progress)
        feed->due = feed->owes_progress = true;
}

static void fall_behind(struct watch_feed *feed, struct watcher *watcher)
{
    list_append(&watcher->stream->behind, &watcher->behind);
    watch_feed_serve(feed, watcher->stream);
}

void watch_feed_leave_cursor(struct watch_feed *feed, struct watcher *watcher)
{
    int64_t cursor = watcher->pass == PASS_JOINED ? feed->pass.next : is_current(watcher) ? feed->next : 0;
    bool was_current = is_current(watcher);
    watcher->next = watcher->next > cursor ? watcher->next : cursor;
    watch_pass_remove(watcher);
    if (was_current || watcher->next < watch_feed_reach(feed))
        fall_behind(feed, watcher);
    else
        watch_feed_serve(feed, watcher->stream);
}

void watch_feed_add_stream(struct watch_feed *feed, struct watch_stream *stream)
{
    if (list_is_empty(&feed->streams)) {
        move_feed(feed, 0);
        feed->pass.far_until = 0;
        feed->group = feed->front->group.number;
        feed->progress_ns = access_clock_ns(&feed->front->access) + feed->progress_interval_ns;
    }
    list_append(&feed->streams, &stream->link);
}

void watch_feed_add(struct watch_feed *feed, struct watcher *watcher, const struct names_answer *answer)
{
    if (feed->watcher_count++ == 0 && feed->next <= answer->revision)
        move_feed(feed, answer->revision + 1);
    feed->range_bytes += watcher_range_bytes(watcher);
    watch_tree_add(&feed->tree, &watcher->node);
    watcher->goes_on = watcher->next > answer->compacted;
    if (!watcher->goes_on || (watcher->next < watch_feed_reach(feed) && !watch_pass_add(feed, watcher)))
        fall_behind(feed, watcher);
}

void watch_feed_remove(struct watch_feed *feed, struct watcher *watcher)
{
    feed->watcher_count--;
    feed->range_bytes -= watcher_range_bytes(watcher);
    feed->reader = feed->reader != watcher ? feed->reader : NULL;
    if (feed->gatherer == watcher)
        end_gathering(feed);
    watch_tree_remove(&feed->tree, &watcher->node);
    watch_pass_remove(watcher);
    link_remove(&watcher->behind);
    watch_feed_serve(feed, watcher->stream);
}

uint32_t watch_feed_count_behind(const struct watch_feed *feed)
{
    uint32_t count = 0;
    for (struct link *link = feed->streams.next; link != &feed->streams; link = link->next) {
        const struct link *behind = &stream_at(link)->behind;
        count += stream_at(link)->passing;
        for (const struct link *at = behind->next; at != behind; at = at->next)
            count++;
    }
    return count;
}

static void end_streams(struct watch_feed *feed, const char *why)
{
    for (struct link *link = feed->streams.next; link != &feed->streams; link = link->next)
        etcd_call_unavailable(stream_at(link)->call, span_string(why));
}

/* ---- progress ---- */

/* A client resumes behind the revision that it is told, so that must not lie before a watcher's start. */
static bool has_reached_feed(const struct watch_feed *feed, const struct watcher *watcher)
{
    return is_current(watcher) && watcher->next <= feed->next;
}

/* A request is dropped, as in etcd, if a watcher starts in the future. */
static void answer_progress(struct watch_feed *feed)
{
    feed->owes_progress = false;
    for (struct link *link = feed->streams.next; link != &feed->streams; link = link->next) {
        struct watch_stream *stream = stream_at(link);
        if (!stream->owes_progress || !list_is_empty(&stream->behind) || stream->passing > 0 ||
            !etcd_call_has_room(stream->call))
            continue;
        stream->owes_progress = false;
        uint32_t reached = 0;
        while (reached < stream->count && has_reached_feed(feed, stream->watchers[reached]))
            reached++;
        if (reached == stream->count)
            watch_send_progress(stream, WATCH_ID_NONE, feed->next - 1);
    }
}

static void notify_progress(struct watch_feed *feed)
{
    feed->progress_ns = feed->front->access.now_ns + feed->progress_interval_ns;
    for (struct link *link = feed->streams.next; link != &feed->streams; link = link->next) {
        struct watch_stream *stream = stream_at(link);
        for (uint32_t i = 0; i < stream->count; i++) {
            struct watcher *watcher = stream->watchers[i];
            if (watcher->wants_progress && !watcher->had_events && has_reached_feed(feed, watcher) &&
                etcd_call_has_room(stream->call))
                watch_send_progress(stream, watcher->id, feed->next - 1);
            watcher->had_events = false;
        }
    }
}

/* ---- the feed ---- */

struct handing {
    bool of_pass;
    struct span event;
    struct watcher *first, **last; /* those that the piece concerns */
};

static void touch(void *context, struct watch_node *node)
{
    struct handing *handing = context;
    struct watcher *watcher = (struct watcher *)node;
    if (handing->of_pass ? watcher->pass != PASS_JOINED : !is_current(watcher))
        return;
    if (watcher->events.size == 0) {
        watcher->events.data = handing->event.data;
        watcher->next_touched = NULL;
        *handing->last = watcher;
        handing->last = &watcher->next_touched;
    }
    watcher->events.size = (size_t)(handing->event.data - watcher->events.data) + handing->event.size;
}

/* Returns the first of the watchers that the events concern. */
static struct watcher *touch_all(struct watch_feed *feed, bool of_pass, struct span events)
{
    struct handing handing = {.of_pass = of_pass, .last = &handing.first};
    struct names_event event;
    for (struct span before = events; names_take_event(&events, &event); before = events) {
        handing.event = span_of(before.data, before.size - events.size);
        watch_tree_find(&feed->tree, event.kv.key, touch, &handing);
    }
    return handing.first;
}

/* Inside a large revision, the watchers that it concerns only fall behind. */
void watch_feed_hand_out(struct watch_feed *feed, bool of_pass, struct span events, const struct names_events *piece)
{
    int64_t *next = of_pass ? &feed->pass.next : &feed->next;
    uint64_t *skip = of_pass ? &feed->pass.skip : &feed->skip;
    bool is_inside = *skip > 0 || (piece->skip > 0 && piece->next == *next);
    if (!is_inside && piece->next <= *next)
        return;
    struct watcher *watcher = touch_all(feed, of_pass, is_inside ? events : whole_revisions(events, piece));
    for (; watcher != NULL; watcher = watcher->next_touched) {
        const struct watch_stream *stream = watcher->stream;
        if (!is_inside && has_room_for_burst(stream) && can_take(feed, stream, watcher->events.size))
            watcher_send_events(watcher, watcher->events, piece->next - 1);
        else if (watcher->next < piece->next + (is_inside && piece->skip > 0))
            watch_feed_leave_cursor(feed, watcher);
        watcher->events = (struct span){0};
    }
    if (!of_pass) {
        feed->light_from = is_inside ? INT64_MAX : *next;
        feed->light_bytes = events.size;
    }
    *next = piece->next;
    *skip = is_inside ? piece->skip : 0;
}

/* The feed cannot have the events from its cursor on. Each watcher finds out for itself whether it can. */
static void skip_to(struct watch_feed *feed, int64_t next)
{
    for (struct link *link = feed->streams.next; link != &feed->streams; link = link->next)
        for (uint32_t i = 0; i < stream_at(link)->count; i++)
            if (is_current(stream_at(link)->watchers[i]))
                watch_feed_leave_cursor(feed, stream_at(link)->watchers[i]);
    move_feed(feed, next);
}

/* A feed that wants no events reads from the last revision that there could be, and so learns only the present one. */
static int64_t feed_from(const struct watch_feed *feed)
{
    return feed->watcher_count > 0 && !feed->skips ? feed->next : INT64_MAX;
}

/* Takes the answer to a read from that revision. Returns true if the feed has caught up. A node that is short of
 * memory may fail to read a large piece. Then only the watches that want it are to suffer. */
static bool take_piece(struct watch_feed *feed, struct span bytes, int64_t from)
{
    struct names_answer answer;
    struct names_events piece = {0};
    if (from != feed_from(feed))
        return false;
    bool is_read = names_answer_open(bytes, &answer) &&
                   (answer.error == NAMES_COMPACTED || names_take_events(&answer.rest, &piece));
    feed->skips = !is_read && from != INT64_MAX;
    if (feed->skips)
        return false;
    if (!is_read) {
        end_streams(feed, "this node could not read the next events, probably for want of memory; watch again");
        return true;
    }
    bool is_pending = piece.next == from && piece.skip == 0 && from <= answer.revision;
    if (feed->watcher_count == 0)
        move_feed(feed, answer.revision + 1);
    else if (answer.error == NAMES_COMPACTED || is_pending || (from == INT64_MAX && answer.revision >= feed->next))
        skip_to(feed, answer.revision + 1);
    else if (from != INT64_MAX)
        watch_feed_hand_out(feed, false, answer.rest, &piece);
    if (feed->next > answer.revision && feed->owes_progress)
        answer_progress(feed);
    return feed->next > answer.revision;
}

/* False: the heap is full. */
static bool compose(struct watch_feed *feed, const struct names_watch *watch)
{
    buffer_clear(&feed->command);
    return names_compose_events(&feed->command, watch);
}

bool watch_feed_compose(struct watch_feed *feed, int64_t from, uint64_t skip)
{
    struct span zero = span_of("", 1);
    return compose(feed, &(struct names_watch){.key = zero,
                                               .end = zero,
                                               .from = from,
                                               .bytes = WATCH_PIECE_BYTES,
                                               .prev_kv = skip == 0,
                                               .in_steps = true,
                                               .goes_on = true,
                                               .skip = skip});
}

static bool compose_for_all(struct watch_feed *feed)
{
    return watch_feed_compose(feed, feed_from(feed), feed_from(feed) == feed->next ? feed->skip : 0);
}

struct span watch_feed_read_here(struct watch_feed *feed, bool composed)
{
    bool read = composed && etcd_read_here(feed->front, buffer_span(&feed->command), &feed->reply);
    return read ? buffer_span(&feed->reply) : (struct span){0};
}

bool watch_feed_ask(struct watch_feed *feed, void (*done)(const struct ask *, const struct answer *), int64_t from)
{
    return ask_begin(&feed->front->access, &(struct ask){.group = feed->group,
                                                         .read = true,
                                                         .command = buffer_span(&feed->command),
                                                         .done = done,
                                                         .context = feed,
                                                         .note = (uint64_t)from});
}

static void follow_copy(struct watch_feed *feed, uint64_t index)
{
    feed->due |= index != feed->index;
    feed->index = index;
    for (size_t i = 0, bytes = 0; feed->due && i < FEED_PIECES_A_TURN && bytes < WATCH_BYTES_A_TURN; i++) {
        feed->due = !take_piece(feed, watch_feed_read_here(feed, compose_for_all(feed)), feed_from(feed));
        bytes += feed->reply.size;
    }
}

static void on_poll(const struct ask *ask, const struct answer *answer)
{
    struct watch_feed *feed = ask->context;
    int64_t before = feed->next;
    feed->polling = false;
    if (answer->kind == ANSWER_VALUE && ask->group == feed->group)
        feed->due |= !take_piece(feed, answer->bytes, (int64_t)ask->note);
    feed->rest_ns = feed->next != before ? REST_NS_MIN : 2 * feed->rest_ns;
    feed->rest_ns = feed->rest_ns < REST_NS_MAX ? feed->rest_ns : REST_NS_MAX;
    feed->poll_ns = answer->now_ns + feed->rest_ns;
}

static void poll_group(struct watch_feed *feed)
{
    int64_t now_ns = feed->front->access.now_ns;
    if (feed->polling || (!feed->due && now_ns < feed->poll_ns))
        return;
    feed->due = false;
    feed->poll_ns = now_ns + REST_NS_MAX;
    feed->polling = compose_for_all(feed) && watch_feed_ask(feed, on_poll, feed_from(feed));
}

/* ---- watchers that are behind ---- */

static void advance(struct watch_feed *feed, struct watcher *watcher, int64_t next)
{
    bool has_moved = next > watcher->next;
    /* The feed has heard from the group of more than this copy has yet, or the events of a deletion are not there. */
    if (!has_moved && watcher->next < watch_feed_reach(feed))
        watcher->retry_ns = feed->front->access.now_ns + REST_NS_MAX;
    if (has_moved && next < watch_feed_reach(feed))
        feed->pass.far_until = later(feed->pass.far_until, watcher->next);
    watcher->next = has_moved ? next : watcher->next;
    watcher->goes_on = true;
    link_remove(&watcher->behind);
    if (watcher->next < watch_feed_reach(feed) && !(has_moved && watch_pass_add(feed, watcher)))
        list_append(&watcher->stream->behind, &watcher->behind);
}

static void gather(struct watch_feed *feed, struct watcher *watcher, struct span events,
                   const struct names_events *piece)
{
    if (feed->gatherer != NULL && feed->gatherer != watcher) {
        list_append(&feed->waiting, &watcher->stream->queued);
        return;
    }
    feed->gatherer = watcher;
    feed->gathered_skip = piece->skip;
    watcher_gather_events(watcher, events, &feed->gathered);
    if (piece->skip > 0)
        return;
    watcher_send_gathered(watcher, &feed->gathered, watcher->next);
    end_gathering(feed);
    advance(feed, watcher, piece->next);
}

static void take_own_piece(struct watch_feed *feed, struct watcher *watcher, struct span bytes)
{
    struct watch_stream *stream = watcher->stream;
    struct names_answer answer;
    struct names_events piece;
    bool opened = names_answer_open(bytes, &answer);
    if (opened && answer.error == NAMES_COMPACTED) {
        watcher_end_compacted(watcher, &answer);
    } else if (opened && answer.error == NAMES_FUTURE_REVISION) {
        feed->catch_up_ns = feed->front->access.now_ns + REST_NS_MAX;
    } else if (!opened || !names_take_events(&answer.rest, &piece)) {
        etcd_call_lacks_memory(stream->call);
    } else if (feed->gatherer != watcher && !can_take(feed, stream, answer.rest.size)) {
        stream->refused_bytes = answer.rest.size;
    } else {
        stream->refused_bytes = 0;
        if (feed->gatherer == watcher || (piece.skip > 0 && piece.next == watcher->next)) {
            gather(feed, watcher, answer.rest, &piece);
        } else {
            watcher_send_events(watcher, whole_revisions(answer.rest, &piece), piece.next - 1);
            advance(feed, watcher, piece.next);
        }
    }
    watch_feed_serve(feed, stream);
}

static void on_own_piece(const struct ask *ask, const struct answer *answer)
{
    struct watch_feed *feed = ask->context;
    struct watcher *watcher = feed->reader;
    feed->catching_up = false;
    feed->reader = NULL;
    if (watcher != NULL && answer->kind == ANSWER_VALUE) {
        take_own_piece(feed, watcher, answer->bytes);
    } else if (watcher != NULL) {
        feed->catch_up_ns = answer->now_ns + REST_NS_MAX;
        watch_feed_serve(feed, watcher->stream);
    }
}

/* What a watcher's next piece costs, in bytes. That is known if it lacks only the last piece of the feed, as do those
 * of a stream that had no room for all their events. Any other piece may pass over much that it does not show. */
static size_t cost_of_piece(const struct watch_feed *feed, const struct watcher *watcher)
{
    size_t full = WATCH_BYTES_A_TURN / BEHIND_PIECES_A_TURN;
    return watcher->next >= feed->light_from && !feed->due ? smaller(feed->light_bytes, full) : full;
}

/* It may have lacked room for that, or not have seemed far behind, when it began. */
static bool goes_to_pass(struct watch_feed *feed, struct watcher *watcher)
{
    return !watcher->knows_pass && watcher->goes_on && feed->gatherer != watcher && watch_pass_add(feed, watcher);
}

/* The streams take turns, and so do the watchers of each. */
static void catch_up(struct watch_feed *feed, bool has_copy)
{
    if (feed->gatherer == NULL && !list_is_empty(&feed->waiting))
        list_append(&feed->queue, feed->waiting.next);
    for (size_t bytes = 0; bytes < WATCH_BYTES_A_TURN && !list_is_empty(&feed->queue) && !feed->catching_up &&
                           feed->catch_up_ns <= feed->front->access.now_ns;
         bytes += PIECE_HEAD_BYTES) {
        struct watch_stream *stream = LINK_OWNER(list_take(&feed->queue), struct watch_stream, queued);
        bool is_gatherer = gathers(feed, stream);
        if (list_is_empty(&stream->behind) || (!is_gatherer && !etcd_call_has_room(stream->call)))
            continue;
        if (!is_gatherer && !can_take(feed, stream, stream->refused_bytes)) {
            watch_feed_serve(feed, stream);
            continue;
        }
        struct watcher *watcher = first_behind(stream);
        if (goes_to_pass(feed, watcher)) {
            watch_feed_serve(feed, stream);
            continue;
        }
        size_t cost = cost_of_piece(feed, watcher);
        bool composed = compose(feed, &(struct names_watch){.key = watcher->node.key,
                                                            .end = watcher->node.end,
                                                            .from = watcher->next,
                                                            .bytes = WATCH_PIECE_BYTES,
                                                            .prev_kv = watcher->prev_kv,
                                                            .no_put = watcher->no_put,
                                                            .no_delete = watcher->no_delete,
                                                            .in_steps = true,
                                                            .goes_on = watcher->goes_on,
                                                            .skip = is_gatherer ? feed->gathered_skip : 0});
        if (has_copy)
            take_own_piece(feed, watcher, watch_feed_read_here(feed, composed));
        else if ((feed->catching_up = composed && watch_feed_ask(feed, on_own_piece, watcher->next)))
            feed->reader = watcher;
        else
            etcd_call_lacks_memory(stream->call);
        bytes += larger(cost, feed->reply.size);
    }
}

/* ---- turns ---- */

/* Ends all streams if this node can no longer serve them. They are forgotten at once, since a client may be slow to
 * take its last responses. */
static bool has_group(struct watch_feed *feed)
{
    struct etcd_front *front = feed->front;
    const char *why = service_group_unreachable(&front->group, &front->access);
    if (why == NULL && front->group.number == feed->group)
        return true;
    end_streams(feed, why != NULL ? why : "the group names has been dropped and made anew; read its keys again");
    while (!list_is_empty(&feed->streams))
        watch_stream_forget(stream_at(feed->streams.next));
    return false;
}

void watch_feed_turn(struct watch_feed *feed)
{
    struct etcd_front *front = feed->front;
    if (list_is_empty(&feed->streams) || !has_group(feed))
        return;
    if (front->leaderless_ns <= front->access.now_ns)
        for (struct link *link = feed->streams.next; link != &feed->streams; link = link->next)
            (void)etcd_call_misses_leader(stream_at(link)->call);
    if (feed->gatherer != NULL && etcd_call_is_over(feed->gatherer->stream->call))
        end_gathering(feed); /* its client may be slow to take its last responses */
    uint64_t index;
    bool has_copy = etcd_copy_index(front, &index);
    if (has_copy)
        follow_copy(feed, index);
    else
        poll_group(feed);
    watch_pass_turn(feed, has_copy);
    catch_up(feed, has_copy);
    if (feed->progress_ns <= front->access.now_ns)
        notify_progress(feed);
    if (feed->reply.capacity > 4 * WATCH_PIECE_BYTES)
        buffer_free(&feed->reply);
}

int64_t watch_feed_next_ns(const struct watch_feed *feed)
{
    if (list_is_empty(&feed->streams))
        return INT64_MAX;
    const struct etcd_front *front = feed->front;
    int64_t now_ns = front->access.now_ns, next_ns = earlier(feed->progress_ns, watch_pass_next_ns(&feed->pass));
    uint64_t index;
    bool has_copy = etcd_copy_index(front, &index);
    if (has_copy ? feed->due || index != feed->index : feed->due && !feed->polling)
        return now_ns;
    if (feed->gatherer == NULL && !list_is_empty(&feed->waiting))
        return now_ns;
    if (!has_copy && !feed->polling)
        next_ns = earlier(next_ns, feed->poll_ns);
    if (!list_is_empty(&feed->queue) && !feed->catching_up)
        next_ns = earlier(next_ns, feed->catch_up_ns);
    if (front->leaderless_ns > now_ns)
        next_ns = earlier(next_ns, front->leaderless_ns);
    return next_ns > now_ns ? next_ns : now_ns;
}

struct watch_feed *watch_feed_create(struct etcd_front *front, struct heap *heap, int64_t progress_interval_ns)
{
    struct watch_feed *feed = heap_alloc(heap, sizeof *feed);
    if (feed == NULL)
        return NULL;
    *feed = (struct watch_feed){.front = front,
                                .command.heap = heap,
                                .reply.heap = heap,
                                .gathered.heap = heap,
                                .progress_interval_ns = progress_interval_ns,
                                .rest_ns = REST_NS_MIN};
    list_init(&feed->streams);
    list_init(&feed->queue);
    list_init(&feed->waiting);
    list_init(&feed->pass.joined);
    list_init(&feed->pass.awaiting);
    return feed;
}
