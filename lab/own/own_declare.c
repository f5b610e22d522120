/* Makes the tables of messages, requests, timers and rules from the names in a protocol's file, and checks them.
 *
 * The file's numbers may have gaps, and the tables have none. */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "base/panic.h"
#include "contract/reply.h"
#include "lab/exercise/exercise.h"
#include "lab/own/own_internal.h"
#include "service/none/none.h"

static const char separators[] = " ,()";

/* Takes the next word off the text. False at its end, and for a word that is too long or is no name. */
static bool next_word(const char **text, char word[OWN_NAME_SIZE])
{
    const char *at = *text + strspn(*text, separators);
    size_t length = 0;
    while (isalnum((unsigned char)at[length]) || at[length] == '_' || at[length] == '-')
        length++;
    if (length == 0 || length >= OWN_NAME_SIZE)
        return false;
    memcpy(word, at, length);
    word[length] = '\0';
    *text = at + length;
    return true;
}

static bool is_over(const char *text)
{
    return text[strspn(text, separators)] == '\0';
}

/* Each entry must begin with a name of its own. With `alone` that must be all of it. */
static bool names_fit(struct own *own, const char *const *list, int count, const char *what, bool alone,
                      const char *path)
{
    for (int i = 0; i < count; i++) {
        char name[OWN_NAME_SIZE], other[OWN_NAME_SIZE];
        const char *rest = list[i];
        if (rest == NULL)
            continue;
        if (!next_word(&rest, name) || (alone && strcmp(name, list[i]) != 0))
            return own_refuse(own->why, path, "\"%.60s\" in .%s is no name: use 1 to %d letters, digits, _ and -",
                              list[i], what, OWN_NAME_SIZE - 1);
        for (int before = 0; before < i; before++)
            if ((rest = list[before]) != NULL && next_word(&rest, other) && strcasecmp(name, other) == 0)
                return own_refuse(own->why, path, "%s is in .%s twice", name, what);
    }
    return true;
}

/* ---- messages ---- */

/* Reads "[16 + 1]". Returns 0 for anything but a sum of numbers. */
static long array_length(const char **text)
{
    long length = 0;
    do {
        char *end;
        long term = strtol(*text + 1, &end, 0);
        if (term < 0 || term > INT32_MAX || length > INT32_MAX)
            return 0;
        length += term;
        *text = end + strspn(end, " ");
    } while (**text == '+');
    return *(*text)++ == ']' ? length : 0;
}

/* Each element of an array becomes a field, such as "clock[2]". */
static bool take_fields(struct own *own, const char *text, const char *path)
{
    char name[OWN_NAME_SIZE];
    for (const char *rest = text; !is_over(rest);) {
        bool named = next_word(&rest, name), array = named && rest[strspn(rest, " ")] == '[';
        rest += strspn(rest, " ");
        long length = array ? array_length(&rest) : named;
        if (length == 0)
            return own_refuse(own->why, path,
                              "LOCKSTEP_MESSAGE takes names of at most %d letters, and arrays whose length is a "
                              "number, a #define or a sum of these: LOCKSTEP_MESSAGE(round, clock[4 + 1])",
                              OWN_NAME_SIZE - 1);
        if (length > LOCKSTEP_FIELDS_MAX - own->field_count)
            return own_refuse(own->why, path,
                              "its messages are too large: with '%s' they have %ld numbers, and LOCKSTEP_FIELDS_MAX "
                              "is %d; send several smaller ones",
                              name, own->field_count + length, LOCKSTEP_FIELDS_MAX);
        for (int i = 0; i < length; i++)
            snprintf(own->field_names[own->field_count++], sizeof own->field_names[0], array ? "%s[%d]" : "%s", name,
                     own->language->first_index + i);
    }
    return true;
}

/* Adds the field of that name, or all elements of that array. False if there is none, or if it is there already. */
static bool carry(const struct own *own, struct own_message *message, struct message_type *type, const char *name)
{
    uint32_t before = type->field_count;
    for (int place = 0; place < own->field_count; place++) {
        const char *field = own->field_names[place];
        if (strcspn(field, "[") != strlen(name) || strncmp(field, name, strlen(name)) != 0)
            continue;
        for (uint32_t i = 0; i < before; i++)
            if (message->places[i] == place)
                return false;
        message->places[type->field_count] = place;
        message->fields[type->field_count++] = (struct field){field, FIELD_I64, type->struct_size};
        type->struct_size += (uint32_t)sizeof(int64_t);
    }
    return type->field_count > before;
}

static bool take_messages(struct own *own, const char *path)
{
    uint32_t count = 0;
    for (int number = 0; number < OWN_COUNT(messages); number++) {
        const char *text = own->code->messages[number], *rest = text;
        struct own_message *message = &own->messages[count];
        char name[OWN_NAME_SIZE];
        if (text == NULL || !next_word(&rest, message->name))
            continue;
        struct message_type *type = &own->message_types[count++];
        message->type = number;
        *type = (struct message_type){.name = message->name, .fields = message->fields};
        while (!is_over(rest))
            if (!next_word(&rest, name) || !carry(own, message, type, name))
                return own_refuse(own->why, path,
                                  "\"%.80s\" in .messages may name only fields of LOCKSTEP_MESSAGE, and each once",
                                  text);
    }
    own->protocol.messages = (struct message_table){.types = own->message_types, .count = count};
    return true;
}

/* ---- requests ---- */

static void deliver(void *self, const struct delivery *delivery, struct service_out *out)
{
    (void)self, (void)delivery;
    invariant(reply_error(out->reply, "ERR the protocol answers its requests itself"), "there is room for an answer");
}

static bool take_requests(struct own *own, const char *path)
{
    for (int number = 0; number < OWN_COUNT(requests); number++) {
        const char *text = own->code->requests[number], *rest = text;
        char *name = own->request_names[number], value[OWN_NAME_SIZE];
        if (text == NULL || !next_word(&rest, name))
            continue;
        for (char *at = name; *at != '\0'; at++)
            *at = (char)toupper((unsigned char)*at);
        own->commands[own->command_count++] = (struct service_command){
            .name = name, .op = (uint16_t)(OWN_OP_FIRST + number), .arguments = next_word(&rest, value)};
        if (!is_over(rest))
            return own_refuse(own->why, path,
                              "\"%.80s\" in .requests has too many words: a request has one value at most", text);
    }
    own->service = (struct service){WITHOUT_STATE, .name = "own", .commands = own->commands, .deliver = deliver};
    return true;
}

/* ---- the rest ---- */

static void take_timers_and_rules(struct own *own)
{
    for (int number = 0, count = 0; number < OWN_COUNT(timers); number++)
        if (own->code->timers[number] != NULL)
            own->timers[count++] = (struct timer_kind){.name = own->code->timers[number], .number = (uint16_t)number};
    for (int number = 0, count = 0; number < OWN_COUNT(rules); number++) {
        if (own->code->rules[number] == NULL)
            continue;
        own->rule_bits[number] = (uint32_t)ABLATION_PROTOCOL_FIRST << count;
        own->rules[count++] = own->code->rules[number];
    }
    own->protocol.timers = own->timers;
    own->protocol.ablations = own->rules;
}

static bool take_faults(struct own *own, const char *path)
{
    char name[OWN_NAME_SIZE];
    if (own->code->dead < 0 || own->code->dead >= LOCKSTEP_NODES_MAX)
        return own_refuse(own->why, path, ".dead is %d, but it counts nodes, from 0 to %d", own->code->dead,
                          LOCKSTEP_NODES_MAX - 1);
    for (const char *rest = own->code->faults; rest != NULL && !is_over(rest);) {
        const char *word = rest + strspn(rest, separators);
        uint32_t found = next_word(&rest, name) ? world_fault_find(name) : 0;
        if (found == 0)
            return own_refuse(own->why, path, "there is no fault '%.*s' for .faults; `lockstep help sim` lists them",
                              (int)strcspn(word, separators), word);
        own->exhibit.faults |= found == WORLD_CRASH ? WORLD_CRASH | WORLD_POWER : found; /* all may crash at once */
    }
    return true;
}

static bool handlers_fit(struct own *own, const char *path)
{
    const struct lockstep_protocol *code = own->code;
    if (code->state_size == 0)
        return own_refuse(own->why, path, "its protocol needs `.state_size = sizeof(struct state)`");
    if (code->state_size > LOCKSTEP_STATE_MAX)
        return own_refuse(own->why, path, "struct state is too large: it has %zu bytes, and LOCKSTEP_STATE_MAX is %d",
                          code->state_size, LOCKSTEP_STATE_MAX);
    const char *lacks = own->protocol.messages.count > 0 && !own->has[OWN_MESSAGE] ? "message"
                        : own->timers[0].name != NULL && !own->has[OWN_TIMER]      ? "timer"
                        : own->command_count > 0 && !own->has[OWN_REQUEST]         ? "request"
                                                                                   : NULL;
    return lacks == NULL || own_refuse(own->why, path, "its protocol has .%ss, but no .on_%s", lacks, lacks);
}

bool own_declare(struct own *own, const char *fields, const char *path)
{
    const struct lockstep_protocol *code = own->code;
    take_timers_and_rules(own);
    return names_fit(own, code->messages, OWN_COUNT(messages), "messages", false, path) &&
           names_fit(own, code->requests, OWN_COUNT(requests), "requests", false, path) &&
           names_fit(own, code->timers, OWN_COUNT(timers), "timers", true, path) &&
           names_fit(own, code->rules, OWN_COUNT(rules), "rules", true, path) &&
           take_fields(own, fields != NULL ? fields : "", path) && take_messages(own, path) &&
           take_requests(own, path) && exercise_attach(own, path) && take_faults(own, path) && handlers_fit(own, path);
}
