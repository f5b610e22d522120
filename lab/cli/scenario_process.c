/* A command of a scenario as a child process (scenario_process.h). */
#include "lab/cli/scenario_process.h"

#include <errno.h>
#include <spawn.h>
#include <stdbool.h>
#include <sys/wait.h>
#include <unistd.h>

extern char **environ;

static int spawn(char *const *argv, FILE *input, FILE *output)
{
    posix_spawn_file_actions_t actions;
    pid_t child;
    int status;
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, fileno(input), STDIN_FILENO);
    posix_spawn_file_actions_adddup2(&actions, fileno(output), STDOUT_FILENO);
    posix_spawn_file_actions_adddup2(&actions, fileno(output), STDERR_FILENO);
    errno = posix_spawn(&child, "/proc/self/exe", &actions, NULL, argv, environ);
    bool started = errno == 0;
    posix_spawn_file_actions_destroy(&actions);
    if (!started || waitpid(child, &status, 0) != child)
        return -1;
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

int scenario_process_run(char *const *argv, FILE *input, FILE *output, FILE *plot)
{
    if (plot == NULL)
        return spawn(argv, input, output);
    char option[] = "--plot", path[32];
    char *longer[SCENARIO_PROCESS_WORDS_MAX + 4] = {0};
    int count = 0;
    for (; argv[count] != NULL; count++)
        longer[count] = argv[count];
    snprintf(path, sizeof path, "/proc/self/fd/%d", fileno(plot));
    longer[count] = option;
    longer[count + 1] = path;
    return spawn(longer, input, output);
}
