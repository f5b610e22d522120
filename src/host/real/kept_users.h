/* The file `users` of a data directory: the front's last copy (service/users/kv_users.h) behind its u32 CRC-32C. */
#ifndef LOCKSTEP_HOST_REAL_KEPT_USERS_H
#define LOCKSTEP_HOST_REAL_KEPT_USERS_H

#include "base/bytes.h"
#include "base/crc32c.h"

enum { KEPT_USERS_CHECKSUM_SIZE = 4 };

static inline bool kept_users_are_whole(struct span file)
{
    return file.size > KEPT_USERS_CHECKSUM_SIZE &&
           load_u32(file.data) == crc32c(0, file.data + KEPT_USERS_CHECKSUM_SIZE, file.size - KEPT_USERS_CHECKSUM_SIZE);
}

#endif
