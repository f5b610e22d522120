/* This node's own messages to topics (casting.h). Those of one turn make one bundle, as far as they fit. Bundles go to
 * the member in their order, and once: it loses none. What it never took has certainly not been published. */
#include <stdio.h>

#include "contract/reply.h"
#include "node/companion/casting.h"
#include "protocol/cast/synchrony.h"
#include "service/kv/listen/kv_listen.h"

enum { POST_BYTES_MAX = 16 << 20 }; /* unanswered, before clients wait */
enum { REVIEW_MS = 100 };

struct post_asker {
    uint64_t cookie, subscribers;
};

static const char no_view[] = "CLUSTERDOWN this node is in no view of more than half of the nodes, or they do not take "
                              "more messages; it has not been published";
static const char unknown_fate[] = "INDETERMINATE this node lost touch with the others before the message was "
                                   "delivered here: it may have been published, or may yet be";
static const char no_memory[] = "OOM no memory left to hold the request";

bool node_topics_room(const struct node *node)
{
    const struct casting *self = companions_of(node)->casting;
    return self == NULL || (self->message_count < node->options->window && self->post_bytes < POST_BYTES_MAX);
}

static void post_free(struct node *node, struct post *post)
{
    node_buffer_give(node, &post->bundle);
    buffer_free(&post->askers);
    heap_free(node->heap, post);
}

static bool post_reserve(struct post *post, size_t size)
{
    return buffer_reserve(&post->bundle, size) && buffer_reserve(&post->askers, sizeof(struct post_asker));
}

/* One with room for a command of that size; NULL: no memory. */
static struct post *post_for(struct casting *self, size_t size, size_t size_max)
{
    struct node *node = self->companion.node;
    struct post *post = self->last;
    if (post != NULL && post->taken_ns == 0 && post->origin.node == 0 && post->bundle.size + size <= size_max)
        return post_reserve(post, size) ? post : NULL;
    post = heap_alloc(node->heap, sizeof *post);
    if (post == NULL)
        return NULL;
    *post = (struct post){.bundle = node_buffer_take(node), .askers = {.heap = node->heap}};
    if (!bundle_begin(&post->bundle) || !post_reserve(post, size)) {
        post_free(node, post);
        return NULL;
    }
    *(self->last != NULL ? &self->last->next : &self->first) = post;
    if (self->waiting == NULL)
        self->waiting = post;
    return self->last = post;
}

const char *node_publish(struct node *node, const struct topic *topic, struct span channel, struct span message,
                         uint64_t cookie)
{
    struct casting *self = companions_of(node)->casting;
    struct post_asker asker = {.cookie = cookie};
    if (self == NULL || !casting_takes_part(self))
        return "CLUSTERDOWN this node is no member of the cluster now, so it takes no part in topics; nothing was "
               "published: ask a member";
    size_t size = COMMAND_HEADER_SIZE + 2 * ARGUMENT_HEADER_SIZE + channel.size + message.size;
    size_t size_max = synchrony_request_bytes_max(node->members[0]->spec);
    if (channel.size + message.size > NODE_TOPIC_BYTES_MAX || BUNDLE_HEADER_SIZE + size > size_max)
        return "ERR channel and message are over the limit of 255 KiB for topics; nothing was published";
    if (!kv_listen_count(node_topics(node), channel, &asker.subscribers))
        return KV_LISTEN_TOO_MUCH;
    struct post *post = post_for(self, size, size_max);
    if (post == NULL)
        return no_memory;
    size_t at = command_begin(&post->bundle, CAST_MESSAGE, 0, 2);
    (void)command_argument(&post->bundle, channel);
    (void)command_argument(&post->bundle, message);
    command_end(&post->bundle, at);
    (void)buffer_append(&post->askers, &asker, sizeof asker);
    post->manner |= topic->manner;
    self->post_bytes += size;
    post->count++;
    self->message_count++;
    return NULL;
}

/* Each follower has its own limit, and all together get twice as much. */
bool posts_take(struct casting *self, uint32_t follower, const struct line_record *record)
{
    struct span commands = record->bytes;
    if (commands.size > synchrony_request_bytes_max(&self->companion.spec) || self->post_bytes > 2 * POST_BYTES_MAX ||
        span_take(&commands, BUNDLE_HEADER_SIZE) == NULL || commands.size == 0 || record->value > commands.size)
        return false;
    struct post *post = post_for(self, commands.size, 0);
    if (post == NULL)
        return false;
    (void)buffer_append(&post->bundle, commands.data, commands.size);
    post->count = (uint32_t)record->value;
    post->manner = (uint8_t)record->flags;
    if (manner_has(post->manner, MANNER_FIFO)) {
        post->manner |= MANNER_CAUSAL; /* topic_barrier.c says why */
        post->lines_before = self->barrier.lines_opened;
    }
    post->origin = (struct post_origin){follower, record->number};
    self->post_bytes += commands.size;
    return true;
}

static struct post_asker asker_at(const struct post *post, size_t at)
{
    struct post_asker asker;
    memcpy(&asker, post->askers.data + at, sizeof asker);
    return asker;
}

static void answer_asker(struct casting *self, const struct post *post, struct post_asker asker, enum answer_kind kind)
{
    struct node *node = self->companion.node;
    const char *error = kind == ANSWER_VALUE ? NULL : kind == ANSWER_REFUSED ? no_view : unknown_fate;
    char count[24];
    self->message_count--;
    node->counters.refused += kind == ANSWER_REFUSED;
    node->counters.indeterminate += kind == ANSWER_INDETERMINATE;
    snprintf(count, sizeof count, ":%llu\r\n", (unsigned long long)asker.subscribers);
    node_answer(node, asker.cookie,
                &(struct answer){.kind = kind,
                                 .bytes = span_string(error != NULL ? error : count),
                                 .taken_ns = post->taken_ns,
                                 .now_ns = node->now_ns});
}

/* `before` is the one before it in the list, or NULL. */
static void answer(struct casting *self, struct post *before, enum answer_kind kind)
{
    struct post **link = before != NULL ? &before->next : &self->first, *post = *link;
    *link = post->next;
    if (self->waiting == post)
        self->waiting = post->next;
    if (self->last == post)
        self->last = before;
    self->post_bytes -= post->bundle.size - BUNDLE_HEADER_SIZE;
    if (post->origin.node != 0 && post->origin.number != 0)
        relays_tell(self, post->origin.node,
                    &(struct line_record){.kind = RELAY_ANSWER, .flags = kind, .number = post->origin.number});
    for (size_t at = 0; at < post->askers.size; at += sizeof(struct post_asker))
        answer_asker(self, post, asker_at(post, at), kind);
    post_free(self->companion.node, post);
}

void posts_answer(struct casting *self, uint64_t number, enum answer_kind kind)
{
    self->answered_ns = self->companion.node->now_ns;
    for (struct post *before = NULL, *post = self->first; post != NULL && post->number != 0; post = post->next) {
        if (post->number == number) {
            answer(self, before, kind);
            return;
        }
        before = post;
    }
}

void posts_lost(struct casting *self)
{
    while (self->first != self->waiting)
        answer(self, NULL, ANSWER_INDETERMINATE);
}

/* The others lose their numbers, which a restarted follower gives out again. */
void posts_drop_from(struct casting *self, uint32_t follower)
{
    for (struct post *before = NULL, *post = self->first, *next; post != NULL; post = next) {
        next = post->next;
        if (post->origin.node == follower)
            post->origin.number = 0;
        if (post->origin.node == follower && post->number == 0)
            answer(self, before, ANSWER_REFUSED);
        else
            before = post;
    }
}

/* Who waits behind messages that are being delivered only has to wait for its turn. */
static int64_t deadline_of(const struct casting *self, const struct post *post)
{
    int64_t since_ns = post->taken_ns > self->answered_ns ? post->taken_ns : self->answered_ns;
    return since_ns + node_request_timeout_ns(self->companion.node);
}

static bool is_awaited(const struct node *node, const struct post *post)
{
    for (size_t at = 0; at < post->askers.size; at += sizeof(struct post_asker))
        if (node_client_waits(node, asker_at(post, at).cookie))
            return true;
    return false;
}

/* Takes the messages that nobody waits for out of an own post that the member has not taken. */
static void refuse_unawaited(struct casting *self, struct post *post)
{
    struct span rest = span_of(post->bundle.data + BUNDLE_HEADER_SIZE, post->bundle.size - BUNDLE_HEADER_SIZE);
    struct command command;
    post->bundle.size = BUNDLE_HEADER_SIZE;
    post->askers.size = post->count = 0;
    for (size_t at = 0; command_next(&rest, &command); at += sizeof(struct post_asker)) {
        const struct post_asker asker = asker_at(post, at);
        if (!node_client_waits(self->companion.node, asker.cookie)) {
            self->post_bytes -= command.whole.size;
            answer_asker(self, post, asker, ANSWER_REFUSED);
            continue;
        }
        memmove(post->bundle.data + post->bundle.size, command.whole.data, command.whole.size);
        memcpy(post->askers.data + post->askers.size, &asker, sizeof asker);
        post->bundle.size += command.whole.size;
        post->askers.size += sizeof asker;
        post->count++;
    }
}

/* An overdue message stays only while its client waits through the outage (node_door.waits). */
static void fail_overdue(struct casting *self)
{
    struct node *node = self->companion.node;
    struct post *before = NULL, *post;
    while ((post = before != NULL ? before->next : self->first) != NULL && post->taken_ns != 0 &&
           deadline_of(self, post) <= node->now_ns) {
        if (!is_awaited(node, post)) {
            answer(self, before, post->number != 0 ? ANSWER_INDETERMINATE : ANSWER_REFUSED);
            continue;
        }
        if (post->number == 0)
            refuse_unawaited(self, post);
        self->review_ns = node->now_ns + REVIEW_MS * NS_PER_MS;
        before = post;
    }
}

static int64_t next_failure_ns(const struct casting *self)
{
    int64_t deadline_ns = deadline_of(self, self->first);
    return deadline_ns > self->review_ns ? deadline_ns : self->review_ns;
}

/* The member may deliver it, and so free it, in the very step. */
static bool hand_in_next(struct casting *self)
{
    struct post *post = self->waiting;
    struct buffer bundle = node_buffer_take(self->companion.node);
    bool taken = buffer_append(&bundle, post->bundle.data, post->bundle.size);
    post->number = self->next_number;
    self->waiting = post->next;
    taken = taken && casting_hand_in(self, &bundle, post->count, post->manner);
    if (!taken) {
        post->number = 0;
        self->waiting = post;
    }
    node_buffer_give(self->companion.node, &bundle);
    return taken;
}

void posts_turn(struct casting *self)
{
    int64_t now_ns = self->companion.node->now_ns;
    for (struct post *post = self->last != NULL && self->last->taken_ns == 0 ? self->waiting : NULL; post != NULL;
         post = post->next)
        if (post->taken_ns == 0)
            post->taken_ns = now_ns;
    while (self->waiting != NULL && !self->doubts && !self->tally_due &&
           casting_has_room(self, self->waiting->bundle.size) && barrier_admits(self, self->waiting) &&
           hand_in_next(self))
        ;
    if (self->first != NULL && next_failure_ns(self) <= now_ns)
        fail_overdue(self);
}

int64_t posts_next_ns(const struct casting *self)
{
    if (self->first == NULL)
        return INT64_MAX;
    return self->last->taken_ns == 0 ? self->companion.node->now_ns : next_failure_ns(self);
}
