/* KEY_READY asks whether a blocking command would find something at one key, and can wait until it would. It takes
 * nothing. A front builds blocking commands over several shards from it (front/resp/tx/span_wait.h).
 *
 * Its arguments are the key, one of the kinds below, a timeout in milliseconds or "" for no waiting, and then the id,
 * the group and the consumer of a command that reads a stream. Those that do not apply are empty. From
 * LEVEL_REDIS_8_10 on, the number of elements that a list must have may stand in the place of the group.
 *
 * It answers with one of the answers below, or with a null array after its timeout. For the id "$" it answers at once
 * with the id that this means now, as a bulk string.
 *
 * A waiter for a list or a sorted set may have READY_FOR_MANY as its id. From LEVEL_LOOKOUTS on, it then gets an array
 * with the number of elements in the place of READY_YES. A change wakes no more of these waiters than there are
 * elements. The others are woken in the same way after READY_GRACE_MS, if elements are left by then. */
#ifndef LOCKSTEP_SERVICE_KV_READY_H
#define LOCKSTEP_SERVICE_KV_READY_H

#define READY_KIND_LIST "list"
#define READY_KIND_ZSET "zset"
#define READY_KIND_STREAM "stream"
#define READY_KIND_GROUP "group"

#define READY_FOR_MANY "many"

#define READY_NO ":0\r\n"
#define READY_YES ":1\r\n" /* the command would answer at once, perhaps with an error */
#define READY_OTHER_TYPE ":2\r\n"

enum { READY_ARGUMENTS = 6, READY_ID_SIZE_MAX = 48, READY_GRACE_MS = 50 };

#endif
