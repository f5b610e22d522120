/* The journal of a running node (trace_journal.h). */
#include "trace/trace_journal.h"

#include <stdio.h>

#include <liblzf/lzf.h>

#include "base/error.h"
#include "base/time.h"
#include "trace/trace_store.h"

enum {
    LANES_MAX = 32,
    PAGE_ENTRIES = 96, /* items and deeds: so few are packed without holding up a turn */
    PAGE_HEAD_SIZE = 8,
    PAGE_TEXT_SIZE_MAX = 256 << 10,
    BYTES_A_STEP = 8192, /* a message's bulk is hashed, which counts against the steps of the second */
};

struct page {
    struct page *younger;
    uint32_t group, size;
    int64_t end_ns;
    uint8_t bytes[];
};

/* Of one member. */
struct lane {
    uint32_t group, extensions;
    uint32_t further_members;
    bool disturbed; /* in this second, by more than a load: it is not crowded out */
    int64_t second, steps_left;
    uint64_t heard, heard_before; /* a bit for each type of message, in this second and the one before */
    struct trace open;            /* the page in the making */
};

struct journal {
    struct heap *heap;
    uint32_t node;
    journal_member_of *member_of;
    void *context;

    /* The step under way; `member` is set once it is taken. */
    struct lane *lane;
    const struct event *event;
    const struct group_spec *spec;
    const void *member;

    struct page *oldest, *youngest;
    size_t bytes;
    int64_t second, steps; /* that all lanes have taken in it */
    struct lane lanes[LANES_MAX];
    struct lane none; /* of steps that are not taken: it has none left, and no extension */
    char text[PAGE_TEXT_SIZE_MAX], packed[PAGE_TEXT_SIZE_MAX];
};

struct journal *journal_create(struct heap *heap, uint32_t node, journal_member_of *member_of, void *context)
{
    struct journal *journal = heap_alloc_zero(heap, sizeof *journal);
    if (journal == NULL)
        return NULL;
    journal->heap = heap;
    journal->node = node;
    journal->member_of = member_of;
    journal->context = context;
    journal->none.extensions = JOURNAL_EXTENSIONS_MAX;
    for (uint32_t i = 0; i < LANES_MAX; i++) {
        journal->lanes[i] = (struct lane){.group = UINT32_MAX, .second = INT64_MIN};
        trace_init(&journal->lanes[i].open, heap);
    }
    return journal;
}

/* ---- pages ---- */

/* NULL: there is no room. */
static struct page *pack(struct journal *journal, const struct lane *lane)
{
    FILE *out = fmemopen(journal->text, sizeof journal->text, "w");
    if (out == NULL)
        return NULL;
    uint32_t size = trace_write(&lane->open, out) ? (uint32_t)ftell(out) : 0;
    fclose(out);
    uint32_t packed_size = lzf_compress(journal->text, size, journal->packed, sizeof journal->packed);
    struct page *page = packed_size > 0 ? heap_alloc(journal->heap, sizeof *page + PAGE_HEAD_SIZE + packed_size) : NULL;
    if (page == NULL)
        return NULL;
    *page = (struct page){.group = lane->group,
                          .size = PAGE_HEAD_SIZE + packed_size,
                          .end_ns = lane->open.items[lane->open.item_count - 1].at_ns};
    store_u32(page->bytes, size);
    store_u32(page->bytes + 4, packed_size);
    memcpy(page->bytes + PAGE_HEAD_SIZE, journal->packed, packed_size);
    return page;
}

static void close_page(struct journal *journal, struct lane *lane)
{
    struct page *page = lane->open.item_count > 0 && !lane->open.cut ? pack(journal, lane) : NULL;
    trace_free(&lane->open);
    trace_init(&lane->open, journal->heap);
    if (page == NULL)
        return;
    *(journal->oldest != NULL ? &journal->youngest->younger : &journal->oldest) = page;
    journal->youngest = page;
    journal->bytes += page->size;
    while (journal->bytes > JOURNAL_BYTES_MAX ||
           journal->oldest->end_ns < page->end_ns - JOURNAL_SECONDS_MAX * NS_PER_S) {
        struct page *oldest = journal->oldest;
        journal->oldest = oldest->younger;
        journal->bytes -= oldest->size;
        heap_free(journal->heap, oldest);
    }
}

bool journal_pages(struct journal *journal, uint32_t group, int64_t since_ns, struct buffer *out)
{
    for (uint32_t i = 0; i < LANES_MAX; i++)
        if (journal->lanes[i].group == group)
            close_page(journal, &journal->lanes[i]);
    for (const struct page *page = journal->oldest; page != NULL; page = page->younger)
        if (page->group == group && page->end_ns > since_ns && !buffer_append(out, page->bytes, page->size))
            return false;
    return true;
}

static int read_page(struct trace *trace, struct span *rest, char *text)
{
    if (rest->size < PAGE_HEAD_SIZE)
        return ERROR_INVALID;
    uint32_t size = load_u32(rest->data), packed_size = load_u32(rest->data + 4);
    const uint8_t *packed = rest->data + PAGE_HEAD_SIZE;
    if (size == 0 || packed_size == 0 || packed_size > rest->size - PAGE_HEAD_SIZE ||
        lzf_decompress(packed, packed_size, text, PAGE_TEXT_SIZE_MAX) != size)
        return ERROR_INVALID;
    *rest = span_of(packed + packed_size, rest->size - PAGE_HEAD_SIZE - packed_size);
    FILE *in = fmemopen(text, size, "r");
    if (in == NULL)
        return ERROR_NO_MEMORY;
    char why[200];
    int error = trace_read(trace, in, why, sizeof why);
    fclose(in);
    return trace->cut || error == ERROR_NO_MEMORY ? ERROR_NO_MEMORY : error != OK ? ERROR_INVALID : OK;
}

int journal_read(struct trace *trace, struct span pages)
{
    char *text = heap_alloc(trace->heap, PAGE_TEXT_SIZE_MAX);
    int error = text != NULL ? OK : ERROR_NO_MEMORY;
    while (error == OK && pages.size > 0)
        error = read_page(trace, &pages, text);
    heap_free(trace->heap, text);
    return error;
}

/* ---- steps ---- */

/* A new group takes the lane that has been still for longest; but none that is in use in this second, or many groups
 * would close a page with each step, and not that of `default`. */
static struct lane *lane_of(struct journal *journal, uint32_t group, int64_t second)
{
    struct lane *stillest = NULL;
    if (journal->lane != NULL && journal->lane != &journal->none && journal->lane->group == group)
        return journal->lane;
    for (struct lane *lane = journal->lanes; lane < journal->lanes + LANES_MAX; lane++) {
        if (lane->group == group)
            return lane;
        if (lane->group != 0 && (stillest == NULL || lane->second < stillest->second))
            stillest = lane;
    }
    if (stillest->second >= second && group != 0)
        return &journal->none;
    close_page(journal, stillest);
    stillest->group = group;
    return stillest;
}

static int64_t steps_a_second(const struct lane *lane)
{
    return JOURNAL_STEPS_A_SECOND + JOURNAL_STEPS_FURTHER * lane->further_members;
}

static void extend(struct lane *lane, bool disturbed)
{
    lane->disturbed |= disturbed;
    if (lane->steps_left > JOURNAL_STEPS_A_SECOND / 2 || lane->extensions == JOURNAL_EXTENSIONS_MAX)
        return;
    lane->extensions++;
    lane->steps_left = steps_a_second(lane);
}

static void take(struct journal *journal, const struct event *event)
{
    struct lane *lane = journal->lane;
    if (event->kind == EVENT_RESTORE) /* what a member finds on its disk is no step of the group */
        return;
    journal->member = journal->member_of(journal->context, lane->group, &journal->spec);
    if (journal->member == NULL)
        return;
    lane->steps_left--;
    lane->further_members = journal->spec->member_count > 3 ? journal->spec->member_count - 3 : 0;
    if (event->kind == EVENT_START)
        trace_add_mark(&lane->open, event->now_ns, journal->node, WORLD_MARK_UP, "starts");
    trace_add_event(&lane->open, event->now_ns, journal->node, journal->spec, event);
}

static bool is_crowded_out(const struct journal *journal, const struct lane *lane)
{
    return journal->steps >= JOURNAL_STEPS_OF_ALL && lane->group != 0;
}

/* A load over many groups brings new types of message to all of them at once. */
static bool is_unusual(const struct journal *journal, struct lane *lane, const struct event *event)
{
    if (event->kind != EVENT_MESSAGE)
        return event->kind == EVENT_PEER || event->kind == EVENT_START;
    uint64_t type = UINT64_C(1) << (event->message.type + 24u * event->message.slot) % 64;
    bool known = ((lane->heard | lane->heard_before) & type) != 0;
    lane->heard |= type;
    return !known && !is_crowded_out(journal, lane);
}

void journal_event(struct journal *journal, uint32_t group, const struct event *event)
{
    struct lane *lane = journal->lane = lane_of(journal, group, event->wall_ns / NS_PER_S);
    journal->event = event;
    if (lane == &journal->none)
        return;
    if (lane->second != event->wall_ns / NS_PER_S) {
        lane->second = event->wall_ns / NS_PER_S;
        lane->steps_left = steps_a_second(lane);
        lane->extensions = 0;
        lane->disturbed = false;
        lane->heard_before = lane->heard;
        lane->heard = 0;
    }
    if (journal->second < lane->second || journal->second > lane->second + 1) {
        journal->second = lane->second;
        journal->steps = 0;
    }
    if (is_unusual(journal, lane, event))
        extend(lane, event->kind == EVENT_START || (event->kind == EVENT_PEER && event->peer.state != PEER_RESTED));
    /* Most turns and timers do nothing: they are taken with their first effect. */
    if (lane->steps_left > 0 && event->kind != EVENT_TURN && event->kind != EVENT_TIMEOUT)
        take(journal, event);
}

static void add_effect(struct journal *journal, const struct effect *effect)
{
    struct lane *lane = journal->lane;
    int64_t now_ns = journal->event->now_ns;
    if (journal->member == NULL) {
        struct event event = *journal->event;
        if (event.kind == EVENT_REQUEST) /* its bytes, by which a gateway's is known, may be gone by now */
            event.request.origin = 0;
        take(journal, &event);
    }
    if (journal->member == NULL)
        return;
    trace_add_effect(&lane->open, now_ns, journal->node, journal->spec, effect);
    if (effect->kind == EFFECT_SEND || effect->kind == EFFECT_STORE)
        lane->steps_left -=
            (int64_t)((effect->kind == EFFECT_SEND ? effect->send.tail : effect->store.tail).size / BYTES_A_STEP);
    if (effect->kind == EFFECT_VIEW && effect->view.orderer == journal->node)
        trace_add_mark(&lane->open, now_ns, journal->node, WORLD_MARK_NOTE, TRACE_PRINTED "takes the lead");
}

void journal_effect(struct journal *journal, const struct effect *effect)
{
    if (effect->kind == EFFECT_VIEW || effect->kind == EFFECT_SUSPECT || effect->kind == EFFECT_NOTE)
        extend(journal->lane, true);
    if ((journal->member != NULL || journal->lane->steps_left > 0) && effect->kind != EFFECT_ARM &&
        effect->kind != EFFECT_AGAIN)
        add_effect(journal, effect);
}

void journal_stepped(struct journal *journal)
{
    if (journal->member == NULL)
        return;
    struct lane *lane = journal->lane;
    int64_t now_ns = journal->event->now_ns;
    trace_add_stepped(&lane->open, now_ns, journal->node, journal->spec, journal->member);
    journal->member = NULL;
    journal->steps++;
    if (is_crowded_out(journal, lane) && !lane->disturbed)
        lane->steps_left = 0;
    if (lane->steps_left <= 0)
        trace_add_mark(&lane->open, now_ns, journal->node, WORLD_MARK_NOTE, JOURNAL_GAP);
    if (lane->open.item_count + lane->open.deed_count >= PAGE_ENTRIES || lane->open.cut)
        close_page(journal, lane);
}
