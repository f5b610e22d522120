/* lockstep top: the dashboard's overview, live in a terminal. */
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/signalfd.h>
#include <termios.h>
#include <time.h>
#include <unistd.h>

#include "base/time.h"
#include "tools/cli.h"
#include "tools/watch/findings.h"
#include "tools/watch/overview.h"
#include "tools/watch/shard_rows.h"
#include "tools/watch/terminal.h"
#include "admin/table.h"

enum { COLUMNS_MAX = 10, CELL_SIZE_MAX = 1024, ROWS_MAX = 32 };

struct wish {
    struct terminal_wish target;
    int64_t interval_ns;
    uint32_t count;
};

/* ---- one picture ---- */

struct column {
    const char *title;
    struct figure figure;
};

static struct amount time_of_day(double seconds)
{
    struct amount amount = {"-"};
    struct tm parts;
    if (seconds > 0 && seconds < 1e12 && localtime_r(&(time_t){(time_t)seconds}, &parts) != NULL)
        strftime(amount.text, sizeof amount.text, "%b %d %T", &parts);
    return amount;
}

/* clang-format off */
static const struct column members[COLUMNS_MAX] = {
    {"NODE", FIGURE_ENTRY(.node)}, {"ADDRESS", FIGURE_ENTRY(.address)}, {"ROLE", FIGURE_ENTRY(.role)},
    {"CMD/S", FIGURE_ENTRY(.commands_per_s)}, {"FSYNC", FIGURE_ENTRY(.write_usual_us)},
    {"WORST", FIGURE_ENTRY(.write_worst_us)}, {"FREE", FIGURE_ENTRY(.free_bytes)},
    {"MEMORY", FIGURE_ENTRY(.memory_bytes)}, {"CONN", FIGURE_ENTRY(.overview->clients)}};
static const struct column groups[COLUMNS_MAX] = {
    {"GROUP", FIGURE_ENTRY(.name)}, {"PROTOCOL", FIGURE_ENTRY(.protocol)}, {"LEADER", FIGURE_ENTRY(.leader)},
    {"VOTING", FIGURE_ENTRY(.voting)}, {"OF", FIGURE_ENTRY(.members)}, {"TERM", FIGURE_ENTRY(.term)},
    {"COMMIT", FIGURE_ENTRY(.commit)}, {"KEYS", FIGURE_ENTRY(.keys)}, {"DATA", FIGURE_ENTRY(.bytes)}};
static const struct column doubts[COLUMNS_MAX] = {
    {"NODE", FIGURE_ENTRY(.node)}, {"GROUP", FIGURE_ENTRY(.overview->group)}, {"COUNT", FIGURE_ENTRY(.count)},
    {"IN DOUBT", FIGURE_ENTRY(.what)}};
static const struct column slow[COLUMNS_MAX] = {
    {"NODE", FIGURE_ENTRY(.node)}, {"WHEN", FIGURE_ENTRY(.time_s)}, {"TOOK", FIGURE_ENTRY(.took_us)},
    {"SLOW COMMAND", FIGURE_ENTRY(.command)}};
static const struct column queues[COLUMNS_MAX] = {
    {"DB", FIGURE_ENTRY(.db)}, {"READY", FIGURE_ENTRY(.queue->ready)}, {"AGE", FIGURE_ENTRY(.queue->age)},
    {"DELAYED", FIGURE_ENTRY(.queue->delayed)}, {"LEASED", FIGURE_ENTRY(.queue->leased)},
    {"DEAD", FIGURE_ENTRY(.queue->dead)}, {"WAITING", FIGURE_ENTRY(.queue->waiting)}, {"QUEUE", FIGURE_ENTRY(.key)}};
/* clang-format on */

/* Of no row: the title. The only seconds that are shown are a time of day. */
static const char *cell_of(const struct column *column, const json_t *row, struct amount *room)
{
    const json_t *value = figure_in(row, column->figure);
    unsigned kind = column->figure.kind;
    double number = figure_number_of(value);
    if (row == NULL || (kind & FIGURE_TEXT) != 0)
        return row == NULL ? column->title : figure_text_of(value);
    *room = (kind & FIGURE_BYTES) != 0 ? amount_of_bytes(number)
            : (kind & FIGURE_US) != 0  ? amount_of_us(number)
            : (kind & FIGURE_MS) != 0  ? amount_of_us(1000 * number)
            : (kind & FIGURE_S) != 0   ? time_of_day(number)
                                       : amount_of_count(number);
    return room->text;
}

static void add_row(struct table *table, const struct column *columns, const json_t *row)
{
    char line[COLUMNS_MAX * CELL_SIZE_MAX];
    size_t size = 0;
    for (const struct column *column = columns; column->title != NULL; column++) {
        struct amount room;
        const char *cell = cell_of(column, row, &room);
        size_t length = strcspn(cell, "\t");
        size += (size_t)snprintf(line + size, sizeof line - size, "\t%.*s",
                                 length < CELL_SIZE_MAX ? (int)length : CELL_SIZE_MAX - 1, cell);
    }
    table_row(table, "%s", line + 1);
}

/* The screen is short. */
static void print_table(FILE *out, const struct column *columns, const json_t *rows)
{
    char alignment[COLUMNS_MAX] = "";
    struct table table = {.alignment = alignment, .head_style = terminal_has_styles() ? "1" : NULL};
    if (json_array_size(rows) == 0)
        return;
    for (size_t i = 0; columns[i].title != NULL; i++)
        alignment[i] = (columns[i].figure.kind & FIGURE_TEXT) != 0 ? 'l' : 'r';
    add_row(&table, columns, NULL);
    for (size_t i = 0; i < json_array_size(rows) && i < ROWS_MAX; i++)
        add_row(&table, columns, json_array_get(rows, i));
    putc('\n', out);
    table_write(&table, false, out);
    table_clear(&table);
    if (json_array_size(rows) > ROWS_MAX)
        fprintf(out, "and %zu more\n", json_array_size(rows) - ROWS_MAX);
}

/* A line for each node, not for each pair: the screen is short. */
static void print_links(FILE *out, const json_t *links)
{
    uint32_t from = 0;
    if (json_array_size(links) == 0)
        return;
    terminal_styled(out, "1", "\nNODE  ROUND TRIP");
    FOR_EACH (link, links) {
        if (figure_id(link, .from) != from)
            fprintf(out, "\n%4u", from = figure_id(link, .from));
        fprintf(out, "  to %u:%7s%c", figure_id(link, .to), amount_of_us(figure(link, .usual_us)).text,
                figure_text(link, .fault)[0] != '\0' ? '!' : ' ');
    }
    putc('\n', out);
}

static void print_sentence(FILE *out, const json_t *sentence)
{
    if (json_string_length(sentence) > 0)
        fprintf(out, "%s\n", json_string_value(sentence));
}

static void print_overview(FILE *out, const json_t *overview)
{
    const json_t *findings = figure_at(overview, .findings);
    terminal_styled(out, "1", figure_text(overview, .cluster));
    fprintf(out, "  %s  %s\n", time_of_day((double)time(NULL)).text,
            findings_count_faults(findings) == 0 ? "nothing is wrong" : "`lockstep doctor` says what to do");
    FOR_EACH (finding, findings)
        terminal_finding(out, finding);
    print_table(out, members, figure_at(overview, .overview->members));
    FOR_EACH (member, figure_list(overview, .overview->members))
        print_sentence(out, figure_at(member, .drain));
    shard_rows_print(out, figure_at(overview, .shards), ROWS_MAX);
    if (figure_holds(overview, .balancer.stale))
        fputs("The figures of the shards are old, because the group default does not serve.\n", out);
    json_t *others = json_array();
    FOR_EACH (group, figure_list(overview, .groups))
        if (figure_find(figure_list(overview, .shards), .group, figure_id(group, .group)) == NULL)
            json_array_append(others, group);
    print_table(out, groups, others);
    json_decref(others);
    print_links(out, figure_at(overview, .links));
    print_table(out, doubts, figure_at(overview, .overview->doubts));
    print_table(out, slow, figure_at(overview, .slow));
    FOR_EACH (sentence, figure_list(overview, .overview->slow_unread))
        print_sentence(out, sentence);
    print_table(out, queues, figure_at(overview, .queues));
    print_sentence(out, figure_at(overview, .queues_more));
    FOR_EACH (sentence, figure_list(overview, .overview->queues_unread))
        print_sentence(out, sentence);
}

/* ---- the screen ---- */

struct screen {
    bool taken, has_keys;
    struct termios before;
    int signals;
};

/* The other screen, without cursor; long lines are cut. */
static void screen_take(struct screen *screen)
{
    screen->taken = true;
    screen->has_keys = tcgetattr(STDIN_FILENO, &screen->before) == 0;
    struct termios keys = screen->before;
    keys.c_lflag &= ~(tcflag_t)(ICANON | ECHO);
    if (screen->has_keys)
        tcsetattr(STDIN_FILENO, TCSANOW, &keys);
    fputs("\033[?1049h\033[?25l\033[?7l", stdout);
}

static void screen_leave(const struct screen *screen)
{
    fputs("\033[?7h\033[?25h\033[?1049l", stdout);
    fflush(stdout);
    if (screen->has_keys)
        tcsetattr(STDIN_FILENO, TCSANOW, &screen->before);
}

/* Signals are read, so that none leaves the terminal as it was taken. */
static void screen_open(struct screen *screen)
{
    static const int numbers[] = {SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGTSTP, SIGWINCH};
    sigset_t signals;
    sigemptyset(&signals);
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++)
        sigaddset(&signals, numbers[i]);
    screen->signals = signalfd(-1, &signals, SFD_CLOEXEC);
    if (screen->signals < 0)
        return;
    sigprocmask(SIG_BLOCK, &signals, NULL);
    screen_take(screen);
}

static void screen_draw(const json_t *overview)
{
    char *text = NULL;
    size_t size;
    FILE *out = open_memstream(&text, &size);
    if (out == NULL)
        return;
    print_overview(out, overview);
    fclose(out);
    struct winsize window;
    int rows = ioctl(STDOUT_FILENO, TIOCGWINSZ, &window) == 0 && window.ws_row > 0 ? window.ws_row : 24;
    char *rest = text;
    for (int row = 1; row <= rows; row++)
        printf("\033[%dH\033[K%s", row, rest != NULL ? strsep(&rest, "\n") : "");
    fputs("\033[m", stdout);
    free(text);
}

/* False: the user has seen enough. */
static bool screen_wait(struct screen *screen, int64_t interval_ns)
{
    struct pollfd inputs[] = {{screen->signals, POLLIN, 0}, {screen->has_keys ? STDIN_FILENO : -1, POLLIN, 0}};
    struct signalfd_siginfo signal;
    char key;
    if (poll(inputs, 2, (int)(interval_ns / NS_PER_MS)) <= 0)
        return true;
    if (inputs[0].revents == 0)
        return read(STDIN_FILENO, &key, 1) == 1 && key != 'q';
    if (read(screen->signals, &signal, sizeof signal) <= 0)
        return false;
    if (signal.ssi_signo != SIGTSTP)
        return signal.ssi_signo == SIGWINCH;
    screen_leave(screen);
    raise(SIGSTOP);
    screen_take(screen);
    return true;
}

/* ---- again and again ---- */

/* Begins with any node that answered last time, else with any other. If none answers, all stay, as silent ones. */
static json_t *survey_again(json_t *nodes)
{
    struct cluster_login login = cluster_login_of_process(SURVEY_TIMEOUT_MS);
    json_t *fresh = NULL, *silent = json_array();
    for (int answered = 1; answered >= 0; answered--)
        FOR_EACH (node, nodes) {
            char why[CLUSTER_WHY_SIZE];
            const char *address = figure_text(node, .address);
            if (fresh != NULL || survey_answered(node) != answered)
                continue;
            enum cluster_outcome outcome = cluster_survey(login, address, survey_node, &fresh, why);
            if (outcome != CLUSTER_OK)
                json_array_append_new(silent,
                                      json_pack("{s:O, s:s, s:o, s:b}", FIGURE_NAME(.node), figure_at(node, .node),
                                                FIGURE_NAME(.address), address, FIGURE_NAME(.silent),
                                                printable_text(why), FIGURE_NAME(.refuses), cluster_refuses(outcome)));
        }
    json_decref(nodes);
    if (fresh == NULL)
        return silent;
    json_decref(silent);
    return fresh;
}

static void show(const json_t *nodes, bool json, bool on_screen)
{
    json_t *overview = overview_of(nodes);
    if (on_screen)
        screen_draw(overview);
    else if (json)
        json_dumpf(overview, stdout, JSON_COMPACT);
    else
        print_overview(stdout, overview);
    if (!on_screen)
        putchar('\n');
    json_decref(overview);
}

static int top(int argc, char **argv)
{
    struct wish wish = {.interval_ns = NS_PER_S};
    struct screen screen = {.signals = -1};
    subcommand_read(&cli_top, &wish, argc, argv);
    json_t *nodes = terminal_survey("top", 0);
    if (nodes == NULL)
        return CLI_FAILED;
    if (wish.count == 0 && !wish.target.json && terminal_is_screen())
        screen_open(&screen);
    for (uint64_t shown = 1;; shown++) {
        show(nodes, wish.target.json, screen.taken);
        if (fflush(stdout) != 0 || (!screen.taken && shown >= wish.count) || !screen_wait(&screen, wish.interval_ns))
            break;
        nodes = survey_again(nodes);
    }
    if (screen.taken)
        screen_leave(&screen);
    json_decref(nodes);
    return ferror(stdout) ? CLI_FAILED : CLI_OK;
}

static const struct option options[] = {
    {"interval", 0, OPTION_SECONDS, "TIME", OPTION_AT(struct wish, interval_ns), 100 * NS_PER_MS, 3600 * NS_PER_S,
     .help = "the time between two updates"},
    {"count", 'n', OPTION_NUMBER, "N", OPTION_AT(struct wish, count), 1, UINT32_MAX,
     .help = "print so many updates, one below the other, and exit"},
    TERMINAL_OPTIONS,
    {0}};

const struct subcommand cli_top = {
    "top", "watch a running cluster in the terminal", top, .options = options,
    .about = "Shows members, groups, who leads, delays of disks and network, what is in doubt, slow commands and the\n"
             "findings of `lockstep doctor`, until q is pressed. When its node fails it goes on with another. Into a\n"
             "pipe, or as JSON, it prints one look unless --count says more."};
