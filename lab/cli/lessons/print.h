/* Texts and commands of lessons on the standard output. */
#ifndef LOCKSTEP_CLI_LESSONS_PRINT_H
#define LOCKSTEP_CLI_LESSONS_PRINT_H

/* Breaks the text into lines. The first begins with the label, and the others are indented as far. */
void lesson_print_wrapped(const char *label, const char *text);
/* Prints nothing if there are no commands. Frees them. */
void lesson_print_commands(const char *heading, char *commands);

#endif
