/* What `doctor` and `top` share (terminal.h). */
#include "tools/watch/terminal.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "host/real/clock.h"

json_t *terminal_survey(const char *command, int64_t until_ns)
{
    struct cluster_login login = cluster_login_of_process(SURVEY_TIMEOUT_MS);
    char why[CLUSTER_WHY_SIZE];
    json_t *nodes;
    const char *address = addresses_of_process();
    enum cluster_outcome outcome = cluster_survey(login, address, survey_node, &nodes, why);
    for (bool first = true; cluster_may_pass(outcome) && clock_monotone_ns() < until_ns; first = false) {
        if (first)
            fprintf(stderr, "lockstep %s: waiting: %s\n", command, why);
        usleep(TERMINAL_AGAIN_US);
        outcome = cluster_survey(login, address, survey_node, &nodes, why);
    }
    if (outcome == CLUSTER_DENIED || outcome == CLUSTER_BAD_TLS) /* a node is there, and `why` says what to do */
        fprintf(stderr, "lockstep %s: %s\n", command, why);
    else if (outcome == CLUSTER_TIMEOUT)
        fprintf(stderr, "lockstep %s: %s" CLUSTER_TIMEOUT_ADVICE "\n", command, why);
    else if (outcome != CLUSTER_OK)
        fprintf(stderr, "lockstep %s: %s; is a node running at %s? -p PORT or -a HOST:PORT names another\n", command,
                why, address);
    return nodes;
}

bool terminal_is_screen(void)
{
    const char *kind = getenv("TERM");
    return isatty(STDOUT_FILENO) == 1 && (kind == NULL || strcmp(kind, "dumb") != 0);
}

bool terminal_has_styles(void)
{
    const char *plain = getenv("NO_COLOR");
    return terminal_is_screen() && (plain == NULL || plain[0] == '\0');
}

void terminal_styled(FILE *out, const char *style, const char *text)
{
    if (terminal_has_styles())
        fprintf(out, "\033[%sm%s\033[m", style, text);
    else
        fputs(text, out);
}

void terminal_finding(FILE *out, const json_t *finding)
{
    const char *severity = figure_text(finding, .severity);
    const char *style = strcmp(severity, "critical") == 0 ? "1;31" : strcmp(severity, "hint") == 0 ? "1;36" : "1;33";
    terminal_styled(out, style, severity);
    fprintf(out, " %s: %s\n", figure_text(finding, .name), figure_text(finding, .what));
}
