/* The monitor, its queue and its servers (tp_monitor.h). */
#include "lessons/shape/tp_monitor.h"

#include "contract/settings_values.h"

enum { VOTE_REQUEST, GLOBAL_COMMIT, GLOBAL_ABORT, VOTE_COMMIT, VOTE_ABORT, VOTE_READ, ACK, MISMATCH };
enum { MONITOR = 0, PATIENCE_TICKS = 4, AMOUNT_USUAL = 10, AMOUNT_MAX = 1000000 };
enum work { READS, PAYS, RECEIVES };
enum result { QUEUED, COMMITTED, ABORTED, MIXED };

#define FIELDS(FIELD, S) FIELD(S, U64, number) FIELD(S, U8, work) FIELD(S, U64, amount)
MESSAGE_STRUCT(monitor_message, FIELDS)

static void send(struct tp_monitor *self, uint64_t members, uint16_t type, uint64_t number)
{
    clerk_send(&self->clerk, (uint32_t)members, type, &(struct monitor_message){.number = number});
}

/* ---- a server ---- */

static void move_part(struct tp_monitor *self, enum machine_input input)
{
    struct monitor_part *part = &self->kept.part;
    part->state = commit_machine_move(&two_phase_roles.participant, (uint8_t)part->state, input, part->number,
                                      self->clerk.out);
    self->kept.balance += part->state == MACHINE_COMMIT ? part->change : 0;
}

static void on_vote_request(struct tp_monitor *self, const struct monitor_message *request)
{
    struct monitor_part *part = &self->kept.part;
    int64_t amount = (int64_t)request->amount;
    bool can = request->work == READS ? amount <= MONITOR_AMOUNT_LIMIT
                                      : request->work == RECEIVES || amount <= self->kept.balance;
    if (request->number < part->number || request->amount > AMOUNT_MAX)
        return;
    if (request->work == READS && self->reader_leaves) {
        send(self, 1u << MONITOR, can ? VOTE_READ : VOTE_ABORT, request->number);
        return;
    }
    if (request->number > part->number) {
        *part = (struct monitor_part){.number = request->number};
        part->change = request->work == READS ? 0 : request->work == PAYS ? -amount : amount;
        move_part(self, can ? MACHINE_CAN_DO : MACHINE_ABORTS);
    }
    send(self, 1u << MONITOR, part->state == MACHINE_ABORT ? VOTE_ABORT : VOTE_COMMIT, part->number);
}

static void on_decision(struct tp_monitor *self, uint64_t number, bool commit)
{
    struct monitor_part *part = &self->kept.part;
    if (number < part->number)
        return;
    if (number > part->number)
        *part = (struct monitor_part){.number = number};
    if (commit && part->state == MACHINE_INIT) {
        self->plain.unprepared = true;
        return;
    }
    if (part->state <= MACHINE_READY)
        move_part(self, commit ? MACHINE_COMMITS : MACHINE_ABORTS);
    bool differs = commit != (part->state == MACHINE_COMMIT);
    send(self, 1u << MONITOR, differs && !clerk_lack(&self->clerk, MONITOR_MISMATCH_HIDDEN) ? MISMATCH : ACK, number);
}

static void force(struct tp_monitor *self, const char *word)
{
    int choice = shape_choose(word, (const char *const[]){"commit", "abort", NULL});
    if (choice < 0) {
        clerk_refuse(&self->clerk, "ERR FORCE takes commit or abort");
    } else if (self->kept.part.state != MACHINE_READY) {
        clerk_refuse(&self->clerk, "ERR this server is not READY, so there is nothing to decide");
    } else {
        self->kept.part.forced = true;
        move_part(self, choice == 0 ? MACHINE_COMMITS : MACHINE_ABORTS);
        clerk_answer_ok(&self->clerk);
    }
}

/* ---- the monitor ---- */

static void move(struct tp_monitor *self, enum machine_input input)
{
    struct monitor_transaction *transaction = &self->kept.transaction;
    transaction->state = commit_machine_move(&two_phase_roles.coordinator, (uint8_t)transaction->state, input,
                                             transaction->number, self->clerk.out);
}

static void dequeue(struct tp_monitor *self)
{
    struct monitor_request *queue = self->kept.queue;
    memmove(queue, queue + 1, --self->kept.count * sizeof *queue);
    queue[self->kept.count] = (struct monitor_request){0};
}

static void ask_for_votes(struct tp_monitor *self)
{
    const struct monitor_transaction *transaction = &self->kept.transaction;
    const uint64_t places[] = {
        [READS] = transaction->reader, [PAYS] = transaction->request.from, [RECEIVES] = transaction->request.to};
    for (unsigned work = READS; work <= RECEIVES; work++)
        clerk_send(&self->clerk, (uint32_t)self->plain.silent & 1u << places[work], VOTE_REQUEST,
                   &(struct monitor_message){transaction->number, (uint8_t)work, transaction->request.amount});
}

static void tell_decision(struct tp_monitor *self)
{
    const struct monitor_transaction *transaction = &self->kept.transaction;
    send(self, transaction->untold, transaction->state == MACHINE_COMMIT ? GLOBAL_COMMIT : GLOBAL_ABORT,
         transaction->number);
}

static void decide(struct tp_monitor *self, bool commit)
{
    move(self, commit ? MACHINE_COMMITS : MACHINE_ABORTS);
    self->plain.silent = self->plain.ticks = 0;
    tell_decision(self);
}

/* The next server in turn that does not write; MONITOR if there is none. */
static uint64_t choose_reader(struct tp_monitor *self, const struct monitor_request *request)
{
    for (uint32_t tries = 0; tries < self->clerk.count; tries++) {
        uint64_t place = self->kept.turn = (self->kept.turn + 1) % self->clerk.count;
        if (place != MONITOR && place != request->from && place != request->to)
            return place;
    }
    return MONITOR;
}

static void begin(struct tp_monitor *self)
{
    struct monitor_transaction *transaction = &self->kept.transaction;
    const struct monitor_request request = self->kept.queue[0];
    uint64_t writers = 1u << request.from | 1u << request.to, reader = choose_reader(self, &request);
    self->plain.silent = writers | (reader != MONITOR ? 1u << reader : 0);
    *transaction = (struct monitor_transaction){.number = transaction->number + 1,
                                                .life = self->clerk.lives,
                                                .reader = reader,
                                                .untold = self->reader_leaves ? writers : self->plain.silent,
                                                .request = request};
    if (clerk_lack(&self->clerk, MONITOR_DEQUEUED_EARLY))
        dequeue(self);
    move(self, MACHINE_CAN_DO);
    ask_for_votes(self);
}

static void end(struct tp_monitor *self)
{
    static const char *const notes[] = {"request # stays in the queue", "request # is done", "request # is refused",
                                        "request #: heuristic mismatch"};
    struct monitor_transaction *transaction = &self->kept.transaction;
    enum result result = transaction->refused ? ABORTED : QUEUED;
    bool forgets = clerk_lack(&self->clerk, MONITOR_COMMIT_REPEATED) && transaction->life != self->clerk.lives;
    if (transaction->mixed)
        result = MIXED;
    else if (transaction->state == MACHINE_COMMIT && !forgets)
        result = COMMITTED;
    if (result != MIXED) {
        self->kept.clean = transaction->number;
        self->kept.clean_state = transaction->state;
    }
    transaction->state = MACHINE_INIT;
    effect_note(self->clerk.out, notes[result], transaction->request.number);
    if (result == QUEUED)
        return;
    self->kept.results[transaction->request.number % MONITOR_RESULTS] = (uint8_t)result;
    self->kept.ended++;
    if (!clerk_lack(&self->clerk, MONITOR_DEQUEUED_EARLY))
        dequeue(self);
}

static void on_answer(struct tp_monitor *self, uint32_t from, uint16_t type)
{
    struct monitor_transaction *transaction = &self->kept.transaction;
    if (transaction->state == MACHINE_READY && type < ACK) {
        self->plain.silent &= ~(UINT64_C(1) << from);
        transaction->refused = type == VOTE_ABORT;
        if (type == VOTE_ABORT || self->plain.silent == 0)
            decide(self, type != VOTE_ABORT);
    } else if (transaction->state > MACHINE_READY && type >= ACK) {
        transaction->untold &= ~(UINT64_C(1) << from);
        transaction->mixed |= type == MISMATCH;
        if (transaction->untold == 0)
            end(self);
    }
}

static bool advance(struct clerk *clerk, bool tick)
{
    struct tp_monitor *self = (struct tp_monitor *)clerk;
    const struct monitor_transaction *transaction = &self->kept.transaction;
    bool waits = transaction->state == MACHINE_READY;
    if (tick && waits && (transaction->life != clerk->lives || ++self->plain.ticks == PATIENCE_TICKS))
        decide(self, false);
    else if (tick && waits)
        ask_for_votes(self);
    else if (tick && transaction->state != MACHINE_INIT)
        tell_decision(self);
    if (transaction->state == MACHINE_INIT && self->kept.count > 0)
        begin(self);
    return transaction->state != MACHINE_INIT;
}

static void enqueue(struct tp_monitor *self)
{
    struct clerk *clerk = &self->clerk;
    const char *word = clerk->command.words[2];
    int64_t amount = AMOUNT_USUAL;
    uint32_t from, to;
    if (!clerk_read_member(clerk, clerk->command.words[0], &from) ||
        !clerk_read_member(clerk, clerk->command.words[1], &to))
        return;
    if (from == MONITOR || to == MONITOR || from == to) {
        clerk_refuse(clerk, "ERR a transfer is between two servers, and member 1 is the monitor");
    } else if (word[0] != '\0' &&
               (!number_parse_i64(span_string(word), &amount) || amount < 1 || amount > AMOUNT_MAX)) {
        clerk_refuse(clerk, "ERR an amount is a whole number from 1 to 1000000");
    } else if (self->kept.count == MONITOR_QUEUE_MAX) {
        clerk_refuse(clerk, "BUSY the queue holds 16 requests; this one has not been accepted");
    } else {
        uint64_t number = ++self->kept.accepted;
        self->kept.queue[self->kept.count++] = (struct monitor_request){number, from, to, (uint64_t)amount};
        self->kept.results[number % MONITOR_RESULTS] = QUEUED;
        clerk_answer_number(clerk, (int64_t)number);
    }
}

static void tell_result(struct tp_monitor *self)
{
    static const char *const results[] = {"queued", "committed", "aborted", "mixed"};
    int64_t number;
    if (!number_parse_i64(span_string(self->clerk.command.words[0]), &number) || number < 1 ||
        (uint64_t)number > self->kept.accepted || self->kept.accepted - (uint64_t)number >= MONITOR_RESULTS)
        clerk_refuse(&self->clerk, "ERR RESULT takes the number that TRANSFER has answered, of the last 32 requests");
    else
        clerk_answer_text(&self->clerk, results[self->kept.results[number % MONITOR_RESULTS]]);
}

/* ---- the table ---- */

static void serve(struct clerk *clerk, bool due)
{
    struct tp_monitor *self = (struct tp_monitor *)clerk;
    uint64_t op = clerk->command.op;
    (void)due; /* each command ends at once */
    if ((op == SHAPE_OP_TRANSFER || op == SHAPE_OP_RESULT) != (clerk->place == MONITOR))
        clerk_refuse(clerk, "ERR member 1, the monitor, takes TRANSFER and RESULT; the others take BALANCE and FORCE");
    else if (op == SHAPE_OP_TRANSFER)
        enqueue(self);
    else if (op == SHAPE_OP_RESULT)
        tell_result(self);
    else if (op == SHAPE_OP_FORCE)
        force(self, clerk->command.words[0]);
    else if (self->kept.part.state == MACHINE_READY && self->kept.part.change != 0)
        clerk_refuse(clerk, "TRYAGAIN the account is locked until the monitor has decided");
    else
        clerk_answer_number(clerk, self->kept.balance);
}

static void hear(struct clerk *clerk, uint32_t from, uint16_t type, const void *body)
{
    struct tp_monitor *self = (struct tp_monitor *)clerk;
    const struct monitor_message *message = body;
    if (type == VOTE_REQUEST && from == MONITOR)
        on_vote_request(self, message);
    else if (type <= GLOBAL_ABORT && from == MONITOR)
        on_decision(self, message->number, type == GLOBAL_COMMIT);
    else if (type > GLOBAL_ABORT && message->number == self->kept.transaction.number)
        on_answer(self, from, type);
}

static void found(struct clerk *clerk)
{
    ((struct tp_monitor *)clerk)->kept.balance = MONITOR_OPENING_BALANCE;
}

static const char *check(void *state)
{
    const struct tp_monitor *self = state;
    bool runs = self->kept.transaction.state != MACHINE_INIT;
    if (self->plain.unprepared)
        return "AC3 a transaction commits that a server has not voted for";
    if (!runs && self->kept.ended + self->kept.count != self->kept.accepted)
        return "MON-2 a request that was accepted is neither in the queue nor has a result";
    return NULL;
}

static void print(const void *state, struct text *out)
{
    const struct tp_monitor *self = state;
    bool monitor = self->clerk.place == MONITOR;
    text_add(out, "state=");
    text_add(out,
             commit_state_name((uint8_t)(monitor ? self->kept.transaction.state : self->kept.part.state), monitor));
    shape_print_number(" transaction=", monitor ? self->kept.transaction.number : self->kept.part.number, out);
    shape_print_number(monitor ? " queue=" : " balance=", monitor ? self->kept.count : (uint64_t)self->kept.balance,
                       out);
    shape_print_number(" written=", self->clerk.written, out);
}

static bool read_settings(const struct group_spec *spec, int64_t *reader_leaves, struct text *why)
{
    *reader_leaves = 1;
    return setting_among(spec->settings, "read-only", (const char *const[]){"no", "yes", NULL}, reader_leaves, why);
}

static bool check_settings(const struct group_spec *spec, struct text *why)
{
    return read_settings(spec, &(int64_t){0}, why);
}

static void *create(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    static const struct clerk_lesson lesson = {
        .size = sizeof(struct tp_monitor),
        .kept_at = offsetof(struct tp_monitor, kept),
        .kept_size = sizeof((struct tp_monitor *)NULL)->kept,
        .plain_at = offsetof(struct tp_monitor, plain),
        .plain_size = sizeof((struct tp_monitor *)NULL)->plain,
        .op_first = SHAPE_OP_LISTEN,
        .ops = SHAPE_OP(TRANSFER) | SHAPE_OP(RESULT) | SHAPE_OP(BALANCE) | SHAPE_OP(FORCE),
        .usage = "ERR this lesson takes only TRANSFER from to [amount], RESULT number, BALANCE, FORCE commit|abort",
        .found = found,
        .serve = serve,
        .hear = hear,
        .advance = advance};
    struct tp_monitor *self = (struct tp_monitor *)clerk_create(heap, spec, &lesson);
    (void)seed; /* nothing is drawn */
    return self != NULL && read_settings(spec, &self->reader_leaves, &(struct text){0}) ? self : NULL;
}

static const struct field fields[] = {MESSAGE_FIELDS(monitor_message, FIELDS)};
#define TYPE(name) [name] = MESSAGE_TYPE(#name, monitor_message, fields)
static const struct message_type message_types[] = {TYPE(VOTE_REQUEST), TYPE(GLOBAL_COMMIT), TYPE(GLOBAL_ABORT),
                                                    TYPE(VOTE_COMMIT),  TYPE(VOTE_ABORT),    TYPE(VOTE_READ),
                                                    TYPE(ACK),          TYPE(MISMATCH)};

const struct protocol tp_monitor_protocol = {
    SHAPE_PROTOCOL(message_types),
    .name = "tp-monitor",
    .summary = "A monitor queues requests, and runs each once as a transaction over its servers.",
    .durable = true,
    .timers = clerk_timers,
    .ablations = (const char *const[]){"dequeued-early", "commit-repeated", "mismatch-hidden", NULL},
    .settings = (const char *const[]){"read-only", NULL},
    .check_settings = check_settings,
    .create = create,
    .check = check,
    .print = print,
};
