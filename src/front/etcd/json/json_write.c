/* From protobuf's encoding to JSON (json.h). */
#include <stdio.h>

#include "base/escape.h"
#include "base/number.h"
#include "base/panic.h"
#include "proto/http/base64.h"
#include "front/etcd/json/json.h"

static void write_bytes(struct json_writer *writer, const void *data, size_t size)
{
    writer->failed = writer->failed || !buffer_append(writer->out, data, size);
}

void json_write_plain(struct json_writer *writer, const char *text)
{
    write_bytes(writer, text, strlen(text));
}

void json_write_string(struct json_writer *writer, struct span text)
{
    json_write_plain(writer, "\"");
    while (text.size > 0) {
        size_t size = utf8_size(text);
        const uint8_t *character = span_take(&text, size > 0 ? size : 1);
        if (size > 0 && *character >= ' ' && *character != '"' && *character != '\\') {
            write_bytes(writer, character, size);
        } else {
            char escaped[8];
            snprintf(escaped, sizeof escaped, "\\u%04x", size > 0 ? *character : 0xfffd);
            json_write_plain(writer, escaped);
        }
    }
    json_write_plain(writer, "\"");
}

static void write_base64(struct json_writer *writer, struct span bytes)
{
    size_t size = BASE64_SIZE(bytes.size);
    uint8_t *out = writer->failed ? NULL : buffer_grow(writer->out, size + 2);
    writer->failed = out == NULL;
    if (out == NULL)
        return;
    base64_encode(bytes, (char *)out + 1);
    out[0] = out[size + 1] = '"';
}

static void write_integer(struct json_writer *writer, int64_t value)
{
    char digits[NUMBER_INTEGER_SIZE_MAX];
    write_bytes(writer, digits, number_print_i64(digits, value));
}

static void write_enum(struct json_writer *writer, const ProtobufCFieldDescriptor *field, int value)
{
    const ProtobufCEnumValue *named = protobuf_c_enum_descriptor_get_value(field->descriptor, value);
    if (named != NULL)
        json_write_string(writer, span_string(named->name));
    else
        write_integer(writer, value);
}

static void write_number(struct json_writer *writer, const ProtobufCFieldDescriptor *field, uint64_t value)
{
    char digits[NUMBER_INTEGER_SIZE_MAX];
    ProtobufCType type = field->type;
    if (type == PROTOBUF_C_TYPE_INT64 || type == PROTOBUF_C_TYPE_UINT64) {
        size_t size = type == PROTOBUF_C_TYPE_INT64 ? number_print_i64(digits, (int64_t)value)
                                                    : number_print_u64(digits, value);
        json_write_plain(writer, "\"");
        write_bytes(writer, digits, size);
        json_write_plain(writer, "\"");
    } else if (type == PROTOBUF_C_TYPE_BOOL) {
        json_write_plain(writer, value != 0 ? "true" : "false");
    } else if (type == PROTOBUF_C_TYPE_ENUM) {
        write_enum(writer, field, (int32_t)value);
    } else {
        invariant(type == PROTOBUF_C_TYPE_INT32 || type == PROTOBUF_C_TYPE_UINT32, "etcd's API has no other types");
        write_integer(writer, type == PROTOBUF_C_TYPE_INT32 ? (int64_t)(int32_t)value : (int64_t)(uint32_t)value);
    }
}

static uint64_t take_varint(struct span *bytes)
{
    uint64_t value = 0;
    for (unsigned shift = 0;; shift += 7) {
        const uint8_t *byte = span_take(bytes, 1);
        invariant(byte != NULL && shift < 64, "the bytes of a message end with a whole number");
        value |= (uint64_t)(*byte & 0x7f) << shift;
        if (*byte < 0x80)
            return value;
    }
}

static void end_field(struct json_writer *writer, const struct json_level *level)
{
    if (level->last != NULL && level->last->label == PROTOBUF_C_LABEL_REPEATED)
        json_write_plain(writer, "]");
}

static void begin_value(struct json_writer *writer, struct json_level *level, const ProtobufCFieldDescriptor *field)
{
    if (field == level->last) {
        json_write_plain(writer, ",");
        return;
    }
    end_field(writer, level);
    json_write_plain(writer, level->last != NULL ? ",\"" : "\"");
    json_write_plain(writer, field->name);
    json_write_plain(writer, field->label == PROTOBUF_C_LABEL_REPEATED ? "\":[" : "\":");
    level->last = field;
}

static void begin_object(struct json_writer *writer, struct json_message *message,
                         const ProtobufCMessageDescriptor *descriptor, size_t size)
{
    invariant(message->depth < sizeof message->levels / sizeof *message->levels, "no response is nested deeper");
    message->levels[message->depth++] = (struct json_level){.descriptor = descriptor, .end = message->offset + size};
    json_write_plain(writer, "{");
}

static void end_objects(struct json_writer *writer, struct json_message *message)
{
    for (; message->depth > 0 && message->levels[message->depth - 1].end == message->offset; message->depth--) {
        end_field(writer, &message->levels[message->depth - 1]);
        json_write_plain(writer, "}");
    }
}

/* Of a message it takes only the tag and the size. */
static void write_field(struct json_writer *writer, struct json_message *message, struct span *bytes)
{
    enum { WIRE_SIZED = 2 };
    struct json_level *level = &message->levels[message->depth - 1];
    size_t before = bytes->size;
    uint64_t tag = take_varint(bytes), number = take_varint(bytes);
    const ProtobufCFieldDescriptor *field = protobuf_c_message_descriptor_get_field(level->descriptor,
                                                                                    (unsigned)(tag >> 3));
    invariant(field != NULL, "a message has only the fields of its descriptor");
    bool has_content = (tag & 7) == WIRE_SIZED && field->type != PROTOBUF_C_TYPE_MESSAGE;
    invariant(!has_content || number <= bytes->size, "the bytes of a message end with a whole value");
    struct span content = span_of(bytes->data, has_content ? number : 0);
    (void)span_take(bytes, content.size);
    message->offset += before - bytes->size;
    begin_value(writer, level, field);
    if (field->type == PROTOBUF_C_TYPE_MESSAGE) {
        begin_object(writer, message, field->descriptor, number);
    } else if (field->type == PROTOBUF_C_TYPE_STRING) {
        json_write_string(writer, content);
    } else if (field->type == PROTOBUF_C_TYPE_BYTES) {
        write_base64(writer, content);
    } else if (!has_content) {
        write_number(writer, field, number);
    } else {
        for (const char *separator = ""; content.size > 0; separator = ",") { /* packed numbers */
            json_write_plain(writer, separator);
            write_number(writer, field, take_varint(&content));
        }
    }
}

void json_message_begin(struct json_writer *writer, struct json_message *message,
                        const ProtobufCMessageDescriptor *descriptor, size_t size)
{
    message->offset = message->depth = 0;
    begin_object(writer, message, descriptor, size);
    end_objects(writer, message);
}

void json_message_write(struct json_writer *writer, struct json_message *message, struct span bytes)
{
    while (bytes.size > 0 && message->depth > 0) {
        write_field(writer, message, &bytes);
        end_objects(writer, message);
    }
}

void json_write_message(struct json_writer *writer, const ProtobufCMessageDescriptor *descriptor, struct span encoded)
{
    struct json_message message;
    json_message_begin(writer, &message, descriptor, encoded.size);
    json_message_write(writer, &message, encoded);
}
