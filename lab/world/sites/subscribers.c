/* Publishers and subscribers, and their checks (subscribers.h). */
#include "lab/world/sites/subscribers.h"

#include "base/panic.h"
#include "node/node_members.h"

enum { MESSAGES_MAX = 1 << 15, TOPICS = 2 };
static const char channels[SUBSCRIBER_ROLES] = {[HEARS_SAFE] = 's', [HEARS_FIFO] = 'f', [HEARS_LOG] = 'l'};

struct user {
    uint32_t awaited;                    /* answers */
    uint32_t topics;                     /* that it has seen to exist */
    uint32_t number;                     /* the message that it published last, or heard last */
    uint32_t last_from[WORLD_NODES_MAX]; /* by the place of the publisher */
    uint8_t heard[MESSAGES_MAX / 8];     /* a bit for each message */
    bool subscribed;
};

struct message {
    uint32_t place; /* of its publisher */
    uint32_t next;  /* in its channel; 0: nobody has heard one behind it */
    bool heard, refused, may_be_late;
};

struct subscribers_state subscribers;

static struct run {
    struct user users[WORLD_NODES_MAX][SUBSCRIBER_ROLES];
    struct message messages[MESSAGES_MAX];
    uint32_t count;
} * run;

void subscribers_begin(struct subscribers_plot plot)
{
    subscribers = (struct subscribers_state){.plot = plot};
    run = sites_map(run, sizeof *run, sizeof *run);
}

/* ---- judging ---- */

static void judge_fate(struct world *world, uint32_t number)
{
    if (run->messages[number].heard && run->messages[number].refused)
        world_fail(world, "REFUSED", "message %u was refused, and a subscriber heard it", number);
}

static void hear_message(struct world *world, const struct process *process, enum subscriber_role role, uint32_t number)
{
    invariant(number >= 1 && number <= run->count, "a subscriber hears only what was published");
    struct user *user = &run->users[process->place][role];
    struct message *message = &run->messages[number], *before = &run->messages[user->number];
    uint32_t *last = &user->last_from[message->place];
    uint8_t bit = (uint8_t)(1 << number % 8);
    message->heard = true;
    judge_fate(world, number);
    if ((user->heard[number / 8] & bit) != 0 || (number < *last && !message->may_be_late))
        world_fail(world, "FIFO", "a subscriber of %c:c at node %u heard message %u of node %u behind %u",
                   channels[role], process->id, number, message->place + 1, *last);
    if (role != HEARS_FIFO && user->number != 0 && before->next != 0 && before->next != number)
        world_fail(world, "MESSAGE", "behind message %u a subscriber of %c:c at node %u heard %u, and another one %u",
                   user->number, channels[role], process->id, number, before->next);
    before->next = user->number = number;
    *last = number > *last ? number : *last;
    user->heard[number / 8] |= bit;
    subscribers.served[role] |= world->healed ? place_set_of(process->place) : 0;
    subscribers.heard[role]++;
}

static void hear_as_subscriber(struct world *world, struct line *line, enum subscriber_role role, const char *text)
{
    const struct process *process = line->site->process;
    uint32_t number = 0;
    if (sscanf(text, ">3 $7 message $3 %*c:c $%*d %u", &number) == 1) {
        hear_message(world, process, role, number);
        return;
    }
    if (strstr(text, "members") != NULL && subscribers.plot.hear_view != NULL)
        subscribers.plot.hear_view(world, line, text);
    run->users[process->place][role].subscribed |= strstr(text, "subscribe") != NULL && text[0] == '>';
    if (text[0] == '-')
        line_close(line);
}

static void hear_as_publisher(struct world *world, struct user *user, const char *text)
{
    user->awaited--;
    if (user->topics < TOPICS) {
        user->topics += text[0] == '*';
    } else if (text[0] == ':') {
        run->messages[user->number].may_be_late = false;
    } else if (strncmp(text, "-CLUSTERDOWN", strlen("-CLUSTERDOWN")) == 0 ||
               strncmp(text, "-LOADING", strlen("-LOADING")) == 0) {
        run->messages[user->number].refused = true;
        judge_fate(world, user->number);
    }
}

/* ---- asking ---- */

/* Until its node knows a topic, PUBLISH would go through the log. */
static void ask_as_publisher(struct line *line, struct user *user)
{
    const struct process *process = line->site->process;
    if (user->topics < TOPICS) {
        user->topics = 0;
        user->awaited = 2 * TOPICS;
        line_say(line, "GROUP.CREATE s SERVICE topic SAFE yes PREFIX s:\n"
                       "GROUP.CREATE f SERVICE topic ORDER fifo PREFIX f:\nGROUP.MEMBERS s\nGROUP.MEMBERS f\n");
        return;
    }
    user->number = ++run->count;
    user->awaited = 1;
    invariant(run->count < MESSAGES_MAX, "the publishers have room for their messages");
    uint32_t role = HEARS_SAFE + run->count % (TOPICS + (uint32_t)subscribers.plot.uses_log);
    run->messages[run->count] = (struct message){
        .place = process->place, .may_be_late = role == HEARS_LOG || node_follows(process->node, process->id)};
    line_say(line, "PUBLISH %c:c %u\n", channels[role], run->count);
}

void subscribers_serve(struct world *world, struct line *line, enum subscriber_role role)
{
    struct user *user = &run->users[line->site->process->place][role];
    for (char text[SITE_ANSWER_SIZE]; line_hear(line, text);)
        if (role == PUBLISHES)
            hear_as_publisher(world, user, text);
        else
            hear_as_subscriber(world, line, role, text);
    if (line_connects(line)) {
        if (user->subscribed && subscribers.plot.hear_close != NULL)
            subscribers.plot.hear_close(world, line);
        *user = (struct user){0};
        if (role == HEARS_LOG)
            line_say(line, "HELLO 3\nSUBSCRIBE %c:c\n", channels[role]);
        else if (role != PUBLISHES)
            line_say(line, "HELLO 3\nGROUP.WATCH %c\nSUBSCRIBE %c:c\n", channels[role], channels[role]);
    }
    if (role == PUBLISHES && line_is_open(line) && user->awaited == 0 && !subscribers.publishers_rest &&
        random_chance(&sites.random, 1, subscribers.plot.one_in))
        ask_as_publisher(line, user);
}
