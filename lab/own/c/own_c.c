/* Loads a protocol in C, and calls its functions. */
#include "lab/own/c/own_c.h"

#include <dlfcn.h>
#include <stdlib.h>
#include <string.h>

static void enter(void *context)
{
    const struct own_call *call = context;
    const struct lockstep_protocol *code = call->own->code;
    struct state *state = call->member != NULL ? (void *)call->member->state : NULL;
    if (call->entry == OWN_START)
        code->on_start(state);
    else if (call->entry == OWN_MESSAGE)
        code->on_message(state, call->number, call->input);
    else if (call->entry == OWN_TIMER)
        code->on_timer(state, call->number);
    else if (call->entry == OWN_REQUEST)
        code->on_request(state, call->number, call->value);
    else if (call->entry == OWN_PRINT)
        code->print(call->input);
    else if (call->entry == OWN_CHECK)
        code->check(call->input);
    else
        code->check_end(call->input);
}

static void run(struct own_call *call)
{
    const struct effects before = call->out != NULL ? *call->out : (struct effects){0};
    struct own_frames frames;
    const char *deed = own_guard(enter, call, &frames);
    if (deed == NULL)
        return;
    if (call->out != NULL)
        *call->out = before; /* the last effect may be half written */
    if (call->entry >= OWN_CHECK && strstr(deed, "pointer") != NULL)
        deed = "used an invalid pointer; node[0] is NULL, and so is the state of a node that is down";
    own_blame(call, "CRASH", own_frames_place(&frames, call->own->runtime), deed);
}

static void leave(struct own_call *call, const char *tag, const char *deed)
{
    struct own_frames frames;
    if (tag != NULL) {
        own_frames_take(&frames);
        own_blame(call, tag, own_frames_place(&frames, call->own->runtime), deed);
    }
    own_guard_leave();
}

void lockstep_assert_failed(const char *condition, const char *file, unsigned line, const char *function)
{
    char deed[OWN_SENTENCE_SIZE];
    (void)file, (void)function;
    snprintf(deed, sizeof deed, "failed assert(%.80s) in line %u", condition, line);
    own_blame(own_calling(), "ASSERT", "", deed);
    own_guard_leave();
}

void own_out_of_bounds(const struct own_bounds *bounds, uintptr_t index)
{
    char place[OWN_PLACE_SIZE], deed[OWN_SENTENCE_SIZE];
    bool filled = (uint32_t)index == 0xFEFEFEFE || (uint32_t)index == 0xAAAAAAAA; /* by gcc and by clang */
    own_place_write(place, bounds->file, bounds->line);
    snprintf(deed, sizeof deed, "used an array index that is out of bounds: %d%s", (int)index,
             filled ? ", the value of an uninitialised variable" : "");
    own_blame(own_calling(), "CRASH", place, deed);
    own_guard_leave();
}

static void prepare(struct own_member *member)
{
    (void)member;
    own_guard_install();
}

static size_t state_size(const struct own *own, const uint8_t *state)
{
    (void)state;
    return own->code->state_size;
}

bool own_c_load(struct own *own, const char *path)
{
    static const struct own_language c = {.prepare = prepare, .state_size = state_size, .run = run, .leave = leave};
    struct own_library *library = own->runtime = calloc(1, sizeof *library);
    if (library == NULL)
        return own_refuse(own->why, path, "there is no memory to load it");
    void *handle = own_compile(path, &own->digest, &library->file, own->why);
    if (handle == NULL)
        return false;
    const struct lockstep_protocol *code = dlsym(handle, "protocol");
    if (code == NULL)
        return own_refuse(own->why, path,
                          "it must define `const struct lockstep_protocol protocol`, without `static`; "
                          "`lockstep new protocol NAME` writes an example");
    library->inside = own->code = code;
    own->language = &c;
    own->has[OWN_START] = code->on_start != NULL;
    own->has[OWN_MESSAGE] = code->on_message != NULL;
    own->has[OWN_TIMER] = code->on_timer != NULL;
    own->has[OWN_REQUEST] = code->on_request != NULL;
    own->has[OWN_PRINT] = code->print != NULL;
    own->has[OWN_CHECK] = code->check != NULL;
    own->has[OWN_CHECK_END] = code->check_end != NULL;
    return own_declare(own, dlsym(handle, "lockstep_message_fields"), path);
}
