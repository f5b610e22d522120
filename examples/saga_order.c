/* An order is paid for and shipped, or else refunded, whenever its workers are killed.
 *
 *     saga_order ADDRESSES SHOP order ID DESTINATION   places an order, and waits for its end
 *     saga_order ADDRESSES SHOP work [N]               is a worker; with N, it stops itself (SIGSTOP) at its Nth line
 *
 * The directory SHOP stands in for the warehouse, the bank and the carrier. It has one symbolic link for each request
 * that they have carried out. The link's name is the request's key, so a repeated request changes nothing. */
#define _POSIX_C_SOURCE 200809L
#include <errno.h>
#include <lockstep_saga.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static int lines_until_stop;

static void say(const struct lockstep_step *step, const char *when, const char *request)
{
    printf("%s: %s %s\n", step->facts->id, when, request);
    fflush(stdout);
    if (lines_until_stop > 0 && --lines_until_stop == 0)
        raise(SIGSTOP);
}

static int record(const char *key, const char *text)
{
    return symlink(text, key) == 0 || errno == EEXIST;
}

static enum lockstep_step_outcome ask_service(const struct lockstep_step *step, const char *request, int possible)
{
    char text[400];
    snprintf(text, sizeof text, "%s %s %.64s", step->facts->id, request, (const char *)step->argument.data);
    say(step, "before", request);
    /* A compensation also uses up its action's key, in case that action has yet to arrive. */
    int answered = !possible ||
                   ((step->action_key == NULL || record(step->action_key, "void")) && record(step->key, text));
    say(step, "after", request);
    return !answered ? LOCKSTEP_STEP_RETRY : possible ? LOCKSTEP_STEP_DONE : LOCKSTEP_STEP_REFUSED;
}

static enum lockstep_step_outcome act(void *context, const struct lockstep_step *step)
{
    (void)context;
    lockstep_step_result(step, step->key, strlen(step->key)); /* serves as the receipt */
    return ask_service(step, step->name, 1);
}

static enum lockstep_step_outcome undo(void *context, const struct lockstep_step *step)
{
    (void)context;
    return ask_service(step, strcmp(step->name, "charge") == 0 ? "refund" : "release", 1);
}

static enum lockstep_step_outcome ship(void *context, const struct lockstep_step *step)
{
    int possible = strcmp(step->facts->input.data, "nowhere") != 0;
    const char *result = possible ? "shipped" : "the carrier does not go there";
    (void)context;
    lockstep_step_result(step, result, strlen(result));
    return ask_service(step, "ship", possible);
}

static void order(void *context, struct lockstep_saga *saga, const struct lockstep_saga_facts *facts)
{
    struct lockstep_part receipt;
    (void)context, (void)facts;
    lockstep_saga_step(saga, "reserve", act, undo, "2 books", sizeof "2 books", NULL);
    lockstep_saga_step(saga, "charge", act, undo, "30 euros", sizeof "30 euros", &receipt);
    lockstep_saga_sleep(saga, "cooling-off", 200);
    lockstep_saga_step(saga, "ship", ship, NULL, receipt.data, receipt.size + 1, NULL);
}

static int place(struct lockstep_sagas *sagas, const char *id, const char *destination)
{
    struct lockstep_part detail = {"", 0};
    int state = lockstep_sagas_start(sagas, id, destination, strlen(destination));
    while (state >= 0 && (state = lockstep_sagas_state(sagas, id, &detail)) > 0 && state < LOCKSTEP_SAGA_STUCK)
        poll(NULL, 0, 200);
    if (state < 0)
        fprintf(stderr, "%s\n", lockstep_sagas_why(sagas));
    else
        printf("%s: %s%s\n", id, state == LOCKSTEP_SAGA_COMPENSATED ? "refunded, because " : "",
               (const char *)detail.data);
    lockstep_sagas_close(sagas);
    return state != LOCKSTEP_SAGA_DONE && state != LOCKSTEP_SAGA_COMPENSATED;
}

int main(int argc, char **argv)
{
    int places = argc == 6 && strcmp(argv[3], "order") == 0;
    if (!places && (argc < 4 || argc > 5 || strcmp(argv[3], "work") != 0)) {
        fprintf(stderr, "usage: %s ADDRESSES SHOP (order ID DESTINATION | work [N])\n", argv[0]);
        return 2;
    }
    struct lockstep_sagas_options options = {sizeof options, argv[1], .run = order, .lease_ms = 1000,
                                             .password = getenv("REDISCLI_AUTH")};
    struct lockstep_sagas *sagas;
    char why[LOCKSTEP_WHY_SIZE];
    if (lockstep_sagas_open(argv[2], &options, &sagas, why, sizeof why) != LOCKSTEP_OK) {
        fprintf(stderr, "%s\n", why);
        return 1;
    }
    if (places)
        return place(sagas, argv[4], argv[5]);
    if ((mkdir(argv[2], 0777) != 0 && errno != EEXIST) || chdir(argv[2]) != 0) {
        perror(argv[2]);
        return 1;
    }
    lines_until_stop = argc == 5 ? (int)strtol(argv[4], NULL, 10) : 0;
    for (;;)
        if (lockstep_sagas_work(sagas, -1) < 0) {
            fprintf(stderr, "%s\n", lockstep_sagas_why(sagas));
            sleep(1);
        }
}
