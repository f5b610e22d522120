/* How simulated clients read the answers, in RESP2 or RESP3, as they asked for. */
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/number.h"
#include "base/panic.h"
#include "lab/world/workload/workload.h"
#include "lab/world/world_desk.h"
#include "lab/world/world_families.h"
#include "lab/world/world_names.h"
#include "lab/world/world_state.h"

/* ---- RESP ---- */

struct answer_value {
    char kind; /* the RESP mark; '_' for every null */
    int64_t integer;
    struct span text;
    struct span whole; /* with what it contains; set for answered() */
};

/* Reads one value's mark and line, and for strings the bytes. 0: not whole; -1: no RESP. For aggregates only the
 * line. */
static int64_t read_value(struct span in, struct answer_value *out)
{
    const uint8_t *end = in.size > 0 ? memchr(in.data, '\n', in.size) : NULL;
    if (end == NULL)
        return 0;
    size_t line = (size_t)(end - in.data) + 1;
    if (line < 3 || in.data[line - 2] != '\r')
        return -1;
    out->kind = (char)in.data[0];
    out->text = span_of(in.data + 1, line - 3);
    out->integer = 0;
    if (out->kind == '+' || out->kind == '-' || out->kind == '_' || out->kind == ',' || out->kind == '#')
        return (int64_t)line;
    if (strchr(":$*%~>=", out->kind) == NULL || !number_parse_i64(out->text, &out->integer))
        return -1;
    if (out->kind == ':')
        return (int64_t)line;
    if (out->integer < 0) {
        out->kind = '_';
        return (int64_t)line;
    }
    if (out->kind != '$' && out->kind != '=')
        return (int64_t)line;
    size_t size = (size_t)out->integer;
    if (in.size - line < size + 2)
        return 0;
    out->text = span_of(in.data + line, size);
    return (int64_t)(line + size + 2);
}

/* Bytes of the whole value at the start, what it contains included; 0: not whole; -1: no RESP. */
static int64_t value_size(struct span in)
{
    size_t at = 0;
    for (uint64_t left = 1; left > 0; left--) {
        struct answer_value value;
        int64_t size = read_value(span_of(in.data + at, in.size - at), &value);
        if (size <= 0)
            return size;
        at += (size_t)size;
        if (value.kind == '*' || value.kind == '~' || value.kind == '>')
            left += (uint64_t)value.integer;
        if (value.kind == '%')
            left += 2 * (uint64_t)value.integer;
    }
    return (int64_t)at;
}

static bool begins(struct span text, const char *word)
{
    size_t size = strlen(word);
    return text.size >= size && memcmp(text.data, word, size) == 0;
}

/* Whether an error's text says that the command certainly never happened. */
static bool is_refusal(struct span text)
{
    static const char *const words[] = {"CLUSTERDOWN", "LOADING", "OOM", "READONLY", "MOVED", "TRYAGAIN", "BUSY",
                                        "EXECABORT", "MISCONF"};
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++)
        if (begins(text, words[i]))
            return true;
    return false;
}

/* Whether it says that nobody can tell: of a gateway, also that the members disagree. */
static bool is_open(struct span text)
{
    return begins(text, "INDETERMINATE") || begins(text, "DISAGREE");
}

static bool fits(enum world_op op, char kind)
{
    switch (op) {
    case WORLD_OP_GET:
    case WORLD_OP_GETSET:
        return kind == '$' || kind == '_';
    case WORLD_OP_SET:
        return kind == '+';
    case WORLD_OP_SETNX:
    case WORLD_OP_APPEND:
    case WORLD_OP_DEL:
    case WORLD_OP_INCR:
        return kind == ':';
    case WORLD_OP_FORM:
        return true; /* its model judges */
    }
    return false;
}

/* What a client hears from a node whose word does not count says nothing: the operation stays open. But when everything
 * has healed, an answer there is progress too. */
static bool misled(struct world *world, struct client *client, struct world_operation *operation, bool refused)
{
    if (!world->processes[client->wire->place].turned)
        return false;
    operation->complete_ns = INT64_MAX;
    if (!refused && operation->after_heal && !world_operation_reads(operation))
        client->wrote_after_heal = true;
    return true;
}

/* ---- operations ---- */

static struct span keep_words(struct world *world, struct span whole)
{
    struct buffer words;
    buffer_init(&words, world->heap);
    for (size_t at = 0; at < whole.size;) {
        struct answer_value value = {0};
        at += (size_t)read_value(span_of(whole.data + at, whole.size - at), &value);
        if (strchr("*%~_", value.kind) == NULL)
            invariant(buffer_append(&words, value.text.data, value.text.size) && buffer_append(&words, " ", 1),
                      "the world's region has room for its history");
    }
    return buffer_span(&words);
}

static void take_result(struct world *world, struct world_operation *operation, const struct answer_value *value)
{
    if (operation->form != NULL) {
        operation->string = keep_words(world, value->whole);
    } else if (value->kind == '$') {
        operation->result = WORLD_RESULT_STRING;
        operation->string = workload_keep(world, value->text);
    } else if (value->kind == ':') {
        operation->result = WORLD_RESULT_INTEGER;
        operation->integer = value->integer;
    } else {
        operation->result = value->kind == '_' ? WORLD_RESULT_NULL : WORLD_RESULT_NONE;
    }
}

/* Under WORKLOAD_ALL: errors by which a checked form says that it did nothing, */
static bool is_in_vain(struct span text)
{
    return begins(text, "NOGROUP") || begins(text, "ERR there is nothing to take") ||
           begins(text, "ERR the connection ended while");
}

/* and those that none of its commands deserves. */
static bool is_misunderstood(const struct world *world, const struct answer_value *value)
{
    return world->options.workload == WORKLOAD_ALL && world->options.ear.answered == NULL && value->kind == '-' &&
           (begins(value->text, "ERR unknown") || begins(value->text, "ERR syntax") ||
            begins(value->text, "ERR wrong number") || begins(value->text, "ERR Error compiling"));
}

/* Distance alone must make no read fail. The first two thirds of the healed phase are left for recovery. */
static void note_refusal(struct world *world, const struct client *client, const struct world_operation *operation,
                         struct span error)
{
    bool settled = operation->after_heal &&
                   world->now_ns > world->heal_at_ns + (world->end_ns - world->heal_at_ns) / 3 * 2;
    if (world->network.distance_ns > 0 && settled && world_operation_reads(operation) && begins(error, "CLUSTERDOWN"))
        world->processes[client->wire->place].reads_refused++;
}

/* False: an answer that no server may give. */
static bool answered(struct world *world, struct client *client, const struct expected *expected,
                     const struct answer_value *value)
{
    bool errors_are_usual = world->options.workload == WORKLOAD_ALL || world->names != NULL;
    bool failed = value->kind == '-' && (!errors_are_usual || is_refusal(value->text) || is_open(value->text));
    client->failures = failed ? client->failures + 1 : 0;
    if (value->kind != '-')
        families_answered(client, expected);
    if (world->desk != NULL && value->kind != '-')
        desk_answered(world, client, expected->note, (uint64_t)value->integer);
    if (world->names != NULL && (value->kind != '-' || !is_open(value->text)))
        return names_answered(world, client, failed ? (struct span){0} : keep_words(world, value->whole));
    if (expected->operation == SIZE_MAX)
        return true; /* a script's own: it judges the answer */
    struct world_operation *operation = &world->history.list[expected->operation];
    operation->complete_ns = world->now_ns;
    if (misled(world, client, operation, value->kind == '-'))
        return true;
    if (value->kind == '-') {
        if (is_open(value->text)) {
            operation->complete_ns = INT64_MAX;
            return true;
        }
        operation->outcome = WORLD_FAIL;
        note_refusal(world, client, operation, value->text);
        /* Who asks what it likes gets errors as it deserves, and judges them itself. */
        return is_refusal(value->text) || (errors_are_usual && is_in_vain(value->text)) ||
               world->options.ear.answered != NULL;
    }
    operation->outcome = WORLD_OK;
    if (!fits(operation->op, value->kind))
        return false;
    take_result(world, operation, value);
    if (operation->after_heal && !world_operation_reads(operation))
        client->wrote_after_heal = true;
    return true;
}

void reply_tell(struct world *world, const struct client *client, const struct expected *expected,
                enum world_answer_kind kind, struct span bytes)
{
    const struct world_ear *ear = &world->options.ear;
    if (ear->answered == NULL || expected->kind == EXPECTED_GREETING)
        return;
    struct world_answer answer = {
        .client = client->number,
        .place = client->wire != NULL ? client->wire->place : WORLD_NOWHERE,
        .number = expected->number,
        .asked_ns = expected->asked_ns,
        .answered_ns = world->now_ns,
        .kind = kind,
        .request = expected->request,
        .bytes = bytes,
    };
    ear->answered(ear->context, world, &answer);
}

/* ---- transactions ---- */

static bool next_queued(struct client *client, struct expected *out)
{
    struct expectations *queued = &client->queued;
    if (queued->first == queued->count)
        return false;
    *out = queued->list[queued->first++];
    return true;
}

/* The answer to EXEC: an array, or one error for all. */
static bool answered_transaction(struct world *world, struct client *client, struct span whole)
{
    struct answer_value value;
    struct expected expected;
    int64_t size = read_value(whole, &value);
    bool fine = true;
    if (value.kind == '-') {
        while (next_queued(client, &expected))
            fine = answered(world, client, &expected, &value) && fine;
        return fine;
    }
    if (value.kind != '*' || value.integer != (int64_t)(client->queued.count - client->queued.first))
        return false;
    for (size_t at = (size_t)size; next_queued(client, &expected); at += (size_t)size) {
        size = value_size(span_of(whole.data + at, whole.size - at));
        value.whole = span_of(whole.data + at, (size_t)size);
        (void)read_value(value.whole, &value);
        fine = answered(world, client, &expected, &value) && fine;
    }
    return fine;
}

/* ---- taking ---- */

static void unexpected(struct world *world, const struct client *client, struct span whole)
{
    if (client->wire != NULL && world->processes[client->wire->place].turned)
        return; /* it may say anything: the client goes elsewhere */
    char text[80];
    size_t size = whole.size < sizeof text - 1 ? whole.size : sizeof text - 1;
    for (size_t i = 0; i < size; i++)
        text[i] = whole.data[i] >= ' ' && whole.data[i] < 127 ? (char)whole.data[i] : ' ';
    text[size] = '\0';
    world_fail(world, "REPLY", "client %u got an answer that no server may give: %s", client->number, text);
}

static bool take_push(struct world *world, struct client *client, struct span whole)
{
    static const char ring[] = ">2\r\n$4\r\nring\r\n";
    struct answer_value value;
    if (begins(whole, ring) && read_value(span_of(whole.data + strlen(ring), whole.size - strlen(ring)), &value) > 0)
        desk_rang(world, client, (uint64_t)value.integer);
    return true;
}

/* Whether it is the first confirmation of what the client asked next: [kind, channel, count]. */
static bool confirms_next(const struct client *client, const struct answer_value *parts)
{
    const struct expectations *waiting = &client->waiting;
    struct words asked;
    char kind[sizeof "punsubscribe"];
    snprintf(kind, sizeof kind, "%.*s", (int)parts[0].text.size, (const char *)parts[0].text.data);
    return waiting->first < waiting->count && words_split(waiting->list[waiting->first].request, &asked) &&
           asked.list[0].size == strlen(kind) &&
           strncasecmp((const char *)asked.list[0].data, kind, strlen(kind)) == 0 &&
           (asked.count == 1 || !client->subscribed || span_equal(asked.list[1], parts[1].text));
}

static bool is_among(struct span word, const char *const *list)
{
    while (*list != NULL && !span_equal(word, span_string(*list)))
        list++;
    return *list != NULL;
}

/* A script's client may subscribe. Its messages, and the confirmations of further channels, answer no request. */
static bool is_unasked(struct client *client, struct span whole)
{
    static const char *const messages[] = {"message", "pmessage", "smessage", NULL};
    static const char *const confirmations[] = {"subscribe",    "psubscribe",   "ssubscribe", "unsubscribe",
                                                "punsubscribe", "sunsubscribe", NULL};
    struct answer_value list = {0}, parts[3] = {0};
    size_t at = (size_t)read_value(whole, &list);
    if ((list.kind != '*' && list.kind != '>') || list.integer < 3)
        return false;
    for (size_t i = 0; i < 3; i++)
        at += (size_t)read_value(span_of(whole.data + at, whole.size - at), &parts[i]);
    bool confirmation = is_among(parts[0].text, confirmations) && parts[2].kind == ':';
    bool asked = confirmation && confirms_next(client, parts);
    if (!asked && !client->subscribed)
        return false;
    if (confirmation) {
        client->subscribed = true;
        client->listens = parts[2].integer > 0;
        return !asked;
    }
    /* In RESP2, a client that no longer listens may read a list that looks like a message. */
    return is_among(parts[0].text, messages) &&
           (list.kind == '>' || (client->listens && !client->resp3) || client->waiting.first == client->waiting.count);
}

static void tell_dialogue(struct world *world, struct client *client, const struct expected *expected,
                          struct span answer)
{
    if (world->workload->dialogue != NULL && expected->kind != EXPECTED_GREETING)
        world->workload->dialogue->heard(world, client, expected, answer);
}

/* One whole value. False: it makes no sense. */
static bool take_value(struct world *world, struct client *client, struct span whole)
{
    struct expectations *waiting = &client->waiting;
    if (world->desk != NULL && whole.data[0] == '>')
        return take_push(world, client, whole);
    if (world->options.workload == WORKLOAD_ALL && begins(whole, ">3\r\n$7\r\nmessage\r\n"))
        return true;
    if (world->options.ear.answered != NULL && is_unasked(client, whole))
        return true;
    if (waiting->first == waiting->count)
        return false;
    struct expected expected = waiting->list[waiting->first++];
    struct answer_value value = {.whole = whole};
    (void)read_value(whole, &value);
    if (is_misunderstood(world, &value))
        return false;
    tell_dialogue(world, client, &expected, whole);
    reply_tell(world, client, &expected, value.kind == '-' ? WORLD_ANSWER_ERROR : WORLD_ANSWER_VALUE, whole);
    switch (expected.kind) {
    case EXPECTED_ANSWER:
        return answered(world, client, &expected, &value);
    case EXPECTED_EXEC:
        return answered_transaction(world, client, whole);
    case EXPECTED_QUEUED:
        expectations_add(world, &client->queued, &expected);
        break;
    case EXPECTED_GREETING:
    case EXPECTED_MULTI:
        break;
    }
    /* A MULTI or a queued command may be refused; EXEC then says EXECABORT. */
    return value.kind != '-' || is_refusal(value.text) || is_open(value.text) ||
           expected.operation == SIZE_MAX;
}

bool reply_take(struct world *world, struct client *client, bool *broken)
{
    size_t at = 0;
    bool waited = client->waiting.first < client->waiting.count;
    *broken = false;
    while (at < client->in.size && !*broken) {
        struct span rest = span_of(client->in.data + at, client->in.size - at);
        int64_t size = value_size(rest);
        if (size == 0)
            break;
        if (size < 0 || !take_value(world, client, span_of(rest.data, (size_t)size))) {
            unexpected(world, client, rest);
            *broken = true;
            break;
        }
        at += (size_t)size;
    }
    buffer_consume(&client->in, at);
    return !*broken && waited && client->waiting.first == client->waiting.count;
}

void reply_abandon(struct world *world, struct client *client)
{
    const struct dialogue *dialogue = world->workload->dialogue;
    for (uint32_t i = client->waiting.first; i < client->waiting.count; i++) {
        tell_dialogue(world, client, &client->waiting.list[i], (struct span){0});
        reply_tell(world, client, &client->waiting.list[i], WORLD_ANSWER_NONE, (struct span){0});
    }
    if (dialogue != NULL && dialogue->left != NULL)
        dialogue->left(world, client);
    client->waiting.first = client->waiting.count = 0;
    client->queued.first = client->queued.count = 0;
    client->transaction = client->subscribed = client->listens = false;
}
