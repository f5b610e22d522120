/* lockstep plan placement: which K of N sites should have a replica. */
#include <jansson.h>
#include <stdio.h>

#include "base/error.h"
#include "base/heap_system.h"
#include "lab/cli/cli.h"
#include "lab/cli/site_table.h"

#define HEAP_BYTES ((size_t)1 << 30) /* address space */

struct wish {
    uint32_t k;
    bool json;
};

struct result {
    struct site_table table;
    struct plan_choice greedy, optimum; /* the second has no sites if there were too many choices to try */
    double demand;
};

static double cost_of(const struct plan_choice *choice)
{
    return choice->costs[choice->count - 1];
}

static void print_choice(const struct result *result, const char *label, const struct plan_choice *choice)
{
    printf("%-9s", label);
    for (uint32_t i = 0; i < choice->count; i++)
        printf("%s%s", i > 0 ? ", " : "", result->table.names[choice->sites[i]]);
    printf(": cost %.10g", cost_of(choice));
    if (result->demand > 0)
        printf(", mean distance %.4g", cost_of(choice) / result->demand);
    putchar('\n');
}

static void print_text(const struct result *result)
{
    const struct plan_choice *greedy = &result->greedy, *optimum = &result->optimum;
    printf("%u of %u sites; clients: %u\n\nSTEP  %14s  SITE\n", greedy->count, result->table.sites.site_count,
           result->table.sites.client_count, "COST");
    for (uint32_t i = 0; i < greedy->count; i++)
        printf("%4u  %14.10g  %s\n", i + 1, greedy->costs[i], result->table.names[greedy->sites[i]]);
    putchar('\n');
    print_choice(result, "greedy:", greedy);
    if (optimum->count == 0) {
        puts("optimum: not computed, because there are too many choices to try them all");
        return;
    }
    print_choice(result, "optimum:", optimum);
    if (cost_of(greedy) <= cost_of(optimum))
        puts("The greedy choice is optimal.");
    else if (cost_of(optimum) > 0)
        printf("The greedy choice costs %.4g times as much as the optimum.\n", cost_of(greedy) / cost_of(optimum));
    else
        puts("The greedy choice is not optimal.");
}

static json_t *json_of_choice(const struct result *result, const struct plan_choice *choice)
{
    if (choice->count == 0)
        return json_null();
    json_t *sites = json_array();
    for (uint32_t i = 0; i < choice->count; i++)
        json_array_append_new(sites, json_string(result->table.names[choice->sites[i]]));
    return json_pack("{s:o,s:f}", "sites", sites, "cost", cost_of(choice));
}

static int print_json(const struct result *result)
{
    json_t *all = json_pack("{s:i,s:i,s:i,s:f,s:o,s:o}", "k", (int)result->greedy.count, "sites",
                            (int)result->table.sites.site_count, "clients", (int)result->table.sites.client_count,
                            "demand", result->demand, "greedy", json_of_choice(result, &result->greedy), "optimum",
                            json_of_choice(result, &result->optimum));
    if (all == NULL)
        return ERROR_NO_MEMORY;
    json_dumpf(all, stdout, JSON_INDENT(2) | JSON_REAL_PRECISION(15));
    putchar('\n');
    json_decref(all);
    return OK;
}

static int fail(int status, const char *why)
{
    fprintf(stderr, "lockstep plan placement: %s\n", why);
    return status;
}

static int choose(const struct wish *wish, const char *path, struct heap *heap)
{
    static struct result result;
    const struct plan_sites *sites = &result.table.sites;
    char why[1024];
    if (!site_table_read(&result.table, path, heap, why, sizeof why))
        return fail(CLI_USAGE, why);
    if (wish->k > sites->site_count) {
        snprintf(why, sizeof why, "--k is %u, but the number of sites in %s is %u", wish->k, path, sites->site_count);
        return fail(CLI_USAGE, why);
    }
    for (uint32_t client = 0; client < sites->client_count; client++)
        result.demand += sites->demands[client];
    int error = plan_sites_greedy(sites, wish->k, heap, &result.greedy);
    if (error == OK && plan_sites_are_few(sites, wish->k))
        error = plan_sites_optimum(sites, wish->k, heap, &result.optimum);
    if (error == OK && wish->json)
        error = print_json(&result);
    else if (error == OK)
        print_text(&result);
    return error == OK ? CLI_OK : fail(CLI_FAILED, "there is no memory for the search");
}

static int run(int argc, char **argv)
{
    struct wish wish = {.k = 3};
    if (subcommand_read(&cli_plan_placement, &wish, argc, argv) != 1)
        subcommand_refuse(&cli_plan_placement, "it takes one file with the table, or - for standard input");
    struct heap *heap = heap_create_system(HEAP_BYTES);
    if (heap == NULL)
        return fail(CLI_FAILED, "there is no memory for the table");
    int status = choose(&wish, argv[1], heap);
    heap_destroy_system(heap);
    return status;
}

static const struct option options[] = {
    {"k", 'k', OPTION_NUMBER, "K", OPTION_AT(struct wish, k), 1, PLAN_SITES_MAX, .help = "how many sites to choose"},
    {"json", 0, OPTION_ON, NULL, OPTION_AT(struct wish, json), .help = "print the result as JSON"},
    {0}};

const struct subcommand cli_plan_placement = {
    "plan placement",
    NULL,
    run,
    "FILE",
    .options = options,
    .about =
        "Chooses K of N sites for replicas, so that the sum of each client's demand times its distance to the nearest\n"
        "chosen site is small. It prints the greedy choice, and the optimum if all choices can be tried quickly.\n"
        "FILE is a table such as a spreadsheet saves, with a row for each client and a column for each site:\n"
        "\n"
        "  client,demand,frankfurt,virginia,singapore\n"
        "  berlin,120,8,95,160\n"
        "  boston,200,85,12,230"};
