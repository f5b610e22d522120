/* Loads a protocol in C, and calls its functions. */
#include "lab/own/c/own_c.h"

#include <dlfcn.h>
#include <stdlib.h>
#include <string.h>

enum { FENCE_SIZE = 64 }; /* bytes behind the state that must stay zero */

/* A packed state is a patch of zeros, so most of a large one takes no room. */
static struct state *state_of(struct own_node *node)
{
    size_t size = node->own->code->state_size + FENCE_SIZE;
    if (node->holds == node->wants)
        return (void *)node->state.data;
    if (node->state.size == 0) {
        own_guard_install();
        own_need_room(buffer_grow(&node->state, size) != nullptr);
    }
    if (node->holds == OWN_NOTHING)
        memset(node->state.data, 0, size);
    else
        own_patch_apply(node->state.data, own_shelved(node->holds), true);
    own_patch_apply(node->state.data, own_shelved(node->wants), false);
    node->holds = node->wants;
    return (void *)node->state.data;
}

static void handle(const struct own_call *call, struct state *state)
{
    static const uint8_t fence[FENCE_SIZE];
    const struct lockstep_protocol *code = call->own->code;
    struct own_node *node = call->member->node;
    if (call->entry == OWN_START)
        code->on_start(state);
    else if (call->entry == OWN_MESSAGE)
        code->on_message(state, call->number, own_c_message(call));
    else if (call->entry == OWN_TIMER)
        code->on_timer(state, call->number);
    else
        code->on_request(state, call->number,
                         call->forms[0] == OWN_FORM_NUMBER ? (int)strtol(call->arguments[0], nullptr, 10) : 0);
    if (memcmp(node->state.data + code->state_size, fence, sizeof fence) != 0)
        own_blame(own_calling(), "CRASH", "",
                  "wrote behind the end of struct state; check its arrays, and .state_size");
    buffer_clear(&node->packed);
    if (node->explored)
        own_patch_make(&node->packed, 0, (struct span){0}, span_of(state, code->state_size));
}

static void enter(void *context)
{
    const struct own_call *call = context;
    const struct lockstep_protocol *code = call->own->code;
    struct state *states[LOCKSTEP_NODES_MAX + 2] = {};
    for (uint32_t node = 1; node <= call->node_count; node++)
        if (call->nodes[node] != nullptr)
            states[node] = state_of(call->nodes[node]);
    if (call->member != nullptr)
        handle(call, states[call->node]);
    else if (call->entry == OWN_PRINT)
        code->print(states[call->node]);
    else
        (call->entry == OWN_CHECK ? code->check : code->check_end)((const struct state *const *)states);
}

static struct own_library *library_of(const struct own_call *call)
{
    return &((struct own_c *)call->own->runtime)->library;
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
    own_blame(call, "CRASH", own_frames_place(&frames, library_of(call)), deed);
}

static void leave(struct own_call *call, const char *tag, const char *deed)
{
    struct own_frames frames;
    if (tag != NULL) {
        own_frames_take(&frames);
        own_blame(call, tag, own_frames_place(&frames, library_of(call)), deed);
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

bool own_c_load(struct own *own, const char *path)
{
    static const struct own_language c = {.run = run, .leave = leave};
    struct own_c *runtime = own->runtime = calloc(1, sizeof *runtime);
    if (runtime == NULL)
        return own_refuse(own->why, path, "there is no memory to load it");
    struct own_library *library = &runtime->library;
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
    return own_c_declare_messages(own, dlsym(handle, "lockstep_message_fields"), path) && own_declare(own, path);
}
