/* Calls a protocol's own code, and is called back by it: these are the functions of include/lockstep_protocol.h.
 *
 * They take no context, so the call under way is a global. A wrong argument ends that call with a violation. */
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "base/time.h"
#include "lab/own/own_internal.h"

enum { TIMER_MS_MAX = 3600000, BURST_MS = 100, BURST_MAX = 10000 };

static struct own_call *call;

/* ---- into the file's code ---- */

const char *const own_entry_names[] = {"on_start", "on_message", "on_timer", "on_request",
                                       "print",    "check",      "check_end"};

/* Reports are lines. */
static void make_one_line(char *text)
{
    for (size_t length = strlen(text); length > 0 && text[length - 1] == '\n'; length--)
        text[length - 1] = '\0';
    for (; *text != '\0'; text++)
        if ((unsigned char)*text < ' ')
            *text = ' ';
}

void own_blame(struct own_call *it, const char *tag, const char *place, const char *deed)
{
    if (snprintf(it->broken, sizeof it->broken, "%s %s%s%s(%s) %s", tag, place, place[0] != '\0' ? ": " : "",
                 own_entry_names[it->entry], it->subject != NULL ? it->subject : "", deed) > 0)
        make_one_line(it->broken);
}

bool own_call(struct own_call *it)
{
    if (!it->own->has[it->entry])
        return true;
    it->effects_before = it->out != NULL ? it->out->count : 0;
    call = it;
    it->own->language->run(it);
    call = NULL;
    return it->broken[0] == '\0';
}

struct own_call *own_calling(void)
{
    return call;
}

/* ---- mistakes ---- */

static _Noreturn void leave(const char *tag, const char *deed)
{
    call->own->language->leave(call, tag, deed);
    abort();
}

__attribute__((format(printf, 1, 2))) static _Noreturn void misuse(const char *format, ...)
{
    char deed[OWN_SENTENCE_SIZE];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(deed, sizeof deed, format, arguments);
    va_end(arguments);
    leave("MISUSE", deed);
}

/* The member whose handler runs, which has room for one more effect. */
static struct own_member *acting(const char *function)
{
    if (call->member == NULL)
        misuse("called %s(), which is only for handlers", function);
    if (call->out->count - call->effects_before >= OWN_CALLS_MAX)
        misuse("has sent, stored, noted or set %d things, which is the limit of one step", OWN_CALLS_MAX);
    return call->member;
}

void own_violate(const char *format, const char *sentence)
{
    static const char capitals[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZ-_0123456789";
    size_t tag = strspn(format, capitals);
    bool tagged = tag > 1 && tag < OWN_NAME_SIZE && format[tag] == ' ';
    struct text text = text_begin(call->broken, sizeof call->broken);
    text_add(&text, tagged ? "" : "INVARIANT ");
    text_add(&text, sentence);
    make_one_line(call->broken);
    leave(NULL, NULL);
}

void lockstep_require(bool condition, const char *format, ...)
{
    char sentence[OWN_SENTENCE_SIZE];
    if (condition)
        return;
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(sentence, sizeof sentence, format, arguments);
    va_end(arguments);
    own_violate(format, sentence);
}

/* ---- nodes ---- */

int lockstep_self(void)
{
    if (call->node == 0)
        misuse("called lockstep_self(), but a check belongs to no node");
    return (int)call->node;
}

int lockstep_nodes(void)
{
    return (int)call->node_count;
}

int lockstep_random(int count)
{
    struct own_member *self = acting("lockstep_random");
    if (count < 1)
        misuse("called lockstep_random(%d), which needs at least 1", count);
    bool explored = self->spec->service == NULL; /* there, equal states must behave alike */
    return explored ? 0 : (int)random_below(&self->random, (uint64_t)count);
}

bool lockstep_broken(int rule)
{
    const struct own_member *self = acting("lockstep_broken");
    if (rule < 0 || rule >= OWN_COUNT(rules) || self->own->rule_bits[rule] == 0)
        misuse("asked about rule %d, which has no name in .rules", rule);
    return (self->spec->ablations & self->own->rule_bits[rule]) != 0;
}

/* ---- messages and timers ---- */

/* Stops messages that multiply long before they fill the simulator's memory. */
static void count_burst(struct own_member *self, uint32_t count)
{
    if (call->now_ns - self->burst_ns >= BURST_MS * NS_PER_MS) {
        self->burst_ns = call->now_ns;
        self->burst = 0;
    }
    self->burst += count;
    if (self->burst > BURST_MAX)
        misuse("has sent more than %d messages within %d ms; does every message cause new ones?", BURST_MAX, BURST_MS);
}

static void take_fields(const struct own *own, uint16_t type, const int *given, int64_t *body)
{
    const struct own_message *message = &own->messages[type];
    uint64_t carried = 0;
    for (uint32_t i = 0; i < own->message_types[type].field_count; i++) {
        body[i] = given[message->places[i]];
        carried |= UINT64_C(1) << message->places[i];
    }
    for (int place = 0; place < own->field_count; place++)
        if (given[place] != 0 && (carried >> place & 1) == 0)
            misuse("sent %s with %s=%d, but .messages does not list that field for it", message->name,
                   own->field_names[place], given[place]);
}

void lockstep_send_message(int to, const struct message *message)
{
    struct own_member *self = acting("lockstep_send");
    const struct own *own = self->own;
    const int *numbers = (const void *)message; /* the type, and then the fields */
    int64_t body[LOCKSTEP_FIELDS_MAX] = {0};
    uint32_t nodes[LOCKSTEP_NODES_MAX], count = 0;
    uint16_t type = 0;
    while (type < own->protocol.messages.count && own->messages[type].type != numbers[0])
        type++;
    if (type == own->protocol.messages.count)
        misuse("sent a message of type %d, which has no name in .messages", numbers[0]);
    if (to != LOCKSTEP_ALL && to != LOCKSTEP_OTHERS && (to < 1 || to > lockstep_nodes()))
        misuse("sent %s to node %d, but the nodes are 1 to %d", own->messages[type].name, to, lockstep_nodes());
    take_fields(own, type, numbers + 1, body);
    for (int node = 1; node <= lockstep_nodes(); node++)
        if (node == to || to == LOCKSTEP_ALL || (to == LOCKSTEP_OTHERS && node != lockstep_self()))
            nodes[count++] = (uint32_t)node;
    if (count == 0)
        return;
    count_burst(self, count);
    const void *kept = effects_copy(call->out, nodes, count * sizeof *nodes).data;
    effect_send(call->out, &own->protocol.messages, 0, type, body, kept, count)->after = self->written > self->stored
                                                                                             ? self->written
                                                                                             : 0;
}

static uint16_t timer_of(const char *function, int timer)
{
    const struct own_member *self = acting(function);
    if (timer < 0 || timer >= OWN_COUNT(timers) || self->own->code->timers[timer] == NULL)
        misuse("used timer %d, which has no name in .timers", timer);
    return (uint16_t)timer;
}

void lockstep_set_timer(int timer, int milliseconds)
{
    uint16_t name = timer_of("lockstep_set_timer", timer);
    if (milliseconds < 1 || milliseconds > TIMER_MS_MAX)
        misuse("set a timer to %d ms, but it takes 1 to %d", milliseconds, TIMER_MS_MAX);
    effect_arm(call->out, 0, name, 0, call->now_ns + (int64_t)milliseconds * NS_PER_MS);
}

void lockstep_cancel_timer(int timer)
{
    uint16_t name = timer_of("lockstep_cancel_timer", timer);
    effect_disarm(call->out, 0, name, 0);
}

/* ---- stable storage ---- */

void lockstep_store(const void *data, size_t size)
{
    struct own_member *self = acting("lockstep_store");
    if (size < 1 || size > LOCKSTEP_STABLE_MAX)
        misuse("stored %zu bytes, but stable storage takes 1 to %d (LOCKSTEP_STABLE_MAX)", size, LOCKSTEP_STABLE_MAX);
    if (size == self->stable_size && memcmp(self->stable, data, size) == 0)
        return;
    memcpy(self->stable, data, size);
    self->stable_size = size;
    own_member_store(self, call->out);
}

bool lockstep_load(void *data, size_t size)
{
    const struct own_member *self = acting("lockstep_load");
    if (self->stable_size == 0)
        return false;
    if (size != self->stable_size)
        misuse("loaded %zu bytes, but %zu were stored; each lockstep_store() replaces all that was there", size,
               self->stable_size);
    memcpy(data, self->stable, size);
    return true;
}

/* ---- answers and decisions ---- */

void lockstep_answer(int value)
{
    struct own_member *self = acting("lockstep_answer");
    char bytes[16];
    if (!self->serving)
        return;
    struct span answer = effects_copy(call->out, bytes, (size_t)snprintf(bytes, sizeof bytes, ":%d\r\n", value));
    effect_reply(call->out, REPLY_ANSWER, false, self->queue[0].number, 1, answer)->after = self->written > self->stored
                                                                                                ? self->written
                                                                                                : 0;
    self->serving = false;
    memmove(self->queue, self->queue + 1, --self->queue_count * sizeof *self->queue);
}

void lockstep_decide(int about, int value)
{
    struct own_member *self = acting("lockstep_decide");
    struct own_decision *decisions = self->decisions;
    uint32_t fresh = 0;
    for (uint32_t i = 0; i < self->decision_count; i++) {
        if (decisions[i].about == about && decisions[i].value == value)
            return;
        fresh += decisions[i].after != 0;
    }
    if (fresh == OWN_DECISIONS_MAX || call->decided++ == OWN_DECISIONS_MAX)
        misuse("has decided more than %d things at once, which is the limit", OWN_DECISIONS_MAX);
    if (self->decision_count == OWN_DECISIONS_MAX)
        memmove(decisions, decisions + 1, --self->decision_count * sizeof *decisions);
    struct own_decision *decision = &decisions[self->decision_count++];
    *decision = (struct own_decision){about, value, self->written > self->stored ? self->written : 0};
    if (decision->after == 0)
        own_member_note_decision(decision, call->out);
}

/* ---- for people ---- */

void lockstep_print(const char *format, ...)
{
    char words[512];
    if (call->text == NULL)
        misuse("called lockstep_print(), which is only for .print; use lockstep_note()");
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(words, sizeof words, format, arguments);
    va_end(arguments);
    make_one_line(words);
    text_add(call->text, words);
}

void lockstep_note(const char *format, ...)
{
    char words[OWN_NOTE_SIZE];
    (void)acting("lockstep_note");
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(words, sizeof words, format, arguments);
    va_end(arguments);
    make_one_line(words);
    effect_note(call->out, (const char *)effects_copy(call->out, words, strlen(words) + 1).data, 0);
}
