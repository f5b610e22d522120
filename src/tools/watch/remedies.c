/* Remedies, and the steps of which they consist (remedies.h). */
#include "tools/watch/remedies.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "admin/reach.h"
#include "tools/watch/quorums.h"
#include "tools/watch/survey.h"
#include "tools/watch/tally.h"
#include "tools/words.h"

enum { COMMAND_SIZE = 4096, ADDRESSES_SIZE = 400 };

/* The package reads the files of conf.d in the order of their names, and the last value of a setting holds. */
static const char SETTINGS_FILE[] = "conf.d/zz-repair.conf";

static const struct {
    const char *name, *meaning;
} variables[] = {
    {"OPTIONS", "the options with which that node is usually started; a new node needs no --id and no --peers"},
    {"PID", "the id of that node's process"},
    {"DATA_DIRECTORY", "the absolute path of that node's data directory"},
    {"NEW_DIRECTORY", "the absolute path of an empty directory on a good disk with enough space"},
    {"ADDRESS", "the HOST:PORT at which clients reach that node"},
    {"CA_DIRECTORY", "the directory that `lockstep certificates` made; if it is on another machine, run that command "
                     "there and copy the files over"},
    {"ADMIN_PASSWORD", "a strong password of your choice, such as one from ACL GENPASS"},
    {"CONNECTION", "the participant's settings, as in the option --participant"},
    {"LOCKSTEP_REQUIREPASS", "the password with which this program has logged in"},
};

void remedy_begin(struct advice advice, const char *when, ...)
{
    char text[COMMAND_SIZE];
    va_list arguments;
    va_start(arguments, when);
    vsnprintf(text, sizeof text, when, arguments);
    va_end(arguments);
    json_array_append_new(figure_at(advice.finding, .remedies),
                          json_pack("{s:o, s:[]}", FIGURE_NAME(.when), printable_text(text), FIGURE_NAME(.steps)));
}

static json_t *last_remedy(struct advice advice)
{
    const json_t *remedies = figure_at(advice.finding, .remedies);
    return json_array_get(remedies, json_array_size(remedies) - 1);
}

/* Adds a sentence to the condition, which is read before any command is run. */
static void remedy_note(struct advice advice, struct phrase sentence)
{
    json_t *remedy = last_remedy(advice);
    figure_set(remedy, .when, json_sprintf("%s. %s", figure_text(remedy, .when), sentence.text));
}

void remedy_step(struct advice advice, uint32_t node, const char *command, ...)
{
    char text[COMMAND_SIZE];
    va_list arguments;
    va_start(arguments, command);
    vsnprintf(text, sizeof text, command, arguments);
    va_end(arguments);
    json_array_append_new(
        figure_at(last_remedy(advice), .steps),
        json_pack("{s:I, s:o}", FIGURE_NAME(.node), (json_int_t)node, FIGURE_NAME(.command), printable_text(text)));
    for (size_t i = 0; i < sizeof variables / sizeof variables[0]; i++)
        if (strstr(text, phrase_of("$%s", variables[i].name).text) != NULL ||
            strstr(text, phrase_of("${%s", variables[i].name).text) != NULL)
            json_object_set_new(figure_at(advice.finding, .variables), variables[i].name,
                                json_string(variables[i].meaning));
}

struct phrase shell_word(const char *text)
{
    struct phrase word;
    (void)words_for_shell(text, word.text, sizeof word.text);
    return word;
}

/* ---- reaching the cluster ---- */

/* The options for TLS and the user with which this process reaches the cluster. redis-cli has the same ones. */
static struct phrase login_options(void)
{
    const struct reach *reach = reach_of_process();
    const char *const options[] = {"cacert", reach->cacert, "cert", reach->cert, "key", reach->key,
                                   "sni",    reach->sni,    "user", reach->user};
    struct phrase phrase = phrase_of("%s", reach_has_tls(reach) ? " --tls" : "");
    for (size_t i = 0; i < sizeof options / sizeof options[0]; i += 2)
        if (options[i + 1] != NULL)
            phrase_add(&phrase, " --%s %s", options[i], shell_word(options[i + 1]).text);
    return phrase;
}

/* The address that the other nodes know works on all machines, unlike the one that this process may have been given. */
static const char *public_address(const json_t *nodes, const json_t *node)
{
    FOR_EACH (other, nodes) {
        const json_t *peer = figure_find(figure_list(other, .peers), .node, figure_id(node, .node));
        if (figure_text(peer, .client_address)[0] != '\0')
            return figure_text(peer, .client_address);
    }
    return figure_text(node, .address);
}

/* Any one address leads to the whole cluster, so a list ends while the rest of its command still fits into a phrase. */
static void add_address(struct phrase *list, const char *address)
{
    if (list->text[0] == '\0' || strlen(list->text) + strlen(address) < ADDRESSES_SIZE)
        phrase_add(list, "%s%s", list->text[0] != '\0' ? "," : "", address);
}

static struct phrase live_addresses(const json_t *nodes, uint32_t except)
{
    struct phrase list = {""};
    FOR_EACH (node, nodes)
        if (survey_answered(node) && figure_id(node, .node) != except && !figure_holds(node, .gateway))
            add_address(&list, public_address(nodes, node));
    return list;
}

static struct phrase lockstep_command(const json_t *nodes, const char *words)
{
    struct phrase list = {""};
    FOR_EACH (node, nodes)
        if (survey_answered(node))
            add_address(&list, figure_text(node, .address));
    return phrase_of("lockstep %s -a %s%s", words, shell_word(list.text).text, login_options().text);
}

void step_lockstep(struct advice advice, const char *words)
{
    remedy_step(advice, 0, "%s", lockstep_command(advice.exam->nodes, words).text);
}

void step_lockstep_on(struct advice advice, const char *words, const char *text)
{
    if (text[0] == '-')
        remedy_step(advice, 0, "%s -- %s", lockstep_command(advice.exam->nodes, words).text, shell_word(text).text);
    else
        step_lockstep(advice, phrase_of("%s %s", words, shell_word(text).text).text);
}

void step_cancel(struct advice advice, const json_t *groups)
{
    size_t planned = 0;
    FOR_EACH (group, advice.exam->groups)
        planned += json_array_size(figure_list(group, .planned_ids)) > 0;
    if (planned > 1 && planned == json_array_size(groups)) {
        step_lockstep(advice, "member cancel");
        return;
    }
    FOR_EACH (group, groups)
        step_lockstep(advice, phrase_of("member cancel --group %s", shell_word(figure_text(group, .name)).text).text);
}

static struct phrase host_of(const char *address)
{
    const char *colon = strrchr(address, ':');
    int length = colon != NULL ? (int)(colon - address) : 0, brackets = address[0] == '[' && length >= 2;
    return phrase_of("%.*s", length - 2 * brackets, address + brackets);
}

static bool is_set(const char *variable)
{
    const char *value = getenv(variable);
    return value != NULL && value[0] != '\0';
}

/* redis-cli knows only the first of the two variables from which this process takes its password. */
static const char *password_assignment(void)
{
    return !is_set("REDISCLI_AUTH") && is_set("LOCKSTEP_REQUIREPASS") ? "REDISCLI_AUTH=$LOCKSTEP_REQUIREPASS " : "";
}

void step_redis(struct advice advice, const json_t *node, const char *words)
{
    const char *address = figure_text(node, .address), *colon = strrchr(address, ':');
    remedy_step(advice, 0, "%sredis-cli -h %s -p %s%s %s", password_assignment(),
                shell_word(host_of(address).text).text, shell_word(colon != NULL ? colon + 1 : "").text,
                login_options().text, words);
}

/* ---- what a stop costs ---- */

static bool others_form_quorum(const struct exam *exam, const json_t *group, uint32_t node)
{
    json_t *able = json_array();
    FOR_EACH (id, figure_list(group, .member_ids))
        if (id_in(id) != node && member_defect(figure_find(exam->nodes, .node, id_in(id)), group) == NULL)
            json_array_append(able, id);
    uint32_t linked = quorum_linked(exam->nodes, able, group_quorum(group));
    json_decref(able);
    return linked > 0 && linked >= group_quorum(group);
}

/* The groups that have a quorum now, and have none without this node. */
static const json_t *groups_needing(const struct exam *exam, uint32_t node)
{
    json_t *groups = json_object_get(exam->needing, amount_of_count(node).text);
    if (groups != NULL)
        return groups;
    groups = json_array();
    FOR_EACH (group, exam->groups)
        if (ids_have(figure_list(group, .member_ids), node) && !others_form_quorum(exam, group, node) &&
            group_has_quorum(exam->nodes, group))
            json_array_append(groups, group);
    return json_object_set_new(exam->needing, amount_of_count(node).text, groups) == 0 ? groups : NULL;
}

static void warn_of_stop(struct advice advice, uint32_t node)
{
    const json_t *groups = groups_needing(advice.exam, node);
    if (json_array_size(groups) > 0)
        remedy_note(advice, phrase_of("Until node %u is back, there are no writes in %s, which cannot spare it", node,
                                      tally_groups(groups).text));
}

/* ---- processes ---- */

/* The configuration directory of the packaged service; "" if the node runs in another way. A node that does not answer
 * is assumed to run like the others, but a gateway is not: the service on its machine may be a member. */
static const char *service_directory(const json_t *nodes, const json_t *node)
{
    FOR_EACH (other, survey_answered(node) || figure_holds(node, .gateway) ? NULL : nodes)
        if (figure_text(other, .settings.service_directory)[0] != '\0')
            node = other;
    return figure_text(node, .settings.service_directory);
}

static const json_t *node_of(struct advice advice, uint32_t id)
{
    return figure_find(advice.exam->nodes, .node, id);
}

static bool is_service(struct advice advice, const json_t *node)
{
    return service_directory(advice.exam->nodes, node)[0] != '\0';
}

/* A variable, after at most a participant's name. A path that merely contains such a word is none. */
static bool is_variable(const char *value)
{
    value += strspn(value, "abcdefghijklmnopqrstuvwxyz0123456789_ ");
    for (size_t i = 0; i < sizeof variables / sizeof variables[0]; i++)
        if (value[0] == '$' && strcmp(value + 1, variables[i].name) == 0)
            return true;
    return false;
}

static struct phrase value_word(const char *value)
{
    return is_variable(value) ? phrase_of("\"%s\"", value) : shell_word(value);
}

static void write_settings(struct advice advice, uint32_t id, const char *const *settings)
{
    struct phrase file = phrase_of("%s/%s", service_directory(advice.exam->nodes, node_of(advice, id)), SETTINGS_FILE);
    for (; settings != NULL && settings[0] != NULL; settings += 2)
        remedy_step(advice, id, "printf '%s \"%%s\"\\n' %s >>%s", settings[0], value_word(settings[1]).text,
                    shell_word(file.text).text);
}

static void run_node(struct advice advice, uint32_t id, const char *const *settings, bool running)
{
    const json_t *node = node_of(advice, id);
    if (is_service(advice, node) && !figure_holds(node, .gateway)) {
        write_settings(advice, id, settings);
        remedy_step(advice, id, "systemctl %s lockstep", running ? "restart" : "start");
        return;
    }
    struct phrase options = {""};
    for (; settings != NULL && settings[0] != NULL; settings += 2)
        phrase_add(&options, " --%s %s", settings[0], value_word(settings[1]).text);
    remedy_step(advice, id, "lockstep %s $OPTIONS%s%s &", figure_holds(node, .gateway) ? "gateway" : "server",
                options.text, running ? " --take-over" : "");
    if (running && figure_holds(node, .pid)) /* the next step must not find the old process */
        remedy_step(advice, id, "tail --pid=%.0f -f /dev/null", figure(node, .pid));
}

void step_start(struct advice advice, uint32_t node, const char *const *settings)
{
    run_node(advice, node, settings, false);
}

void step_restart(struct advice advice, const json_t *node, const char *const *settings)
{
    uint32_t id = figure_id(node, .node);
    bool hands_over = survey_answered(node) || is_service(advice, node);
    warn_of_stop(advice, id);
    if (!hands_over)
        step_stop(advice, node);
    run_node(advice, id, settings, hands_over);
}

void step_set(struct advice advice, const json_t *node, const char *name, const char *value)
{
    step_redis(advice, node, phrase_of("CONFIG SET %s %s", name, value).text);
    if (is_service(advice, node))
        write_settings(advice, figure_id(node, .node), SETTINGS(name, value));
}

static void end_process(struct advice advice, const json_t *node, const char *signal)
{
    struct amount pid = figure_holds(node, .pid) ? amount_of_count(figure(node, .pid)) : (struct amount){"$PID"};
    remedy_step(advice, figure_id(node, .node), "kill%s %s && tail --pid=%s -f /dev/null", signal, pid.text, pid.text);
}

void step_stop(struct advice advice, const json_t *node)
{
    if (is_service(advice, node))
        remedy_step(advice, figure_id(node, .node), "systemctl stop lockstep");
    else
        end_process(advice, node, "");
}

void step_kill(struct advice advice, const json_t *node)
{
    warn_of_stop(advice, figure_id(node, .node));
    if (is_service(advice, node))
        remedy_step(advice, figure_id(node, .node), "systemctl kill -s KILL lockstep; systemctl stop lockstep");
    else
        end_process(advice, node, " -KILL");
}

void step_rejoin(struct advice advice, uint32_t node)
{
    step_start(advice, node,
               SETTINGS("join", live_addresses(advice.exam->nodes, node).text, "id", amount_of_count(node).text));
}

/* ---- whole remedies ---- */

void remedy_start_down(struct advice advice, const json_t *ids)
{
    json_t *down = json_array();
    FOR_EACH (id, ids)
        if (node_is_down(advice.exam->nodes, id_in(id)))
            json_array_append(down, id);
    if (json_array_size(down) > 0)
        remedy_begin(advice, "If the data of %s is intact", tally_nodes(down).text);
    FOR_EACH (id, down)
        step_start(advice, id_in(id), NULL);
    json_decref(down);
}

bool others_can_refill(const struct exam *exam, uint32_t node)
{
    return others_form_quorum(exam, figure_find(exam->groups, .group, 0), node);
}

bool others_can_refill_all(const struct exam *exam, uint32_t node)
{
    FOR_EACH (group, exam->groups)
        if (ids_have(figure_list(group, .member_ids), node) && !others_form_quorum(exam, group, node))
            return false;
    return others_can_refill(exam, node);
}

/* Ids are never used again, and gateways have theirs too. */
static uint32_t unused_id(const json_t *nodes)
{
    uint32_t id = 0;
    FOR_EACH (node, nodes) {
        uint32_t highest = figure_id(json_array_get(figure_list(node, .groups), 0), .highest_id);
        id = highest > id ? highest : id;
        if (!figure_holds(node, .gateway) && figure_id(node, .node) > id)
            id = figure_id(node, .node);
    }
    do
        id++;
    while (figure_find(nodes, .node, id) != NULL);
    return id;
}

/* What the node says of itself, or else what another node says of it. NULL: it is no replica. */
static const json_t *replica_figures(const json_t *nodes, uint32_t id)
{
    const json_t *told = figure_find(nodes, .node, id);
    FOR_EACH (node, survey_answered(told) ? NULL : nodes)
        if (!figure_holds(told, .replica))
            told = figure_find(figure_list(node, .peers), .node, id);
    return figure_holds(told, .replica) ? told : NULL;
}

/* A replica has no place to pass on, so its successor joins as a replica too. */
void remedy_replace(struct advice advice, uint32_t node, const char *when)
{
    if (!others_can_refill(advice.exam, node))
        return;
    const json_t *nodes = advice.exam->nodes;
    uint32_t fresh = unused_id(nodes);
    remedy_begin(advice, "%s, replace it with a new machine, which becomes node %u", when, fresh);
    const json_t *replica = replica_figures(nodes, node);
    struct phrase addresses = live_addresses(nodes, node);
    struct amount id = amount_of_count(fresh);
    const char *settings[11] = {"join", addresses.text, "id", id.text};
    const char *const inherited[][2] = {{"replica", replica != NULL ? "yes" : ""},
                                        {"site", figure_text(replica, .site)},
                                        {"replica-groups", figure_text(replica, .follows)}};
    for (size_t i = 0, count = 4; i < sizeof inherited / sizeof inherited[0]; i++) {
        if (inherited[i][1][0] == '\0')
            continue;
        settings[count++] = inherited[i][0];
        settings[count++] = inherited[i][1];
    }
    step_start(advice, fresh, settings);
    remedy_step(advice, 0, "until %s | grep -q '^%u .* yes$'; do sleep 1; done",
                lockstep_command(nodes, "member list").text, fresh);
    if (replica != NULL)
        step_lockstep(advice, phrase_of("member remove %u", node).text);
    else
        step_lockstep(advice, phrase_of("member replace %u %u", node, fresh).text);
}

/* The packaged service may write only to the directories that its unit names. */
static void allow_new_directory(struct advice advice, const json_t *node)
{
    uint32_t id = figure_id(node, .node);
    if (!is_service(advice, node))
        return;
    remedy_step(advice, id, "chown -R lockstep: \"$NEW_DIRECTORY\"; mkdir -p /etc/systemd/system/lockstep.service.d");
    remedy_step(advice, id,
                "printf '[Unit]\\nRequiresMountsFor=%%s\\n[Service]\\nReadWritePaths=%%s\\n' \"$NEW_DIRECTORY\" "
                "\"$NEW_DIRECTORY\" >/etc/systemd/system/lockstep.service.d/data.conf");
    remedy_step(advice, id, "systemctl daemon-reload");
}

void remedy_move(struct advice advice, const json_t *node, const char *when)
{
    uint32_t id = figure_id(node, .node);
    const json_t *side = json_array_get(figure_list(node, .mirror), 0);
    if (side != NULL && !figure_holds(side, .current)) /* the node runs on its mirror alone */
        return;
    remedy_begin(advice, "%s, move the data to another disk", when);
    if (side != NULL)
        remedy_note(advice, phrase_of("This does not help if the fault is in the disk of the mirror"));
    warn_of_stop(advice, id);
    step_stop(advice, node);
    /* An empty variable must not copy the root directory. */
    remedy_step(advice, id, "cp -a %s/. \"$NEW_DIRECTORY\"",
                data_path(node)[0] != '\0' ? shell_word(data_path(node)).text : "\"${DATA_DIRECTORY:?}\"");
    allow_new_directory(advice, node);
    step_start(advice, id, SETTINGS("data", "$NEW_DIRECTORY"));
}

/* Does the node have a mirror, which does not belong to its new directory? Then the remedy says so. */
static bool leaves_mirror(struct advice advice, const json_t *node)
{
    if (figure_at(node, .mirror) == NULL)
        return false;
    remedy_note(advice, phrase_of("The node starts without its mirror, so give it an empty one afterwards"));
    return true;
}

void remedy_rebuild(struct advice advice, const json_t *node, const char *when)
{
    uint32_t id = figure_id(node, .node);
    remedy_begin(advice, "%s, let the node fetch its data from the others, onto another disk", when);
    bool mirrored = leaves_mirror(advice, node); /* that side has the same data, and may be the bad disk */
    step_kill(advice, node);
    allow_new_directory(advice, node);
    step_start(advice, id,
               SETTINGS("data", "$NEW_DIRECTORY", "join", live_addresses(advice.exam->nodes, id).text, "id",
                        amount_of_count(id).text, mirrored ? "mirror" : NULL, ""));
}

static bool has_data(const json_t *node)
{
    return survey_answered(node) && !figure_holds(node, .gateway) && !node_is_empty(node);
}

/* A node that could not be examined may have the latest writes, and may go on serving the former cluster. */
static void warn_of_unexamined(struct advice advice, const json_t *lost)
{
    json_t *ids = json_array();
    FOR_EACH (node, advice.exam->nodes)
        if (!survey_answered(node) && !figure_holds(node, .gateway) && figure_at(node, .foreign) == NULL &&
            !ids_have(lost, figure_id(node, .node)))
            json_array_append(ids, figure_at(node, .node));
    if (json_array_size(ids) > 0)
        remedy_note(advice,
                    phrase_of("The commands leave out %s, which could not be examined. Stop each such node too, "
                              "and give its directory to `lockstep recover`, or writes that only it has are lost",
                              tally_nodes(ids).text));
    json_decref(ids);
}

/* The new directory is made inside the old one, because a service may be able to write nowhere else. */
void remedy_recover(struct advice advice, const json_t *lost, const char *when)
{
    const json_t *nodes = advice.exam->nodes, *first = figure_find(advice.exam->groups, .group, 0), *heir = NULL;
    FOR_EACH (node, nodes) {
        if (has_data(node) && data_path(node)[0] == '\0')
            return;
        if (heir == NULL && has_data(node))
            heir = node;
    }
    if (heir == NULL)
        return;
    uint32_t id = figure_id(heir, .node);
    struct phrase data = shell_word(data_path(heir)), survivors = data;
    remedy_begin(
        advice,
        "%s, and must never return, recover a cluster of one node, which you can then grow with --join. Writes "
        "that no remaining node has are lost, so first compare with your backup",
        when);
    bool mirrored = leaves_mirror(advice, heir);
    warn_of_unexamined(advice, lost);
    FOR_EACH (node, nodes)
        if (survey_answered(node))
            step_stop(advice, node);
    FOR_EACH (node, nodes) {
        if (node == heir || !has_data(node))
            continue;
        struct phrase source = phrase_of("%s:%s", host_of(public_address(nodes, node)).text, data_path(node));
        /* Only a whole copy gets its name, so a copy that was cut short can be repeated, and is never recovered. */
        remedy_step(advice, id, "(cd %s && rm -rf incoming && scp -r %s incoming && mv -T incoming survivor-%u)",
                    data.text, shell_word(source.text).text, figure_id(node, .node));
        survivors = phrase_of("%s %s/survivor-*", data.text, data.text); /* a list of them all might not fit */
    }
    bool byzantine = strcmp(figure_text(first, .protocol), "pbft") == 0; /* which needs four nodes */
    remedy_step(advice, id, "lockstep recover %s --former-nodes %s --nodes 1%s --data %s/recovered", survivors.text,
                tally_ids(figure_at(first, .member_ids), ",").text, byzantine ? " --protocol raft" : "", data.text);
    remedy_step(advice, id, "chown -R --reference=%s %s/recovered", data.text, data.text);
    step_start(advice, id,
               SETTINGS("data", phrase_of("%s/recovered/node-1", data_path(heir)).text, "id", "1", "peers", "", "join",
                        "", "protocol", byzantine ? "raft" : figure_text(first, .protocol), mirrored ? "mirror" : NULL,
                        ""));
}
