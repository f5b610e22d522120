/* The coffee shop (coffee_shop.h). */
#include "lessons/recover/coffee_shop.h"

#include "contract/text.h"
#include "lessons/lesson.h"
#include "lessons/lesson_log.h"

enum message { CHARGE, PAID, DECLINED, REFUND, REFUNDED, MAKE, MADE, SPILLED, BROKEN, MESSAGES };
enum { BANK = 1, BARISTA = 2 }; /* places after the cashier */

/* `fate` is what the card or the machine will do. */
#define SLIP_FIELDS(FIELD, S) FIELD(S, U64, order) FIELD(S, U8, retry) FIELD(S, U8, fate)
MESSAGE_STRUCT(slip, SLIP_FIELDS)
static const struct field slip_fields[] = {MESSAGE_FIELDS(slip, SLIP_FIELDS)},
                          books_fields[] = {MESSAGE_FIELDS(coffee_books, COFFEE_BOOKS_FIELDS)};
#define SLIP(name) [name] = MESSAGE_TYPE(#name, slip, slip_fields)
static const struct message_type message_types[MESSAGES] = {SLIP(CHARGE),   SLIP(PAID),    SLIP(DECLINED),
                                                            SLIP(REFUND),   SLIP(REFUNDED), SLIP(MAKE),
                                                            SLIP(MADE),     SLIP(SPILLED), SLIP(BROKEN)};
static const struct message_type record_types[] = {MESSAGE_TYPE("BOOKS", coffee_books, books_fields)};
static const struct message_table messages = {message_types, MESSAGES}, records = {record_types, 1};
static const char *const end_names[] = {"nothing", "served", "written-off", "refunded", "open"};

struct member {
    const struct group_spec *spec;
    uint32_t place;
    bool amnesiac, full;
    struct coffee_books books;
    struct lesson_log log;
    /* How the open order stands with each: the request that is unanswered, or the last answer. After a crash the
     * cashier finds that out by asking again. */
    enum message payment, drink;
    uint8_t retry;
    uint64_t stored, last_position, highest_request, asking_request;
    int64_t now_ns;
};

static bool ablated(const struct member *self, enum coffee_ablation ablation)
{
    return (self->spec->ablations & ((uint32_t)ABLATION_PROTOCOL_FIRST << ablation)) != 0;
}

static void store(struct member *self, struct effects *out)
{
    self->last_position = effect_store(out, &records, 0, 0, &self->books);
}

static void tell(const struct member *self, uint32_t to, enum message type, struct slip slip, struct effects *out)
{
    effect_send_one(out, &messages, 0, (uint16_t)type, &slip, to)->after = self->last_position;
}

static uint32_t node_after(const struct member *self, uint32_t places)
{
    return self->spec->members[(self->place + places) % self->spec->member_count];
}

/* ---- the bank and the barista ---- */

static void at_bank(struct member *self, uint32_t cashier, bool refunds, struct slip slip, struct effects *out)
{
    struct coffee_books *books = &self->books;
    if (slip.order < books->bank_order)
        return;
    if (slip.order > books->bank_order)
        books->charges = books->refunds = 0;
    books->bank_order = slip.order;
    uint8_t *count = refunds ? &books->refunds : &books->charges;
    if (slip.fate == 0 && (*count == 0 || ablated(self, COFFEE_NO_KEYS))) {
        ++*count;
        effect_note(out, refunds ? "gives the money back" : "takes the money", 0);
        store(self, out);
    }
    tell(self, cashier, refunds ? REFUNDED : slip.fate == 0 ? PAID : DECLINED, (struct slip){.order = slip.order}, out);
}

static void at_bar(struct member *self, uint32_t cashier, struct slip slip, struct effects *out)
{
    struct coffee_books *books = &self->books;
    enum message answer = slip.fate == COFFEE_BROKEN                  ? BROKEN
                          : slip.fate == COFFEE_SPILLS && !slip.retry ? SPILLED
                                                                      : MADE;
    if (slip.order < books->bar_order || slip.retry > 1)
        return;
    if (slip.order > books->bar_order)
        books->attempts = books->drinks = 0;
    books->bar_order = slip.order;
    if (answer != BROKEN && (slip.retry >= books->attempts || ablated(self, COFFEE_NO_KEYS))) {
        books->attempts = (uint8_t)(slip.retry + 1);
        books->drinks = (uint8_t)(books->drinks + (answer == MADE));
        effect_note(out, answer == MADE ? "makes the drink" : "spills the drink", 0);
        store(self, out);
    }
    tell(self, cashier, answer, (struct slip){.order = slip.order, .retry = slip.retry}, out);
}

/* ---- the cashier ---- */

static void ask(struct member *self, enum message request, struct effects *out)
{
    const struct coffee_books *books = &self->books;
    if (request == MAKE)
        tell(self, node_after(self, BARISTA), MAKE, (struct slip){books->order, self->retry, books->machine}, out);
    else if (request == CHARGE || request == REFUND)
        tell(self, node_after(self, BANK), request, (struct slip){books->order, 0, books->declined}, out);
    effect_arm(out, 0, 0, 0, self->now_ns + self->spec->tuning.election_timeout_ns);
}

static void begin(struct member *self, struct effects *out)
{
    self->retry = 0;
    ask(self, self->payment = CHARGE, out);
    ask(self, self->drink = MAKE, out);
}

static void end(struct member *self, enum coffee_end how, struct effects *out)
{
    static const char *const notes[] = {"nothing to undo", "serves the drink", "write-off: pours it away",
                                        "the order is undone"};
    static const char *const replies[] = {"+nothing\r\n", "+served\r\n", "+written-off\r\n", "+refunded\r\n"};
    self->books.end = (uint8_t)how;
    effect_note(out, notes[how], 0);
    effect_disarm(out, 0, 0, 0);
    store(self, out);
    if (self->asking_request != 0)
        effect_reply(out, REPLY_ANSWER, false, self->asking_request, 1, span_string(replies[how]))->after =
            self->last_position;
    self->asking_request = 0;
}

static void go_on(struct member *self, struct effects *out)
{
    if (self->payment == CHARGE || self->payment == REFUND || self->drink == MAKE)
        return;
    if (self->payment == DECLINED) {
        end(self, self->drink == MADE ? COFFEE_WRITTEN_OFF : COFFEE_NOTHING, out);
    } else if (self->drink == MADE) {
        end(self, COFFEE_SERVED, out);
    } else if (self->drink == SPILLED) {
        effect_note(out, "retry: orders it again", 0);
        self->retry = 1;
        ask(self, self->drink = MAKE, out);
    } else if (self->payment == PAID && !ablated(self, COFFEE_NO_COMPENSATION)) {
        effect_note(out, "compensation: a refund", 0);
        ask(self, self->payment = REFUND, out);
    } else {
        end(self, COFFEE_REFUNDED, out);
    }
}

static void at_till(struct member *self, enum message answer, struct slip slip, struct effects *out)
{
    if (self->books.end != COFFEE_OPEN || slip.order != self->books.order)
        return;
    if (answer > MAKE && self->drink == MAKE && slip.retry == self->retry)
        self->drink = answer;
    else if (answer < MAKE && self->payment == (answer == REFUNDED ? REFUND : CHARGE))
        self->payment = answer;
    else
        return;
    go_on(self, out);
}

/* The place of the next argument among three words, of which the first letter will do; 3 if it is none of them. */
static uint8_t choice(struct span *arguments, const char *const words[3])
{
    struct span word;
    uint8_t place = argument_next(arguments, &word) ? 0 : 3;
    while (place < 3 && (words[place] == NULL ||
                         !(span_equal(word, span_string(words[place])) || span_equal(word, span_of(words[place], 1)))))
        place++;
    return place;
}

static const char *execute(void *state, const struct command *command, uint64_t number, struct effects *out)
{
    struct member *self = state;
    struct span rest = command->arguments;
    uint8_t declined = choice(&rest, (const char *const[]){"good", "declined", NULL});
    uint8_t machine = choice(&rest, (const char *const[]){"works", "spills", "broken"});
    if (command->op != COFFEE_OP_ORDER || declined == 3 || machine == 3)
        return "ERR the command is ORDER good|declined works|spills|broken";
    if (self->amnesiac)
        return "ERR this member has lost its books; drop the group and create it again";
    if (self->books.end == COFFEE_OPEN || self->full)
        return "BUSY this cashier has an open order, or its log is full";
    self->books.order++;
    self->books.declined = declined;
    self->books.machine = machine;
    self->books.end = COFFEE_OPEN;
    self->asking_request = number;
    store(self, out);
    begin(self, out);
    return NULL;
}

/* ---- events ---- */

static void on_message(struct member *self, const struct event_message *message, struct effects *out)
{
    enum message type = (enum message)message->type;
    if (message->slot != 0 || self->amnesiac || spec_member_place(self->spec, message->from.node) < 0)
        return;
    struct slip slip = *(const struct slip *)message->body;
    if (type == CHARGE || type == REFUND)
        at_bank(self, message->from.node, type == REFUND, slip, out);
    else if (type == MAKE)
        at_bar(self, message->from.node, slip, out);
    else
        at_till(self, type, slip, out);
}

static void on_start(struct member *self, const struct event_start *start, struct effects *out)
{
    self->stored = start->position;
    self->amnesiac = start->kind == START_AMNESIAC || self->books.end > COFFEE_OPEN;
    effect_view(out, start->incarnation, self->spec->self);
    if (self->amnesiac || (self->books.end == COFFEE_OPEN && ablated(self, COFFEE_NO_JOURNAL)))
        self->books.end = COFFEE_NOTHING;
    if (self->books.end == COFFEE_OPEN) {
        effect_note(out, "finds an open order", 0);
        begin(self, out);
    }
}

static void step(void *state, const struct event *event, struct effects *out)
{
    struct member *self = state;
    self->now_ns = event->now_ns;
    if (!self->amnesiac && lesson_log_step(&self->log, event, out))
        store(self, out);
    switch (event->kind) {
    case EVENT_RESTORE:
        if (event->restore.kind == RESTORE_RECORD)
            self->books = *(const struct coffee_books *)event->restore.body;
        break;
    case EVENT_START:
        on_start(self, &event->start, out);
        break;
    case EVENT_STORED:
        self->stored = event->stored.position;
        self->full = event->stored.room_bytes == 0;
        break;
    case EVENT_MESSAGE:
        on_message(self, &event->message, out);
        break;
    case EVENT_REQUEST:
        lesson_on_request(self, execute, &self->highest_request, event, out);
        break;
    case EVENT_TIMEOUT:
        if (self->books.end == COFFEE_OPEN) {
            ask(self, self->payment, out);
            ask(self, self->drink, out);
        }
        break;
    case EVENT_RESULT:
    case EVENT_STATE:
    case EVENT_PEER:
    case EVENT_TURN:
        break;
    }
}

/* ---- the table ---- */

const struct coffee_books *coffee_books_of(const void *self)
{
    return &((const struct member *)self)->books;
}

static const char *check(void *self)
{
    const struct coffee_books *books = coffee_books_of(self);
    bool twice = books->charges > 1 || books->refunds > books->charges || books->drinks > 1;
    return twice ? "SAGA-2 an order was charged, refunded or made twice" : NULL;
}

static void status(const void *state, struct member_status *out)
{
    const struct member *self = state;
    *out = (struct member_status){.role = self->books.end == COFFEE_OPEN ? "waits" : "idle",
                                  .term = self->books.order,
                                  .orderer = self->spec->self,
                                  .voter = !self->amnesiac};
}

static void print(const void *self, struct text *out)
{
    const struct coffee_books *books = coffee_books_of(self);
    const char *const names[] = {" order=", " charges=", " refunds=", " drinks="};
    const uint64_t values[] = {books->order, books->charges, books->refunds, books->drinks};
    text_add(out, "end=");
    text_add(out, books->end <= COFFEE_OPEN ? end_names[books->end] : "?");
    for (size_t i = 0; i < sizeof values / sizeof values[0]; i++) {
        text_add(out, names[i]);
        text_add_u64(out, values[i]);
    }
}

static void canonical(const void *state, struct canon *out)
{
    const struct member *self = state;
    uint8_t books[MESSAGE_HEAD_SIZE_MAX];
    struct span tail;
    canon_bytes(out, books, message_encode(&record_types[0], &self->books, books, &tail));
    canon_bytes(
        out, (const uint8_t[]){self->amnesiac, self->full, (uint8_t)self->payment, (uint8_t)self->drink, self->retry},
        5);
    canon_position(out, self->last_position, self->stored);
    canon_u64(out, self->highest_request);
    canon_u64(out, self->asking_request);
}

static size_t heap_bytes(const struct group_spec *spec)
{
    (void)spec;
    return HEAP_REGION_SIZE_MIN + 2 * sizeof(struct member) + 1024;
}

static uint32_t effects_max(const struct group_spec *spec)
{
    (void)spec;
    return LESSON_COMMANDS_MAX + 8;
}

static void *create(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    struct member *self = lesson_alloc(heap, sizeof *self);
    (void)seed; /* nothing is drawn */
    self->spec = spec;
    self->place = lesson_place(spec);
    return self;
}

const struct protocol coffee_shop_protocol = {
    .name = "coffee-shop",
    .question = "recover",
    .summary = "Payment and drink go ahead without a commit, and a failure is written off, retried or compensated.",
    .order = ORDER_NONE,
    .masks = MASKS_NOTHING,
    .members_for_k = MEMBERS_ANY,
    .maturity = MATURITY_LAB,
    .messages = {message_types, MESSAGES},
    .records = {record_types, 1},
    .timers = (const struct timer_kind[]){{"repeat", 0, false}, {0}},
    .ablations = (const char *const[]){"no-keys", "no-journal", "no-compensation", NULL},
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
