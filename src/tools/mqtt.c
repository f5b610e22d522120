/* lockstep mqtt: the sessions of the broker, by the commands MQTT.*. */
#include <fnmatch.h>
#include <jansson.h>
#include <stdlib.h>

#include "admin/table.h"
#include "base/escape.h"
#include "service/broker/broker.h"
#include "tools/cli.h"
#include "tools/common/moving.h"
#include "tools/common/remote.h"

enum { CELL_SIZE = 256 };
/* The places of a session's values in its reply. */
enum { CLIENT = 1, USER = 3, NODE = 5, AWAY = 7, EXPIRY = 9, SUBSCRIPTIONS = 11, QUEUED = 13, FIELDS_END = 16 };

struct wish {
    struct remote remote;
    const char *match, *owner;
    int64_t away_ns;
    uint32_t json;
};

struct cell {
    char text[CELL_SIZE];
};

/* ---- showing ---- */

static struct cell cell_of(const struct resp_value *value, const char *absent)
{
    struct cell cell;
    if (value->type == ':')
        snprintf(cell.text, sizeof cell.text, "%" PRId64, value->integer);
    else
        (void)escape_text(cell.text, sizeof cell.text, value->text != NULL ? answer_text(value) : span_string(absent),
                          "");
    return cell;
}

static struct cell time_of(const struct resp_value *seconds, const char *absent)
{
    static const struct {
        int64_t seconds;
        char unit;
    } units[] = {{86400, 'd'}, {3600, 'h'}, {60, 'm'}, {1, 's'}};
    struct cell cell = cell_of(seconds, absent);
    size_t place = 0;
    while (place < 3 && seconds->integer < 2 * units[place].seconds)
        place++;
    if (seconds->type == ':')
        snprintf(cell.text, sizeof cell.text, "%" PRId64 "%c", seconds->integer / units[place].seconds,
                 units[place].unit);
    return cell;
}

/* A user's name need not be UTF-8, and is then escaped. */
static json_t *json_of(const struct resp_value *value)
{
    if (value->type == ':')
        return json_integer(value->integer);
    if (value->text != NULL) {
        json_t *text = json_stringn(value->text, value->size);
        return text != NULL ? text : json_string(cell_of(value, "").text);
    }
    json_t *object = value->type == '*' || value->type == '%' ? json_object() : json_null();
    for (size_t i = 0; i + 1 < value->count; i += 2)
        json_object_set_new(object, value->items[i].text, json_of(&value->items[i + 1]));
    return object;
}

static void print_json(const struct resp_value *session)
{
    json_t *object = json_of(session);
    moving_require_memory(object != NULL && json_dumpf(object, stdout, JSON_COMPACT) == 0);
    putchar('\n');
    json_decref(object);
}

static void show(struct wish *wish, const char *client)
{
    requests_add(&wish->remote.requests, "MQTT.SESSION %b", span_string(client));
    struct resp_value answers = remote_ask(&wish->remote);
    const struct resp_value *session = answer_at(&answers, 0);
    if (session->count == 0)
        moving_fail("there is no session with the client identifier %s", moving_quoted(span_string(client)));
    if (wish->json)
        print_json(session);
    for (size_t i = 0; !wish->json && i + 3 < session->count; i += 2)
        printf("%-15s %s\n", session->items[i].text, cell_of(&session->items[i + 1], "-").text);
    const struct resp_value *filters = answer_at(session, session->count - 1);
    for (size_t i = 0; !wish->json && i + 1 < filters->count; i += 2)
        printf("%-15s %s (QoS %" PRId64 ")\n", "filter", cell_of(&filters->items[i], "").text,
               filters->items[i + 1].integer);
    resp_value_free(&answers);
}

/* ---- going through the sessions ---- */

struct walk {
    struct wish *wish;
    struct resp_value answers;
    size_t place;
};

static bool is_chosen(const struct wish *wish, const struct resp_value *fields)
{
    return fields[CLIENT].text != NULL && memchr(fields[CLIENT].text, BROKER_OWN_CLIENT, fields[CLIENT].size) == NULL &&
           (wish->match == NULL || fnmatch(wish->match, fields[CLIENT].text, 0) == 0) &&
           (wish->owner == NULL || span_equal(answer_text(&fields[USER]), span_string(wish->owner))) &&
           (wish->away_ns == 0 || (fields[AWAY].type == ':' && fields[AWAY].integer >= wish->away_ns / NS_PER_S));
}

/* The chosen sessions of the next page are taken one by one; NULL behind them. */
static const struct resp_value *next_in_page(struct walk *walk)
{
    for (const struct resp_value *page = answer_at(&walk->answers, 0); walk->place < page->count;) {
        const struct resp_value *session = &page->items[walk->place++];
        if (answer_at(session, FIELDS_END - 1) != NULL && is_chosen(walk->wish, session->items))
            return session;
    }
    return NULL;
}

static bool next_page(struct walk *walk)
{
    struct remote *remote = &walk->wish->remote;
    const struct resp_value *page = walk->answers.count > 0 ? answer_at(&walk->answers, 0) : NULL;
    requests_add(&remote->requests, "MQTT.SESSIONS %b",
                 page != NULL ? answer_text(answer_at(answer_at(page, page->count - 1), CLIENT)) : span_string(""));
    resp_value_free(&walk->answers);
    *walk = (struct walk){.wish = walk->wish, .answers = remote_ask(remote)};
    if (answer_at(&walk->answers, 0)->count > 0)
        return true;
    resp_value_free(&walk->answers);
    return false;
}

static void list(struct wish *wish)
{
    struct table table = {.alignment = "llrrrrr"};
    table_row(&table, "client\tuser\tnode\taway\texpiry\tsubscriptions\tqueued");
    for (struct walk walk = {.wish = wish}; next_page(&walk);) {
        for (const struct resp_value *session; (session = next_in_page(&walk)) != NULL;) {
            const struct resp_value *at = session->items;
            if (wish->json)
                print_json(session);
            else
                table_row(&table, "%s\t%s\t%s\t%s\t%s\t%" PRId64 "\t%" PRId64, cell_of(&at[CLIENT], "").text,
                          cell_of(&at[USER], "").text, cell_of(&at[NODE], "-").text, time_of(&at[AWAY], "-").text,
                          time_of(&at[EXPIRY], "never").text, at[SUBSCRIPTIONS].integer, at[QUEUED].integer);
        }
    }
    if (!wish->json)
        table_write(&table, false, stdout);
    table_clear(&table);
}

/* ---- disconnecting and ending ---- */

/* The broker looks at the time again, so a client that has just come back keeps its session. */
static void add_request(struct wish *wish, bool ends, struct span client)
{
    requests_put(&wish->remote.requests, ends ? "MQTT.END %b" : "MQTT.DISCONNECT %b", client);
    if (ends && wish->away_ns != 0)
        requests_put(&wish->remote.requests, "%d", wish->away_ns / NS_PER_S);
    requests_end(&wish->remote.requests);
}

static int64_t send_requests(struct remote *remote)
{
    if (remote->requests.count == 0)
        return 0;
    struct resp_value answers = remote_ask(remote);
    int64_t count = 0;
    for (size_t i = 0; i < answers.count; i++)
        count += answers.items[i].integer;
    resp_value_free(&answers);
    return count;
}

static int dismiss(struct wish *wish, bool ends, char **clients, int client_count)
{
    int64_t count = 0;
    for (int i = 0; i < client_count; i++) {
        add_request(wish, ends, span_string(clients[i]));
        if (send_requests(&wish->remote) > 0)
            count++;
        else
            moving_warn("%s has no %s", moving_quoted(span_string(clients[i])), ends ? "session" : "connection");
    }
    for (struct walk walk = {.wish = wish}; client_count == 0 && next_page(&walk);) {
        for (const struct resp_value *session; (session = next_in_page(&walk)) != NULL;)
            add_request(wish, ends, answer_text(&session->items[CLIENT]));
        count += send_requests(&wish->remote);
        if (moving_progress_due())
            moving_say("so far: %" PRId64, count);
    }
    moving_say("%s: %" PRId64, ends ? "sessions ended" : "connections closed", count);
    return count < client_count ? CLI_FAILED : CLI_OK;
}

static int mqtt(int argc, char **argv)
{
    struct wish wish = {.remote = REMOTE_USUAL};
    int count = subcommand_read(&cli_mqtt, &wish, argc, argv), status = CLI_OK;
    const char *verb = count > 0 ? argv[1] : "";
    bool chooses = wish.match != NULL || wish.owner != NULL || wish.away_ns != 0, ends = strcmp(verb, "end") == 0;
    bool lists = strcmp(verb, "list") == 0, shows = strcmp(verb, "show") == 0;
    if (!lists && !shows && !ends && strcmp(verb, "disconnect") != 0)
        subcommand_refuse(&cli_mqtt, "expected list, show, disconnect or end");
    if (lists ? count != 1 : shows ? count != 2 || chooses : (count > 1) == chooses)
        subcommand_refuse(&cli_mqtt, "%s",
                          lists   ? "list takes no client; choose sessions with --match, --owner or --away"
                          : shows ? "show takes one client identifier"
                                  : "either name the clients, or choose them with --match, --owner or --away");
    moving_begin_small(cli_mqtt.name);
    remote_open(&wish.remote);
    if (lists)
        list(&wish);
    else if (shows)
        show(&wish, argv[2]);
    else
        status = dismiss(&wish, ends, argv + 2, count - 1);
    cluster_close(&wish.remote.nodes.link);
    return status;
}

static const struct option options[] = {
    {"match", 0, OPTION_TEXT, "PATTERN", OPTION_AT(struct wish, match), 1,
     .help = "choose the sessions whose client identifiers match, as in 'meter-*'"},
    {"owner", 0, OPTION_TEXT, "USER", OPTION_AT(struct wish, owner), 1, .help = "choose the sessions of that user"},
    {"away", 0, OPTION_SECONDS, "TIME", OPTION_AT(struct wish, away_ns), NS_PER_S, INT64_C(3650) * 86400 * NS_PER_S,
     .help = "choose the sessions that have had no connection for at least so long"},
    {"output", 'o', OPTION_WORD, "table|json", OPTION_AT(struct wish, json),
     .help = "the output format; JSON has a line for each session"},
    REMOTE_OPTIONS(struct wish),
    {0}};

const struct subcommand cli_mqtt = {
    "mqtt",
    "list, show, disconnect and end the sessions of MQTT",
    mqtt,
    "list|show|disconnect|end [CLIENT]...",
    .options = options,
    .about = "CLIENT is a client identifier. -p and -a name the ports for Redis' clients.\n"
             "\n"
             "  list                    shows all sessions, or those that the options choose\n"
             "  show CLIENT             shows one, with its will and its subscriptions\n"
             "  disconnect [CLIENT]...  closes their connections, at whichever nodes; their wills are published\n"
             "  end [CLIENT]...         also deletes their subscriptions and their queued messages"};
