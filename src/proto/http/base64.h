/* Base64 (RFC 4648), in which JSON and the headers of HTTP carry bytes. */
#ifndef LOCKSTEP_PROTO_HTTP_BASE64_H
#define LOCKSTEP_PROTO_HTTP_BASE64_H

#include "base/bytes.h"

#define BASE64_SIZE(bytes) (((bytes) + 2) / 3 * 4)

/* Writes BASE64_SIZE(bytes.size) characters of the standard alphabet, with padding, and a zero behind them. */
void base64_encode(struct span bytes, char *out);
/* Takes the standard and the URL alphabet, with or without padding, and passes over line breaks. `out` has as much room
 * as the text. False: it is no base64. */
bool base64_decode(struct span text, uint8_t *out, size_t *size);

#endif
