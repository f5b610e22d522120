/* lockstep saga: shows the sagas that programs keep in a cluster (lockstep_saga.h), and frees those that are stuck. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "admin/cluster.h"
#include "base/error.h"
#include "base/escape.h"
#include "base/time.h"
#include "tools/cli.h"
#include "tools/reach_options.h"
#include "admin/saga_store.h"

enum { PATIENCE_MS = 5000, SHOWN_SIZE = 800 };

struct wish {
    bool all, json;
    int64_t overdue_ns;
    uint32_t limit;
};

static json_t *shown(struct span bytes)
{
    char text[SHOWN_SIZE + sizeof "..."];
    size_t taken = escape_text(text, SHOWN_SIZE, bytes, "");
    return json_sprintf("%s%s", text, taken < bytes.size ? "..." : "");
}

static json_t *shown_text(const char *text)
{
    return shown(span_string(text));
}

static const char *text_at(const json_t *object, const char *key)
{
    return json_string_value(json_object_get(object, key));
}

static long long number_at(const json_t *object, const char *key)
{
    return json_integer_value(json_object_get(object, key));
}

/* Frees the report. */
static void print_report(const struct wish *wish, json_t *report, void (*for_people)(const json_t *report))
{
    if (wish->json && json_dumpf(report, stdout, JSON_INDENT(2)) == 0)
        putchar('\n');
    else
        for_people(report);
    json_decref(report);
}

/* ---- list ---- */

static json_t *row_of(const struct wish *wish, const char *name, const struct resp_value *columns)
{
    int64_t since_ms = columns[SAGA_ROW_SINCE_MS].integer;
    const char *worker = columns[SAGA_ROW_WORKER].text, *state = columns[SAGA_ROW_STATE].text;
    const char *status = strcmp(columns[SAGA_ROW_STUCK].text, "1") == 0 ? "stuck"
                         : since_ms >= wish->overdue_ns / NS_PER_MS     ? "overdue"
                         : since_ms >= 0                                ? "due"
                         : worker[0] != '\0'                            ? "working"
                                                                        : "waiting";
    return json_pack("{so so sI so ss so sI sI so so}", "name", shown_text(name), "id",
                     shown_text(columns[SAGA_ROW_ID].text), "version",
                     strtoll(columns[SAGA_ROW_VERSION].text, NULL, 10), "state", shown_text(state), "status", status,
                     "step", shown_text(columns[SAGA_ROW_DOING].text), "failures",
                     strtoll(columns[SAGA_ROW_FAILURES].text, NULL, 10), "since_ms", (json_int_t)since_ms, "worker",
                     shown_text(worker), "reason", shown_text(columns[SAGA_ROW_REASON].text));
}

static int width_of(const json_t *rows, const char *key, const char *heading)
{
    size_t width = strlen(heading);
    for (size_t i = 0; i < json_array_size(rows); i++)
        if (strlen(text_at(json_array_get(rows, i), key)) > width)
            width = strlen(text_at(json_array_get(rows, i), key));
    return (int)width;
}

static void print_list(const json_t *report)
{
    const json_t *rows = json_object_get(report, "sagas");
    int name = width_of(rows, "name", "NAME"), id = width_of(rows, "id", "ID"), step = width_of(rows, "step", "STEP");
    if (json_array_size(rows) > 0)
        printf("%-*s  %-*s  VERSION  STATE         %-*s  STATUS   WHEN          REASON\n", name, "NAME", id, "ID", step,
               "STEP");
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        long long since_ms = number_at(row, "since_ms");
        char when[40];
        snprintf(when, sizeof when, "%s %lld s", since_ms < 0 ? "due in" : "for", llabs(since_ms) / 1000);
        printf("%-*s  %-*s  %-7lld  %-12s  %-*s  %-7s  %-12s  %s\n", name, text_at(row, "name"), id, text_at(row, "id"),
               number_at(row, "version"), text_at(row, "state"), step, text_at(row, "step"), text_at(row, "status"),
               when,
               strcmp(text_at(row, "status"), "overdue") == 0 ? "no worker for its version has taken it"
                                                              : text_at(row, "reason"));
    }
    printf("%lld unfinished, of which %lld stuck or overdue\n", number_at(report, "unfinished"),
           number_at(report, "stuck_or_overdue"));
    if (number_at(report, "left_out") > 0)
        printf("%lld more are not shown; raise --limit\n", number_at(report, "left_out"));
}

static void count_up(json_t *report, const char *key, int64_t more)
{
    json_object_set_new(report, key, json_integer(number_at(report, key) + more));
}

static int list_one(const struct wish *wish, struct saga_store store, json_t *report)
{
    struct resp_value reply;
    int status = saga_store_list(store, wish->overdue_ns / NS_PER_MS, wish->all, wish->limit, &reply);
    if (status != OK)
        return status;
    const struct resp_value *rows = &reply.items[2];
    count_up(report, "unfinished", reply.items[0].integer);
    count_up(report, "stuck_or_overdue", reply.items[1].integer);
    count_up(report, "left_out", reply.items[wish->all ? 0 : 1].integer - (int64_t)rows->count);
    for (size_t i = 0; i < rows->count; i++)
        json_array_append_new(json_object_get(report, "sagas"), row_of(wish, store.name, rows->items[i].items));
    resp_value_free(&reply);
    return OK;
}

static int by_text(const void *left, const void *right)
{
    return strcmp(((const struct resp_value *)left)->text, ((const struct resp_value *)right)->text);
}

/* ERROR_NOT_FOUND if the cluster says that nobody has opened the name, and otherwise OK. Only then `why` changes. */
static int check_opened(struct saga_store store)
{
    struct resp_value names;
    char why[SAGA_WHY_SIZE];
    memcpy(why, store.link->why, sizeof why);
    bool known = saga_store_names(store.link, &names) != OK;
    memcpy(store.link->why, why, sizeof why);
    for (size_t i = 0; i < names.count; i++)
        known = known || strcmp(store.name, names.items[i].text) == 0;
    resp_value_free(&names);
    return known ? OK
                 : saga_link_fail(store.link, ERROR_NOT_FOUND, "no program has opened sagas with the name %s",
                                  store.name);
}

/* The set of names is in another shard, and may have been deleted, so it matters only if there is nothing to show. */
static int list_only(const struct wish *wish, struct saga_store store, json_t *report)
{
    int status = list_one(wish, store, report);
    return status == OK && number_at(report, "unfinished") == 0 ? check_opened(store) : status;
}

/* A name that cannot be read, perhaps because its shard is down, does not hide the others. */
static int list_all(const struct wish *wish, struct saga_link *link, json_t *report)
{
    struct resp_value names;
    int status = saga_store_names(link, &names);
    if (names.count > 0)
        qsort(names.items, names.count, sizeof *names.items, by_text);
    for (size_t i = 0; i < names.count && status == OK; i++) {
        int result = list_one(wish, (struct saga_store){link, names.items[i].text}, report);
        if (result == ERROR_PERMISSION) {
            status = result;
        } else if (result != OK) {
            json_t *name = shown_text(names.items[i].text);
            fprintf(stderr, "lockstep saga: cannot list %s: %s\n", json_string_value(name), link->why);
            json_array_append_new(json_object_get(report, "unreadable"), name);
        }
    }
    resp_value_free(&names);
    return status;
}

static int list(const struct wish *wish, struct saga_link *link, const char *only)
{
    json_t *report = json_pack("{si si si s[] s[]}", "unfinished", 0, "stuck_or_overdue", 0, "left_out", 0, "sagas",
                               "unreadable");
    int status = only != NULL ? list_only(wish, (struct saga_store){link, only}, report) : list_all(wish, link, report);
    size_t unreadable = json_array_size(json_object_get(report, "unreadable"));
    if (status == OK)
        print_report(wish, json_incref(report), print_list);
    if (status == OK && unreadable > 0)
        status = saga_link_fail(link, ERROR_IO, "the list is incomplete: it lacks the sagas of %zu %s", unreadable,
                                unreadable == 1 ? "name" : "names");
    json_decref(report);
    return status;
}

/* ---- show ---- */

static void print_saga(const json_t *report)
{
    const json_t *journal = json_object_get(report, "journal");
    printf("%s %s, version %lld: %s%s\n", text_at(report, "name"), text_at(report, "id"), number_at(report, "version"),
           text_at(report, "state"), json_is_true(json_object_get(report, "stuck")) ? ", stuck" : "");
    for (const char *const *key = (const char *const[]){"input", "worker", "reason", "step", "key", NULL}; *key; key++)
        if (text_at(report, *key)[0] != '\0')
            printf("%-8s%s\n", *key, text_at(report, *key));
    int width = width_of(journal, "step", "");
    for (size_t i = 0; i < json_array_size(journal); i++) {
        const json_t *entry = json_array_get(journal, i);
        const char *data = text_at(entry, "data");
        printf("%4zu  %-9s  %-*s%s\n", i + 1, text_at(entry, "kind"), data[0] != '\0' ? width + 2 : 0,
               text_at(entry, "step"), data);
    }
}

/* The key of the action or compensation that has begun, with which the operator can ask the service what has become of
 * it. A compensation is known only by its step's name, so it gets no key if several steps have that name. */
static void key_in_doubt(const struct saga_record *saga, char key[SAGA_KEY_SIZE])
{
    uint64_t namesakes = 0, position = 0;
    bool turned = false;
    for (uint64_t i = 0; i < saga->entry_count; i++) {
        enum saga_entry_kind kind = saga->entries[i].kind;
        turned = turned || (kind != SAGA_DONE && kind != SAGA_SLEPT);
        if ((kind == SAGA_DONE || kind == SAGA_CANCELLED) && strcmp(saga->entries[i].name, saga->doing) == 0) {
            namesakes++;
            position = i;
        }
    }
    if (saga->doing[0] != '\0' && (!turned || namesakes == 1))
        saga_key(saga, turned ? position : saga->entry_count, turned, key);
}

static int show(const struct wish *wish, struct saga_store store, const char *id)
{
    struct saga_record saga;
    int status = saga_store_read(store, id, &saga);
    if (status != OK)
        return status;
    json_t *journal = json_array();
    for (const struct saga_entry *entry = saga.entries; entry < saga.entries + saga.entry_count; entry++)
        json_array_append_new(journal, json_pack("{ss so so}", "kind", saga_entry_words[entry->kind], "step",
                                                 shown_text(entry->name), "data", shown(entry->data)));
    char key[SAGA_KEY_SIZE] = "";
    key_in_doubt(&saga, key);
    print_report(wish,
                 json_pack("{ss ss sI ss sb so so so so so sI so}", "name", store.name, "id", id, "version",
                           (json_int_t)saga.version, "state", saga_state_word(saga.state), "stuck", saga.stuck, "input",
                           shown(saga.input), "worker", shown_text(saga.worker), "reason", shown_text(saga.reason),
                           "step", shown_text(saga.doing), "key", shown_text(key), "failures",
                           (json_int_t)saga.failures, "journal", journal),
                 print_saga);
    saga_record_free(&saga);
    return OK;
}

/* ---- orders ---- */

static const struct order {
    const char *verb, *usual_text, *effect;
} orders[] = {
    {"retry", NULL, "will be tried again"},
    {"skip", "", "will go on after its step"},
    {"cancel", "cancelled by an operator", "is to be compensated"},
    {"abandon", "abandoned by an operator", "is abandoned, and nothing more will be done or undone"},
};

static int give_order(struct saga_store store, const struct order *order, const char *id, const char *text)
{
    text = text != NULL ? text : order->usual_text != NULL ? order->usual_text : "";
    if (strlen(text) > (size_t)LOCKSTEP_SAGA_RESULT_BYTES_MAX)
        subcommand_refuse(&cli_saga, "the text has more than %d bytes", LOCKSTEP_SAGA_RESULT_BYTES_MAX);
    int status = saga_store_order(store, id, order->verb, text);
    if (status != OK)
        return status;
    /* Cancelling succeeds for a saga that was compensated long ago, too. */
    struct saga_record saga = {0};
    bool undone = strcmp(order->verb, "cancel") == 0 && saga_store_read(store, id, &saga) == OK &&
                  saga.state == LOCKSTEP_SAGA_COMPENSATED;
    saga_record_free(&saga);
    printf("the saga %s of %s %s\n", id, store.name, undone ? "has been compensated" : order->effect);
    return OK;
}

static int carry_out(const struct wish *wish, struct saga_link *link, char **words, int count)
{
    const char *verb = count > 0 ? words[0] : "";
    for (int i = 1; i < count && i < 3; i++)
        if (!saga_is_name(words[i]))
            subcommand_refuse(&cli_saga, "a name or id is 1 to %d printable characters without blanks and braces",
                              LOCKSTEP_SAGA_NAME_BYTES_MAX);
    if (strcmp(verb, "list") == 0 && count <= 2)
        return list(wish, link, count == 2 ? words[1] : NULL);
    if (strcmp(verb, "show") == 0 && count == 3)
        return show(wish, (struct saga_store){link, words[1]}, words[2]);
    for (const struct order *order = orders; order < orders + sizeof orders / sizeof orders[0]; order++)
        if (strcmp(verb, order->verb) == 0 && (count == 3 || (count == 4 && order->usual_text != NULL)))
            return give_order((struct saga_store){link, words[1]}, order, words[2], count == 4 ? words[3] : NULL);
    subcommand_refuse(&cli_saga, "it takes `list [NAME]`, `show NAME ID`, `retry NAME ID`, `skip NAME ID [RESULT]`, "
                                 "`cancel NAME ID [REASON]` or `abandon NAME ID [REASON]`");
}

static int saga(int argc, char **argv)
{
    struct wish wish = {.overdue_ns = 60 * NS_PER_S, .limit = 100};
    int count = subcommand_read(&cli_saga, &wish, argc, argv);
    struct cluster_login login = cluster_login_of_process(PATIENCE_MS);
    struct saga_link link = {0};
    int status = saga_link_init(&link, addresses_of_process(), login.reach, login.password, PATIENCE_MS);
    if (status == OK)
        status = carry_out(&wish, &link, argv + 1, count);
    if (status == ERROR_NOT_FOUND && count >= 3 && check_opened((struct saga_store){&link, argv[2]}) != OK)
        (void)saga_link_fail(&link, status, "%s; the name comes before the id", link.why);
    saga_link_close(&link);
    if (status == OK)
        return CLI_OK;
    fprintf(stderr, "lockstep saga: %s%s\n", link.why,
            strstr(link.why, "NOAUTH") != NULL ? " Put the password into REDISCLI_AUTH." : "");
    return CLI_FAILED;
}

#define AT(field) OPTION_AT(struct wish, field)

static const struct option options[] = {
    ADDRESS_OPTIONS,
    {"all", 0, OPTION_ON, NULL, AT(all), .help = "list all unfinished sagas"},
    {"overdue", 0, OPTION_SECONDS, "TIME", AT(overdue_ns), 0, 365 * 86400 * NS_PER_S,
     .help = "list a saga that has waited this long for a worker"},
    {"limit", 0, OPTION_NUMBER, "N", AT(limit), 1, 10000, .help = "how many sagas of each name to list"},
    {"output", 'o', OPTION_WORD, "table|json", AT(json), .help = "the output format of `list` and `show`"},
    REACH_OPTIONS,
    {0}};

const struct subcommand cli_saga = {
    "saga",
    "show the sagas that are stuck, and retry, skip, cancel or abandon one",
    saga,
    "list|show|retry|skip|cancel|abandon [ARGUMENT]...",
    .options = options,
    .about = "Programs keep their sagas in the cluster through the C library. NAME is the name that they have opened.\n"
             "\n"
             "  list [NAME]                shows the sagas that are stuck, or that no worker takes\n"
             "  show NAME ID               shows one saga with its journal\n"
             "  retry NAME ID              lets the workers try a stuck saga again\n"
             "  skip NAME ID [RESULT]      records the stuck action or compensation as done, after you did it by hand\n"
             "  cancel NAME ID [REASON]    has a saga compensated, including the step that it is in\n"
             "  abandon NAME ID [REASON]   ends a saga as it stands, without any further compensation"};
