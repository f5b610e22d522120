/* Between a C file's `struct message` and messages. Its layout follows from the text of LOCKSTEP_MESSAGE. */
#include <stdlib.h>
#include <string.h>

#include "lab/own/c/own_c.h"
#include "lab/own/own_value.h"

typedef LOCKSTEP_LIST(void) any_list;

/* ---- the layout ---- */

/* Reads "[16 + 1]". Returns 0 for anything but a sum of numbers. */
static long array_length(const char **text)
{
    long length = 0;
    do {
        char *end;
        long term = strtol(*text + 1, &end, 0);
        if (term < 0 || term > INT16_MAX || length > INT16_MAX)
            return 0;
        length += term;
        *text = end + strspn(end, " ");
    } while (**text == '+');
    return *(*text)++ == ']' ? length : 0;
}

/* Takes the pattern off the text if that begins with it. Blanks do not count, and % stands for all up to a brace. */
static bool take(const char **text, const char *pattern)
{
    const char *at = *text;
    for (; *pattern != '\0'; pattern++) {
        at += strspn(at, " ");
        if (*pattern == '%')
            at += strcspn(at, "}");
        else if (*at++ != *pattern)
            return false;
    }
    *text = at;
    return true;
}

static size_t size_of(const struct own_field *field)
{
    if (own_is_bulky(field))
        return field->kind == OWN_STRING ? sizeof(const char *) : sizeof(any_list);
    return sizeof(int) * (size_t)(field->length > 0 ? field->length : 1);
}

/* `kind` is that of the field before, which a comma continues. */
static bool read_field(const char **text, enum own_kind kind, struct own_field *field)
{
    if (take(text, ";"))
        kind = take(text, "constchar")        ? OWN_STRING
               : take(text, "struct{const%}") ? OWN_LIST
               : take(text, "int")            ? OWN_NUMBER
                                              : OWN_ANY;
    else
        (void)take(text, ",");
    *field = (struct own_field){.kind = kind};
    if (kind == OWN_ANY || (kind == OWN_STRING && !take(text, "*")) || !own_next_word(text, field->name))
        return false;
    *text += strspn(*text, " ");
    if (**text == '[' && (kind != OWN_NUMBER || (field->length = (int)array_length(text)) == 0))
        return false;
    *text += strspn(*text, " ");
    return strchr(",;", **text) != nullptr;
}

static bool read_layout(struct own *own, const char *text, const char *path)
{
    struct own_c *c = own->runtime;
    enum own_kind kind = OWN_NUMBER;
    c->message_size = sizeof(int);
    while (text[strspn(text, " ;")] != '\0') {
        if (c->field_count == OWN_C_FIELDS_MAX)
            return own_refuse(own->why, path, "LOCKSTEP_MESSAGE may have %d fields", OWN_C_FIELDS_MAX);
        struct own_field *field = &c->fields[c->field_count++];
        if (!read_field(&text, kind, field))
            return own_refuse(own->why, path,
                              "LOCKSTEP_MESSAGE takes names of at most %d letters, arrays whose length is a number, a "
                              "#define or a sum of these, strings and lists: LOCKSTEP_MESSAGE(round, clock[4 + 1]; "
                              "const char *key; LOCKSTEP_LIST(struct entry) entries)",
                              OWN_NAME_SIZE - 1);
        size_t alignment = own_is_bulky(field) ? alignof(void *) : alignof(int);
        field->offset = (c->message_size + alignment - 1) / alignment * alignment;
        c->message_size = field->offset + size_of(field);
        kind = field->kind;
    }
    return true;
}

static const struct own_field *find(const struct own_field *fields, int count, const char *name)
{
    for (int i = 0; i < count; i++)
        if (strcmp(fields[i].name, name) == 0)
            return &fields[i];
    return nullptr;
}

bool own_c_declare_messages(struct own *own, const char *fields, const char *path)
{
    const struct own_c *c = own->runtime;
    if (!read_layout(own, fields != nullptr ? fields : "", path))
        return false;
    for (int number = 0; number < OWN_COUNT(messages); number++) {
        const char *text = own->code->messages[number], *rest = text;
        if (text == nullptr)
            continue;
        own_declare_message(own, number, &rest);
        for (char name[OWN_NAME_SIZE]; !own_is_over(rest);) {
            const struct own_field *field = own_next_word(&rest, name) ? find(c->fields, c->field_count, name)
                                                                       : nullptr;
            if (field == nullptr)
                return own_refuse(own->why, path, "\"%.80s\" in .messages may name only fields of LOCKSTEP_MESSAGE",
                                  text);
            if (!own_declare_field(own, *field, path))
                return false;
        }
    }
    return true;
}

/* ---- sending ---- */

static void check_unlisted(const struct own_c *c, const struct own_message *message, const char *given)
{
    for (const struct own_field *field = c->fields; field < c->fields + c->field_count; field++) {
        const int *numbers = (const void *)(given + field->offset);
        size_t at = 0, count = size_of(field) / sizeof(int);
        while (at < count && numbers[at] == 0)
            at++;
        if (at == count || find(message->fields, message->field_count, field->name) != nullptr)
            continue;
        char value[32] = "";
        if (field->length > 0)
            snprintf(value, sizeof value, "[%zu]=%d", at, numbers[at]);
        else if (!own_is_bulky(field))
            snprintf(value, sizeof value, "=%d", numbers[0]);
        own_misuse("sent %s with %s%s, but .messages does not list that field for it", message->name, field->name,
                   value);
    }
}

static void pack(const struct own_field *field, const void *given, struct buffer *out)
{
    if (field->kind == OWN_STRING) {
        const char *string = *(const char *const *)given;
        own_put_number(out, OWN_TAG_STRING);
        own_put_bytes(out, span_string(string != nullptr ? string : ""));
        return;
    }
    const any_list *list = given;
    if (list->count > 0 && list->item_size <= 0)
        own_misuse("sent a list without the size of its items; write .%s = LOCKSTEP_ITEMS(first, count)", field->name);
    if (list->count < 0 || (int64_t)list->count * list->item_size > LOCKSTEP_MESSAGE_MAX)
        own_misuse("sent %d items of %d bytes as %s, but a message takes 0 to %d bytes (LOCKSTEP_MESSAGE_MAX)",
                   list->count, list->item_size, field->name, LOCKSTEP_MESSAGE_MAX);
    own_put_number(out, OWN_TAG_LIST);
    own_put_number(out, (uint64_t)list->count);
    own_put_bytes(out, span_of(list->at, (size_t)list->count * (size_t)list->item_size));
}

void lockstep_send_message(int to, const struct message *message)
{
    struct own_member *self = own_acting("lockstep_send");
    const struct own *own = self->own;
    const struct own_message *kind = own->messages, *end = kind + own->protocol.messages.count;
    const char *given = (const void *)message;
    int type = *(const int *)(const void *)message;
    while (kind < end && kind->type != type)
        kind++;
    if (kind == end)
        own_misuse("sent a message of type %d, which has no name in .messages", type);
    check_unlisted(own->runtime, kind, given);
    struct own_letter letter = {.message = kind};
    for (int i = 0; i < kind->field_count; i++) {
        const struct own_field *field = &kind->fields[i];
        const int *numbers = (const void *)(given + field->offset);
        for (size_t at = 0; !own_is_bulky(field) && at < size_of(field) / sizeof(int); at++)
            letter.numbers[(size_t)field->first + at] = numbers[at];
        if (!own_is_bulky(field))
            continue;
        buffer_clear(&self->node->packed);
        pack(field, numbers, &self->node->packed);
        letter.values[i] = own_lend_copy(self->node, buffer_span(&self->node->packed));
    }
    own_send(to, &letter);
}

/* ---- receiving ---- */

/* The copy is aligned for any item, and ends with a zero. */
static void unpack(struct own_node *node, struct span value, void *field)
{
    const uint8_t *at = value.data;
    bool is_list = own_take_number(&at) == OWN_TAG_LIST;
    int count = is_list ? (int)own_take_number(&at) : 0;
    struct span bytes = own_take_bytes(&at);
    char *copy = memcpy(own_lend(node, bytes.size + 1), bytes.data, bytes.size);
    copy[bytes.size] = '\0';
    if (is_list)
        *(any_list *)field = (any_list){copy, count, count > 0 ? (int)bytes.size / count : 0};
    else
        *(const char **)field = copy;
}

const struct message *own_c_message(const struct own_call *call)
{
    const struct own_c *c = call->own->runtime;
    const struct own_letter *letter = call->letter;
    size_t size = c->message_size + alignof(void *); /* with the padding at its end */
    char *message = memset(own_lend(call->member->node, size), 0, size);
    *(int *)(void *)message = letter->message->type;
    for (int i = 0; i < letter->message->field_count; i++) {
        const struct own_field *field = &letter->message->fields[i];
        int *numbers = (void *)(message + field->offset);
        for (size_t at = 0; !own_is_bulky(field) && at < size_of(field) / sizeof(int); at++)
            numbers[at] = (int)letter->numbers[(size_t)field->first + at];
        if (own_is_bulky(field))
            unpack(call->member->node, letter->values[i], numbers);
    }
    return (const void *)message;
}
