/* What clang makes of setjmp() in WebAssembly, which the C library of Debian's Emscripten is too old to have. A
 * function that calls setjmp() catches every longjmp() that passes it, and asks whether that is meant for this call of
 * it. */
#include <setjmp.h>
#include <stdint.h>

struct landing {
    const void *call; /* an address on the stack of the function */
    uint32_t label;   /* which of its setjmp() it was; never 0 */
};
static_assert(sizeof(struct landing) <= sizeof(jmp_buf));

void __wasm_setjmp(struct landing *landing, uint32_t label, const void *call);
uint32_t __wasm_setjmp_test(const struct landing *landing, const void *call);

void __wasm_setjmp(struct landing *landing, uint32_t label, const void *call)
{
    *landing = (struct landing){call, label};
}

uint32_t __wasm_setjmp_test(const struct landing *landing, const void *call)
{
    return landing->call == call ? landing->label : 0;
}
