/* What lessons.so shows to the server that loads it (tools/lessons.h). */
#include "lessons/lesson_list.h"
#include "tools/lessons.h"

LESSON_PROTOCOL_LIST(PICTURE_DECLARE)

static const struct protocol *const protocols[] = {LESSON_PROTOCOL_LIST(PROTOCOL_ADDRESS) NULL};
static const struct service *const services[] = {LESSON_SERVICE_LIST(SERVICE_ADDRESS) NULL};
static const struct protocol_picture pictures[] = {LESSON_PROTOCOL_LIST(PICTURE_ROW){0}};

const struct lessons lockstep_lessons = {LOCKSTEP_SOURCE_HASH, protocols, services, pictures};
