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

static_assert(OWN_COUNT(requests) == OWN_COMMANDS_MAX && OWN_COUNT(timers) <= EXPLORE_TIMERS_MAX);

static const char separators[] = " ,()";

bool own_next_word(const char **text, char word[OWN_NAME_SIZE])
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

bool own_is_over(const char *text)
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
        if (!own_next_word(&rest, name) || (alone && strcmp(name, list[i]) != 0))
            return own_refuse(own->why, path, "\"%.60s\" in .%s is no name: use 1 to %d letters, digits, _ and -",
                              list[i], what, OWN_NAME_SIZE - 1);
        for (int before = 0; before < i; before++)
            if ((rest = list[before]) != NULL && own_next_word(&rest, other) && strcasecmp(name, other) == 0)
                return own_refuse(own->why, path, "%s is in .%s twice", name, what);
    }
    return true;
}

/* ---- messages ---- */

struct own_message *own_declare_message(struct own *own, int number, const char **text)
{
    uint32_t place = own->protocol.messages.count++;
    struct own_message *message = &own->messages[place];
    message->type = number;
    if (!own_next_word(text, message->name))
        *text = ""; /* names_fit() refuses it */
    own->message_types[place] = (struct message_type){.name = message->name, .fields = message->layout};
    own->protocol.messages.types = own->message_types;
    return message;
}

/* Each element of an array becomes a number of its own, such as "clock[2]". For scenarios, a string has its CRC-32C in
 * "$key", and any other bulky field its length in "#entries". Traces leave out the names that begin with $. */
bool own_declare_field(struct own *own, struct own_field field, const char *path)
{
    enum { BULK_NUMBERS = 2 }; /* whose room a bulk takes in a body */
    struct own_message *message = &own->messages[own->protocol.messages.count - 1];
    struct message_type *type = &own->message_types[own->protocol.messages.count - 1];
    for (int i = 0; i < message->field_count; i++)
        if (strcmp(message->fields[i].name, field.name) == 0)
            return own_refuse(own->why, path, "%s in .messages has the field '%s' twice", message->name, field.name);
    message->bulky |= own_is_bulky(&field);
    int count = field.length > 0 ? field.length : 1, most = LOCKSTEP_FIELDS_MAX - message->bulky * BULK_NUMBERS;
    if (count > most - message->number_count)
        return own_refuse(own->why, path,
                          "%s in .messages is too large: with '%s' it has %d fields, each element of an array counted, "
                          "and the limit is %d (LOCKSTEP_FIELDS_MAX); %s has any length",
                          message->name, field.name, message->number_count + count, most,
                          own->language->first_index == 0 ? "a LOCKSTEP_LIST" : "a field such as `entries*`");
    field.first = message->number_count;
    message->fields[message->field_count++] = field;
    for (int i = 0; i < count; i++) {
        int place = message->number_count++;
        char *name = message->layout_names[place];
        snprintf(name, sizeof message->layout_names[0],
                 field.kind == OWN_STRING ? "$%s"
                 : own_is_bulky(&field)   ? "#%s"
                 : field.length > 0       ? "%s[%d]"
                                          : "%s",
                 field.name, own->language->first_index + i);
        message->layout[place] = (struct field){name, FIELD_I64, (uint32_t)place * (uint32_t)sizeof(int64_t)};
    }
    type->field_count = (uint32_t)message->number_count;
    type->struct_size = type->field_count * (uint32_t)sizeof(int64_t);
    if (message->bulky) {
        message->layout[type->field_count++] = (struct field){"$", FIELD_BYTES, type->struct_size};
        type->struct_size += (uint32_t)sizeof(struct span);
    }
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
        char *name = own->request_names[number], argument[OWN_NAME_SIZE];
        if (text == NULL || !own_next_word(&rest, name))
            continue;
        for (char *at = name; *at != '\0'; at++)
            *at = (char)toupper((unsigned char)*at);
        char *forms = own->commands.forms[own->command_count];
        uint8_t count = 0;
        for (; count < OWN_ARGUMENTS_MAX && own_next_word(&rest, argument); rest += *rest == '$')
            forms[count++] = *rest != '$'                   ? OWN_FORM_NUMBER
                             : strcmp(argument, "key") == 0 ? OWN_FORM_KEY
                                                            : OWN_FORM_STRING;
        own->commands.list[own->command_count++] =
            (struct service_command){.name = name, .op = (uint16_t)(OWN_OP_FIRST + number), .arguments = count};
        if (!own_is_over(rest))
            return own_refuse(own->why, path,
                              "\"%.80s\" in .requests may name up to %d arguments, of which strings end with $, as in "
                              "\"PUT key$ value$\"",
                              text, OWN_ARGUMENTS_MAX);
    }
    own->service = (struct service){WITHOUT_STATE, .name = "own", .commands = own->commands.list, .deliver = deliver};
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
    for (const char *rest = own->code->faults; rest != NULL && !own_is_over(rest);) {
        const char *word = rest + strspn(rest, separators);
        uint32_t found = own_next_word(&rest, name) ? world_fault_find(name) : 0;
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

bool own_declare(struct own *own, const char *path)
{
    const struct lockstep_protocol *code = own->code;
    take_timers_and_rules(own);
    return names_fit(own, code->messages, OWN_COUNT(messages), "messages", false, path) &&
           names_fit(own, code->requests, OWN_COUNT(requests), "requests", false, path) &&
           names_fit(own, code->timers, OWN_COUNT(timers), "timers", true, path) &&
           names_fit(own, code->rules, OWN_COUNT(rules), "rules", true, path) && take_requests(own, path) &&
           exercise_attach(own, path) && take_faults(own, path) && handlers_fit(own, path);
}
