/* The machine that scripts run on: what it computes, and where a budget ends that, is a function of its job alone.
 *
 * All of Lua's memory lies in one arena. A source is prepared once (compiled; a library's top level is run) and an
 * image of the arena is kept. Every job begins with a copy of that image, which is what preparing again would give. So
 * no job sees anything of an earlier one, and the collector does the same at the same step everywhere. Lua hashes the
 * low 32 bits of an address; the arena begins where these are zero, so even tables with tables for keys have one order.
 *
 * A job over its budget is left by a jump past all of Lua, which no pcall catches and nobody cleans up after.
 *
 * The machine holds no state of any member. A thread makes one at its first job, outside the members' heaps. */
#ifndef LOCKSTEP_SERVICE_KV_SCRIPT_MACHINE_H
#define LOCKSTEP_SERVICE_KV_SCRIPT_MACHINE_H

#include "base/buffer.h"
#include "service/kv/script/lua51.h"

/* A step is an instruction of Lua, or about as much other work. Logs are executed again by these prices. */
enum { SCRIPT_BYTES_PER_STEP = 16, SCRIPT_STEPS_PER_DOUBLE = 200 };

enum script_end {
    SCRIPT_DONE,
    SCRIPT_OUT_OF_STEPS,
    SCRIPT_OUT_OF_MEMORY,
    SCRIPT_HINDERED, /* by a transaction's lock */
    SCRIPT_STRAYED,  /* to a key of another shard */
    SCRIPT_STOPPED,  /* one of its commands was (kv_meter.h) */
    SCRIPT_PAUSED,
    SCRIPT_DISPLACED, /* it was paused on a machine that is no longer at the same address */
};

struct script_job {
    uint64_t bytes_max;         /* for preparing, and again for acting */
    uint64_t prepare_steps_max; /* the machine forgets its images when this or `bytes_max` changes */
    uint64_t steps_max;         /* for acting */
    bool pays_for_json;         /* for each string that cjson reads; no preparation can reach cjson */
    struct span source;
    /* What it does to Lua depends on the source alone. False ends the job. */
    bool (*prepare)(lua_State *lua, struct span source);
    void (*act)(lua_State *lua); /* finds the stack as `prepare` left it */

    uint64_t steps;         /* spent in the phase that runs, or ran last */
    uint64_t image_bytes;   /* of the arena after a successful preparation */
    uint64_t prepare_steps; /* that it took, now or when its image was made */
    uint64_t random;        /* state of math.random */
    struct buffer scratch;  /* in the arena; for who calls no function of the script meanwhile */
};

enum script_end script_machine_run(struct script_job *job);
/* The same for a job that may pause. Its arena and its C stack are then copied to `paused`, so the machine is free for
 * other jobs, and a paused job is ended by just forgetting it. Whatever the job points to must stay in its place. */
enum script_end script_machine_start(struct script_job *job, struct buffer *paused);
enum script_end script_machine_resume(struct script_job *job, struct buffer *paused);

/* Fills a new Lua with what all sources find (script_globals.c). */
void script_globals_open(lua_State *lua);

/* --- During a job. What costs something may not return. --- */

struct script_job *script_job(void);
_Noreturn void script_stop(enum script_end end);
void script_pause(void);
void script_spend(uint64_t steps);
/* As realloc, in the arena; a size of 0 frees. */
void *script_resize(void *block, size_t size);
uint64_t script_bytes_used(void);

/* Append to the scratch buffer. */
uint8_t *script_grow(size_t size);
void script_put(struct span bytes);

/* Scripts cannot change a sealed table. Only for those that script_globals_open made and keeps. */
void script_seal(const void *table, bool sealed);
bool script_is_sealed(const void *table);

#endif
