/* The connections to donors, and the questions on them (donors_ask.h). */
#include "tools/backup/donors_ask.h"

#include <stdio.h>
#include <uv.h>

#include "tools/common/remote.h"

enum { TIMEOUT_MS = 3000, REST_S = 5 };

/* ---- one donor ---- */

void donors_add(struct donors *donors, const char *address, size_t size)
{
    if (size == 0 || donors->count == DONORS_MAX)
        return;
    struct donor *new = &donors->list[donors->count];
    char text[CLUSTER_ADDRESS_SIZE];
    snprintf(text, sizeof text, "%.*s", (int)size, address);
    cluster_link_init(&new->link, cluster_login_of_process(TIMEOUT_MS), text);
    for (const struct donor *known = donors->list; known < new; known++)
        if (strcmp(known->link.address, text) == 0)
            return;
    donors->count++;
}

void donors_name(struct donors *donors, const char *addresses)
{
    for (char address[CLUSTER_ADDRESS_SIZE]; addresses_next(&addresses, address, sizeof address);)
        donors_add(donors, address, strlen(address));
    donors->named = donors->count;
    donors->witnesses = 1;
    snprintf(donors->why, sizeof donors->why, "--address names no node");
}

enum cluster_outcome donors_connect(struct donors *donors, struct donor *donor)
{
    bool was_closed = donor->link.client == NULL;
    enum cluster_outcome outcome = cluster_open(&donor->link);
    donors->connections += was_closed && outcome == CLUSTER_OK;
    return outcome;
}

void donors_let_go(struct donors *donors)
{
    for (struct donor *donor = donors->list; donor < donors->list + donors->count; donor++) {
        if (donor->may_leave)
            cluster_close(&donor->link);
        donor->may_leave = false;
    }
}

static int note_failure(struct donors *donors, const struct cluster_link *link, enum cluster_outcome outcome)
{
    bool lacks_rights = link->client != NULL && cluster_error_is(link, "NOPERM");
    snprintf(donors->why, sizeof donors->why, "%.380s%s", link->why,
             lacks_rights ? ". It needs +group.directory +lockstep|status +backup.offer +backup.state +backup.log "
                            "+backup.mark"
                          : "");
    donors->hopeful |= outcome == CLUSTER_BUSY || outcome == CLUSTER_TIMEOUT;
    if (link->client == NULL)
        return outcome == CLUSTER_TIMEOUT ? ERROR_TIMEOUT : ERROR_IO;
    return cluster_error_is(link, "GONE") ? ERROR_NOT_FOUND : outcome == CLUSTER_BUSY ? ERROR_BUSY : ERROR_INVALID;
}

/* Passes on the error of something that began at that time. */
static int rest_if_slow(struct donor *donor, uint64_t began_ns, int error)
{
    if (uv_hrtime() - began_ns > NS_PER_S)
        donor->rest_until_ns = uv_hrtime() + REST_S * NS_PER_S;
    return error;
}

static int append_question(struct resp_client *client, const struct question *question)
{
    char texts[NUMBERS_MAX][24];
    const char *words[1 + NUMBERS_MAX] = {question->command};
    for (int i = 0; i < question->count; i++) {
        snprintf(texts[i], sizeof texts[i], "%" PRIu64, question->numbers[i]);
        words[1 + i] = texts[i];
    }
    return resp_client_append(client, 1 + question->count, words, NULL);
}

/* Sends those that are meant for this donor. Errors as of donors_ask. */
static int send_questions(struct donors *donors, uint32_t place, const struct question *questions, uint32_t count)
{
    struct donor *donor = &donors->list[place];
    uint64_t began_ns = uv_hrtime();
    if (donor->rest_until_ns > began_ns)
        return ERROR_IO;
    enum cluster_outcome outcome = donors_connect(donors, donor);
    if (outcome == CLUSTER_OK) {
        int status = OK;
        for (uint32_t i = 0; i < count && status == OK; i++)
            if (has(questions[i].asked, place))
                status = append_question(donor->link.client, &questions[i]);
        if (status != OK || (status = resp_client_flush(donor->link.client)) != OK)
            outcome = cluster_break_off(&donor->link, status);
    }
    return outcome == CLUSTER_OK ? OK : rest_if_slow(donor, began_ns, note_failure(donors, &donor->link, outcome));
}

static int read_answer(struct donors *donors, uint32_t place, struct tally *tally)
{
    struct donor *donor = &donors->list[place];
    struct cluster_link *link = &donor->link;
    struct resp_value answer;
    uint64_t began_ns = uv_hrtime();
    int status = resp_client_read(link->client, &answer);
    enum cluster_outcome outcome = status == OK ? cluster_judge(link, &answer) : cluster_break_off(link, status);
    if (outcome == CLUSTER_OK && tally != NULL) {
        tally->answers[place] = answer;
        tally->from = with(tally->from, place);
    } else {
        resp_value_free(&answer);
    }
    return outcome == CLUSTER_OK ? OK : rest_if_slow(donor, began_ns, note_failure(donors, link, outcome));
}

int donors_ask(struct donors *donors, uint32_t place, struct tally *tally, const char *command, int count,
               const uint64_t *numbers)
{
    struct question question = {with(nobody, place), command, .count = count};
    for (int i = 0; i < count; i++)
        question.numbers[i] = numbers[i];
    int error = send_questions(donors, place, &question, 1);
    return error == OK ? read_answer(donors, place, tally) : error;
}

/* ---- several donors ---- */

uint32_t donors_ask_together(struct donors *donors, const struct question *questions, uint32_t count)
{
    const struct question *end = questions + count;
    struct donor_set asked = nobody;
    uint32_t refused = 0;
    for (const struct question *question = questions; question < end; question++)
        for (EACH(i, question->asked))
            asked = with(asked, i);
    for (EACH(i, asked))
        if (send_questions(donors, i, questions, count) != OK)
            asked = without(asked, i);
    for (EACH(i, asked))
        for (const struct question *question = questions; question < end; question++)
            if (has(question->asked, i) && donors->list[i].link.client != NULL)
                refused += read_answer(donors, i, question->tally) == ERROR_INVALID;
    return refused;
}
