/* SHA-1 (FIPS 180-4, section 6.1), by which clients name scripts. Collisions can be made: it proves nothing. */
#ifndef BASE_SHA1_H
#define BASE_SHA1_H

#include "base/bytes.h"

enum { SHA1_SIZE = 20 };

void sha1(struct span bytes, uint8_t out[SHA1_SIZE]);

#endif
