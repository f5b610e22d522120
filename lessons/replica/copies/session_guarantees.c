/* The session guarantees (session_guarantees.h). */
#include "lessons/replica/copies/session_guarantees.h"

#include "contract/settings.h"
#include "protocol/clock/vector_clock.h"
#include "lessons/replica/copies/memories.h"

enum { READ = COPIES_MESSAGES, WRITE, RESULT, PULL };
enum { NOTEBOOK = 0 };

static const struct message_type message_types[] = {
    COPIES_MESSAGE_TYPES,
    [READ] = COPIES_WRITE_TYPE("READ"),
    [WRITE] = COPIES_WRITE_TYPE("WRITE"),
    [RESULT] = COPIES_WRITE_TYPE("RESULT"),
    [PULL] = COPIES_SIGNAL_TYPE("PULL"),
};

/* ---- the session ---- */

static uint32_t server_of(const struct session_guarantees *member)
{
    const struct copies *self = &member->copies;
    return member->moved_to != 0 ? member->moved_to : self->place == NOTEBOOK && self->count > 1 ? 1 : self->place;
}

static void move(struct session_guarantees *member, int64_t node)
{
    struct copies *self = &member->copies;
    int place = node > 0 ? spec_member_place(self->spec, (uint32_t)node) : -1;
    if (place <= NOTEBOOK) {
        copies_refuse(self, "ERR MOVE takes the id of a server, which is any member of the group but the first");
        return;
    }
    member->moved_to = (uint32_t)place;
    copies_finish(self, NULL);
}

static bool keeps(const struct session_guarantees *member, enum guarantee guarantee)
{
    return (member->promised >> guarantee & 1) != 0 && !copies_lack(&member->copies, guarantee);
}

static void serve(struct copies *self, const struct write *command)
{
    struct session_guarantees *member = (struct session_guarantees *)self;
    bool reads = command->kind == WRITE_GET;
    if (command->kind == WRITE_MOVE) {
        move(member, command->amount);
    } else if (self->due && (reads || self->exposed || copies_accepts(self))) {
        struct write request = *command;
        if (keeps(member, reads ? GUARANTEE_MR : GUARANTEE_WFR))
            vector_hear(request.vector, member->read, self->count);
        if (keeps(member, reads ? GUARANTEE_RYW : GUARANTEE_MW))
            vector_hear(request.vector, member->written, self->count);
        self->exposed = !reads;
        copies_send(self, 1u << server_of(member), reads ? READ : WRITE, &request);
    }
}

/* A RESULT has the number of the write that was made or read. It has none if the stream was full, or nothing was read.
 */
static void on_result(struct session_guarantees *member, uint32_t from, const struct write *result)
{
    struct copies *self = &member->copies;
    if (self->phase != COPIES_SERVING || result->ticket != self->request.command.ticket)
        return;
    if (self->request.command.kind == WRITE_GET) {
        vector_hear(member->read, result->vector, self->count);
    } else if (result->number == 0) {
        copies_refuse(self, "ERR this server keeps all its writes, and has reached 4096; MOVE to another");
        return;
    } else {
        member->written[from] = result->number;
    }
    copies_finish(self, result->number > 0 ? result : NULL);
}

/* ---- the server ---- */

static uint32_t other_servers(const struct copies *self)
{
    return self->others & ~(1u << NOTEBOOK);
}

/* The servers of whose writes it lacks some that the vector covers. */
static uint32_t lacking(const struct copies *self, const uint64_t *vector)
{
    uint32_t servers = 0;
    for (uint32_t place = 0; place < self->count; place++)
        servers |= (uint32_t)(self->have[place] < vector[place]) << place;
    return servers;
}

static void execute(struct copies *self, uint32_t session, const struct write *request)
{
    struct write result = {0};
    const struct write *copy = copies_find(&self->keys, &request->key), *latest = &self->latest[session];
    if (request->kind == WRITE_GET) {
        result = copy != NULL ? *copy : result;
        memcpy(result.vector, self->have, sizeof result.vector);
    } else {
        if (request->ticket > latest->ticket)
            (void)memories_append(self, *request);
        if (request->ticket < latest->ticket)
            return; /* the session has given this write up, and made another */
        result.number = request->ticket == latest->ticket ? latest->number : 0;
        result.vector[self->place] = result.number;
    }
    result.kind = WRITE_GET; /* so that it adds no key to the receiver's table */
    result.ticket = request->ticket;
    copies_send(self, 1u << session, RESULT, &result);
}

static bool hear(struct copies *self, uint32_t from, uint16_t type, struct write *body)
{
    struct session_guarantees *member = (struct session_guarantees *)self;
    if ((type == READ || type == WRITE) && body->writer == from && body->ticket >= member->asked[from].ticket) {
        member->asked[from] = *body;
        copies_send(self, lacking(self, body->vector) & other_servers(self), PULL, &(struct write){0});
    } else if (type == RESULT) {
        on_result(member, from, body);
    } else if (type == PULL) {
        copies_release(self, 1u << from);
    }
    return true;
}

static bool advance(struct copies *self, bool tick)
{
    struct session_guarantees *member = (struct session_guarantees *)self;
    for (uint32_t session = 0; session < self->count; session++) {
        struct write *request = &member->asked[session];
        if (request->kind == WRITE_NONE || lacking(self, request->vector) != 0)
            continue;
        execute(self, session, request);
        *request = (struct write){.ticket = request->ticket};
    }
    if (tick)
        copies_release(self, other_servers(self));
    return copies_acked_by(self, other_servers(self)) < self->have[self->place];
}

static void print(const struct copies *self, struct text *out)
{
    const struct session_guarantees *member = (const struct session_guarantees *)self;
    text_add(out, " server=");
    text_add_u64(out, self->spec->members[server_of(member)]);
    copies_print_vector(self, "R", member->read, out);
    copies_print_vector(self, "W", member->written, out);
}

static const struct lesson lesson = {
    .size = sizeof(struct session_guarantees),
    .commands = 1 << WRITE_GET | 1 << WRITE_SET | 1 << WRITE_MOVE,
    .usage = "ERR session-guarantees takes only GET key, SET key value and MOVE server",
    .serve = serve,
    .hear = hear,
    .admits = memories_admit,
    .apply = copies_keep_later,
    .advance = advance,
    .print = print,
};

/* ---- the settings ---- */

static bool read_settings(const struct group_spec *spec, uint32_t *promised)
{
    static const char *const names[GUARANTEES] = {"MR", "RYW", "MW", "WFR"};
    struct span list;
    bool given = settings_find(spec->settings, "guarantees", &list);
    *promised = given ? 0 : (1u << GUARANTEES) - 1;
    if (!given || span_equal(list, span_string("none")))
        return true;
    for (size_t from = 0, end = 0; from <= list.size; from = ++end) {
        uint32_t guarantee = 0;
        while (end < list.size && list.data[end] != ',')
            end++;
        while (guarantee < GUARANTEES &&
               !span_equal(span_of(list.data + from, end - from), span_string(names[guarantee])))
            guarantee++;
        if (guarantee == GUARANTEES)
            return false;
        *promised |= 1u << guarantee;
    }
    return true;
}

static bool check_settings(const struct group_spec *spec, struct text *why)
{
    uint32_t promised;
    if (read_settings(spec, &promised))
        return true;
    text_add(why, "guarantees must be none, or some of MR, RYW, MW and WFR with commas between");
    return false;
}

static void *create(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    (void)seed;
    struct session_guarantees *member = (struct session_guarantees *)copies_create(heap, spec, &lesson);
    return member != NULL && read_settings(spec, &member->promised) ? member : NULL;
}

const struct protocol session_guarantees_protocol = {
    .name = "session-guarantees",
    .summary = "A user who moves between lazily updated servers carries two vectors, and so sees consistent data.",
    .timers = copies_timers,
    .ablations = (const char *const[]){"no-monotonic-reads", "no-read-your-writes", "no-monotonic-writes",
                                       "no-writes-follow-reads", NULL},
    .settings = (const char *const[]){"guarantees", NULL},
    .check_settings = check_settings,
    .create = create,
    COPIES_PROTOCOL(message_types),
};
