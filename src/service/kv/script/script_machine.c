/* The arena and its images (script_machine.h). One mapping holds the arena, the images, and the machine itself. */
#include "service/kv/script/script_machine.h"

#include <locale.h>
#include <pthread.h>
#include <setjmp.h>
#include <sys/mman.h>

#include "base/crc32c.h"
#include "base/panic.h"
#include "service/kv/script/script_stack.h"

enum {
    IMAGES_SIZE = 32 << 20, /* when they fill this, all are forgotten */
    IMAGE_LISTS = 1024,
    RESIDENT_SIZE = 8 << 20,    /* of the arena, between jobs */
    BLOCK_SIZE_MAX = 128 << 20, /* cjson counts seven times a string's size in an int */
    SEALABLE_SIZE = 128 << 10,
    ROUND_SIZE = 64 << 10, /* a multiple of the size of pages */
    STEPS_PER_HOOK = 128,
    STEPS_PER_BLOCK = 8,
};

struct arena {
    lua_State *lua;
    uint8_t sealed[SEALABLE_SIZE / HEAP_ALIGNMENT / 8]; /* a bit for each place of a block */
    _Alignas(HEAP_ALIGNMENT) uint8_t heap[];
};

struct image {
    const struct image *next;
    bool (*prepare)(lua_State *lua, struct span source); /* NULL: a new Lua */
    size_t size, source_size;
    uint64_t steps;
    _Alignas(64) uint8_t bytes[]; /* of the arena, then the source */
};

struct machine {
    struct arena *arena;
    struct heap *heap;
    size_t arena_size;
    uint64_t prepare_steps_max; /* that the images were prepared under */
    uint64_t steps_max;         /* of the phase that runs */
    locale_t locale;
    struct script_job *job;
    enum script_end end;
    bool swollen; /* a job has gone beyond RESIDENT_SIZE */
    jmp_buf exit;
    const struct image *lists[IMAGE_LISTS];
    size_t images_size;
    _Alignas(64) uint8_t images[IMAGES_SIZE];
    struct script_stack stack;
};

static _Thread_local struct machine *machine;
static pthread_key_t machine_key; /* frees it with its thread */
static pthread_once_t machine_once = PTHREAD_ONCE_INIT;

/* --- memory from the system --- */

static void machine_free(void *self)
{
    struct machine *old = self;
    freelocale(old->locale);
    (void)munmap(old->arena, old->arena_size + sizeof *old);
    machine = NULL;
}

static void key_create(void)
{
    int failure = pthread_key_create(&machine_key, machine_free);
    invariant(failure == 0, "SCRIPT-MACHINE the process has a key left for data of threads");
}

/* Asks for one multiple of 4 GiB after the other, below the stack: cutting a larger mapping to size would not do where
 * address space is limited. */
static void *map_aligned(size_t size)
{
    for (uintptr_t high = (uintptr_t)__builtin_frame_address(0) >> 32; high > 1; high--) {
        void *memory = mmap((void *)((high - 1) << 32), size, PROT_READ | PROT_WRITE,
                            MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
        if (memory == MAP_FAILED)
            break;
        if ((uint32_t)(uintptr_t)memory == 0)
            return memory;
        (void)munmap(memory, size);
    }
    return NULL;
}

static void machine_suit(const struct script_job *job)
{
    size_t arena_size = job->bytes_max / ROUND_SIZE * ROUND_SIZE;
    if (machine != NULL && machine->arena_size == arena_size && machine->prepare_steps_max == job->prepare_steps_max)
        return;
    if (machine != NULL)
        machine_free(machine);
    void *memory = map_aligned(arena_size + sizeof *machine);
    invariant(memory != NULL, "SCRIPT-MACHINE the process has address space for script-max-memory and 37 MiB more");
    machine = (void *)((uint8_t *)memory + arena_size);
    machine->arena = memory;
    machine->heap = (void *)machine->arena->heap;
    machine->arena_size = arena_size;
    machine->prepare_steps_max = job->prepare_steps_max;
    machine->locale = newlocale(LC_ALL_MASK, "C", (locale_t)0);
    (void)pthread_once(&machine_once, key_create);
    (void)pthread_setspecific(machine_key, machine);
}

/* --- during a job --- */

struct script_job *script_job(void)
{
    return machine->job;
}

void script_stop(enum script_end end)
{
    machine->end = end;
    _longjmp(machine->exit, 1);
}

void script_pause(void)
{
    machine->end = SCRIPT_PAUSED;
    script_stack_leave(&machine->stack);
}

void script_spend(uint64_t steps)
{
    struct script_job *job = machine->job;
    job->steps += steps;
    if (job->steps > machine->steps_max)
        script_stop(SCRIPT_OUT_OF_STEPS);
}

void *script_resize(void *block, size_t size)
{
    if (size == 0) {
        heap_free(machine->heap, block);
        return NULL;
    }
    uint8_t *moved = size <= BLOCK_SIZE_MAX ? heap_resize(machine->heap, block, size) : NULL;
    if (moved == NULL)
        script_stop(SCRIPT_OUT_OF_MEMORY);
    machine->swollen |= (uint32_t)(uintptr_t)moved + size > RESIDENT_SIZE;
    script_spend(STEPS_PER_BLOCK + size / SCRIPT_BYTES_PER_STEP);
    return moved;
}

uint64_t script_bytes_used(void)
{
    return heap_used(machine->heap);
}

uint8_t *script_grow(size_t size)
{
    struct buffer *scratch = &machine->job->scratch;
    if (scratch->size + size >= scratch->capacity) {
        scratch->capacity = scratch->size + scratch->size / 2 + size + 256;
        scratch->data = script_resize(scratch->data, scratch->capacity);
    }
    script_spend(2 + size / SCRIPT_BYTES_PER_STEP);
    scratch->size += size;
    return scratch->data + scratch->size - size;
}

void script_put(struct span bytes)
{
    if (bytes.size > 0)
        memcpy(script_grow(bytes.size), bytes.data, bytes.size);
}

void script_seal(const void *table, bool sealed)
{
    uint32_t place = (uint32_t)(uintptr_t)table / HEAP_ALIGNMENT;
    invariant(place < SEALABLE_SIZE / HEAP_ALIGNMENT, "SCRIPT-MACHINE a new Lua is small");
    if (script_is_sealed(table) != sealed)
        machine->arena->sealed[place / 8] ^= (uint8_t)(1 << place % 8);
}

bool script_is_sealed(const void *table)
{
    uint32_t place = (uint32_t)(uintptr_t)table / HEAP_ALIGNMENT;
    return place < SEALABLE_SIZE / HEAP_ALIGNMENT && (machine->arena->sealed[place / 8] >> place % 8 & 1) != 0;
}

/* --- images --- */

static const struct image **list_of(struct span source)
{
    return &machine->lists[source.size == 0 ? 0 : crc32c(0, source.data, source.size) % IMAGE_LISTS];
}

/* Sources are compared whole: two with one SHA-1 can be made. */
static bool image_restore(struct script_job *job)
{
    for (const struct image *image = *list_of(job->source); image != NULL; image = image->next) {
        struct span source = span_of(image->bytes + image->size, image->source_size);
        if (image->prepare == job->prepare && span_equal(source, job->source)) {
            memcpy(machine->arena, image->bytes, image->size);
            job->prepare_steps = image->steps;
            job->image_bytes = image->size;
            return true;
        }
    }
    return false;
}

static void image_keep(struct script_job *job)
{
    /* After this, a short job ends before the collector's next round. */
    lua_gc(machine->arena->lua, LUA_GCCOLLECT, 0);
    size_t size = sizeof(struct arena) + heap_extent(machine->heap);
    size_t room = ((size + job->source.size) / sizeof(struct image) + 2) * sizeof(struct image);
    job->image_bytes = size;
    if (room > IMAGES_SIZE)
        return;
    if (room > IMAGES_SIZE - machine->images_size) {
        memset(machine->lists, 0, sizeof machine->lists);
        machine->images_size = 0;
    }
    struct image *image = (void *)(machine->images + machine->images_size);
    const struct image **list = list_of(job->source);
    *image = (struct image){.next = *list, .prepare = job->prepare, .size = size, .source_size = job->source.size};
    image->steps = job->prepare_steps;
    memcpy(image->bytes, machine->arena, size);
    if (job->source.size > 0)
        memcpy(image->bytes + size, job->source.data, job->source.size);
    *list = image;
    machine->images_size += room;
}

/* --- a job --- */

static void *allocate(void *context, void *block, size_t old_size, size_t size)
{
    (void)context, (void)old_size;
    return script_resize(block, size);
}

static void count_instructions(lua_State *lua, lua_Debug *where)
{
    (void)lua, (void)where;
    script_spend(STEPS_PER_HOOK);
}

/* Outside the script's own code Lua raises errors only for what is too large. */
static int unprotected_error(lua_State *lua)
{
    (void)lua;
    script_stop(SCRIPT_OUT_OF_MEMORY);
}

static void arena_renew(void)
{
    struct script_job none = {0};
    if (image_restore(&none))
        return;
    struct arena *arena = machine->arena;
    memset(arena, 0, sizeof *arena);
    (void)heap_init(arena->heap, machine->arena_size - sizeof *arena);
    arena->lua = lua_newstate(allocate, NULL);
    lua_atpanic(arena->lua, unprotected_error);
    lua_sethook(arena->lua, count_instructions, LUA_MASKCOUNT, STEPS_PER_HOOK);
    script_globals_open(arena->lua);
    image_keep(&none);
}

/* Nothing may tell whether the phase before was run or came from an image. */
static lua_State *phase_begin(struct script_job *job)
{
    job->steps = 0;
    buffer_init(&job->scratch, machine->heap);
    return machine->arena->lua;
}

static void work(struct script_job *job)
{
    if (!image_restore(job)) {
        machine->steps_max = job->prepare_steps_max;
        arena_renew();
        if (!job->prepare(phase_begin(job), job->source))
            return;
        job->prepare_steps = job->steps;
        image_keep(job);
    }
    machine->steps_max = job->steps_max;
    job->act(phase_begin(job));
}

static __attribute__((noinline)) void work_until_stopped(void)
{
    if (_setjmp(machine->exit) == 0)
        work(machine->job);
}

/* Returns the locale of the program. */
static locale_t take_job(struct script_job *job)
{
    machine_suit(job);
    machine->job = job;
    machine->end = SCRIPT_DONE;
    return uselocale(machine->locale);
}

static enum script_end leave_job(locale_t of_program)
{
    (void)uselocale(of_program);
    if (machine->swollen && machine->end != SCRIPT_PAUSED) {
        (void)madvise((uint8_t *)machine->arena + RESIDENT_SIZE, machine->arena_size - RESIDENT_SIZE, MADV_DONTNEED);
        machine->swollen = false;
    }
    machine->job = NULL;
    return machine->end;
}

enum script_end script_machine_run(struct script_job *job)
{
    locale_t of_program = take_job(job);
    work_until_stopped();
    return leave_job(of_program);
}

/* --- a job that pauses --- */

/* The bytes of the arena and those of the stack follow it. */
struct pause {
    struct machine *machine, **variable; /* the stack may hold both addresses */
    size_t arena_size;
    jmp_buf exit;
};

static void work_on_second_stack(void)
{
    script_stack_arrive(&machine->stack);
    work_until_stopped();
    script_stack_end(&machine->stack);
}

static void save_if_paused(struct buffer *paused)
{
    if (machine->end != SCRIPT_PAUSED)
        return;
    struct pause pause = {
        .machine = machine, .variable = &machine, .arena_size = sizeof(struct arena) + heap_extent(machine->heap)};
    struct span stack = script_stack_saved(&machine->stack);
    memcpy(pause.exit, machine->exit, sizeof pause.exit);
    buffer_clear(paused);
    if (!buffer_reserve(paused, sizeof pause + pause.arena_size + stack.size) ||
        !buffer_append(paused, &pause, sizeof pause) || !buffer_append(paused, machine->arena, pause.arena_size) ||
        !buffer_append(paused, stack.data, stack.size))
        machine->end = SCRIPT_OUT_OF_MEMORY;
}

enum script_end script_machine_start(struct script_job *job, struct buffer *paused)
{
    locale_t of_program = take_job(job);
    script_stack_start(&machine->stack, work_on_second_stack);
    save_if_paused(paused);
    return leave_job(of_program);
}

enum script_end script_machine_resume(struct script_job *job, struct buffer *paused)
{
    struct pause pause;
    locale_t of_program = take_job(job);
    memcpy(&pause, paused->data, sizeof pause);
    if (pause.machine != machine || pause.variable != &machine) {
        machine->end = SCRIPT_DISPLACED;
        return leave_job(of_program);
    }
    size_t stack_at = sizeof pause + pause.arena_size;
    memcpy(machine->arena, paused->data + sizeof pause, pause.arena_size);
    memcpy(machine->exit, pause.exit, sizeof pause.exit);
    machine->steps_max = job->steps_max;
    machine->swollen |= pause.arena_size > RESIDENT_SIZE;
    script_stack_resume(&machine->stack, span_of(paused->data + stack_at, paused->size - stack_at));
    save_if_paused(paused);
    return leave_job(of_program);
}
