/* A test that has lockstep judge its own system: a register with a copy that lags behind. It writes down what two
 * clients see, and asks at two levels.
 *
 *     cc check_history.c $(pkg-config --cflags --libs lockstep-check) && ./a.out */
#include <stdio.h>
#include <string.h>

#include <lockstep_check.h>

static char history[4096];
static int original, copy;

static void note(int client, const char *type, const char *function, const int *value)
{
    char number[16] = "null";
    size_t used = strlen(history);
    if (value != NULL)
        snprintf(number, sizeof number, "%d", *value);
    snprintf(history + used, sizeof history - used, "{\"process\":%d,\"type\":\"%s\",\"f\":\"%s\",\"value\":%s}\n",
             client, type, function, number);
}

static void write_original(int client, int value)
{
    note(client, "invoke", "write", &value);
    copy = original;
    original = value;
    note(client, "ok", "write", &value);
}

static void read_copy(int client)
{
    note(client, "invoke", "read", NULL);
    note(client, "ok", "read", &copy);
}

static enum lockstep_verdict check(const char *consistency)
{
    static const char *const words[] = {"ok", "illegal", "unknown"};
    struct lockstep_check_options options = LOCKSTEP_CHECK_OPTIONS;
    char why[LOCKSTEP_CHECK_WHY_SIZE];
    options.model = "register";
    options.consistency = consistency;
    options.initial = "0";
    enum lockstep_verdict verdict = lockstep_check_history(history, strlen(history), &options, why, sizeof why);
    printf("%s: %s %s\n", consistency, words[verdict], why);
    return verdict;
}

int main(void)
{
    for (int value = 1; value <= 3; value++) {
        write_original(0, value);
        read_copy(1);
    }
    return check("sequential") == LOCKSTEP_VERDICT_OK && check("linearizable") == LOCKSTEP_VERDICT_ILLEGAL ? 0 : 1;
}
