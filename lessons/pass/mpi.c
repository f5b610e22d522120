/* MPI's point-to-point primitives (mpi.h). */
#include "lessons/pass/mpi.h"

#include "base/panic.h"
#include "contract/text.h"
#include "lessons/lesson.h"

/* `number` counts the messages from one member to another within a job, and `m` names one in pictures. */
#define LETTER_FIELDS(FIELD, S)                                                                                        \
    FIELD(S, U64, m) FIELD(S, U8, tag) FIELD(S, U8, synchronous) FIELD(S, U8, number) FIELD(S, U64, job)
#define MATCHED_FIELDS(FIELD, S) FIELD(S, U64, m) FIELD(S, U8, number) FIELD(S, U64, job)
#define JOB_FIELDS(FIELD, S) FIELD(S, U64, job)
MESSAGE_STRUCT(mpi_letter, LETTER_FIELDS)
MESSAGE_STRUCT(mpi_matched, MATCHED_FIELDS)
MESSAGE_STRUCT(mpi_job, JOB_FIELDS)
static const struct field letter_fields[] = {MESSAGE_FIELDS(mpi_letter, LETTER_FIELDS)};
static const struct field matched_fields[] = {MESSAGE_FIELDS(mpi_matched, MATCHED_FIELDS)};
static const struct field job_fields[] = {MESSAGE_FIELDS(mpi_job, JOB_FIELDS)};

enum { LETTER, MATCHED, START, AGAIN, FINISHED, MESSAGE_TYPES };
static const struct message_type message_types[MESSAGE_TYPES] = {
    [LETTER] = MESSAGE_TYPE("MESSAGE", mpi_letter, letter_fields),
    [MATCHED] = MESSAGE_TYPE("MATCHED", mpi_matched, matched_fields),
    [START] = MESSAGE_TYPE("START", mpi_job, job_fields),
    [AGAIN] = MESSAGE_TYPE("AGAIN", mpi_job, job_fields),
    [FINISHED] = MESSAGE_TYPE("FINISHED", mpi_job, job_fields),
};
static const struct message_table messages = {.types = message_types, .count = MESSAGE_TYPES};

enum { TIMER_COMPUTE = 1, TIMER_AGAIN = 2, COMPUTE_NS = 5000000, AGAIN_HEARTBEATS = 5 };
enum { OVERTAKING = 1, LATEST_RECEIVE_FIRST = 2, SSEND_RETURNS_EARLY = 4 };
static const char *const ablations[] = {"overtaking", "latest-receive-first", "ssend-returns-early", NULL};

/* All bytes, so that it is its own canonical form. */
struct job_state {
    uint8_t begun, returned; /* calls; they differ while one is blocked */
    uint8_t computing;
    uint8_t finished; /* at the first member: a bit for each place */
    struct progress {
        uint8_t number, matched; /* of its send */
        uint8_t received;
    } calls[MPI_CALLS_MAX + 1];
    struct arrival {
        uint8_t arrived, tag, synchronous;
        uint8_t turn;    /* from 1, in the order in which messages became eligible; 0: an earlier one is missing */
        uint8_t receive; /* 1 + the call that got it */
    } inbox[MPI_MEMBERS_MAX][MPI_CALLS_MAX];
    uint8_t sent[MPI_MEMBERS_MAX], turns;
};

struct member {
    const struct group_spec *spec;
    uint32_t place;
    struct mpi_program program;
    uint64_t incarnation, job;
    uint64_t asked_number, highest_number; /* of requests; the first is 0 unless a client waits for the job */
    struct job_state state;
    int64_t now_ns;
};

static bool does(const struct member *self, uint32_t call, unsigned traits)
{
    return (self->program.calls[call].traits & traits) != 0;
}

static uint64_t name_of(const struct member *self, uint32_t from, uint32_t to, uint32_t number)
{
    return self->job << 12 | from << 8 | to << 4 | number;
}

static void send_to(const struct member *self, uint32_t place, uint16_t type, const void *body, struct effects *out)
{
    effect_send_one(out, &messages, 0, type, body, self->spec->members[place]);
}

static void send_letter(const struct member *self, uint32_t index, struct effects *out)
{
    const struct mpi_call *call = &self->program.calls[index];
    uint8_t number = self->state.calls[index].number;
    const struct mpi_letter letter = {name_of(self, self->place, call->to, number), call->tag,
                                      does(self, index, MPI_SYNCHRONOUS), number, self->job};
    send_to(self, call->to, LETTER, &letter, out);
}

static void send_matched(const struct member *self, uint32_t from, uint32_t number, struct effects *out)
{
    if (self->state.inbox[from][number].synchronous)
        send_to(self, from, MATCHED,
                &(struct mpi_matched){name_of(self, from, self->place, number), (uint8_t)number, self->job}, out);
}

/* ---- matching ---- */

static bool fits(const struct member *self, uint32_t index, uint32_t from, uint32_t number)
{
    const struct mpi_call *call = &self->program.calls[index];
    const struct arrival *arrival = &self->state.inbox[from][number];
    return arrival->arrived && (call->from == MPI_ANY || call->from == from) &&
           (call->tag == MPI_ANY || call->tag == arrival->tag);
}

static bool is_pending(const struct member *self, uint32_t index)
{
    return index < self->state.begun && does(self, index, MPI_RECEIVES) && !self->state.calls[index].received;
}

/* The message that a receive or probe would get now: the one that has been eligible longest. */
static bool find_for(const struct member *self, uint32_t index, uint32_t *from, uint32_t *number)
{
    uint32_t oldest = UINT32_MAX;
    for (uint32_t f = 0; f < self->spec->member_count; f++) {
        for (uint32_t n = 0; n < MPI_CALLS_MAX; n++) {
            const struct arrival *arrival = &self->state.inbox[f][n];
            if (arrival->turn != 0 && arrival->turn < oldest && arrival->receive == 0 && fits(self, index, f, n)) {
                oldest = arrival->turn;
                *from = f;
                *number = n;
            }
        }
    }
    return oldest != UINT32_MAX;
}

static void match(struct member *self, struct effects *out)
{
    for (uint32_t i = 0, from = 0, number = 0; i < self->state.begun; i++) {
        uint32_t index = self->spec->ablations & LATEST_RECEIVE_FIRST ? self->state.begun - 1 - i : i;
        if (!is_pending(self, index) || !find_for(self, index, &from, &number))
            continue;
        self->state.calls[index].received = true;
        self->state.inbox[from][number].receive = (uint8_t)(index + 1);
        effect_note(out, "receives m#", name_of(self, from, self->place, number));
        send_matched(self, from, number, out);
    }
}

static void on_letter(struct member *self, uint32_t from, const struct mpi_letter *letter, struct effects *out)
{
    struct arrival *arrivals = self->state.inbox[from];
    if (letter->number >= MPI_CALLS_MAX || arrivals[letter->number].arrived)
        return;
    arrivals[letter->number] = (struct arrival){true, letter->tag, .synchronous = letter->synchronous != 0};
    for (uint32_t n = 0; n < MPI_CALLS_MAX && (arrivals[n].arrived || self->spec->ablations & OVERTAKING); n++)
        if (arrivals[n].arrived && arrivals[n].turn == 0)
            arrivals[n].turn = ++self->state.turns;
    match(self, out);
}

static void on_matched(struct member *self, uint32_t from, const struct mpi_matched *matched)
{
    for (uint32_t i = 0; i < self->state.begun; i++)
        if (does(self, i, MPI_SYNCHRONOUS) && self->program.calls[i].to == from &&
            self->state.calls[i].number == matched->number)
            self->state.calls[i].matched = true;
}

/* ---- the program ---- */

static bool awaits_match(const struct member *self, uint32_t index)
{
    return does(self, index, MPI_SYNCHRONOUS) && !self->state.calls[index].matched &&
           !(self->spec->ablations & SSEND_RETURNS_EARLY);
}

/* The present call returns when those from this one on are complete. */
static uint32_t first_awaited(const struct member *self)
{
    uint32_t index = self->state.returned;
    return does(self, index, MPI_WAITS) ? 0 : does(self, index, MPI_BLOCKS) ? index : index + 1;
}

static bool may_return(const struct member *self)
{
    for (uint32_t i = first_awaited(self); i < self->state.begun; i++)
        if (awaits_match(self, i) || is_pending(self, i))
            return false;
    return !self->state.computing;
}

static void begin_call(struct member *self, uint32_t index, struct effects *out)
{
    uint32_t from = 0, number = 0;
    self->state.begun++;
    if (does(self, index, MPI_SENDS)) {
        self->state.calls[index].number = self->state.sent[self->program.calls[index].to]++;
        send_letter(self, index, out);
    }
    if (does(self, index, MPI_RECEIVES))
        match(self, out);
    if (does(self, index, MPI_PROBES)) {
        bool found = find_for(self, index, &from, &number);
        effect_note(out, found ? "sees m#" : "sees nothing", found ? name_of(self, from, self->place, number) : 0);
    }
    if (does(self, index, MPI_COMPUTES)) {
        self->state.computing = true;
        effect_arm(out, 0, TIMER_COMPUTE, 0, self->now_ns + COMPUTE_NS);
    }
}

static void on_finished(struct member *self, uint32_t place, struct effects *out)
{
    self->state.finished |= (uint8_t)(1U << place);
    if (self->asked_number == 0 || self->state.finished != (1U << self->spec->member_count) - 1)
        return;
    effect_reply(out, REPLY_ANSWER, false, self->asked_number, 1, span_string("+OK\r\n"));
    effect_disarm(out, 0, TIMER_AGAIN, 0);
    self->asked_number = 0;
}

static void tell_finished(struct member *self, struct effects *out)
{
    if (self->place == 0)
        on_finished(self, 0, out);
    else
        send_to(self, 0, FINISHED, &(struct mpi_job){self->job}, out);
}

/* Executes calls until one blocks. */
static void run(struct member *self, struct effects *out)
{
    struct job_state *state = &self->state;
    while (state->returned < self->program.count) {
        uint32_t index = state->returned;
        const struct mpi_primitive *primitive = self->program.calls[index].primitive;
        bool blocked = state->begun > index, last = index + 1 == self->program.count;
        if (!blocked)
            begin_call(self, index, out);
        if (!may_return(self)) {
            if (!blocked)
                effect_note(out, primitive->blocks, 0);
            return;
        }
        if (blocked)
            effect_note(out, primitive->resumes, 0);
        if (!does(self, index, MPI_COMPUTES | MPI_PROBES) && (blocked || !last))
            effect_note(out, primitive->returns, 0);
        state->returned++;
        if (last)
            tell_finished(self, out);
    }
}

/* ---- jobs ---- */

static void begin_job(struct member *self, uint64_t job, struct effects *out)
{
    self->job = job;
    self->state = (struct job_state){0};
    run(self, out);
}

static void say_all_again(struct member *self, struct effects *out)
{
    for (uint32_t i = 0; i < self->state.begun; i++)
        if (does(self, i, MPI_SENDS) && !self->state.calls[i].matched)
            send_letter(self, i, out);
    for (uint32_t from = 0; from < self->spec->member_count; from++)
        for (uint32_t n = 0; n < MPI_CALLS_MAX; n++)
            if (self->state.inbox[from][n].receive != 0)
                send_matched(self, from, n, out);
    if (self->state.returned == self->program.count)
        tell_finished(self, out);
}

static void tell_others(const struct member *self, uint16_t type, uint64_t job, struct effects *out)
{
    for (uint32_t place = 1; place < self->spec->member_count; place++)
        send_to(self, place, type, &(struct mpi_job){job}, out);
    effect_arm(out, 0, TIMER_AGAIN, 0, self->now_ns + AGAIN_HEARTBEATS * self->spec->tuning.heartbeat_ns);
}

/* Any message of a newer job starts that job, since it may overtake START. */
static void on_message(struct member *self, const struct event_message *message, struct effects *out)
{
    int from = spec_member_place(self->spec, message->from.node);
    if (message->slot != 0 || from < 0)
        return;
    uint64_t job = message->type == LETTER    ? ((const struct mpi_letter *)message->body)->job
                   : message->type == MATCHED ? ((const struct mpi_matched *)message->body)->job
                                              : ((const struct mpi_job *)message->body)->job;
    if (job > self->job && self->place != 0)
        begin_job(self, job, out);
    if (job != self->job || job == 0)
        return;
    if (message->type == LETTER)
        on_letter(self, (uint32_t)from, message->body, out);
    else if (message->type == MATCHED)
        on_matched(self, (uint32_t)from, message->body);
    else if (message->type == AGAIN)
        say_all_again(self, out);
    else if (message->type == FINISHED)
        on_finished(self, (uint32_t)from, out);
    run(self, out);
}

static void on_update(struct member *self, const struct event_request *request, struct effects *out)
{
    uint64_t number = request->first_number > self->highest_number ? request->first_number : self->highest_number + 1;
    uint64_t end = request->first_number + request->count;
    if (number >= end)
        return;
    self->highest_number = end - 1;
    if (self->place == 0 && self->asked_number == 0) {
        uint64_t job = (self->job != 0 ? self->job : (self->incarnation - 1) << 32) + 1;
        self->asked_number = number++;
        tell_others(self, START, job, out);
        begin_job(self, job, out);
    }
    if (number < end)
        effect_reply(out, REPLY_REFUSED, false, number, (uint32_t)(end - number),
                     span_string(self->place == 0 ? "BUSY a job is running" : "ERR only the first member starts jobs"));
}

static void step(void *state, const struct event *event, struct effects *out)
{
    struct member *self = state;
    self->now_ns = event->now_ns;
    if (event->kind == EVENT_START) {
        self->incarnation = event->start.incarnation;
        effect_view(out, event->start.incarnation, self->spec->self);
    } else if (event->kind == EVENT_MESSAGE) {
        on_message(self, &event->message, out);
    } else if (event->kind == EVENT_REQUEST && lesson_screen_request(event, out)) {
        on_update(self, &event->request, out);
    } else if (event->kind == EVENT_TIMEOUT && event->timeout.name == TIMER_COMPUTE && self->state.computing) {
        self->state.computing = false;
        run(self, out);
    } else if (event->kind == EVENT_TIMEOUT && event->timeout.name == TIMER_AGAIN && self->asked_number != 0) {
        tell_others(self, AGAIN, self->job, out);
        say_all_again(self, out);
    }
}

/* ---- what others look at ---- */

static const char *check(void *state)
{
    const struct member *self = state;
    for (uint32_t from = 0; from < self->spec->member_count; from++) {
        const struct arrival *arrivals = self->state.inbox[from];
        for (uint32_t n = 0; n < MPI_CALLS_MAX; n++) {
            uint32_t receive = arrivals[n].receive;
            for (uint32_t earlier = 0; earlier + 1 < receive; earlier++)
                if (is_pending(self, earlier) && fits(self, earlier, from, n))
                    return "MPI-2 a message went to a later receive while an earlier one was waiting for it";
            for (uint32_t earlier = 0; earlier < n && receive != 0; earlier++)
                if (fits(self, receive - 1, from, earlier) &&
                    (arrivals[earlier].receive == 0 || arrivals[earlier].receive > receive))
                    return "MPI-1 a message overtook an earlier one of the same sender";
        }
    }
    return NULL;
}

void mpi_standing(const void *state, struct mpi_standing *out)
{
    const struct member *self = state;
    bool finished = self->state.returned == self->program.count;
    *out = (struct mpi_standing){.job = self->job,
                                 .activity = finished                                  ? MPI_FINISHED
                                             : self->job == 0 || self->state.computing ? MPI_BUSY
                                                                                       : MPI_BLOCKED};
    for (uint32_t i = 0; i < self->state.begun; i++) {
        uint32_t to = self->program.calls[i].to;
        out->said += does(self, i, MPI_SENDS);
        out->heard += self->state.calls[i].matched;
        if (does(self, i, MPI_SYNCHRONOUS) && !awaits_match(self, i))
            out->synchronised[to] |= 1U << self->state.calls[i].number;
        if (out->activity == MPI_BLOCKED && i >= first_awaited(self) && awaits_match(self, i))
            out->awaited |= 1U << to;
    }
    for (uint32_t from = 0; from < self->spec->member_count; from++) {
        for (uint32_t n = 0; n < MPI_CALLS_MAX; n++) {
            const struct arrival *arrival = &self->state.inbox[from][n];
            out->heard += arrival->arrived;
            out->said += arrival->receive != 0 && arrival->synchronous;
            out->taken[from] |= (uint32_t)(arrival->receive != 0) << n;
        }
    }
}

static const char *doing(const struct member *self)
{
    return self->job == 0                                ? "idle"
           : self->state.returned == self->program.count ? "finished"
                                                         : self->program.calls[self->state.returned].primitive->name;
}

static void status(const void *state, struct member_status *out)
{
    const struct member *self = state;
    *out = (struct member_status){.role = doing(self), .term = self->job, .orderer = self->spec->self, .voter = true};
}

static void print(const void *state, struct text *out)
{
    const struct member *self = state;
    text_add(out, "call=");
    text_add(out, doing(self));
    text_add(out, " returned=");
    text_add_u64(out, self->state.returned);
    text_add(out, " job=");
    text_add_u64(out, self->job);
}

static void canonical(const void *state, struct canon *out)
{
    const struct member *self = state;
    canon_u64(out, self->incarnation);
    canon_u64(out, self->job);
    canon_u64(out, self->asked_number);
    canon_u64(out, self->highest_number);
    canon_bytes(out, &self->state, sizeof self->state);
}

/* ---- the table ---- */

static bool check_settings(const struct group_spec *spec, struct text *why)
{
    struct mpi_program program;
    for (uint32_t place = 0; place < spec->member_count; place++)
        if (!mpi_program_read(&program, spec, place, why))
            return false;
    return true;
}

static size_t heap_bytes(const struct group_spec *spec)
{
    (void)spec;
    return HEAP_REGION_SIZE_MIN + 2 * sizeof(struct member) + 1024;
}

static uint32_t effects_max(const struct group_spec *spec)
{
    (void)spec;
    return 8 * (MPI_CALLS_MAX + 1) + MPI_MEMBERS_MAX + 8;
}

static void *create(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    char unread[8];
    struct text why = text_begin(unread, sizeof unread);
    struct member *self = lesson_alloc(heap, sizeof *self);
    (void)seed; /* nothing is drawn */
    self->spec = spec;
    self->place = lesson_place(spec);
    invariant(mpi_program_read(&self->program, spec, self->place, &why), "the settings have been checked");
    return self;
}

static const struct timer_kind timers[] = {{"compute", TIMER_COMPUTE, false}, {"again", TIMER_AGAIN, false}, {0}};
static const char *const settings[] = {"program", "buffering", NULL};

const struct protocol mpi_protocol = {
    .name = "mpi",
    .question = "pass",
    .summary = "The members run a small program of MPI's sends and receives, which may deadlock.",
    .order = ORDER_NONE,
    .masks = MASKS_NOTHING,
    .members_for_k = MEMBERS_ANY,
    .members_max = MPI_MEMBERS_MAX,
    .maturity = MATURITY_LAB,
    .messages = {.types = message_types, .count = MESSAGE_TYPES},
    .timers = timers,
    .ablations = ablations,
    .settings = settings,
    .check_settings = check_settings,
    .heap_size = heap_bytes,
    .effects_max = effects_max,
    .scratch_max = lesson_scratch_max,
    .create = create,
    .step = step,
    .check = check,
    .status = status,
    .print = print,
    .canonical = canonical,
};
