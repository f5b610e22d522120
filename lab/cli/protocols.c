/* lockstep protocols: one row for each protocol of this build, with what it declares. */
#include <stdbool.h>
#include <stdio.h>

#include "lab/cli/cli.h"
#include "lab/exhibit/exhibit.h"
#include "admin/table.h"
#include "protocol/registry.h"

static const char *yes_no(bool value)
{
    return value ? "yes" : "no";
}

static void print_table(void)
{
    struct table table = {.alignment = ""};
    table_row(&table, "PROTOCOL\tQUESTION\tORDER\tATOMIC\tDURABLE\tMASKS\tMEMBERS\tMATURITY\tSUMMARY");
    for (const struct protocol *const *at = protocol_registry(); *at != NULL; at++) {
        const struct protocol *protocol = *at;
        table_row(&table, "%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s", protocol->name, protocol->question,
                  order_name(protocol->order), yes_no(protocol->atomic), yes_no(protocol->durable),
                  failure_model_name(protocol->masks), members_for_k_name(protocol->members_for_k),
                  maturity_name(protocol->maturity), protocol->summary);
    }
    table_write(&table, false, stdout);
    table_clear(&table);
}

/* A JSON string. The texts are our own literals: quotes and backslashes are all that could hurt. */
static void print_string(const char *name, const char *text)
{
    printf("\"%s\": \"", name);
    for (; *text != '\0'; text++) {
        if (*text == '"' || *text == '\\')
            putchar('\\');
        putchar(*text);
    }
    putchar('"');
}

/* The words that other subcommands take with this protocol: for --timers, --break and --faults. */
static void print_words(const struct protocol *protocol)
{
    fputs(", \"timers\": [", stdout);
    for (uint32_t i = 0; protocol_timer_at(protocol, i) != NULL; i++)
        printf("%s\"%s\"", i == 0 ? "" : ", ", protocol_timer_at(protocol, i)->name);
    fputs("], \"ablations\": [", stdout);
    for (const char *const *rule = protocol->ablations; rule != NULL && *rule != NULL; rule++)
        printf("%s\"%s\"", rule == protocol->ablations ? "" : ", ", *rule);
    fputs("], \"settings\": [", stdout);
    for (const char *const *name = protocol->settings; name != NULL && *name != NULL; name++)
        printf("%s\"%s\"", name == protocol->settings ? "" : ", ", *name);
    fputs("], \"faults\": [", stdout);
    uint32_t faults = exhibit_find(protocol->name)->faults;
    const char *separator = "";
    for (unsigned bit = 0; bit < WORLD_FAULT_COUNT; bit++) {
        if ((faults >> bit & 1) != 0) {
            printf("%s\"%s\"", separator, world_fault_name((enum world_fault_bit)bit));
            separator = ", ";
        }
    }
    putchar(']');
}

/* What becomes of a run when a rule is switched off. */
static void print_rules(const struct exhibit *exhibit)
{
    static const char *const missed[] = {"runs", "explored", "test"};
    fputs(", \"needs\": [", stdout);
    for (const struct exhibit_need *at = exhibit->needs; at != NULL && at->rule != NULL; at++) {
        fputs(at == exhibit->needs ? "{" : ", {", stdout);
        print_string("rule", at->rule);
        fputs(", ", stdout);
        print_string("breaks", at->breaks);
        printf(", \"missed\": \"%s\"}", missed[at->missed]);
    }
    fputs("], \"spares\": [", stdout);
    for (const struct exhibit_spare *at = exhibit->spares; at != NULL && at->rule != NULL; at++)
        printf("%s\"%s\"", at == exhibit->spares ? "" : ", ", at->rule);
    putchar(']');
}

static void print_json(void)
{
    putchar('[');
    const char *separator = "\n";
    for (const struct protocol *const *at = protocol_registry(); *at != NULL; at++) {
        const struct protocol *protocol = *at;
        printf("%s  {", separator);
        separator = ",\n";
        print_string("name", protocol->name);
        fputs(", ", stdout);
        print_string("question", protocol->question);
        fputs(", ", stdout);
        print_string("order", order_name(protocol->order));
        printf(", \"atomic\": %s, \"durable\": %s, ", protocol->atomic ? "true" : "false",
               protocol->durable ? "true" : "false");
        print_string("masks", failure_model_name(protocol->masks));
        fputs(", ", stdout);
        print_string("members", members_for_k_name(protocol->members_for_k));
        fputs(", ", stdout);
        print_string("maturity", maturity_name(protocol->maturity));
        fputs(", ", stdout);
        print_string("summary", protocol->summary);
        print_words(protocol);
        print_rules(exhibit_find(protocol->name));
        putchar('}');
    }
    puts("\n]");
}

static int protocols(int argc, char **argv)
{
    bool json = false;
    subcommand_read(&cli_protocols, &json, argc, argv);
    if (json)
        print_json();
    else
        print_table();
    return CLI_OK;
}

static const struct option options[] = {
    {"output", 'o', OPTION_WORD, "table|json", 0, sizeof(bool), .help = "the output format"}, {0}};

const struct subcommand cli_protocols = {
    "protocols", NULL, protocols, .options = options,
    .about =
        "One row for each protocol of this build: the order in which it delivers, whether delivery is atomic and\n"
        "durable, the strongest failure model that it masks, the members it needs to mask k faults, its maturity."};
