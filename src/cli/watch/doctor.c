/* lockstep doctor: what is wrong with a running cluster, and what to do. */
#include "cli/cli.h"
#include "cli/watch/findings.h"
#include "cli/watch/terminal.h"

static void print_findings(const json_t *nodes, const json_t *findings)
{
    size_t examined = 0, count = json_array_size(findings);
    FOR_EACH (finding, findings) {
        terminal_finding(stdout, finding);
        printf("    %s\n\n", figure_text(finding, "advice"));
    }
    FOR_EACH (node, nodes) {
        examined += survey_answered(node);
        if (survey_answered(node) && figure_at(node, "disk") == NULL)
            printf("node %u runs an older release, which tells nothing of its disk and its timeouts\n",
                   figure_id(node, "node"));
    }
    printf("examined disks, network, clocks and settings of %zu of %zu nodes: ", examined, json_array_size(nodes));
    if (count == 0)
        puts("nothing is wrong");
    else
        printf("%zu finding%s\n", count, count == 1 ? "" : "s");
}

static int doctor(int argc, char **argv)
{
    struct terminal_wish wish = {0};
    subcommand_read(&cli_doctor, &wish, argc, argv);
    json_t *nodes = terminal_survey("doctor");
    if (nodes == NULL)
        return CLI_FAILED;
    json_t *findings = findings_of(nodes);
    if (wish.json) {
        json_dumpf(findings, stdout, JSON_INDENT(2));
        putchar('\n');
    } else {
        print_findings(nodes, findings);
    }
    int result = json_array_size(findings) == 0 ? CLI_OK : CLI_FAILED;
    json_decref(findings);
    json_decref(nodes);
    return result;
}

static const struct option options[] = {TERMINAL_OPTIONS, {0}};

const struct subcommand cli_doctor = {
    "doctor", "say what is wrong with a running cluster, and what to do", doctor, .options = options,
    .about = "Asks every node, and names the slow disk, the gray peer, the wrong clock, the full directory and the\n"
             "setting that hurts, each with what to do. It changes nothing. The exit status is 0 if nothing is wrong,\n"
             "else 1."};
