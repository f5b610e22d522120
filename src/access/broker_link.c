/* A front's link to the broker (broker_link.h).
 *
 * The steps lie in one buffer until the broker has executed them. Any number of updates may be under way. When one is
 * not executed to its end, the broker executes none behind it, and the link sends the rest again once all are answered.
 * A read goes only while nothing else is under way, so it cannot overtake anything. */
#include "access/broker_link.h"

#include "access/service_group.h"
#include "base/time.h"
#include "contract/reply_read.h"
#include "contract/text.h"
#include "node/node_shards.h"
#include "service/broker/broker_wire.h"

enum {
    BATCH_BYTES = 256 << 10,
    WAITING_BYTES_MAX = 2 << 20,
    KEPT_BYTES_MAX = 1 << 20, /* of memory for steps, while there are none */
    BATCH_EXTRA_SIZE = COMMAND_HEADER_SIZE + ARGUMENT_HEADER_SIZE + BROKER_BATCH_HEAD_SIZE,
    REST_MS = 5,    /* while a step waits for memory */
    LOOK_MS = 20,   /* while the group is not there */
    WAKE_MS = 250,  /* while an answer is awaited; a turn that is as much late follows a pause of this node */
    PROBE_MS = 1000 /* of silence, after which the link asks whether it still holds */
};

/* A cookie has, from its lowest bit on, the bytes of its steps, its kind, and the generation of its link. */
enum request { REQUEST_OPEN, REQUEST_STEPS, REQUEST_PASS, REQUEST_PROBE };
enum { KIND_SHIFT = 32, GENERATION_SHIFT = 34, GENERATIONS = 1 << 23 };

static const struct service_group_kind group_kind = {BROKER_GROUP, BROKER_SERVICE, "--mqtt-protocol"};

/* What begins anew with each link. Offsets are those in `steps`. */
struct course {
    uint64_t tie;      /* 0: it is not open */
    uint32_t group;    /* at which it is open */
    uint64_t position; /* of the step at `done` */
    size_t done, sent; /* the steps before these are executed, and handed in */
    size_t heavy;      /* a step before this offset needs the log */
    uint32_t under_way;
    bool stalled; /* an update was not executed to its end */
    bool passing, probing;
    bool idle;          /* the broker knows no connection of it, and no step was added since that was asked */
    bool added;         /* since the last probe began */
    int64_t again_ns;   /* nothing is sent before */
    int64_t waiting_ns; /* since then steps wait without a request being under way; 0: they do not */
    int64_t starved_ns; /* since then the step at `done` waits for memory; 0: it does not */
    int64_t heard_ns;
    int64_t awake_ns, resumed_ns; /* this node has last been seen running, and has last ended a pause */
    char loss[320];               /* not empty: it is lost, and the front is yet to hear */
};

struct broker_link {
    struct access access;
    struct broker_listener listener;
    struct service_group group;
    struct buffer steps;
    uint32_t generation; /* from 1 */
    bool due;            /* something has happened since the last turn */
    bool on_demand;
    struct course course;
};

static bool is_lost(const struct broker_link *link)
{
    return link->course.loss[0] != '\0';
}

static void lose(struct broker_link *link, const char *why, struct span detail)
{
    if (is_lost(link))
        return;
    struct text text = text_begin(link->course.loss, sizeof link->course.loss);
    text_add(&text, why);
    text_add_bytes(&text, (const char *)detail.data, detail.size);
    link->due = true;
}

static void lose_for(struct broker_link *link, const char *why)
{
    lose(link, why, span_string(""));
}

/* ---- what the node tells ---- */

static void tell_events(struct broker_link *link, struct span bytes)
{
    struct wire events = {.rest = bytes};
    struct broker_event event = {.kind = 0};
    while (!is_lost(link) && broker_event_next(&events, &event))
        link->listener.event(link->listener.context, &event);
    if (events.bad)
        lose_for(link, "the group " BROKER_GROUP " has sent something that this node cannot read");
}

static void on_tie_news(void *context, uint64_t tie, enum tie_news news, struct span bytes)
{
    struct broker_link *link = context;
    if (tie != link->course.tie)
        return;
    if (news == TIE_NEWS_PUSH)
        tell_events(link, resp_bulk(bytes));
    else if (news == TIE_NEWS_CUT)
        lose_for(link, "this node has been out of touch with the group " BROKER_GROUP "; connect again");
}

static void wait_for_memory(struct broker_link *link)
{
    struct course *course = &link->course;
    int64_t now_ns = link->access.now_ns;
    course->again_ns = now_ns + REST_MS * NS_PER_MS;
    if (course->starved_ns == 0)
        course->starved_ns = now_ns;
    else if (now_ns - course->starved_ns > node_request_timeout_ns(link->access.node))
        lose_for(link, "the nodes have not granted the group " BROKER_GROUP
                       " more memory within request-timeout; try again later");
}

static void take_answer(struct broker_link *link, enum request kind, size_t size, const struct broker_answer *answer)
{
    struct course *course = &link->course;
    course->heard_ns = link->access.now_ns;
    if (kind == REQUEST_PROBE) {
        course->probing = false;
        course->idle = answer->outcome == BROKER_IDLE && !course->added;
        return;
    }
    course->under_way--;
    course->passing = false;
    course->done += answer->done;
    course->position += kind == REQUEST_STEPS ? answer->done : 0;
    course->stalled |= answer->done < size;
    if (answer->done > 0)
        course->starved_ns = 0;
    if (answer->outcome == BROKER_NEEDS_LOG)
        course->heavy = link->steps.size;
    tell_events(link, answer->added);
    if (answer->outcome == BROKER_WAITS)
        wait_for_memory(link);
}

static void on_answer(void *context, uint64_t cookie, const struct answer *answer)
{
    struct broker_link *link = context;
    struct broker_answer read;
    if (ask_has_cookie(cookie)) {
        ask_answered(&link->access, cookie, answer);
        return;
    }
    if ((cookie >> GENERATION_SHIFT) % GENERATIONS != link->generation || is_lost(link))
        return;
    link->due = true;
    if (answer->kind != ANSWER_VALUE)
        lose(link, "the group " BROKER_GROUP " does not answer this node; connect to another. ", answer->bytes);
    else if (!broker_answer_read(answer->bytes, &read) || read.outcome == BROKER_MALFORMED ||
             read.done > (uint32_t)cookie)
        lose_for(link, "the group " BROKER_GROUP " has refused a command of this node; connect again");
    else if (read.outcome == BROKER_NO_LINK)
        lose_for(link, "the group " BROKER_GROUP " has given this node up; connect again");
    else
        take_answer(link, (enum request)(cookie >> KIND_SHIFT & 3), (uint32_t)cookie, &read);
}

static bool awaits_answer(const struct course *course)
{
    return course->under_way > 0 || course->probing;
}

static void note_pause(struct course *course, int64_t now_ns)
{
    if (awaits_answer(course) && now_ns - course->awake_ns > 2 * WAKE_MS * NS_PER_MS) {
        course->resumed_ns = now_ns;
        course->starved_ns = 0;
    }
    course->awake_ns = now_ns;
}

/* A request whose time has run out while this node stood still gets that time again. */
static bool waits(void *context, uint64_t cookie)
{
    struct broker_link *link = context;
    int64_t now_ns = access_clock_ns(&link->access);
    note_pause(&link->course, now_ns);
    return !ask_has_cookie(cookie) && (cookie >> GENERATION_SHIFT) % GENERATIONS == link->generation &&
           link->course.resumed_ns != 0 &&
           now_ns - link->course.resumed_ns < node_request_timeout_ns(link->access.node);
}

/* ---- handing in ---- */

static uint64_t cookie_of(const struct broker_link *link, enum request kind, size_t size)
{
    return access_door_bits(&link->access) | (uint64_t)link->generation << GENERATION_SHIFT |
           (uint64_t)kind << KIND_SHIFT | size;
}

/* NULL if the group can be asked, and else why not. */
static const char *hindrance(struct broker_link *link)
{
    const char *why = service_group_unreachable(&link->group, &link->access);
    if (why == NULL && !node_speaks(link->access.node, link->group.number))
        return "MQTT is served by the nodes of a cluster, and not by its gateways; connect to a node";
    return why;
}

static void open_link(struct broker_link *link)
{
    struct course *course = &link->course;
    uint8_t command[COMMAND_HEADER_SIZE] = {0};
    uint64_t tie = access_new_tie(&link->access, 0);
    store_u16(command + 4, BROKER_OP_OPEN);
    if (!node_request_listening(link->access.node, link->group.number, tie, span_of(command, sizeof command),
                                cookie_of(link, REQUEST_OPEN, 0)))
        return;
    link->access.handed_in = true;
    course->tie = tie;
    course->group = link->group.number;
    course->under_way++;
    course->heard_ns = link->access.now_ns;
}

static bool hand_in(struct broker_link *link, enum request kind, size_t size)
{
    struct course *course = &link->course;
    struct node *node = link->access.node;
    bool read = kind != REQUEST_STEPS;
    struct span steps = size > 0 ? span_of(link->steps.data + course->sent, size) : (struct span){0};
    uint64_t position = read ? BROKER_FROM_NODE | node_id(node) : course->position + course->sent - course->done;
    if (!node_request_room(node, course->group, read))
        return false;
    if (!broker_batch_append(node_request_begin(node, course->group, read), read ? BROKER_OP_PASS : BROKER_OP_STEPS,
                             course->tie, position, steps)) {
        node_request_abandon(node, course->group, read);
        lose_for(link, "this node has no memory left");
        return false;
    }
    node_request_commit(node, course->group, read, cookie_of(link, kind, size));
    link->access.handed_in = true;
    course->sent += size;
    course->under_way += kind != REQUEST_PROBE;
    return true;
}

/* Whole steps, and at least one. */
static size_t batch_size(const struct broker_link *link)
{
    const uint8_t *first = link->steps.data + link->course.sent;
    size_t left = link->steps.size - link->course.sent, most = broker_link_step_bytes_max(link);
    most = most < BATCH_BYTES ? most : BATCH_BYTES;
    if (left <= most)
        return left;
    size_t size = 4 + (size_t)load_u32(first);
    while (size < left && size + 4 + load_u32(first + size) <= most)
        size += 4 + (size_t)load_u32(first + size);
    return size;
}

static void send_steps(struct broker_link *link)
{
    struct course *course = &link->course;
    if (course->stalled && course->under_way == 0) {
        course->stalled = false;
        course->sent = course->done;
    }
    while (course->sent < link->steps.size && !course->stalled && !course->passing &&
           course->again_ns <= link->access.now_ns) {
        bool passes = course->heavy <= course->sent && course->under_way == 0;
        if (!hand_in(link, passes ? REQUEST_PASS : REQUEST_STEPS, batch_size(link)))
            return;
        course->passing = passes;
    }
}

static int64_t probe_at_ns(const struct course *course)
{
    bool probes = course->tie != 0 && course->under_way == 0 && !course->probing;
    return probes ? course->heard_ns + PROBE_MS * NS_PER_MS : INT64_MAX;
}

/* A node that is cut off hears nothing, not even that it has been given up. */
static void probe(struct broker_link *link)
{
    struct course *course = &link->course;
    if (probe_at_ns(course) > link->access.now_ns)
        return;
    course->added = course->done < link->steps.size;
    course->heard_ns = link->access.now_ns;
    course->probing = hand_in(link, REQUEST_PROBE, 0);
}

static void work(struct broker_link *link)
{
    struct course *course = &link->course;
    int64_t now_ns = link->access.now_ns;
    const char *why = hindrance(link);
    if (course->tie != 0 && (why != NULL || course->group != link->group.number)) {
        lose_for(link, "the group " BROKER_GROUP " is no longer served by this node; connect to another");
        return;
    }
    if (why == NULL && course->tie == 0)
        open_link(link);
    if (course->tie != 0) {
        send_steps(link);
        probe(link);
    }
    if (course->under_way > 0 || course->done == link->steps.size || course->again_ns > now_ns)
        course->waiting_ns = 0;
    else if (course->waiting_ns == 0)
        course->waiting_ns = now_ns;
    else if (now_ns - course->waiting_ns > node_request_timeout_ns(link->access.node))
        lose_for(link, why != NULL ? why : "this node has too many unanswered requests; connect to another");
}

/* ---- turns ---- */

static void forget_done(struct broker_link *link)
{
    struct course *course = &link->course;
    size_t done = course->done;
    if (done < link->steps.size - done)
        return;
    if (done == link->steps.size && link->steps.capacity > KEPT_BYTES_MAX)
        buffer_free(&link->steps);
    else if (done > 0)
        buffer_consume(&link->steps, done);
    course->done = 0;
    course->sent -= done;
    course->heavy -= course->heavy < done ? course->heavy : done;
}

/* An idle link is closed too, so that the group may rest. */
static void close_link(struct broker_link *link)
{
    const struct course ended = link->course;
    if (ended.tie != 0)
        node_untie(link->access.node, ended.tie);
    link->access.handed_in |= ended.tie != 0;
    link->course = (struct course){.tie = 0};
    link->generation = link->generation % (GENERATIONS - 1) + 1;
    buffer_free(&link->steps);
    if (ended.loss[0] != '\0')
        link->listener.lost(link->listener.context, ended.loss);
}

bool broker_link_turn(struct broker_link *link, int64_t now_ns)
{
    (void)access_turn(&link->access, now_ns);
    note_pause(&link->course, now_ns);
    /* The steps of an open link are lost with its group, so they need no new one. */
    link->group.is_unneeded = link->on_demand && (link->steps.size == 0 || link->course.tie != 0);
    service_group_turn(&link->group, &link->access);
    link->due = false;
    forget_done(link);
    if (!is_lost(link) && !link->course.idle && (link->course.tie != 0 || link->steps.size > 0))
        work(link);
    if (is_lost(link) || link->course.idle)
        close_link(link);
    return link->access.handed_in;
}

int64_t broker_link_next_ns(const struct broker_link *link)
{
    const struct course *course = &link->course;
    int64_t now_ns = link->access.now_ns, next_ns = link->due ? now_ns : probe_at_ns(course);
    const int64_t times[] = {ask_next_ns(&link->access), service_group_next_ns(&link->group),
                             course->again_ns > now_ns ? course->again_ns : INT64_MAX,
 awaits_answer(course) ? now_ns + WAKE_MS * NS_PER_MS : INT64_MAX,
 course->waiting_ns != 0 ? now_ns + LOOK_MS * NS_PER_MS : INT64_MAX};
    for (size_t i = 0; i < sizeof times / sizeof *times; i++)
        next_ns = times[i] < next_ns ? times[i] : next_ns;
    return next_ns;
}

/* ---- for the front ---- */

void broker_link_add(struct broker_link *link, const struct broker_step *step)
{
    struct course *course = &link->course;
    size_t before = link->steps.size;
    link->due = course->added = true;
    course->idle = false;
    if (is_lost(link))
        return;
    if (!broker_step_append(&link->steps, step))
        lose_for(link, "this node has no memory left");
    else if (link->steps.size - before > broker_link_step_bytes_max(link) + BROKER_STEP_EXTRA_SIZE)
        lose_for(link, "a packet is larger than the limit command_bytes_max allows");
    else if (!broker_step_is_light(step))
        course->heavy = link->steps.size;
}

bool broker_link_has_room(const struct broker_link *link)
{
    return link->steps.size - link->course.done < WAITING_BYTES_MAX;
}

bool broker_link_is_done(const struct broker_link *link)
{
    return link->course.done == link->steps.size;
}

size_t broker_link_step_bytes_max(const struct broker_link *link)
{
    uint64_t most = link->access.command_bytes_max, extra = BATCH_EXTRA_SIZE + BROKER_STEP_EXTRA_SIZE;
    most = most > extra ? most - extra : 0;
    return most < BROKER_STEP_BYTES_MAX ? (size_t)most : BROKER_STEP_BYTES_MAX;
}

uint32_t broker_link_level(const struct broker_link *link)
{
    struct node_group_status status;
    bool known = node_group_status(link->access.node, link->group.number, &status) ||
                 node_group_status(link->access.node, 0, &status);
    return known ? status.level : 0;
}

bool broker_link_status(struct broker_link *link, struct broker_status *out)
{
    struct buffer reply = {.heap = link->access.heap};
    struct broker_answer answer;
    bool known = link->group.exists &&
                 access_read_here(&link->access, link->group.number, BROKER_OP_STATUS, NULL, &reply) &&
                 broker_answer_read(buffer_span(&reply), &answer) && broker_status_read(answer.added, out);
    buffer_free(&reply);
    return known;
}

struct access *broker_link_access(struct broker_link *link)
{
    return &link->access;
}

struct broker_link *broker_link_create(const struct access_setup *setup, const char *protocol,
                                       const struct broker_listener *listener)
{
    struct broker_link *link = heap_alloc_zero(setup->heap, sizeof *link);
    if (link == NULL)
        return NULL;
    access_init(&link->access, setup);
    service_group_init(&link->group, &group_kind, protocol);
    link->listener = *listener;
    link->steps.heap = setup->heap;
    link->generation = 1;
    node_set_door(
        setup->node,
        &(struct node_door){
            .context = link, .number = setup->door, .answer = on_answer, .waits = waits, .tied = on_tie_news});
    return link;
}

struct broker_link *broker_link_create_on_demand(const struct access_setup *setup, const char *protocol,
                                                 const struct broker_listener *listener)
{
    struct broker_link *link = broker_link_create(setup, protocol, listener);
    if (link != NULL)
        link->on_demand = true;
    return link;
}

void broker_link_destroy(struct broker_link *link)
{
    access_free(&link->access);
    buffer_free(&link->steps);
    heap_free(link->access.heap, link);
}
