/* A command of a scenario as another instance of the module (lab/cli/scenario_process.h). Like a process it has its own
 * memory and files, and may call exit(). */
#include "lab/browser/host.h"
#include "lab/cli/scenario_process.h"

int scenario_process_run(char *const *argv, FILE *input, FILE *output, FILE *plot)
{
    return host_spawn(argv, fileno(input), fileno(output), plot != NULL ? fileno(plot) : -1);
}
