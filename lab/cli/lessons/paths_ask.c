/* A guided path on the terminal (paths.h). A step names its lesson only after the answer, since the name may tell it.
 */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "lab/cli/cli.h"
#include "lab/cli/lessons/paths.h"
#include "lab/cli/lessons/print.h"
#include "lab/cli/lessons/recipes.h"

static void print_choice(size_t number, const char *text)
{
    char label[] = "  a) ";
    label[2] = (char)('a' + number);
    lesson_print_wrapped(label, text);
}

/* Asks until it gets the letter of a choice. NULL: the student has typed q, or the input has ended. */
static const char *read_choice(const struct path_step *step)
{
    const char *choice = NULL;
    char *line = NULL;
    size_t size = 0;
    for (int letter = 0; choice == NULL && letter != 'q';) {
        printf("\nYour prediction (a to %c, or q to stop): ", (int)('a' + step->choice_count - 1));
        fflush(stdout);
        if (getline(&line, &size, stdin) < 0)
            break;
        const char *word = line + strspn(line, " \t");
        letter = strcspn(word, " \t\r\n)") == 1 ? tolower((unsigned char)*word) : 0;
        if (letter >= 'a' && (size_t)(letter - 'a') < step->choice_count)
            choice = step->choices[letter - 'a'];
    }
    free(line);
    putchar('\n');
    return choice;
}

static void print_outcome(const struct lesson_index *index, const struct path_step *step, const char *choice)
{
    lesson_print_wrapped(choice == step->right ? "Right: " : "Wrong. It is: ", step->right);
    lesson_print_wrapped("", step->why);
    printf("\nThe lesson %s has just run, and printed among its lines:\n", step->lesson->name);
    for (size_t i = 0; i < step->print_count; i++)
        printf("  %s\n", step->prints[i]);
    lesson_print_commands("See all of it", recipe_to_run(index, step->lesson));
}

int lesson_path_ask(const struct lesson_index *index, const struct lesson_path *path, size_t first)
{
    size_t at = first, right = 0;
    puts(path->title);
    for (; at < path->step_count; at++) {
        const struct path_step *step = &path->steps[at];
        printf("\n---- Step %zu of %zu ----\n\n", at + 1, path->step_count);
        lesson_print_wrapped("", step->question);
        putchar('\n');
        for (size_t i = 0; i < step->choice_count; i++)
            print_choice(i, step->choices[i]);
        const char *choice = read_choice(step);
        if (choice == NULL)
            break;
        if (!path_step_holds(path, step))
            return CLI_FAILED;
        print_outcome(index, step, choice);
        right += choice == step->right;
    }
    if (at > first)
        printf("\nRight predictions: %zu of %zu.\n", right, at - first);
    if (at < path->step_count)
        printf("To go on from here later, use --step %zu.\n", at + 1);
    return CLI_OK;
}
