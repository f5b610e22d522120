/* Protobuf messages as JSON, the way etcd's gateway has them. All of it follows from protobuf-c's descriptors.
 *
 * Bytes are base64, numbers of 64 bits are strings, and enums are their names. A field that has its default value is
 * left out. On input a field may also have its name in camel case, numbers and enums may be numbers or strings, null
 * stands for the default, and fields that are not known are ignored. */
#ifndef LOCKSTEP_ETCD_JSON_JSON_H
#define LOCKSTEP_ETCD_JSON_JSON_H

#include <protobuf-c/protobuf-c.h>

#include "base/buffer.h"
#include "front/etcd/pb.h"

enum { JSON_DEPTH_MAX = 64, JSON_VALUES_MAX = 100000, JSON_WHY_SIZE = 256 };

/* ---- json_read.c ---- */

enum json_outcome { JSON_TAKEN, JSON_INVALID, JSON_NO_MEMORY };

/* Drops white space from the front. True: there is more. */
bool json_has_more(struct span *text);
/* Takes one object off the front, and appends it in protobuf's encoding. If it cannot, `why` has a sentence. */
enum json_outcome json_take_message(struct span *text, const ProtobufCMessageDescriptor *descriptor, struct buffer *out,
                                    char why[JSON_WHY_SIZE]);

/* ---- json_write.c ---- */

/* Appends to a buffer, and remembers if the heap was full. */
struct json_writer {
    struct buffer *out;
    bool failed;
};

void json_write_plain(struct json_writer *writer, const char *text);
/* In quotes. Bytes that are not UTF-8 become U+FFFD. */
void json_write_string(struct json_writer *writer, struct span text);

/* A message on its way from protobuf's encoding to JSON. It must be valid, and have all values of a field together. */
struct json_message {
    size_t offset;  /* of the next byte */
    uint32_t depth; /* 0: it has been written whole */
    struct json_level {
        const ProtobufCMessageDescriptor *descriptor;
        const ProtobufCFieldDescriptor *last; /* NULL: no field has been written */
        size_t end;
    } levels[PB_DEPTH_MAX + 8];
};

void json_message_begin(struct json_writer *writer, struct json_message *message,
                        const ProtobufCMessageDescriptor *descriptor, size_t size);
/* Takes its next bytes, which may end inside a field only if that is a message. */
void json_message_write(struct json_writer *writer, struct json_message *message, struct span bytes);
/* Both at once. */
void json_write_message(struct json_writer *writer, const ProtobufCMessageDescriptor *descriptor, struct span encoded);

#endif
