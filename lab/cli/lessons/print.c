/* Printing for the terminal (print.h). */
#include "lab/cli/lessons/print.h"

#include <stdlib.h>
#include <string.h>

#include "lab/cli/lessons/index.h"

enum { TEXT_WIDTH = 100 };

void lesson_print_wrapped(const char *label, const char *text)
{
    size_t indent = strlen(label), column = indent;
    fputs(label, stdout);
    for (struct span word; lesson_list_next(&text, &word);) {
        if (column > indent && column + 1 + word.size > TEXT_WIDTH) {
            printf("\n%*s", (int)indent, "");
            column = indent;
        }
        printf("%s%.*s", column > indent ? " " : "", (int)word.size, (const char *)word.data);
        column += (column > indent) + word.size;
    }
    putchar('\n');
}

void lesson_print_commands(const char *heading, char *commands)
{
    if (commands[0] != '\0')
        printf("\n%s:\n", heading);
    for (const char *line = commands; *line != '\0'; line += strcspn(line, "\n") + 1)
        printf("  %.*s\n", (int)strcspn(line, "\n"), line);
    free(commands);
}
