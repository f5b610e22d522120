/* Executing ahead (node_ahead.h): which members do, their jobs, and their notes. */
#include "node/kernel/node_ahead.h"

#include "base/heap_growth.h"
#include "base/heap_within.h"
#include "base/panic.h"
#include "node/kernel/node_parts.h"
#include "node/last_resort.h"

enum {
    BUNDLES_BYTES_MAX = 1 << 20, /* that a job is given */
    NOTES_BYTES_MAX = 2 << 20,   /* it ends with the command that passes this */
    KEPT_BYTES_MAX = 8 << 20,    /* of its heap, for the next job */
};

/* One job, at the start of its heap. */
struct ahead {
    struct heap *heap;
    struct member *member;  /* NULL between jobs */
    uint32_t mark;          /* which of the last resort's marks is this job's */
    uint32_t effect_count;  /* that it looks at */
    struct buffer bundles;  /* of their updates, laid out as arguments: the log lends only one at a time */
    struct buffer sessions; /* a copy of the member's, whose numbers go on */
    /* The member's, as they will be. */
    uint64_t index, next_read;
    int64_t tick_at_ns;
    struct random random;
    struct voice voice; /* all zeros: it has none */

    struct buffer reply;
    struct buffer notes;
    size_t taken;
    size_t slow_bytes; /* of the commands in notes of the kind NOTE_SLOW */
};

/* What a service has done, or a call that it has made on the way there. Two runs of bytes follow it. */
struct note {
    enum { NOTE_UPDATE, NOTE_READ, NOTE_LINE, NOTE_COMMAND, NOTE_ERROR, NOTE_DENIAL, NOTE_SLOW, NOTE_KEYS } kind;
    bool missed, reports, needs_voice, departed; /* as in service_out */
    bool executed, failed;                       /* as in service_tally */
    uint64_t number;                             /* index, number of the read, op, kind of denial, or time */
    int64_t tick_at_ns;
    size_t sizes[2];
};

/* ---- notes ---- */

static void note_add(struct ahead *ahead, struct note note, struct span first, struct span second)
{
    note.sizes[0] = first.size;
    note.sizes[1] = second.size;
    bool room = buffer_reserve(&ahead->notes, sizeof note + first.size + second.size);
    invariant(room || note.kind > NOTE_READ, "an answer has room in the heap of its job");
    if (!room)
        return; /* a figure, or a line of the log */
    (void)buffer_append(&ahead->notes, &note, sizeof note);
    (void)buffer_append(&ahead->notes, first.data, first.size);
    (void)buffer_append(&ahead->notes, second.data, second.size);
}

static void note_line(void *ahead, struct span line)
{
    note_add(ahead, (struct note){.kind = NOTE_LINE}, line, (struct span){0});
}

static void note_command(void *ahead, uint16_t op, bool executed, bool failed)
{
    struct note note = {.kind = NOTE_COMMAND, .number = op, .executed = executed, .failed = failed};
    note_add(ahead, note, (struct span){0}, (struct span){0});
}

static void note_error(void *ahead, struct span beginning)
{
    note_add(ahead, (struct note){.kind = NOTE_ERROR}, beginning, (struct span){0});
}

static void note_denial(void *ahead, struct span user, unsigned kind, struct span object)
{
    note_add(ahead, (struct note){.kind = NOTE_DENIAL, .number = kind}, user, object);
}

static int64_t door_clock_ns(void *context, uint16_t op)
{
    const struct service_tally *tally = &((struct ahead *)context)->member->node->doors[0].tally;
    return tally->clock_ns != NULL ? tally->clock_ns(tally->context, op) : 0;
}

static int64_t door_slow_ns(void *context)
{
    const struct service_tally *tally = &((struct ahead *)context)->member->node->doors[0].tally;
    return tally->slow_ns != NULL ? tally->slow_ns(tally->context) : INT64_MAX;
}

/* With a threshold of 0, every command of a script is slow. Their copies must leave room for the script's answer. */
static void note_slow(void *context, struct span command, int64_t took_ns)
{
    struct ahead *ahead = context;
    if (ahead->slow_bytes > NOTES_BYTES_MAX)
        return;
    ahead->slow_bytes += command.size;
    note_add(ahead, (struct note){.kind = NOTE_SLOW, .number = (uint64_t)took_ns}, command, (struct span){0});
}

static void note_keys(void *ahead, struct span common)
{
    note_add(ahead, (struct note){.kind = NOTE_KEYS}, common, (struct span){0});
}

static void pass_on(const struct note *note, struct span first, struct span second, const struct service_out *out)
{
    const struct service_tally *tally = out->tally;
    if (note->kind == NOTE_LINE && out->log->write != NULL)
        out->log->write(out->log->context, first);
    else if (note->kind == NOTE_COMMAND && tally->command != NULL)
        tally->command(tally->context, (uint16_t)note->number, note->executed, note->failed);
    else if (note->kind == NOTE_ERROR && tally->error != NULL)
        tally->error(tally->context, first);
    else if (note->kind == NOTE_DENIAL && tally->denied != NULL)
        tally->denied(tally->context, first, (unsigned)note->number, second);
    else if (note->kind == NOTE_SLOW && tally->slow != NULL)
        tally->slow(tally->context, first, (int64_t)note->number);
    else if (note->kind == NOTE_KEYS && tally->keys != NULL)
        tally->keys(tally->context, first);
}

/* A large answer ends its job. Its note is freed before the answer is copied once more, for the client; the notices
 * move. */
static struct span keep_only(struct ahead *ahead, struct span notices)
{
    buffer_clear(&ahead->reply);
    invariant(buffer_append(&ahead->reply, notices.data, notices.size), "notices have room in the heap of their job");
    buffer_free(&ahead->notes);
    ahead->taken = 0;
    return buffer_span(&ahead->reply);
}

void member_ahead_take(struct member *member, bool read, uint64_t number, struct service_out *out)
{
    struct ahead *ahead = member->ahead;
    struct note note;
    struct span first, second;
    do {
        memcpy(&note, ahead->notes.data + ahead->taken, sizeof note);
        first = span_of(ahead->notes.data + ahead->taken + sizeof note, note.sizes[0]);
        second = span_of(first.data + first.size, note.sizes[1]);
        ahead->taken += sizeof note + first.size + second.size;
        pass_on(&note, first, second, out);
    } while (note.kind > NOTE_READ);
    invariant((note.kind == NOTE_READ) == read && note.number == number, "what was executed ahead is delivered next");
    invariant(buffer_append(out->reply, first.data, first.size), "an answer has room in the node's heap");
    if (first.size > NOTES_BYTES_MAX)
        second = keep_only(ahead, second);
    out->notices = (struct notices){second, note.missed};
    out->tick_at_ns = note.tick_at_ns;
    out->reports = note.reports;
    out->needs_voice = note.needs_voice;
    out->departed = note.departed;
    member->node->counters.executed_ahead++;
    if (ahead->taken == ahead->notes.size)
        member->ahead = NULL;
}

/* ---- a job, on any thread ---- */

/* As the real voice answers a request that names no connection. */
static bool hold_nobody(void *context, struct ticket *out)
{
    (void)context, (void)out;
    return false;
}

static bool listen_nobody(void *context, struct asker_id *out)
{
    (void)context, (void)out;
    return false;
}

/* A service that keeps quiet asks nothing else. The answer of `watches` changes only with commands that end a job. */
static struct voice mute_voice(const struct member *member)
{
    const struct voice *real = parts_voice(member);
    if (real == NULL)
        return (struct voice){0};
    return (struct voice){
        .context = real->context, .hold = hold_nobody, .listen = listen_nobody, .watches = real->watches};
}

static bool may_execute(const struct ahead *ahead, const struct command *command)
{
    const struct member *member = ahead->member;
    return ahead->notes.size < NOTES_BYTES_MAX && command->op >= OP_SERVICE_FIRST &&
           member->service->keeps_quiet(member->service_self, command);
}

/* False: the next one would get a voice that this one had not. */
static bool execute(struct ahead *ahead, const struct delivery *delivery, uint64_t number)
{
    struct member *member = ahead->member;
    struct service_out out = {.reply = &ahead->reply,
                              .built_max = member->node->answer_bytes_max,
                              .tick_at_ns = ahead->tick_at_ns,
                              .log = &(struct service_log){ahead, note_line},
                              .tally = &(struct service_tally){ahead, note_command, note_error, note_denial,
                                                               door_clock_ns, door_slow_ns, note_slow, note_keys},
                              .notices_wanted = member->notices_wanted,
                              .voice = !delivery->read && ahead->voice.hold != NULL ? &ahead->voice : NULL};
    size_t refused = heap_refused(member->service_heap);
    buffer_clear(&ahead->reply);
    member->service->deliver(member->service_self, delivery, &out);
    if (delivery->read)
        member->refused_to_reads += heap_refused(member->service_heap) - refused;
    else
        ahead->tick_at_ns = out.tick_at_ns;
    struct note note = {.kind = delivery->read ? NOTE_READ : NOTE_UPDATE,
                        .missed = out.notices.missed,
                        .reports = out.reports,
                        .needs_voice = out.needs_voice,
                        .departed = out.departed,
                        .number = number,
                        .tick_at_ns = out.tick_at_ns};
    note_add(ahead, note, buffer_span(&ahead->reply), out.notices.list);
    if (ahead->reply.size > NOTES_BYTES_MAX)
        buffer_free(&ahead->reply);
    return delivery->read || !out.needs_voice || out.voice != NULL;
}

/* The copy of the bundle's session, as session_open will leave it. NULL: that, or the view, has more to do for it. */
static struct session *session_of(struct ahead *ahead, const struct bundle *bundle)
{
    const struct member *member = ahead->member;
    const struct session *known = session_find(&member->sessions, bundle->node, bundle->incarnation);
    if (known == NULL || parts_block_ahead(member, bundle))
        return NULL;
    struct session *session = (struct session *)(void *)ahead->sessions.data + (known - member->sessions.sessions);
    if (bundle->first_incomplete > session->first_incomplete)
        session->first_incomplete = bundle->first_incomplete;
    return session;
}

/* These two: true when all were executed. */
static bool execute_updates(struct ahead *ahead, const struct effect_deliver *deliver, struct span bytes)
{
    struct bundle bundle;
    struct session *session = bundle_open(bytes, &bundle) && bundle.count > 0 ? session_of(ahead, &bundle) : NULL;
    if (session == NULL)
        return false;
    const struct last_resort *resort = ahead->member->node->options->last_resort;
    uint32_t group = ahead->member->spec->group;
    struct command command;
    for (uint32_t place = 0; command_next(&bundle.commands, &command); place++) {
        if (session_judge(session, bundle.first_number + place) != SESSION_EXECUTE || !may_execute(ahead, &command))
            return false;
        if (resort != NULL && resort->careful && last_resort_wants(resort, group, deliver->index + place))
            return false;
        session->last_executed = bundle.first_number + place;
        ahead->index = deliver->index + place;
        member_foresee(ahead->member, place, bundle.commands);
        struct delivery delivery = delivery_of_update(ahead->member, deliver, &bundle, &command, ahead->index);
        entry_enter(resort, ahead->mark, group, ahead->index, &command);
        bool goes_on = execute(ahead, &delivery, ahead->index);
        entry_leave(resort, ahead->mark);
        if (!goes_on)
            return false;
    }
    return true;
}

static bool execute_reads(struct ahead *ahead, const struct effect_deliver *deliver)
{
    struct member *member = ahead->member;
    struct lane *lane = &member->lanes[1];
    if (deliver->first_number < ahead->next_read)
        return false; /* some may be answered by then */
    if (member_has_postponed_reads(member))
        return false;
    ahead->next_read = deliver->first_number + deliver->count;
    for (uint64_t number = deliver->first_number; number < ahead->next_read;) {
        const struct outgoing *outgoing = lane_find(lane, number);
        if (outgoing == NULL)
            return false;
        struct span rest = {outgoing->bytes.data + BUNDLE_HEADER_SIZE, outgoing->bytes.size - BUNDLE_HEADER_SIZE};
        struct command command;
        for (uint64_t at = outgoing->first; at < ahead->next_read && command_next(&rest, &command); at++) {
            if (at < number || !lane_waiting(lane, at))
                continue;
            struct delivery delivery = delivery_of_read(member, ahead->index, deliver->time_ns,
                                                        member->node->options->id, &ahead->random);
            if (!command_open(command.whole, &delivery.command) || !may_execute(ahead, &command))
                return false;
            member_foresee(member, at - outgoing->first, rest);
            (void)execute(ahead, &delivery, at);
        }
        number = outgoing->first + outgoing->count;
    }
    return true;
}

static void job(void *node, uint32_t place)
{
    struct ahead *ahead = ((struct node *)node)->aheads[place];
    const struct effect *effects = ahead->member->runner.effects.list;
    struct span bundles = buffer_span(&ahead->bundles), bytes;
    bool goes_on = true;
    for (uint32_t i = 0; i < ahead->effect_count && goes_on; i++) {
        if (effects[i].kind != EFFECT_DELIVER)
            continue;
        struct effect_deliver deliver = member_deliver_of(ahead->member, effects[i].deliver);
        goes_on = deliver.kind == DELIVER_READ
                      ? execute_reads(ahead, &deliver)
                      : argument_next(&bundles, &bytes) && execute_updates(ahead, &deliver, bytes);
    }
}

/* ---- the heaps of jobs ---- */

/* Each has room for any answer that the node has room for. */
size_t node_ahead_heap_size(const struct node_options *options)
{
    size_t groups = (size_t)options->group_count + options->groups_max;
    if (options->crew.run == NULL || options->sparse_region_make != NULL)
        return 0;
    return (groups < NODE_AHEAD_MAX ? groups : NODE_AHEAD_MAX) * options->working_bytes;
}

static struct ahead *ahead_make(const struct node *node)
{
    const struct node_options *options = node->options;
    struct heap *heap;
    if (options->sparse_region_make != NULL) {
        heap = options->sparse_region_make(2 * KEPT_BYTES_MAX);
        if (heap != NULL)
            heap_let_grow(heap, options->working_bytes);
    } else {
        heap = heap_create_within(node->heap, options->working_bytes);
    }
    if (heap == NULL)
        return NULL;
    struct ahead *ahead = heap_alloc(heap, sizeof *ahead);
    invariant(ahead != NULL, "a new heap has room for a job");
    *ahead = (struct ahead){
        .heap = heap, .bundles.heap = heap, .sessions.heap = heap, .reply.heap = heap, .notes.heap = heap};
    return ahead;
}

static void ahead_free(struct node *node, uint32_t place)
{
    if (node->options->sparse_region_make != NULL)
        node->options->region_free(node->aheads[place]->heap);
    else
        heap_destroy_within(node->heap, node->aheads[place]->heap);
    node->aheads[place] = NULL;
}

void node_ahead_free(struct node *node)
{
    for (uint32_t place = 0; place < NODE_AHEAD_MAX; place++)
        if (node->aheads[place] != NULL)
            ahead_free(node, place);
}

/* ---- before and after the jobs ---- */

/* Does it leave sessions, lanes and service as they are, but for what a job foresees? */
static bool is_foreseeable(const struct effect *effect)
{
    const struct effect_deliver *deliver = &effect->deliver;
    if (effect->kind != EFFECT_DELIVER)
        return effect->kind == EFFECT_STORE || effect->kind == EFFECT_SEND || effect->kind == EFFECT_ARM ||
               effect->kind == EFFECT_SUSPECT || effect->kind == EFFECT_NOTE || effect->kind == EFFECT_AGAIN;
    if (deliver->kind == DELIVER_READ)
        return deliver->record == 0 && deliver->bundle.size == 0;
    return deliver->kind == DELIVER_UPDATE && !deliver->result;
}

/* How many of its effects a job is to look at; 0: it has none. */
static uint32_t effects_ahead(const struct member *member)
{
    if (member->service->keeps_quiet == NULL || !member->protocol->traits.one_log || member->instance.stopped ||
        parts_block_ahead(member, NULL))
        return 0;
    uint32_t count = 0;
    for (uint32_t i = 0; i < member->runner.effects.count && is_foreseeable(&member->runner.effects.list[i]); i++)
        if (member->runner.effects.list[i].kind == EFFECT_DELIVER)
            count = i + 1;
    return count;
}

/* A record that cannot be read is left to the interpretation, which says so. */
static void copy_bundles(struct ahead *ahead)
{
    buffer_clear(&ahead->bundles);
    for (uint32_t i = 0; i < ahead->effect_count; i++) {
        const struct effect *effect = &ahead->member->runner.effects.list[i];
        if (effect->kind != EFFECT_DELIVER || effect->deliver.kind != DELIVER_UPDATE)
            continue;
        struct span bytes = effect->deliver.bundle;
        if ((effect->deliver.record != 0 && member_bundle_at(ahead->member, effect->deliver.record, &bytes) != OK) ||
            ahead->bundles.size + bytes.size > BUNDLES_BYTES_MAX || !command_argument(&ahead->bundles, bytes))
            return;
    }
}

/* False: there is no memory for it. */
static bool prepare(struct node *node, uint32_t place, struct member *member)
{
    if (node->aheads[place] == NULL && (node->aheads[place] = ahead_make(node)) == NULL)
        return false;
    struct ahead *ahead = node->aheads[place];
    buffer_clear(&ahead->sessions);
    if (!buffer_append(&ahead->sessions, member->sessions.sessions, member->sessions.count * sizeof(struct session)))
        return false;
    ahead->member = member;
    ahead->mark = 1 + place;
    ahead->effect_count = effects_ahead(member);
    ahead->index = member_executed_index(member);
    ahead->tick_at_ns = member->tick.at_ns;
    ahead->random = member->random;
    ahead->voice = mute_voice(member);
    ahead->next_read = ahead->taken = ahead->slow_bytes = 0;
    buffer_clear(&ahead->notes);
    copy_bundles(ahead);
    return true;
}

void node_execute_ahead(struct node *node, struct member *const *members, uint32_t count)
{
    const struct crew_door *crew = &node->options->crew;
    struct member *delivering[NODE_AHEAD_MAX];
    uint32_t wanted = 0, jobs = 0;
    for (uint32_t i = 0; i < count; i++)
        if (effects_ahead(members[i]) > 0)
            delivering[wanted++] = members[i];
    if (wanted < (crew->always ? 1 : 2) || (crew->pays != NULL && !crew->pays(crew->context)))
        return;
    while (jobs < wanted && prepare(node, jobs, delivering[jobs]))
        jobs++;
    crew->run(crew->context, job, node, jobs);
    for (uint32_t place = 0; place < jobs; place++)
        if (node->aheads[place]->notes.size > 0)
            delivering[place]->ahead = node->aheads[place];
}

void node_ahead_end(struct node *node)
{
    for (uint32_t place = 0; place < NODE_AHEAD_MAX; place++) {
        struct ahead *ahead = node->aheads[place];
        if (ahead == NULL || ahead->member == NULL)
            return;
        invariant(ahead->member->ahead == NULL || node->failed, "what was executed ahead is delivered in its turn");
        ahead->member->ahead = NULL;
        ahead->member = NULL;
        if (heap_extent(ahead->heap) > KEPT_BYTES_MAX)
            ahead_free(node, place);
    }
}
