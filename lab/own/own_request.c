/* Clients' requests at a node of a protocol of one's own. They wait in a queue until they are answered, and each is
 * handed to on_request in a step of its own. */
#include <limits.h>
#include <string.h>

#include "base/array.h"
#include "lab/own/own_internal.h"
#include "lessons/lesson.h"

/* A node that serves one at a time must work off its queue before a run ends, so that is short. */
enum { WAITING_MAX = 8 };

size_t own_queue_heap_size(void)
{
    return 3 * OWN_REQUESTS_MAX * sizeof(struct own_request);
}

static const char *forms_of(const struct own *own, int type)
{
    const struct service_command *list = own->commands.list;
    return own->commands.forms[service_command_find(list, span_string(own->request_names[type])) - list];
}

/* ---- arriving ---- */

/* The explorer gives only the request's number. Values rise from 1 to 9 while the kinds take turns. */
static void invent_arguments(const struct own *own, const char *forms, uint32_t number, struct text *words)
{
    for (; *forms != '\0'; forms++) {
        text_add(words, *forms == OWN_FORM_KEY ? " a" : *forms == OWN_FORM_STRING ? " v" : " ");
        if (*forms != OWN_FORM_KEY)
            text_add_u64(words, 1 + (*forms == OWN_FORM_STRING ? number : number / own->command_count % 9));
    }
}

static const char *take_arguments(const char *forms, struct span arguments, struct text *words)
{
    for (struct span word; *forms != '\0' && argument_next(&arguments, &word); forms++) {
        int64_t value = 0;
        if (*forms == OWN_FORM_NUMBER && (!number_parse_i64(word, &value) || value < INT_MIN || value > INT_MAX))
            return "ERR the value of a request is an int, unless its name in .requests ends with $";
        if (words->length + 1 + word.size >= words->size)
            return "ERR a request may have 255 bytes";
        text_add(words, " ");
        text_add_bytes(words, (const char *)word.data, word.size);
    }
    return nullptr;
}

/* Where states are compared, an id must follow from the node's own past. */
static int make_id(const struct own_member *self, uint64_t number)
{
    static_assert(EXPLORE_REQUESTS_MAX < 10 && EXPLORE_NODES_MAX < 10);
    return self->node->explored ? (int)(100 * (self->incarnation - 1) + 10 * (uint64_t)self->spec->self + number)
                                : own_fresh_id();
}

static const char *enqueue(struct own_member *self, const struct command *command, uint64_t number)
{
    const struct own *own = self->own;
    struct own_request request = {.number = number, .type = command->op - OWN_OP_FIRST};
    struct text words = text_begin(request.words, sizeof request.words);
    struct span arguments = command->arguments, word;
    const char *refusal = nullptr;
    if (request.type < 0 || request.type >= OWN_COUNT(requests) || own->code->requests[request.type] == nullptr)
        return "ERR the protocol has no such request";
    text_add(&words, own->request_names[request.type]);
    if (self->node->explored && argument_next(&arguments, &word))
        invent_arguments(own, forms_of(own, request.type), word.data[0], &words);
    else if ((refusal = take_arguments(forms_of(own, request.type), arguments, &words)) != nullptr)
        return refusal;
    if (self->queue_count == (own->code->concurrent ? OWN_REQUESTS_MAX : WAITING_MAX))
        return own->code->concurrent ? "BUSY 256 requests are unanswered at this node"
                                     : "BUSY 8 requests wait at this node; a protocol that is `concurrent` takes 256";
    request.id = make_id(self, number);
    invariant(array_append(self->heap, &self->queue, &self->queue_count, &self->queue_capacity, request),
              "heap_size() counts the queue");
    return nullptr;
}

/* Takes each command once, although the node may hand it in again. */
static void take_bundle(struct own_member *self, const struct event_request *request, struct effects *out)
{
    struct bundle bundle;
    struct command command;
    invariant(bundle_open(request->bytes, &bundle) && bundle.count <= OWN_REQUESTS_MAX, "a node's window is small");
    for (uint64_t number = request->first_number; command_next(&bundle.commands, &command); number++) {
        if (number <= self->highest_number)
            continue;
        self->highest_number = number;
        const char *refusal = enqueue(self, &command, number);
        if (refusal != nullptr)
            effect_reply(out, REPLY_REFUSED, false, number, 1, span_string(refusal));
    }
}

/* ---- serving ---- */

bool own_may_serve(const struct own_member *self)
{
    return self->handed < self->queue_count && (self->handed == 0 || self->own->code->concurrent);
}

void own_serve(struct own_member *self, const struct event *event, struct effects *out)
{
    if (event->kind == EVENT_REQUEST && lesson_screen_request(event, out))
        take_bundle(self, &event->request, out);
    if (!own_may_serve(self))
        return;
    const struct own_request request = self->queue[self->handed++]; /* an answer moves the queue */
    struct own_call call = {.entry = OWN_REQUEST,
                            .subject = request.words,
                            .number = request.type,
                            .request = request.id,
                            .forms = forms_of(self->own, request.type)};
    char words[OWN_REQUEST_SIZE], *rest = memcpy(words, request.words, sizeof words);
    (void)strsep(&rest, " ");
    for (int i = 0; call.forms[i] != '\0'; i++)
        call.arguments[i] = rest != nullptr ? strsep(&rest, " ") : "";
    if (self->node->explored) /* the explorer has no clients that could tell it */
        own_note(out, request.words);
    own_handle(self, &call, event, out);
}

const char *lockstep_argument(int place)
{
    const struct own_call *call = own_calling();
    if (call->entry != OWN_REQUEST)
        own_misuse("called lockstep_argument(), which is only for on_request; copy what you need later");
    if (place < 1 || (size_t)place > strlen(call->forms))
        own_misuse("asked for argument %d, but the request has %zu, counted from 1", place, strlen(call->forms));
    return call->arguments[place - 1];
}

int own_served(const char *function)
{
    const struct own_member *self = own_acting(function);
    if (!self->own->code->concurrent)
        return self->handed > 0 ? self->queue[0].id : 0;
    if (own_calling()->entry != OWN_REQUEST)
        own_misuse("called %s(), but it serves several requests at once; keep the id from lockstep_request() in "
                   "on_request, and use lockstep_answer_to()",
                   function);
    return own_calling()->request;
}

int lockstep_request(void)
{
    return own_served("lockstep_request");
}

/* ---- answering ---- */

/* The answer is in RESP: a head, and a text unless that has no data. */
static void answer(int id, const char *head, struct span text)
{
    struct own_member *self = own_acting("lockstep_answer_to");
    struct own_request *request = self->queue;
    uint32_t place = 0;
    while (place < self->handed && request[place].id != id)
        place++;
    if (place == self->handed)
        return;
    size_t size = strlen(head) + (text.data != nullptr ? text.size + 2 : 0);
    own_count_burst(self, 0, size);
    char *bytes = own_lend(self->node, size + 1);
    struct text whole = text_begin(bytes, size + 1);
    text_add(&whole, head);
    text_add_bytes(&whole, (const char *)text.data, text.size);
    text_add(&whole, "\r\n"); /* which fits only behind a text */
    effect_reply(own_calling()->out, REPLY_ANSWER, false, request[place].number, 1, span_of(bytes, size))->after =
        own_after(self);
    self->handed--;
    memmove(request + place, request + place + 1, (--self->queue_count - place) * sizeof *request);
}

void own_answer_number(int request, int64_t number)
{
    char head[32];
    snprintf(head, sizeof head, ":%lld\r\n", (long long)number);
    answer(request, head, (struct span){0});
}

void own_answer_text(int request, struct span text)
{
    char head[32];
    if (text.size > LOCKSTEP_MESSAGE_MAX)
        own_misuse("answered with %zu bytes, but the limit is %d (LOCKSTEP_MESSAGE_MAX)", text.size,
                   LOCKSTEP_MESSAGE_MAX);
    snprintf(head, sizeof head, text.data != nullptr ? "$%zu\r\n" : "_\r\n", text.size);
    answer(request, head, text);
}

void lockstep_answer(int value)
{
    own_answer_number(own_served("lockstep_answer"), value);
}

void lockstep_answer_to(int request, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    struct span text = own_format(own_acting("lockstep_answer_to"), format, arguments);
    va_end(arguments);
    own_answer_text(request, text);
}
