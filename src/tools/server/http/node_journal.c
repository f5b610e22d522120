/* The journal of a real node (node_journal.h). */
#include "tools/server/http/node_journal.h"

#include "base/heap_system.h"
#include "contract/reply.h"
#include "front/resp/info/front_figures.h"
#include "host/real/clock.h"
#include "trace/trace_journal.h"

static void on_event(void *context, uint32_t group, const struct event *event)
{
    struct node_journal *keeper = context;
    if (keeper->next.event != NULL)
        keeper->next.event(keeper->next.context, group, event);
    journal_event(keeper->journal, group, event);
}

static void on_effect(void *context, uint32_t group, const struct effect *effect)
{
    struct node_journal *keeper = context;
    if (keeper->next.effect != NULL)
        keeper->next.effect(keeper->next.context, group, effect);
    journal_effect(keeper->journal, effect);
}

static void on_stepped(void *context, uint32_t group)
{
    struct node_journal *keeper = context;
    if (keeper->next.stepped != NULL)
        keeper->next.stepped(keeper->next.context, group);
    journal_stepped(keeper->journal);
}

static void on_succeeded(void *context, uint32_t group, const struct group_spec *spec)
{
    struct node_journal *keeper = context;
    if (keeper->next.succeeded != NULL)
        keeper->next.succeeded(keeper->next.context, group, spec);
}

static const void *member_of(void *context, uint32_t group, const struct group_spec **spec)
{
    struct node_group_status status;
    if (!node_group_status(context, group, &status))
        return NULL;
    *spec = status.spec;
    return node_member(context, group);
}

static bool begin(struct node_journal *keeper)
{
    struct node *node = real_host_node(keeper->host);
    if (keeper->heap == NULL)
        keeper->heap = heap_create_system(JOURNAL_HEAP_BYTES);
    if (keeper->heap != NULL)
        keeper->journal = journal_create(keeper->heap, node_id(node), member_of, node);
    if (keeper->journal == NULL)
        return false;
    keeper->next = node_observer_of(node);
    node_set_observer(
        node, &(struct node_observer){keeper, on_event, on_effect, .stepped = on_stepped, .succeeded = on_succeeded});
    return true;
}

static void answer(void *context, uint32_t group, uint32_t seconds, struct buffer *reply)
{
    enum { FRAME_SIZE = 64 };
    struct node_journal *keeper = context;
    int64_t now_ns = clock_monotone_ns();
    struct buffer pages;
    buffer_init(&pages, reply->heap);
    if ((keeper->journal != NULL || begin(keeper)) &&
        (seconds == 0 || journal_pages(keeper->journal, group, now_ns - seconds * NS_PER_S, &pages)) &&
        buffer_reserve(reply, pages.size + FRAME_SIZE)) {
        (void)reply_array(reply, 2);
        (void)reply_integer(reply, now_ns);
        (void)reply_bulk(reply, buffer_span(&pages));
    } else {
        (void)reply_error(reply, "OOM there is no memory for the journal");
    }
    buffer_free(&pages);
}

void node_journal_open(struct node_journal *keeper, struct real_host *host, bool begun)
{
    *keeper = (struct node_journal){.host = host};
    front_set_journal(real_host_front(host), answer, keeper);
    if (begun)
        (void)begin(keeper); /* who asks for it is told */
}

void node_journal_close(struct node_journal *keeper)
{
    front_set_journal(real_host_front(keeper->host), NULL, NULL);
    if (keeper->journal != NULL)
        node_set_observer(real_host_node(keeper->host), &keeper->next);
    heap_destroy_system(keeper->heap);
}
