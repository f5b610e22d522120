/* Asking all nodes (survey.h): all but the first at once, so that silent ones cost one timeout together. */
#include "cli/watch/survey.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/error.h"

enum { TIMEOUT_MS = 1500, COMMAND_SIZE_MAX = 200 };

struct surveyor surveyor_of_process(void)
{
    struct reach *reach = reach_of_process();
    return (struct surveyor){reach, reach->user, resp_client_password(), TIMEOUT_MS};
}

static bool begins(const char *text, const char *word)
{
    return strncmp(text, word, strlen(word)) == 0;
}

int survey_command(struct resp_client *client, int count, const char *const *words, struct resp_value *out,
                   char why[SURVEY_WHY_SIZE])
{
    *out = (struct resp_value){0};
    int status = resp_client_command(client, count, words, out);
    if (status != OK) {
        snprintf(why, SURVEY_WHY_SIZE, "no answer to %s: %s", words[0], error_text(status));
        return ERROR_IO;
    }
    if (!resp_value_is_error(out))
        return OK;
    json_t *text = printable(out->text, out->size);
    snprintf(why, SURVEY_WHY_SIZE, "%.300s", text != NULL ? json_string_value(text) : "");
    json_decref(text);
    resp_value_free(out);
    *out = (struct resp_value){0};
    return begins(why, "NOAUTH") || begins(why, "WRONGPASS") || begins(why, "NOPERM") ? ERROR_PERMISSION : ERROR_IO;
}

int survey_connect(const struct surveyor *surveyor, const char *address, struct resp_client **out,
                   char why[SURVEY_WHY_SIZE])
{
    if (resp_client_connect(out, surveyor->reach, address, surveyor->timeout_ms, why, SURVEY_WHY_SIZE) != OK)
        return ERROR_IO;
    bool named = surveyor->user != NULL && surveyor->user[0] != '\0';
    if (!named && surveyor->password == NULL)
        return OK;
    const char *const words[] = {"AUTH", named ? surveyor->user : "default",
                                 surveyor->password != NULL ? surveyor->password : ""};
    struct resp_value answer;
    int status = survey_command(*out, 3, words, &answer, why);
    resp_value_free(&answer);
    if (status != OK && begins(why, "CLUSTERDOWN")) /* it knows no users yet, and tells of itself without */
        status = OK;
    if (status != OK)
        resp_client_close(*out);
    return status;
}

static json_t *words_joined(const struct resp_value *words)
{
    char line[COMMAND_SIZE_MAX + sizeof "..."];
    size_t size = 0;
    for (const struct resp_value *word = words->items; word < words->items + words->count; word++)
        for (size_t i = 0; i <= word->size && size < sizeof line; i++)
            line[size++] = i < word->size ? word->text[i] : ' ';
    if (size < sizeof line)
        return printable(line, size - 1);
    for (size = COMMAND_SIZE_MAX; size > 0 && (line[size] & 0xc0) == 0x80;) /* not within a character */
        size--;
    memset(line + size, '.', 3);
    return printable(line, size + 3);
}

static json_t *slow_commands(const struct resp_value *log, uint32_t node)
{
    json_t *slow = json_array();
    for (size_t i = 0; i < log->count; i++) {
        const struct resp_value *fields = log->items[i].items;
        if (log->items[i].count >= 5 && fields[3].count > 0)
            json_array_append_new(slow, json_pack("{s:I, s:I, s:I, s:o, s:o}", "node", (json_int_t)node, "time_s",
                                                  (json_int_t)fields[1].integer, "took_us",
                                                  (json_int_t)fields[2].integer, "command", words_joined(&fields[3]),
                                                  "client", printable(fields[4].text, fields[4].size)));
    }
    return slow;
}

int survey_node(const struct surveyor *surveyor, const char *address, json_t **out, char why[SURVEY_WHY_SIZE])
{
    struct resp_client *client;
    struct resp_value status, info = {0}, log = {0};
    *out = NULL;
    int error = survey_connect(surveyor, address, &client, why);
    if (error != OK)
        return error;
    error = survey_command(client, 2, (const char *const[]){"LOCKSTEP", "STATUS"}, &status, why);
    if (error == OK)
        error = survey_command(client, 1, (const char *const[]){"INFO"}, &info, why);
    if (error == OK) /* who may not see commands sees the rest */
        (void)survey_command(client, 2, (const char *const[]){"SLOWLOG", "GET"}, &log, why);
    if (status.text != NULL && info.text != NULL)
        *out = figures_read(status.text, info.text);
    if (*out != NULL) {
        json_object_set_new(*out, "address", printable(address, strlen(address)));
        json_object_set_new(*out, "slow", slow_commands(&log, figure_id(*out, "node")));
    } else if (error == OK) {
        snprintf(why, SURVEY_WHY_SIZE, "its answer is not the status of a node");
        error = ERROR_IO;
    }
    resp_value_free(&status);
    resp_value_free(&info);
    resp_value_free(&log);
    resp_client_close(client);
    return error;
}

struct visit {
    const struct surveyor *surveyor;
    const json_t *peer;
    json_t *figures;
    pthread_t thread;
    bool threaded;
};

static void *visit_peer(void *context)
{
    struct visit *visit = context;
    const char *address = figure_text(visit->peer, "client_address");
    uint32_t node = figure_id(visit->peer, "node");
    char why[SURVEY_WHY_SIZE] = "its address for clients is not known";
    if (address[0] != '\0' && survey_node(visit->surveyor, address, &visit->figures, why) == OK) {
        if (figure_id(visit->figures, "node") == node)
            return NULL;
        snprintf(why, sizeof why, "node %u answers at its address", figure_id(visit->figures, "node"));
        json_decref(visit->figures);
    }
    visit->figures = json_pack("{s:I, s:s, s:b, s:o}", "node", (json_int_t)node, "address", address, "gateway",
                               figure_holds(visit->peer, "gateway"), "silent", printable(why, strlen(why)));
    return NULL;
}

static void insert_in_order(json_t *nodes, json_t *node)
{
    size_t place = json_array_size(nodes);
    while (place > 0 && figure(json_array_get(nodes, place - 1), "node") > figure(node, "node"))
        place--;
    json_array_insert_new(nodes, place, node);
}

int survey_cluster(const struct surveyor *surveyor, const char *address, json_t **out, char why[SURVEY_WHY_SIZE])
{
    json_t *first;
    int error = survey_node(surveyor, address, &first, why);
    *out = NULL;
    if (error != OK)
        return error;
    struct visit visits[SURVEY_NODES_MAX - 1];
    const json_t *peers = figure_at(first, "peers");
    size_t count = 0;
    for (; count < json_array_size(peers) && count < SURVEY_NODES_MAX - 1; count++) {
        struct visit *visit = &visits[count];
        *visit = (struct visit){.surveyor = surveyor, .peer = json_array_get(peers, count)};
        visit->threaded = pthread_create(&visit->thread, NULL, visit_peer, visit) == 0;
    }
    *out = json_array();
    for (struct visit *visit = visits; visit < visits + count; visit++) {
        if (visit->threaded)
            pthread_join(visit->thread, NULL);
        else
            visit_peer(visit);
        insert_in_order(*out, visit->figures);
    }
    insert_in_order(*out, first);
    return OK;
}
