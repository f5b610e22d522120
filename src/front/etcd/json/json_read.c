/* From JSON to protobuf's encoding (json.h). The result takes the same way as a message that came by gRPC. */
#include <stdio.h>

#include <jansson.h>

#include "base/number.h"
#include "proto/http/base64.h"
#include "front/etcd/json/json.h"

enum { WIRE_VARINT = 0, WIRE_SIZED = 2, SIZE_SIZE = 4 };

struct reading {
    struct buffer *out;
    char *why;
    bool lacks_memory;
};

static bool refuse(struct reading *reading, const ProtobufCFieldDescriptor *field, const char *expected)
{
    snprintf(reading->why, JSON_WHY_SIZE, "the field %s takes %s", field->name, expected);
    return false;
}

static uint8_t *grow(struct reading *reading, size_t size)
{
    uint8_t *start = buffer_grow(reading->out, size);
    reading->lacks_memory |= start == NULL;
    return start;
}

/* ---- protobuf's encoding ---- */

static bool put_varint(struct reading *reading, uint64_t value)
{
    do {
        uint8_t *byte = grow(reading, 1);
        if (byte == NULL)
            return false;
        *byte = (uint8_t)((value & 0x7f) | (value > 0x7f ? 0x80 : 0));
        value >>= 7;
    } while (value != 0);
    return true;
}

static bool put_number(struct reading *reading, const ProtobufCFieldDescriptor *field, uint64_t value)
{
    return put_varint(reading, (uint64_t)field->id << 3 | WIRE_VARINT) && put_varint(reading, value);
}

/* A size is known only afterwards, so it always takes SIZE_SIZE bytes. `start` gets the place of the content. */
static bool begin_sized(struct reading *reading, const ProtobufCFieldDescriptor *field, size_t *start)
{
    bool begun = put_varint(reading, (uint64_t)field->id << 3 | WIRE_SIZED) && grow(reading, SIZE_SIZE) != NULL;
    *start = reading->out->size;
    return begun;
}

static bool end_sized(struct reading *reading, size_t start)
{
    size_t size = reading->out->size - start;
    for (size_t i = 0; i < SIZE_SIZE; i++, size >>= 7)
        reading->out->data[start - SIZE_SIZE + i] = (uint8_t)((size & 0x7f) | (i + 1 < SIZE_SIZE ? 0x80 : 0));
    if (size != 0)
        snprintf(reading->why, JSON_WHY_SIZE, "a field is too large");
    return size == 0;
}

/* ---- values ---- */

static struct span string_of(const json_t *value)
{
    return span_of(json_string_value(value), json_string_length(value));
}

static bool parse_unsigned(struct span text, uint64_t *out)
{
    *out = 0;
    for (size_t i = 0; i < text.size; i++) {
        uint64_t digit = (uint64_t)text.data[i] - '0';
        if (digit > 9 || *out > (UINT64_MAX - digit) / 10)
            return false;
        *out = *out * 10 + digit;
    }
    return text.size > 0;
}

static bool read_integer(struct reading *reading, const ProtobufCFieldDescriptor *field, const json_t *value,
                         int64_t least, int64_t most)
{
    int64_t number = json_integer_value(value);
    uint64_t large;
    if (field->type == PROTOBUF_C_TYPE_UINT64 && json_is_string(value) && parse_unsigned(string_of(value), &large))
        return put_number(reading, field, large);
    bool is_number = json_is_integer(value) || (json_is_string(value) && number_parse_i64(string_of(value), &number));
    if (!is_number || number < least || number > most)
        return refuse(reading, field,
                      field->type == PROTOBUF_C_TYPE_ENUM ? "a name of its enum" : "a whole number within its type");
    return put_number(reading, field, (uint64_t)number);
}

static bool read_enum(struct reading *reading, const ProtobufCFieldDescriptor *field, const json_t *value)
{
    const ProtobufCEnumDescriptor *descriptor = field->descriptor;
    for (unsigned i = 0; json_is_string(value) && i < descriptor->n_values; i++)
        if (span_equal(string_of(value), span_string(descriptor->values[i].name)))
            return put_number(reading, field, (uint64_t)(int64_t)descriptor->values[i].value);
    return read_integer(reading, field, value, INT32_MIN, INT32_MAX);
}

static bool read_text(struct reading *reading, const ProtobufCFieldDescriptor *field, const json_t *value)
{
    bool is_bytes = field->type == PROTOBUF_C_TYPE_BYTES;
    if (!json_is_string(value))
        return refuse(reading, field, is_bytes ? "a string in base64" : "a string");
    struct span text = string_of(value);
    size_t start, size = text.size;
    uint8_t *content = begin_sized(reading, field, &start) ? grow(reading, text.size) : NULL;
    if (content == NULL)
        return false;
    if (!is_bytes)
        memcpy(content, text.data, text.size);
    else if (!base64_decode(text, content, &size))
        return refuse(reading, field, "a string in base64");
    reading->out->size = start + size;
    return end_sized(reading, start);
}

static bool read_fields(struct reading *reading, const ProtobufCMessageDescriptor *descriptor, const json_t *object);

static bool read_value(struct reading *reading, const ProtobufCFieldDescriptor *field, const json_t *value)
{
    size_t start;
    if (field->type == PROTOBUF_C_TYPE_MESSAGE)
        return json_is_object(value) ? begin_sized(reading, field, &start) &&
                                           read_fields(reading, field->descriptor, value) && end_sized(reading, start)
                                     : refuse(reading, field, "an object");
    if (field->type == PROTOBUF_C_TYPE_BYTES || field->type == PROTOBUF_C_TYPE_STRING)
        return read_text(reading, field, value);
    if (field->type == PROTOBUF_C_TYPE_BOOL)
        return json_is_boolean(value) ? put_number(reading, field, json_is_true(value))
                                      : refuse(reading, field, "true or false");
    if (field->type == PROTOBUF_C_TYPE_ENUM)
        return read_enum(reading, field, value);
    if (field->type == PROTOBUF_C_TYPE_INT64 || field->type == PROTOBUF_C_TYPE_UINT64)
        return read_integer(reading, field, value, field->type == PROTOBUF_C_TYPE_INT64 ? INT64_MIN : 0, INT64_MAX);
    if (field->type == PROTOBUF_C_TYPE_INT32)
        return read_integer(reading, field, value, INT32_MIN, INT32_MAX);
    if (field->type == PROTOBUF_C_TYPE_UINT32)
        return read_integer(reading, field, value, 0, UINT32_MAX);
    return refuse(reading, field, "no JSON");
}

static const json_t *find_field(const json_t *object, const char *name)
{
    char camel[64];
    size_t size = 0;
    const json_t *value = json_object_get(object, name);
    if (value != NULL)
        return value;
    for (const char *at = name; *at != '\0' && size + 1 < sizeof camel; at++)
        if (*at != '_')
            camel[size++] = at > name && at[-1] == '_' && *at >= 'a' && *at <= 'z' ? (char)(*at - 'a' + 'A') : *at;
    camel[size] = '\0';
    return json_object_get(object, camel);
}

static bool read_fields(struct reading *reading, const ProtobufCMessageDescriptor *descriptor, const json_t *object)
{
    bool good = true;
    for (unsigned i = 0; good && i < descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *field = &descriptor->fields[i];
        const json_t *value = find_field(object, field->name);
        if (value == NULL || json_is_null(value))
            continue;
        if (field->label != PROTOBUF_C_LABEL_REPEATED)
            good = read_value(reading, field, value);
        else if (!json_is_array(value))
            good = refuse(reading, field, "an array");
        else
            for (size_t place = 0; good && place < json_array_size(value); place++)
                good = read_value(reading, field, json_array_get(value, place));
    }
    return good;
}

/* ---- whole messages ---- */

bool json_has_more(struct span *text)
{
    while (text->size > 0 && memchr(" \t\r\n", text->data[0], 4) != NULL)
        (void)span_take(text, 1);
    return text->size > 0;
}

/* The size of the object at the front; 0 with a sentence if it is beyond a limit. Jansson takes some fifty bytes for
 * each value, so the limits are judged before it sees the text. */
static size_t measure(struct span text, char why[JSON_WHY_SIZE])
{
    uint32_t depth = 0, values = 0;
    bool quoted = false;
    for (size_t at = 0; at < text.size; at++) {
        uint8_t byte = text.data[at];
        quoted ^= byte == '"';
        if (quoted) {
            at += byte == '\\';
            continue;
        }
        depth += byte == '{' || byte == '[';
        values += byte == '{' || byte == '[' || byte == ',';
        if (depth > JSON_DEPTH_MAX || values > JSON_VALUES_MAX) {
            snprintf(why, JSON_WHY_SIZE, "a request in JSON may have at most %d values, nested at most %d deep",
                     JSON_VALUES_MAX, JSON_DEPTH_MAX);
            return 0;
        }
        if ((byte == '}' || byte == ']') && --depth == 0)
            return at + 1;
    }
    return text.size;
}

static enum json_outcome lack_memory(char why[JSON_WHY_SIZE])
{
    snprintf(why, JSON_WHY_SIZE, "the node has no memory for this request now");
    return JSON_NO_MEMORY;
}

enum json_outcome json_take_message(struct span *text, const ProtobufCMessageDescriptor *descriptor, struct buffer *out,
                                    char why[JSON_WHY_SIZE])
{
    if (!json_has_more(text) || text->data[0] != '{') {
        snprintf(why, JSON_WHY_SIZE, "the request is no JSON object");
        return JSON_INVALID;
    }
    size_t size = measure(*text, why);
    if (size == 0)
        return JSON_INVALID;
    json_error_t error;
    json_t *object = json_loadb((const char *)span_take(text, size), size, 0, &error);
    if (object == NULL && json_error_code(&error) == json_error_out_of_memory)
        return lack_memory(why);
    if (object == NULL) {
        /* Jansson's own sentence quotes the text, which may be a password. */
        snprintf(why, JSON_WHY_SIZE, "the request is not valid JSON, at line %d and column %d", error.line,
                 error.column);
        return JSON_INVALID;
    }
    struct reading reading = {.out = out, .why = why};
    bool good = read_fields(&reading, descriptor, object);
    json_decref(object);
    return good ? JSON_TAKEN : reading.lacks_memory ? lack_memory(why) : JSON_INVALID;
}
