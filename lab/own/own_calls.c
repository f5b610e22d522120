/* Calls a protocol's own code, and is called back by it: these are the functions of include/lockstep_protocol.h.
 *
 * They take no context, so the call under way is a global. A wrong argument ends that call with a violation. */
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "base/time.h"
#include "lab/own/own_internal.h"

enum { TIMER_MS_MAX = 3600000, BURST_MS = 100, BURST_MAX = 10000, BURST_MIB = 24 };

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

void own_misuse(const char *format, ...)
{
    char deed[OWN_SENTENCE_SIZE];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(deed, sizeof deed, format, arguments);
    va_end(arguments);
    leave("MISUSE", deed);
}

struct own_member *own_acting(const char *function)
{
    if (call->member == NULL)
        own_misuse("called %s(), which is only for handlers", function);
    if (call->out->count - call->effects_before >= OWN_CALLS_MAX)
        own_misuse("has sent, stored, noted or set %d things, which is the limit of one step", OWN_CALLS_MAX);
    return call->member;
}

/* Stops messages that multiply long before they fill the simulator's memory. */
void own_count_burst(struct own_member *self, uint32_t messages, size_t bytes)
{
    if (call->now_ns - self->burst_ns >= BURST_MS * NS_PER_MS || self->node->explored) {
        self->burst_ns = call->now_ns;
        self->burst = 0;
        self->burst_bytes = 0;
    }
    self->burst += messages;
    self->burst_bytes += bytes;
    if (self->burst > BURST_MAX)
        own_misuse("has sent more than %d messages within %d ms; does every message cause new ones?", BURST_MAX,
                   BURST_MS);
    if (self->burst_bytes > (size_t)BURST_MIB << 20)
        own_misuse("has sent and stored more than %d MiB within %d ms, which is the limit", BURST_MIB, BURST_MS);
}

struct span own_format(struct own_member *self, const char *format, va_list arguments)
{
    va_list again;
    va_copy(again, arguments);
    int length = vsnprintf(nullptr, 0, format, again);
    va_end(again);
    if (length < 0 || length > LOCKSTEP_MESSAGE_MAX)
        own_misuse("made a text of more than %d bytes (LOCKSTEP_MESSAGE_MAX)", LOCKSTEP_MESSAGE_MAX);
    char *text = own_lend(self->node, (size_t)length + 1);
    vsnprintf(text, (size_t)length + 1, format, arguments);
    return span_of(text, (size_t)length);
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
        own_misuse("called lockstep_self(), but a check belongs to no node");
    return (int)call->node;
}

int lockstep_nodes(void)
{
    return (int)call->node_count;
}

int lockstep_random(int count)
{
    struct own_member *self = own_acting("lockstep_random");
    if (count < 1)
        own_misuse("called lockstep_random(%d), which needs at least 1", count);
    return self->node->explored ? 0 : (int)random_below(&self->random, (uint64_t)count); /* equal states act alike */
}

bool lockstep_broken(int rule)
{
    const struct own_member *self = own_acting("lockstep_broken");
    if (rule < 0 || rule >= OWN_COUNT(rules) || self->own->rule_bits[rule] == 0)
        own_misuse("asked about rule %d, which has no name in .rules", rule);
    return (self->spec->ablations & self->own->rule_bits[rule]) != 0;
}

/* ---- time ---- */

int lockstep_now(void)
{
    struct own_member *self = own_acting("lockstep_now");
    self->clock.read = true;
    return (int)(self->node->explored ? self->clock.now_ms : (call->now_ns - self->zero_ns) / NS_PER_MS);
}

static uint16_t timer_of(const char *function, int timer)
{
    const struct own_member *self = own_acting(function);
    if (timer < 0 || timer >= OWN_COUNT(timers) || self->own->code->timers[timer] == NULL)
        own_misuse("used timer %d, which has no name in .timers", timer);
    return (uint16_t)timer;
}

void lockstep_set_timer(int timer, int milliseconds)
{
    uint16_t name = timer_of("lockstep_set_timer", timer);
    if (milliseconds < 1 || milliseconds > TIMER_MS_MAX)
        own_misuse("set a timer to %d ms, but it takes 1 to %d", milliseconds, TIMER_MS_MAX);
    call->member->clock.due_ms[timer] = call->member->clock.now_ms + milliseconds;
    effect_arm(call->out, 0, name, 0, call->now_ns + (int64_t)milliseconds * NS_PER_MS);
}

void lockstep_cancel_timer(int timer)
{
    uint16_t name = timer_of("lockstep_cancel_timer", timer);
    call->member->clock.due_ms[timer] = 0;
    effect_disarm(call->out, 0, name, 0);
}

/* ---- for people ---- */

void lockstep_print(const char *format, ...)
{
    char words[512];
    if (call->text == NULL)
        own_misuse("called lockstep_print(), which is only for .print; use lockstep_note()");
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(words, sizeof words, format, arguments);
    va_end(arguments);
    make_one_line(words);
    text_add(call->text, words);
}

void own_note(struct effects *out, const char *words)
{
    char line[OWN_NOTE_SIZE];
    snprintf(line, sizeof line, "%s", words);
    make_one_line(line);
    effect_note(out, (const char *)effects_copy(out, line, strlen(line) + 1).data, 0);
}

void lockstep_note(const char *format, ...)
{
    char words[OWN_NOTE_SIZE];
    (void)own_acting("lockstep_note");
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(words, sizeof words, format, arguments);
    va_end(arguments);
    own_note(call->out, words);
}
