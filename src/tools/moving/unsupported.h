/* What a source holds and lockstep cannot take. Such things are named, and then either left out or refused. */
#ifndef LOCKSTEP_CLI_MOVING_UNSUPPORTED_H
#define LOCKSTEP_CLI_MOVING_UNSUPPORTED_H

#include "base/map.h"
#include "tools/common/moving.h"

struct unsupported {
    bool skip; /* --skip-unsupported */
    int64_t count;
    struct map named;
};

/* `why` ends the sentence, as in "is an array". A key or library is named only once, however often it is noted. */
void unsupported_key(struct unsupported *list, int64_t db, struct span key, const char *why);
void unsupported_library(struct unsupported *list, struct span name, const char *why);
/* Notes so many keys of a database that lockstep does not have, without their names. */
void unsupported_database(struct unsupported *list, int64_t db, int64_t count);
/* Fails if anything has been noted, unless it is to be skipped. */
void unsupported_refuse(const struct unsupported *list);

#define UNSUPPORTED_ARRAY "is an array"
#define UNSUPPORTED_PATH_HASH "is a path hash"
#define UNSUPPORTED_VECTOR_SET "is a vector set"
#define UNSUPPORTED_MODULE "has a module's type, %s"
#define UNSUPPORTED_DATABASE "is beyond the databases of lockstep, 0 to 15"
#define UNSUPPORTED_ENGINE "is not written in Lua"

/* True if the code of a library names another engine than Lua. Then `name` is set to its first line. */
bool unsupported_engine(struct span code, struct span *name);

#endif
