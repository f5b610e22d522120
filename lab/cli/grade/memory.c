/* The grader's memory and texts (grade.h). */
#include <stdarg.h>
#include <stdlib.h>

#include "base/address_space.h"
#include "base/escape.h"
#include "base/heap_system.h"
#include "lab/cli/cli.h"
#include "lab/cli/grade/grade.h"
#include "tools/words.h"

void *grade_need(void *block)
{
    if (block != nullptr)
        return block;
    fputs("lockstep grade: out of memory; grade the class in parts\n", stderr);
    exit(CLI_FAILED);
}

struct heap *grade_heap(void)
{
    static struct heap *heap;
    if (heap == nullptr)
        heap = grade_need(heap_create_sparse(address_space_share(HEAP_GIB(4), 25)));
    return heap;
}

char *grade_text(const char *format, ...)
{
    va_list arguments, again;
    va_start(arguments, format);
    va_copy(again, arguments);
    size_t size = (size_t)vsnprintf(nullptr, 0, format, arguments) + 1;
    char *text = grade_need(heap_alloc(grade_heap(), size));
    vsnprintf(text, size, format, again);
    va_end(again);
    va_end(arguments);
    return text;
}

char *grade_escaped(struct span text)
{
    char *out = grade_need(heap_alloc(grade_heap(), ESCAPED_SIZE(text.size)));
    (void)escape_text(out, ESCAPED_SIZE(text.size), text, "");
    return out;
}

const char *grade_quoted(const char *text)
{
    size_t size = 4 * strlen(text) + 8;
    return words_for_shell(text, grade_need(heap_alloc(grade_heap(), size)), size);
}
