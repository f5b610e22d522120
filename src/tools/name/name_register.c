/* lockstep name register: keeps one instance of a service in the name service for as long as it lives (name.h).
 *
 * The instance is a key with a lease, which is renewed four times in its length. A renewal that finds no lease sets the
 * key again, so nothing has to be remembered through a failover or an outage. The command is never stopped because the
 * cluster is away. */
#define _GNU_SOURCE /* pipe2 */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/time.h"
#include "tools/cli.h"
#include "tools/name/name.h"
#include "host/real/clock.h"

enum { RENEWALS_PER_LEASE = 4, AGAIN_MS = 100, WAIT_MS_MAX = 3000, NOT_STARTED = 127, SIGNALLED = 128 };

struct registration {
    struct name_client *client;
    char name[2 * NAME_TEXT_SIZE], key[NAME_KEY_SIZE], seconds[24];
    char *value;
    struct name_check *check; /* NULL: none */
    int64_t period_ns;
    bool listed;  /* the key was set, and is not known to be gone */
    bool touched; /* it may have been set */
    bool sick;    /* the last check has failed */
    bool away;    /* the last command to the cluster has failed */
    bool yields;  /* the key has the value of another process with the same --id */
    bool blind;   /* the user may not read the key */
    pid_t child;  /* 0: there is none */
};

/* ---- what is registered ---- */

static bool own_address(const struct name_client *client, char out[INET6_ADDRSTRLEN])
{
    struct sockaddr_in6 v6 = {0};
    struct sockaddr_in v4;
    socklen_t size = sizeof v6;
    if (getsockname(resp_client_descriptor(client->nodes.link.client), (struct sockaddr *)&v6, &size) != 0)
        return false;
    memcpy(&v4, &v6, sizeof v4);
    const void *bytes = v6.sin6_family == AF_INET ? (const void *)&v4.sin_addr : &v6.sin6_addr;
    return inet_ntop(v6.sin6_family, bytes, out, INET6_ADDRSTRLEN) != NULL;
}

static char *value_of(const struct name_wish *wish, const char *host)
{
    json_t *tags = json_array();
    for (uint32_t i = 0; i < wish->tags.count; i++)
        json_array_append_new(tags, json_string(wish->tags.list[i]));
    json_t *entry = json_pack("{s:s, s:i, s:i, s:i, s:o}", "host", host, "port", wish->port, "priority", wish->priority,
                              "weight", wish->weight, "tags", tags);
    if (wish->ttl_ns > 0)
        json_object_set_new(entry, "ttl", json_integer(wish->ttl_ns / NS_PER_S));
    char *text = json_dumps(entry, JSON_COMPACT);
    json_decref(entry);
    return text;
}

/* It also waits until the cluster is there and allows it, before any command is started. False after a complaint. */
static bool describe(struct registration *self, const struct name_wish *wish, const char *service)
{
    char full[NAME_TEXT_SIZE], own[INET6_ADDRSTRLEN], id[INET6_ADDRSTRLEN + 8];
    name_of_service(self->client, wish, service, full);
    if (!name_connect(self->client))
        return false;
    if (wish->host == NULL && !own_address(self->client, own)) {
        fprintf(stderr, "lockstep name: cannot tell the address of this machine; give it with --host\n");
        return false;
    }
    const char *host = wish->host != NULL ? wish->host : own;
    snprintf(id, sizeof id, "%s%s-%u", host[0] == ':' ? "0" : "", host, wish->port);
    for (char *at = id; (at = strpbrk(at, ".:")) != NULL;)
        *at = '-';
    snprintf(self->name, sizeof self->name, "%.63s.%s", wish->id != NULL ? wish->id : id, full);
    if (!name_key(self->name, self->key))
        subcommand_refuse(&cli_name, "the name %s is over the limit of 253 bytes; give a shorter --id", self->name);
    snprintf(self->seconds, sizeof self->seconds, "%lld", (long long)(wish->lease_ns / NS_PER_S));
    self->value = value_of(wish, host);
    self->touched = true; /* an earlier run may have left the key */
    return self->value != NULL && name_ask(self->client, (const char *const[]){"NAME.RENEW", self->key, NULL}, NULL);
}

/* ---- keeping it ---- */

static void note_outcome(struct registration *self, enum cluster_outcome outcome)
{
    bool told = outcome == CLUSTER_OK;
    if (!told && !self->away)
        name_complain(self->client, outcome, "trying again");
    if (told && self->away) {
        fprintf(stderr, "lockstep name: %s answers\n", self->client->nodes.link.address);
        name_client_discover(self->client, NULL);
    }
    self->away = !told;
}

/* Negative if it has failed, and else the number that the cluster answers, or 0. */
static int64_t tell(struct registration *self, const char *const *words)
{
    struct resp_value answer;
    enum cluster_outcome outcome = name_try(self->client, words, &answer);
    int64_t number = outcome == CLUSTER_OK ? answer.integer : -1;
    note_outcome(self, outcome);
    resp_value_free(&answer);
    return number;
}

/* If another process has registered under the same name since, the key is that one's to renew and to delete. False: the
 * cluster is away. A user who may not read the key goes on without knowing. It does not ask again, because each refusal
 * sends the client on to the next node, which may be down. */
static bool look_at_owner(struct registration *self)
{
    if (self->blind)
        return true;
    struct resp_value answer;
    enum cluster_outcome outcome = name_try(self->client, (const char *const[]){"NAME.LIST", self->key, NULL}, &answer);
    if (cluster_may_pass(outcome)) {
        note_outcome(self, outcome);
        return false;
    }
    self->blind = outcome == CLUSTER_DENIED && cluster_error_is(&self->client->nodes.link, "NOPERM");
    bool yields = outcome == CLUSTER_OK && answer.count >= 2 && answer.items[0].text != NULL &&
                  answer.items[1].text != NULL && strcmp(answer.items[0].text, self->key) == 0 &&
                  strcmp(answer.items[1].text, self->value) != 0;
    if (yields && !self->yields)
        fprintf(stderr,
                "lockstep name: another process has registered %s, so this one waits until that has gone; give each "
                "instance its own --id\n",
                self->name);
    self->yields = yields;
    resp_value_free(&answer);
    return true;
}

static bool enter(struct registration *self)
{
    if (self->listed && !look_at_owner(self))
        return false;
    if (self->listed && self->yields)
        return true;
    int64_t left = self->listed ? tell(self, (const char *const[]){"NAME.RENEW", self->key, NULL}) : 0;
    if (left != 0)
        return left > 0;
    self->touched = true;
    self->listed = tell(self, (const char *const[]){"NAME.PUT", self->key, self->value, self->seconds, NULL}) >= 0;
    if (self->listed)
        fprintf(stderr, "lockstep name: %s is registered\n", self->name);
    return self->listed;
}

static bool leave(struct registration *self)
{
    if (self->listed && !look_at_owner(self))
        return false;
    self->touched &= !self->yields;
    self->listed = self->yields = false;
    if (self->touched && tell(self, (const char *const[]){"NAME.DEL", self->key, NULL}) >= 0)
        self->touched = false;
    return !self->touched;
}

/* Returns the time until the next round. */
static int64_t keep(struct registration *self)
{
    char why[CLUSTER_WHY_SIZE];
    int64_t began_ns = clock_monotone_ns();
    bool sick = self->check != NULL &&
                !name_check_passes(self->check, self->client->nodes.link.login.timeout_ms, why, sizeof why);
    if (sick && !self->sick)
        fprintf(stderr, "lockstep name: %s is not registered while its check fails: %s\n", self->name, why);
    self->sick = sick;
    bool done = sick ? leave(self) : enter(self);
    int64_t period_ns = sick && self->period_ns > NS_PER_S ? NS_PER_S : self->period_ns;
    int64_t left_ns = done ? began_ns + period_ns - clock_monotone_ns() : 0;
    return left_ns > AGAIN_MS * NS_PER_MS ? left_ns : AGAIN_MS * NS_PER_MS;
}

/* Asks each node once. The connection that is open does not count, since its node may have closed it long ago. If none
 * answers, the lease ends it. */
static void withdraw(struct registration *self)
{
    uint32_t tries = self->client->nodes.count + (self->client->nodes.link.client != NULL);
    for (uint32_t i = 0; i < tries && !leave(self); i++)
        continue;
}

/* ---- the command ---- */

/* The command is sent SIGTERM if this process is killed. False after a complaint. */
static bool start(struct registration *self, char **command, const sigset_t *mask)
{
    int ends[2], error = 0;
    pid_t parent = getpid();
    (void)signal(SIGCHLD, SIG_DFL); /* if it were ignored, the command would leave no status */
    if (pipe2(ends, O_CLOEXEC) != 0 || (self->child = fork()) < 0) {
        fprintf(stderr, "lockstep name: cannot start a process: %s\n", strerror(errno));
        return false;
    }
    if (self->child == 0) {
        (void)signal(SIGPIPE, SIG_DFL);
        sigprocmask(SIG_SETMASK, mask, NULL);
        if (prctl(PR_SET_PDEATHSIG, SIGTERM) == 0 && getppid() == parent)
            execvp(command[0], command);
        error = errno;
        _exit(write(ends[1], &error, sizeof error) < 0 ? 1 : NOT_STARTED);
    }
    close(ends[1]);
    bool started = read(ends[0], &error, sizeof error) == 0;
    close(ends[0]);
    if (!started)
        fprintf(stderr, "lockstep name: cannot run %s: %s\n", command[0], strerror(error));
    return started;
}

static bool is_ignored(int number)
{
    struct sigaction action;
    return sigaction(number, NULL, &action) == 0 && action.sa_handler == SIG_IGN;
}

static int run(struct registration *self, const sigset_t *signals)
{
    bool ending = false;
    for (int64_t next_ns = 0;;) {
        int64_t left_ns = ending ? NS_PER_S : next_ns - clock_monotone_ns();
        left_ns = left_ns > 0 ? left_ns : 0;
        siginfo_t info;
        int status, number = sigtimedwait(signals, &info, &(struct timespec){left_ns / NS_PER_S, left_ns % NS_PER_S});
        if (self->child != 0 && waitpid(self->child, &status, WNOHANG) == self->child) {
            withdraw(self);
            return WIFEXITED(status) ? WEXITSTATUS(status) : SIGNALLED + WTERMSIG(status);
        }
        if (number < 0 && !ending && clock_monotone_ns() >= next_ns) {
            left_ns = keep(self);
            next_ns = clock_monotone_ns() + left_ns;
        }
        if (number < 0 || number == SIGCHLD)
            continue;
        /* The name goes first, so that no new client finds a service that is stopping. */
        ending |= self->child == 0 || number == SIGTERM || (number == SIGINT && !is_ignored(SIGINT));
        if (ending)
            withdraw(self);
        if (self->child == 0)
            return CLI_OK;
        if (info.si_code != SI_KERNEL) /* a terminal tells the command itself */
            (void)kill(self->child, number);
    }
}

/* A signal that is blocked arrives even if it is ignored, as SIGHUP is under nohup, and SIGINT in the background of a
 * script. A command inherits that, and decides for itself. */
static sigset_t awaited_signals(bool has_command)
{
    sigset_t signals;
    sigemptyset(&signals);
    sigaddset(&signals, SIGCHLD);
    sigaddset(&signals, SIGTERM);
    for (const int *number = (const int[]){SIGHUP, SIGINT, 0}; *number != 0; number++)
        if (has_command || !is_ignored(*number))
            sigaddset(&signals, *number);
    return signals;
}

static void check_wish(const struct name_wish *wish, struct name_check *check)
{
    uint8_t bytes[16];
    if (wish->port == 0)
        subcommand_refuse(&cli_name, "register needs --port, the port at which the service listens");
    if (wish->host != NULL && name_address(wish->host, bytes) == 0)
        subcommand_refuse(&cli_name, "--host takes an IPv4 or IPv6 address, not '%s'", wish->host);
    if (wish->id != NULL && !name_is_label(wish->id, strlen(wish->id), "-_"))
        subcommand_refuse(&cli_name, "--id takes 1 to 63 letters, digits, - and _");
    if (wish->check != NULL && !name_check_read(wish->check, check))
        subcommand_refuse(&cli_name,
                          "--check takes http://HOST[:PORT][/PATH], the same with https, or tcp://HOST:PORT");
}

int name_register(struct name_client *client, const struct name_wish *wish, char **words, int count)
{
    static struct name_check check;
    check_wish(wish, &check);
    struct registration self = {.client = client,
                                .check = wish->check != NULL ? &check : NULL,
                                .period_ns = wish->lease_ns / RENEWALS_PER_LEASE};
    int status = CLI_FAILED;
    client->patient = true;
    if (describe(&self, wish, words[0])) {
        name_client_discover(client, self.name);
        cluster_close(&client->nodes.link);
        client->nodes.link.login.timeout_ms = self.period_ns < WAIT_MS_MAX * NS_PER_MS
                                                  ? (int)(self.period_ns / NS_PER_MS)
                                                  : WAIT_MS_MAX;
        sigset_t signals = awaited_signals(count > 1), before;
        sigprocmask(SIG_BLOCK, &signals, &before);
        status = count == 1 || start(&self, words + 1, &before) ? run(&self, &signals) : NOT_STARTED;
    }
    free(self.value);
    return status;
}
