/* The commands of a lesson (recipes.h). tests/lesson_index_test.py types them. */
#include "lab/cli/lessons/recipes.h"

#include <string.h>

#include "lab/exhibit/exhibit.h"

/* ---- in the simulator ---- */

/* One word for a shell, made of two texts. */
static void write_word(FILE *out, struct span text, const char *ending)
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_./:+";
    bool quoted = strspn((const char *)text.data, plain) < text.size;
    fputs(quoted ? "'" : "", out);
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] == '\'')
            fputs("'\\'", out);
        putc(text.data[i], out);
    }
    fprintf(out, "%s%s", ending, quoted ? "'" : "");
}

static void write_run(FILE *out, const struct lesson_index *index, const struct lesson *lesson)
{
    fputs("lockstep run ", out);
    write_word(out, span_string(index->bundled ? lesson->name : lesson->path), "");
}

char *recipe_to_run(const struct lesson_index *index, const struct lesson *lesson)
{
    struct lesson_text text;
    FILE *out = lesson_text_begin(&text);
    write_run(out, index, lesson);
    putc('\n', out);
    write_run(out, index, lesson);
    fputs(" --diagram ", out);
    write_word(out, span_string(lesson->name), ".svg");
    putc('\n', out);
    return lesson_text_end(&text);
}

/* The first rule of the protocol that random runs show to be needed, or NULL. */
static const char *needed_rule(const struct exhibit *exhibit)
{
    for (const struct exhibit_need *need = exhibit->needs; need != NULL && need->rule != NULL; need++)
        if (need->missed == MISSED_IN_RUNS)
            return need->rule;
    return NULL;
}

/* For a lesson that names no rule, one of each of its protocols is switched off in a campaign. */
char *recipe_to_break(const struct lesson_index *index, const struct lesson *lesson)
{
    struct lesson_text text;
    FILE *out = lesson_text_begin(&text);
    const char *rules = lesson->rules, *protocols = lesson->rules[0] == '\0' ? lesson->protocols : "";
    for (struct span rule; lesson_list_next(&rules, &rule);) {
        write_run(out, index, lesson);
        fputs(" --break ", out);
        write_word(out, rule, "");
        fputs("    # disagrees\n", out);
    }
    for (const struct exhibit *const *at = exhibit_registry(); *at != NULL; at++)
        if (needed_rule(*at) != NULL && lesson_list_has(protocols, span_string((*at)->protocol->name)))
            fprintf(out, "lockstep mutants %s --rule %s --campaigns 1    # random runs until one breaks a property\n",
                    (*at)->protocol->name, needed_rule(*at));
    return lesson_text_end(&text);
}

/* ---- on real nodes ---- */

/* In the lines, @ is the protocol's name, which is also the group's. A line that begins with a digit is a command for
 * that port, which is that node's unless a gateway has the first, and with a * behind the digit one for the group.
 * "kill N" kills a node. */
struct recipe {
    const char *names;   /* a list of protocols, and of services that their exhibits are shown with */
    const char *cluster; /* the command that starts it; NULL: one that takes lessons */
    const char *group;   /* what GROUP.CREATE says after the protocol; NULL: no group is created */
    const char *lines;
};

#define UP "lockstep up --data lesson-data --fresh --no-restart"
#define KEYS "2 SET @:x 1\n3 GET @:x\n"

/* The first that names the protocol holds, else the first that names its service. */
static const struct recipe recipes[] = {
    {"raft paxos", UP " --protocol @", NULL, "1 SET x 1\nkill 1\n2 GET x\n"},
    {"pbft", UP " --protocol @ --nodes 4", NULL, "1 SET x 1\nkill 1\n1 GET x\n"},
    {"heartbeat adaptive-heartbeat ping phi-accrual gossip swim", "LOCKSTEP_DETECTOR=@ " UP, NULL,
     "kill 3\nlockstep status -p 7001    # exit 1: the others suspect node 3\n"},
    {"byzantine-vectors oral-messages signed-messages", "LOCKSTEP_LAB=yes " UP " --protocol pbft --nodes 4", NULL,
     "2 GROUP.CREATE @ PROTOCOL @ SERVICE proposal\n2* PROPOSE 7\n"},
    {"two-generals", NULL, "SERVICE proposal MEMBERS 1,2", "1* PROPOSE 4\n"},
    {"synod", NULL, "SERVICE proposal", "1* PROPOSE 7\n3* PROPOSE 8\n"},
    {"proposal", NULL, "SERVICE proposal", "1* PROPOSE 7\n"},
    {"account till", NULL, "SERVICE till PREFIX @:", "1 DEPOSIT @:x 5\n2* BALANCE @:x\n"},
    {"topic club", NULL, "SERVICE club PREFIX @:", "2* PUBLISH news hello\n"},
    {"calls", NULL, "SERVICE calls", "1* CALL 3 add exactly-once\n"},
    {"job", NULL, "SERVICE job WITH program isend,recv", "1* RUN\n"},
    {"token", NULL, "SERVICE token", "2* SNAPSHOT\n"},
    {"letters", NULL, "SERVICE letters", "3* SEND 1\n1* CHECKPOINT\n"},
    {"relay", NULL, "SERVICE relay", "1* RELAY 23\n"},
    {"coffee", NULL, "SERVICE coffee", "1* ORDER good spills\n1* ORDER good broken\n"},
    {"active-replication conits", NULL, "SERVICE copies PREFIX @:", "2* ADD @:x 5\n3 GET @:x\n"},
    {"weak-consistency", NULL, "SERVICE copies PREFIX @:", KEYS "2* SYNC\n3 GET @:x\n"},
    {"entry-consistency", NULL, "SERVICE copies PREFIX @:",
     "2* ACQUIRE @:x\n" KEYS "2* RELEASE @:x\n3* ACQUIRE @:x\n3 GET @:x\n"},
    {"session-guarantees", NULL, "SERVICE copies PREFIX @:", "1 SET @:x 1\n1* MOVE 3\n1 GET @:x\n"},
    {"register copies", NULL, "PREFIX @:", KEYS},
    {"clock", NULL, "SERVICE clock", "3* NOW\n"},
    {"overlay", NULL, "SERVICE overlay", "3* PUT song 7\n2* GET song\n"},
    {"iterative-resolution recursive-resolution", NULL, "SERVICE naming",
     "1* MOUNT /nl 3\n3* BIND /ftp 192.0.2.21\n2* RESOLVE ftp.nl\n"},
    {"naming", NULL, "SERVICE naming WITH home 2", "2* MOVE e 3\n1* LOCATE e\n"},
    {"sockets", NULL, "SERVICE shapes", "3* LISTEN\n1* CONNECT 3\n1* SEND hello processing\n3* RECEIVED\n"},
    {"tuple-space", NULL, "SERVICE shapes", "3* OUT job 7\n1* IN job '?'\n"},
    {"search-engine", NULL, "SERVICE shapes", "1* SEARCH st\n"},
    {"file-server", NULL, "SERVICE shapes", "1* OPEN 40\n2* REPLACE array\n1* READ\n"},
    {"tcp-handoff", NULL, "SERVICE shapes", "1* GET books\n"},
    {"tp-monitor", NULL, "SERVICE shapes", "1* TRANSFER 2 3 30\n1* RESULT 1\n"},
    {"tunnel", NULL, "SERVICE shapes", "1* TRAIN 60000\n1* TRAIN\n"},
    {"n-version", NULL, "SERVICE shapes WITH versions cc", "1* WEEKDAY 2024\n1* WEEKDAY 2101\n"},
    {"tmr-circuit", NULL, "SERVICE shapes", "3* STICK device 2\n1* INPUT 5\n"},
};

static const struct recipe *recipe_named(const char *name)
{
    for (size_t i = 0; i < sizeof recipes / sizeof recipes[0]; i++)
        if (lesson_list_has(recipes[i].names, span_string(name)))
            return &recipes[i];
    return NULL;
}

/* One line of the table. Returns where the next begins. */
static const char *write_line(FILE *out, const char *line, const char *protocol)
{
    if (strncmp(line, "kill ", strlen("kill ")) == 0) {
        fprintf(out, "kill -9 $(cat lesson-data/node-%c/lock)", line[strlen("kill ")]);
        line += strcspn(line, "\n");
    } else if (*line >= '1' && *line <= '9') {
        fprintf(out, "redis-cli -p 700%c", *line++);
    }
    if (*line == '*') {
        fprintf(out, " GROUP.ASK %s", protocol);
        line++;
    }
    for (; *line != '\n' && *line != '\0'; line++) {
        if (*line == '@')
            fputs(protocol, out);
        else
            putc(*line, out);
    }
    return line + (*line == '\n');
}

static void write_cluster(FILE *out, const struct recipe *recipe, const char *protocol)
{
    fputs(ftell(out) > 0 ? "\n" : "", out);
    write_line(out, recipe->cluster != NULL ? recipe->cluster : "LOCKSTEP_LAB=yes " UP, protocol);
    fputs("    # in another terminal, until Ctrl-C\n", out);
}

char *recipe_for_real_nodes(const struct lesson *lesson)
{
    struct lesson_text text;
    FILE *out = lesson_text_begin(&text);
    bool takes_lessons = false; /* the cluster that was started last */
    fputs(lesson->real, out);
    for (const struct exhibit *const *at = exhibit_registry(); *at != NULL && lesson->real[0] == '\0'; at++) {
        const char *protocol = (*at)->protocol->name;
        const struct recipe *recipe = recipe_named(protocol);
        recipe = recipe != NULL ? recipe : recipe_named((*at)->service);
        if (recipe == NULL || !lesson_list_has(lesson->protocols, span_string(protocol)))
            continue;
        if (recipe->cluster != NULL || !takes_lessons)
            write_cluster(out, recipe, protocol);
        takes_lessons = recipe->cluster == NULL;
        if (recipe->group != NULL) {
            write_line(out, "1 GROUP.CREATE @ PROTOCOL @ ", protocol);
            write_line(out, recipe->group, protocol);
            putc('\n', out);
        }
        for (const char *line = recipe->lines; *line != '\0'; putc('\n', out))
            line = write_line(out, line, protocol);
    }
    return lesson_text_end(&text);
}
