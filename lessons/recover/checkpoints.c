/* The processes of checkpoints.h: their messages, their rollbacks, and the three protocols' tables. */
#include "base/panic.h"
#include "contract/settings.h"
#include "contract/text.h"
#include "lessons/lesson.h"
#include "lessons/recover/checkpoints_member.h"

/* The low half of `m` is the message's number in its channel. The rest only makes it unique, for pictures. */
#define MESSAGE_OF_APPLICATION(FIELD, S) FIELD(S, U64, m) FIELD(S, U32, interval) FIELD(S, U32, epoch)
#define ROLLBACK_FIELDS(FIELD, S) FIELD(S, U32, checkpoint) FIELD(S, BYTES, rollbacks)
#define HEARD_FIELDS(FIELD, S) FIELD(S, U32, epoch)
MESSAGE_STRUCT(cp_letter, MESSAGE_OF_APPLICATION)
MESSAGE_STRUCT(cp_rollback, ROLLBACK_FIELDS)
MESSAGE_STRUCT(cp_heard, HEARD_FIELDS)

static const struct field letter_fields[] = {MESSAGE_FIELDS(cp_letter, MESSAGE_OF_APPLICATION)},
                          rollback_fields[] = {MESSAGE_FIELDS(cp_rollback, ROLLBACK_FIELDS)},
                          heard_fields[] = {MESSAGE_FIELDS(cp_heard, HEARD_FIELDS)},
                          request_fields[] = {MESSAGE_FIELDS(cp_request, CP_REQUEST_FIELDS)},
                          ack_fields[] = {MESSAGE_FIELDS(cp_ack, CP_ACK_FIELDS)},
                          decision_fields[] = {MESSAGE_FIELDS(cp_decision, CP_DECISION_FIELDS)},
                          state_fields[] = {MESSAGE_FIELDS(cp_state, CP_STATE_FIELDS)};
#define COMMON_TYPES                                                                                                   \
    [CP_MESSAGE] = MESSAGE_TYPE("MESSAGE", cp_letter, letter_fields),                                                  \
    [CP_ROLLBACK] = MESSAGE_TYPE("ROLLBACK", cp_rollback, rollback_fields),                                            \
    [CP_HEARD] = MESSAGE_TYPE("HEARD", cp_heard, heard_fields)
static const struct message_type independent_types[] = {
    COMMON_TYPES,
    [CP_SURVEY] = MESSAGE_TYPE("SURVEY", cp_decision, decision_fields),
    [CP_KEPT] = MESSAGE_TYPE("KEPT", cp_state, state_fields),
};
static const struct message_type round_types[CP_MESSAGES] = {
    COMMON_TYPES,
    [CP_REQUEST] = MESSAGE_TYPE("CHECKPOINT_REQUEST", cp_request, request_fields),
    [CP_ACK] = MESSAGE_TYPE("ACK", cp_ack, ack_fields),
    [CP_DONE] = MESSAGE_TYPE("CHECKPOINT_DONE", cp_decision, decision_fields),
    [CP_ABORT] = MESSAGE_TYPE("CHECKPOINT_ABORT", cp_decision, decision_fields),
};
static const struct message_type record_types[] = {MESSAGE_TYPE("STATE", cp_state, state_fields)};
static const struct message_table records = {.types = record_types, .count = 1};

/* ---- words, records and timers ---- */

struct span cp_encode(const void *words, size_t size, struct effects *out)
{
    uint8_t bytes[sizeof(struct cp_durable)];
    for (size_t at = 0; at < size; at += 4)
        store_u32(bytes + at, ((const uint32_t *)words)[at / 4]);
    return effects_copy(out, bytes, size);
}

void cp_decode(struct span bytes, void *words)
{
    for (size_t at = 0; at + 4 <= bytes.size; at += 4)
        ((uint32_t *)words)[at / 4] = load_u32(bytes.data + at);
}

static size_t durable_size(const struct cp_durable *durable)
{
    return offsetof(struct cp_durable, checkpoints) + durable->count * sizeof(struct process_state);
}

struct span cp_encode_durable(const struct cp_member *self, struct effects *out)
{
    return cp_encode(&self->durable, durable_size(&self->durable), out);
}

bool cp_decode_durable(const struct cp_member *self, struct span words, struct cp_durable *out)
{
    *out = (struct cp_durable){0};
    if (words.size <= sizeof *out)
        cp_decode(words, out);
    return out->count > 0 && words.size == durable_size(out) && out->rollback_count <= CHECKPOINTS_KEPT_MAX &&
           out->coordinator <= self->spec->member_count;
}

void cp_store(struct cp_member *self, struct effects *out)
{
    self->last_position = effect_store(out, &records, 0, 0, &(struct cp_state){cp_encode_durable(self, out)});
}

static void restore(struct cp_member *self, struct span words)
{
    struct cp_durable durable;
    self->amnesiac = !cp_decode_durable(self, words, &durable);
    if (!self->amnesiac)
        self->durable = durable;
}

struct effect_send *cp_tell(struct cp_member *self, uint32_t place, enum cp_message type, const void *body,
                            struct effects *out)
{
    const struct message_table *messages = &self->spec->protocol->messages;
    struct effect_send *send = effect_send_one(out, messages, 0, (uint16_t)type, body, self->spec->members[place]);
    send->after = self->last_position;
    return send;
}

void cp_arm(struct cp_member *self, enum cp_timer timer, struct effects *out)
{
    effect_arm(out, 0, (uint16_t)timer, 0, self->now_ns + self->spec->tuning.election_timeout_ns);
}

/* ---- the application ---- */

static void send_letter(struct cp_member *self, uint32_t to, struct effects *out)
{
    struct process_state *present = &self->passing.present;
    uint32_t epoch = self->durable.epochs[self->place];
    uint64_t name = (uint64_t)epoch * CP_PLACES * CP_PLACES + (uint64_t)self->place * CP_PLACES + to;
    const struct cp_letter letter = {name << 32 | ++present->sent[to], present->number + 1, epoch};
    /* It need not wait for a checkpoint, but an epoch that a crash could take back would be used twice. */
    cp_tell(self, to, CP_MESSAGE, &letter, out)->after = self->rollback_position;
}

void cp_send_held(struct cp_member *self, struct effects *out)
{
    for (uint32_t to = 0; to < self->spec->member_count; to++)
        for (; self->passing.held[to] > 0; self->passing.held[to]--)
            send_letter(self, to, out);
}

static void on_letter(struct cp_member *self, uint32_t from, const struct cp_letter *letter, struct effects *out)
{
    struct process_state *present = &self->passing.present;
    /* Intervals are numbered anew after a rollback, so they can be compared only within one epoch. */
    if (letter->epoch != self->durable.epochs[from] && !cp_ablated(self, false, CHECKPOINTS_STALE_MESSAGE_TAKEN)) {
        effect_note(out, "drops m#", letter->m);
        return;
    }
    if ((uint32_t)letter->m > present->received[from])
        present->received[from] = (uint32_t)letter->m;
    if (letter->interval > present->depends[from])
        present->depends[from] = letter->interval;
    effect_note(out, "delivers m#", letter->m);
}

/* The rollbacks shrink only when all others have answered. Without a new checkpoint they grow by two at most: one to
 * the permanent checkpoint, and one to the tentative one. */
bool cp_has_room(const struct cp_member *self)
{
    return !self->full && self->durable.rollback_count + 2 <= CHECKPOINTS_KEPT_MAX;
}

uint32_t cp_take(struct cp_member *self)
{
    struct cp_durable *durable = &self->durable;
    self->passing.present.number++;
    durable->checkpoints[durable->count++] = self->passing.present;
    return self->passing.present.number;
}

static const char *send_or_hold(struct cp_member *self, struct span arguments, struct effects *out)
{
    struct span word;
    int64_t node;
    if (!argument_next(&arguments, &word) || !number_parse_i64(word, &node) || node != (uint32_t)node ||
        node == self->spec->self || spec_member_place(self->spec, (uint32_t)node) < 0)
        return "ERR SEND takes the id of another member";
    uint32_t to = (uint32_t)spec_member_place(self->spec, (uint32_t)node);
    if (self->durable.coordinator == 0 || cp_ablated(self, true, CHECKPOINTS_SENDS_NOT_HELD)) {
        send_letter(self, to, out);
        return NULL;
    }
    if (self->passing.held[to] == CP_HELD_MAX)
        return "BUSY 8 messages to that member wait for the end of a checkpoint";
    self->passing.held[to]++;
    effect_note(out, "holds a message back", 0);
    return NULL;
}

static const char *execute(void *state, const struct command *command, uint64_t number, struct effects *out)
{
    struct cp_member *self = state;
    const char *why_not = NULL;
    uint64_t after = 0;
    if (self->amnesiac)
        return "ERR this member has lost its checkpoints; drop the group and create it again";
    if (command->op == CHECKPOINTS_OP_SEND) {
        why_not = send_or_hold(self, command->arguments, out);
    } else if (command->op != CHECKPOINTS_OP_CHECKPOINT) {
        return "ERR the commands are SEND and CHECKPOINT";
    } else if (!cp_has_room(self)) {
        return "BUSY the log is full, or a member has not heard of too many rollbacks";
    } else if (self->coordinated) {
        return cp_begin_round(self, number, out);
    } else if (self->durable.count == CHECKPOINTS_KEPT_MAX) {
        cp_survey(self, out);
        return "BUSY this member keeps 32 checkpoints, and needs all others to answer before it can discard some";
    } else {
        effect_note(out, "checkpoint #", cp_take(self));
        cp_store(self, out);
        after = self->last_position;
        cp_survey(self, out);
    }
    if (why_not == NULL)
        effect_reply(out, REPLY_ANSWER, false, number, 1, span_string("+OK\r\n"))->after = after;
    return why_not;
}

/* ---- rollback ---- */

/* Tells those that have not acknowledged the last rollback, and forgets the rollbacks when all have. */
static void announce(struct cp_member *self, bool sends, struct effects *out)
{
    struct cp_durable *durable = &self->durable;
    struct cp_rollback message = {0};
    bool unheard = false;
    if (durable->rollback_count == 0)
        return;
    if (sends)
        message = (struct cp_rollback){
            durable->rollbacks[durable->rollback_count - 1].checkpoint,
            cp_encode(durable->rollbacks, durable->rollback_count * sizeof *durable->rollbacks, out)};
    for (uint32_t to = 0; to < self->spec->member_count; to++) {
        bool behind = to != self->place && self->passing.heard[to] < durable->epochs[self->place];
        if (behind && sends)
            cp_tell(self, to, CP_ROLLBACK, &message, out);
        unheard |= behind;
    }
    if (unheard && sends)
        cp_arm(self, CP_TIMER_ANNOUNCE, out);
    if (unheard)
        return;
    effect_disarm(out, 0, CP_TIMER_ANNOUNCE, 0);
    memset(durable->rollbacks, 0, sizeof durable->rollbacks);
    durable->rollback_count = 0;
}

/* Goes back to the checkpoint at that place of the list, and stores that. */
static void roll_back(struct cp_member *self, uint32_t at, bool passes_on, struct effects *out)
{
    struct cp_durable *durable = &self->durable;
    memset(self->passing.held, 0, sizeof self->passing.held);
    if (durable->coordinator != 0 && at == 0)
        cp_abort(self, out); /* the round cannot succeed: its coordinator will see that the epochs differ */
    durable->count = at + 1;
    self->passing.present = durable->checkpoints[at];
    uint32_t number = self->passing.present.number;
    effect_note(out, "rolls back to checkpoint #", number);
    if (passes_on) {
        while (durable->rollback_count > 0 && durable->rollbacks[durable->rollback_count - 1].checkpoint >= number)
            durable->rollbacks[--durable->rollback_count] = (struct cp_rolled){0};
        invariant(durable->rollback_count < CHECKPOINTS_KEPT_MAX, "cp_has_room() leaves room for each rollback");
        durable->rollbacks[durable->rollback_count++] = (struct cp_rolled){++durable->epochs[self->place], number};
    }
    cp_store(self, out);
    self->rollback_position = self->last_position;
    announce(self, true, out);
}

/* The sender's intervals after the checkpoint `kept` are undone. */
static void drop_orphans(struct cp_member *self, uint32_t from, uint32_t kept, struct effects *out)
{
    const struct cp_durable *durable = &self->durable;
    if (self->passing.present.depends[from] <= kept) {
        cp_store(self, out);
        return;
    }
    uint32_t at = cp_ablated(self, false, CHECKPOINTS_BACK_TO_THE_START) ? 0 : durable->count - 1;
    while (at > 0 && durable->checkpoints[at].depends[from] > kept)
        at--;
    self->overrun |= durable->checkpoints[at].depends[from] > kept;
    roll_back(self, at, !cp_ablated(self, false, CHECKPOINTS_ROLLBACK_NOT_PASSED_ON), out);
}

static void on_rollback(struct cp_member *self, uint32_t from, struct span bytes, struct effects *out)
{
    struct cp_rolled rollbacks[CHECKPOINTS_KEPT_MAX];
    uint32_t *epoch = &self->durable.epochs[from];
    size_t count = bytes.size / sizeof *rollbacks, first_new = 0;
    if (count == 0 || bytes.size > sizeof rollbacks)
        return;
    cp_decode(bytes, rollbacks);
    while (first_new < count && rollbacks[first_new].epoch <= *epoch)
        first_new++;
    if (first_new < count) { /* it went back furthest */
        *epoch = rollbacks[count - 1].epoch;
        drop_orphans(self, from, rollbacks[first_new].checkpoint, out);
    }
    cp_tell(self, from, CP_HEARD, &(struct cp_heard){*epoch}, out);
}

/* ---- events ---- */

static void on_start(struct cp_member *self, const struct event_start *start, struct effects *out)
{
    self->stored = start->position;
    self->amnesiac |= start->kind == START_AMNESIAC;
    effect_view(out, start->incarnation, self->spec->self);
    if (start->kind == START_FIRST || self->amnesiac)
        return;
    if (self->durable.coordinator == self->place + 1)
        cp_abort(self, out);
    roll_back(self, self->durable.count - 1, true, out);
    if (self->durable.coordinator != 0)
        cp_on_round_timeout(self, out);
}

static void on_message(struct cp_member *self, const struct event_message *message, struct effects *out)
{
    int place = spec_member_place(self->spec, message->from.node);
    uint32_t from = (uint32_t)place;
    if (message->slot != 0 || place < 0 || from == self->place || self->amnesiac)
        return;
    if (message->type == CP_MESSAGE) {
        on_letter(self, from, message->body, out);
    } else if (message->type == CP_ROLLBACK) {
        on_rollback(self, from, ((const struct cp_rollback *)message->body)->rollbacks, out);
    } else if (message->type == CP_HEARD) {
        uint32_t epoch = ((const struct cp_heard *)message->body)->epoch;
        self->passing.heard[from] = epoch > self->passing.heard[from] ? epoch : self->passing.heard[from];
        announce(self, false, out);
    } else if (self->coordinated) {
        cp_on_round_message(self, from, message, out);
    } else {
        cp_on_survey_message(self, from, message, out);
    }
}

static void step(void *state, const struct event *event, struct effects *out)
{
    struct cp_member *self = state;
    self->now_ns = event->now_ns;
    if (!self->amnesiac && lesson_log_step(&self->log, event, out))
        cp_store(self, out);
    switch (event->kind) {
    case EVENT_RESTORE:
        if (event->restore.kind == RESTORE_RECORD)
            restore(self, ((const struct cp_state *)event->restore.body)->words);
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
        if (event->timeout.name == CP_TIMER_ANNOUNCE)
            announce(self, true, out);
        else if (self->durable.coordinator != 0)
            cp_on_round_timeout(self, out);
        break;
    case EVENT_RESULT:
    case EVENT_STATE:
    case EVENT_PEER:
    case EVENT_TURN:
        break;
    }
}

/* ---- what others see ---- */

struct checkpoints_view checkpoints_view(const void *state)
{
    const struct cp_member *self = state;
    const struct cp_durable *durable = &self->durable;
    return (struct checkpoints_view){&self->passing.present, &durable->checkpoints[durable->count - 1],
                                     self->coordinated ? durable->checkpoints : NULL, durable->epochs, durable->count};
}

static const char *check(void *state)
{
    const struct cp_member *self = state;
    struct checkpoints_view view = checkpoints_view(self);
    if (self->overrun)
        return self->coordinated ? "CC-2 a permanent checkpoint depends on something that is undone"
                                 : "RL-4 a rollback needs a checkpoint that was discarded";
    if (self->coordinated && self->durable.count != 1u + (self->durable.coordinator != 0))
        return "CC-2 there is not one permanent checkpoint and at most one tentative one";
    if (self->durable.coordinator != 0 && self->last_position != 0 &&
        memcmp(view.present->sent, view.newest->sent, sizeof view.newest->sent) != 0 &&
        !cp_ablated(self, true, CHECKPOINTS_SENDS_NOT_HELD))
        return "CC-3 a message was sent between a tentative checkpoint and its decision";
    return NULL;
}

static void status(const void *state, struct member_status *out)
{
    const struct cp_member *self = state;
    *out = (struct member_status){.role = self->durable.coordinator != 0 ? "tentative" : "running",
                                  .term = self->durable.epochs[self->place],
                                  .orderer = self->spec->self,
                                  .voter = !self->amnesiac};
}

static void print_list(const struct cp_member *self, const char *name, const uint32_t *list, struct text *out)
{
    text_add(out, name);
    for (uint32_t i = 0; i < self->spec->member_count; i++) {
        text_add(out, i == 0 ? "=[" : ",");
        text_add_u64(out, list[i]);
    }
    text_add(out, "]");
}

static void print(const void *state, struct text *out)
{
    const struct cp_member *self = state;
    struct checkpoints_view view = checkpoints_view(self);
    text_add(out, "checkpoint=");
    text_add_u64(out, (self->coordinated ? view.permanent : view.newest)->number);
    if (self->coordinated)
        text_add(out, self->durable.coordinator != 0 ? " tentative=1" : " tentative=0");
    print_list(self, " sent", view.present->sent, out);
    print_list(self, " received", view.present->received, out);
    print_list(self, " depends", view.present->depends, out);
    print_list(self, " epochs", view.epochs, out);
}

static void canonical(const void *state, struct canon *out)
{
    const struct cp_member *self = state;
    canon_bytes(out, &self->durable, durable_size(&self->durable));
    canon_bytes(out, &self->passing, sizeof self->passing);
    for (uint32_t i = 0; !self->coordinated && i < self->spec->member_count; i++)
        canon_bytes(out, &self->surveys[i], self->surveys[i].count > 0 ? sizeof *self->surveys : sizeof(uint32_t));
    canon_u8(out, (uint8_t)(self->amnesiac | self->full << 1 | self->overrun << 2));
    canon_position(out, self->last_position, self->stored);
    canon_position(out, self->rollback_position, self->stored);
    canon_u64(out, self->highest_request);
    canon_u64(out, self->asking_request);
}

/* ---- the tables ---- */

static size_t heap_bytes(const struct group_spec *spec)
{
    size_t surveys = spec->protocol == &independent_checkpoints_protocol ? spec->member_count : 0;
    return HEAP_REGION_SIZE_MIN + 2 * (sizeof(struct cp_member) + surveys * sizeof(struct cp_survey)) + 1024;
}

/* A decision releases all messages that were held, and each command of a bundle may be a whole round. */
static uint32_t effects_max(const struct group_spec *spec)
{
    return (CP_HELD_MAX + 4) * spec->member_count + 16 * (LESSON_COMMANDS_MAX + 1);
}

static size_t scratch_max(const struct group_spec *spec)
{
    return (size_t)effects_max(spec) * EFFECT_SCRATCH_SIZE_MAX +
           (size_t)2 * (LESSON_COMMANDS_MAX + 1) * (sizeof(struct cp_durable) + 8);
}

static void *create(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    struct cp_member *self = heap_alloc_zero(heap, sizeof *self);
    (void)seed; /* nothing is drawn */
    invariant(self != NULL && spec->member_count <= CP_PLACES, "heap_size() and members_max cover what create() needs");
    self->spec = spec;
    self->place = lesson_place(spec);
    self->restricted = spec->protocol == &restricted_checkpoints_protocol;
    self->coordinated = spec->protocol != &independent_checkpoints_protocol;
    self->surveys = self->coordinated ? NULL : heap_alloc_zero(heap, spec->member_count * sizeof *self->surveys);
    invariant(self->coordinated || self->surveys != NULL, "heap_size() counts the surveys");
    self->durable.count = 1; /* the initial state is checkpoint 0 */
    return self;
}

static bool check_settings(const struct group_spec *spec, struct text *why)
{
    struct span value;
    if (!settings_find(spec->settings, "closure", &value) || span_equal(value, span_string("senders")) ||
        span_equal(value, span_string("both")))
        return true;
    text_add(why, "closure is senders or both");
    return false;
}

#define CHECKPOINTS_PROTOCOL(types)                                                                                    \
    .question = "recover", .order = ORDER_NONE, .masks = MASKS_NOTHING, .members_for_k = MEMBERS_ANY,                  \
    .members_max = CP_PLACES, .maturity = MATURITY_LAB, .messages = {types, sizeof types / sizeof *types},             \
    .records = {record_types, 1}, .heap_size = heap_bytes, .effects_max = effects_max, .scratch_max = scratch_max,     \
    .create = create, .step = step, .check = check, .status = status, .print = print, .canonical = canonical
#define ROUND_ABLATIONS "sends-not-held", "no-abort", "decision-not-stored", "rollbacks-not-compared"

static const struct timer_kind round_timers[] = {
    {"announce", CP_TIMER_ANNOUNCE, false}, {"give-up", CP_TIMER_GIVE_UP, false}, {"ask", CP_TIMER_ASK, false}, {0}};

const struct protocol independent_checkpoints_protocol = {
    CHECKPOINTS_PROTOCOL(independent_types),
    .name = "independent-checkpoints",
    .summary = "Each process saves its state when it likes, and a crash rolls the others back to the recovery line.",
    .timers = (const struct timer_kind[]){{"announce", CP_TIMER_ANNOUNCE, false}, {0}},
    .ablations = (const char *const[]){"rollback-not-passed-on", "stale-message-taken", "back-to-the-start",
                                       "only-newest-kept", NULL},
};

const struct protocol coordinated_checkpoints_protocol = {
    CHECKPOINTS_PROTOCOL(round_types),
    .name = "coordinated-checkpoints",
    .summary = "All processes stop sending and save their states together, so that no rollback goes further back.",
    .timers = round_timers,
    .ablations = (const char *const[]){ROUND_ABLATIONS, NULL},
};

const struct protocol restricted_checkpoints_protocol = {
    CHECKPOINTS_PROTOCOL(round_types),
    .name = "restricted-checkpoints",
    .summary = "A process saves its state together with only those processes on whose messages it depends.",
    .timers = round_timers,
    .ablations = (const char *const[]){ROUND_ABLATIONS, "ask-receivers", NULL},
    .settings = (const char *const[]){"closure", NULL},
    .check_settings = check_settings,
};
