/* Transactions with outside participants (front/resp/tx/outside.h), under all faults.
 *
 * One simulated database stands behind two names, and behaves as PostgreSQL does: it goes down with what is not
 * prepared, is busy, and loses answers; a node's task is performed late, also after that node has died. The first node
 * has the second name without serving it. Applications set a key and prepare a row for each name that they enlist; some
 * forget to, abort, hang up, or prepare when the transaction is long over.
 *
 * The database has a synchronous standby, which is sometimes away. A statement that waits for it is then cancelled, and
 * has taken effect at the primary alone. The standby takes over when the primary is lost, or in a switchover, after
 * which the former primary keeps its connections. The four functions follow the rules of plugins/postgresql.c, and a
 * run finds each rule that is left out.
 *
 *     TOGETHER  the key exists if and only if each of its rows is committed
 *     TOLD      after OK both exist, after ABORTED neither
 *     PREPARED  nothing stays prepared once all has healed
 *
 * `world_participants_test FIRST LAST` runs those seeds. */
#include "front/resp/tx/outside.h"
#include "lab/world/world_sites_testing.h"

enum { NAMES = 2, ATTEMPTS_MAX = 4096, AUDITED_AT_ONCE = 200, LATE_MAX = 64, FLAW_SEEDS = 100 };

/* If the leader does not serve a name, each call waits for two election timeouts, and takes 2 s in all on slow links.
 * The last transaction may ask to commit 3 s after the healing. Its vote and its outcome may each wait behind another
 * call, which makes four calls. The audit leaves time for a fifth. */
static const int64_t HEAL_NS = 14 * NS_PER_S, AUDIT_NS = 27 * NS_PER_S, END_NS = 35 * NS_PER_S;

enum row_state { ROW_NONE, ROW_PREPARED, ROW_COMMITTED, ROW_ABORTED };
enum twin_flaw {
    TWIN_SOUND,
    TWIN_ALWAYS_PREPARED,
    TWIN_LISTS_NOTHING,
    TWIN_FORGETS,
    TWIN_VOTES_UNREPLICATED,
    TWIN_TRUSTS_CANCELLED_WAIT,
    TWIN_TRUSTS_ABSENCE,
    TWIN_STAYS_WITH_FORMER
};

struct attempt {
    struct twin_row {
        char id[LOCKSTEP_PARTICIPANT_ID_SIZE]; /* "": not enlisted */
        enum row_state state, at_standby;
        int64_t prepare_ns; /* not 0: a straggler will, then */
    } rows[NAMES];
    char told; /* the first byte of OK or ABORTED */
};

struct application {
    struct attempt *attempt;
    const char *awaited; /* a letter for each answer: + status, a and b identifiers, c the commit's, x any */
    uint32_t audits;     /* answers that it awaits instead */
};

/* A node's thread. */
struct worker {
    struct outside_task task;
    struct outside_result result;
    enum { RESTS, GIVEN, PERFORMED } state;
    int64_t until_ns;
    uint32_t primary; /* the one that it is connected to; 0: none */
};

static struct {
    enum twin_flaw flaw;
    int64_t down_until_ns, standby_away_until_ns;
    uint32_t primary, lost_primary; /* they are numbered from 1; those after the last lost one are still up */
    struct attempt attempts[ATTEMPTS_MAX];
    uint32_t count, audited;
    const struct line *auditor;
    struct application applications[SITES_MAX][SITE_LINES];
    struct worker workers[SITES_MAX][NAMES];
    struct outside_task late[LATE_MAX]; /* of nodes that have died */
    uint32_t late_count;
    struct outside_door doors[SITES_MAX];
} run;

static uint64_t committed, rolled_back, stragglers, unheard, unconfirmed, failovers, switchovers;

static bool chance(const struct world *world, uint32_t one_in)
{
    return !world->healed && random_chance(&sites.random, 1, one_in);
}

/* ---- the database ---- */

static struct twin_row *row_at(uint32_t place)
{
    return &run.attempts[place / NAMES].rows[place % NAMES];
}

static struct twin_row *prepared_as(const char *id)
{
    for (uint32_t place = NAMES * run.count; place-- > 0;)
        if (row_at(place)->state == ROW_PREPARED && strcmp(row_at(place)->id, id) == 0)
            return row_at(place);
    return NULL;
}

/* True: the standby has all that the primary has. */
static bool replicate(const struct world *world)
{
    if (world->now_ns < run.standby_away_until_ns)
        return false;
    for (uint32_t place = 0; place < NAMES * run.count; place++)
        row_at(place)->at_standby = row_at(place)->state;
    return true;
}

static void send_standby_away(const struct world *world)
{
    run.standby_away_until_ns = world->now_ns + random_between(&sites.random, 0, 2 * NS_PER_S);
}

/* Says yes only for what the standby has, unless the twin has that flaw. */
static enum lockstep_participant_answer confirm(const struct world *world, enum twin_flaw flaw)
{
    if (replicate(world) || run.flaw == flaw)
        return LOCKSTEP_PARTICIPANT_YES;
    unconfirmed++;
    return LOCKSTEP_PARTICIPANT_UNREACHABLE;
}

static enum lockstep_participant_answer is_prepared(struct lockstep_participant_call *call, const char *id)
{
    if (prepared_as(id) == NULL && run.flaw != TWIN_ALWAYS_PREPARED)
        return LOCKSTEP_PARTICIPANT_NO;
    return confirm(call->self, TWIN_VOTES_UNREPLICATED);
}

static enum lockstep_participant_answer finish(const struct world *world, const char *id, enum row_state state)
{
    struct twin_row *row = prepared_as(id);
    if (row != NULL && chance(world, 10))
        return LOCKSTEP_PARTICIPANT_NO;
    if (row != NULL)
        row->state = state;
    return LOCKSTEP_PARTICIPANT_YES;
}

/* The standby likes to go away at the worst moment, between the vote and the commit. */
static enum lockstep_participant_answer commit(struct lockstep_participant_call *call, const char *id)
{
    const struct world *world = call->self;
    bool absent = prepared_as(id) == NULL;
    if (!absent && chance(world, 20) && replicate(world))
        send_standby_away(world);
    if (finish(world, id, run.flaw == TWIN_FORGETS && chance(world, 10) ? ROW_ABORTED : ROW_COMMITTED) !=
        LOCKSTEP_PARTICIPANT_YES)
        return LOCKSTEP_PARTICIPANT_NO;
    return confirm(world, absent ? TWIN_TRUSTS_ABSENCE : TWIN_TRUSTS_CANCELLED_WAIT);
}

static enum lockstep_participant_answer roll_back(struct lockstep_participant_call *call, const char *id)
{
    return finish(call->self, id, ROW_ABORTED);
}

static enum lockstep_participant_answer list(struct lockstep_participant_call *call, lockstep_participant_found found,
                                             void *context)
{
    (void)call;
    for (uint32_t place = 0; place < NAMES * run.count && run.flaw != TWIN_LISTS_NOTHING; place++)
        if (row_at(place)->state == ROW_PREPARED)
            found(context, row_at(place)->id);
    return LOCKSTEP_PARTICIPANT_YES;
}

/* A former primary knows nothing of what was prepared since. */
static void perform_at_former(const struct outside_task *task, struct outside_result *out)
{
    out->answer = task->word == TX_VOTE ? LOCKSTEP_PARTICIPANT_NO : LOCKSTEP_PARTICIPANT_YES;
    out->found_count = 0;
}

static void perform(struct world *world, const struct outside_task *task, struct outside_result *out)
{
    static const struct lockstep_participant twin = {
        .is_prepared = is_prepared, .commit = commit, .abort = roll_back, .list = list};
    out->call.self = world;
    if (world->now_ns >= run.down_until_ns)
        outside_perform(&twin, task, out);
    if (world->now_ns < run.down_until_ns || chance(world, 50)) {
        out->answer = LOCKSTEP_PARTICIPANT_UNREACHABLE;
        out->found_count = 0;
    }
}

static void prepare(const struct world *world, struct twin_row *row)
{
    row->prepare_ns = 0;
    if (row->id[0] != '\0' && world->now_ns >= run.down_until_ns)
        row->state = ROW_PREPARED;
}

/* The new primary has a standby of its own at once. */
static void promote_standby(void)
{
    for (uint32_t place = 0; place < NAMES * run.count; place++)
        row_at(place)->state = row_at(place)->at_standby;
    run.standby_away_until_ns = 0;
    run.primary++;
}

static void change_primary(const struct world *world)
{
    if (chance(world, 300) && replicate(world)) {
        send_standby_away(world);
    } else if (world->now_ns < run.standby_away_until_ns && chance(world, 100)) {
        run.lost_primary = run.primary;
        promote_standby();
        failovers++;
    } else if (chance(world, 1000) && replicate(world)) {
        promote_standby();
        switchovers++;
    }
}

static void database_turn(struct world *world)
{
    static struct outside_result unread;
    change_primary(world);
    if (chance(world, 1000))
        run.down_until_ns = world->now_ns + random_between(&sites.random, 0, 2 * NS_PER_S);
    if (run.late_count > 0 && random_chance(&sites.random, 1, 100))
        perform(world, &run.late[--run.late_count], &unread);
    for (uint32_t place = 0; place < NAMES * run.count; place++)
        if (row_at(place)->prepare_ns != 0 && row_at(place)->prepare_ns <= world->now_ns)
            prepare(world, row_at(place));
}

/* ---- the host ---- */

static void begin(void *context, uint32_t place, const struct outside_task *task)
{
    const struct process *process = ((struct site *)context)->process;
    struct worker *worker = &run.workers[process->place][place];
    assert_int_equal(worker->state, RESTS);
    worker->task = *task;
    worker->state = GIVEN;
    worker->until_ns = chance(process->world, 100) ? process->world->now_ns + 2 * NS_PER_S : 0;
}

static void tell(void *context, uint32_t place, bool trouble, const char *sentence)
{
    (void)context, (void)place, (void)trouble;
    assert_null(strstr(sentence, "another cluster"));
}

static void call_connector(void *context, const struct connector_call *call, struct span bytes)
{
    front_outside_call(((struct site *)context)->front, call, bytes);
}

static void equip(struct site *site, struct front_options *options)
{
    uint32_t place = site->process->place;
    for (struct worker *worker = run.workers[place]; worker < run.workers[place] + NAMES; worker++) {
        if (worker->state == GIVEN && run.late_count < LATE_MAX)
            run.late[run.late_count++] = worker->task;
        worker->state = RESTS;
        worker->primary = 0;
    }
    run.doors[place] = (struct outside_door){NAMES, {{"a", true}, {"b", place > 0}}, begin, tell};
    options->outside = &run.doors[place];
    site->process->options.connectors = (struct connector_door){site, call_connector};
}

static void work(struct world *world, struct site *site, uint32_t place)
{
    struct worker *worker = &run.workers[site->process->place][place];
    while (worker->state != RESTS && worker->until_ns <= world->now_ns && !chance(world, 5)) {
        if (worker->state == GIVEN) {
            if (worker->primary <= run.lost_primary || run.flaw != TWIN_STAYS_WITH_FORMER)
                worker->primary = run.primary;
            if (worker->primary == run.primary)
                perform(world, &worker->task, &worker->result);
            else
                perform_at_former(&worker->task, &worker->result);
            worker->state = PERFORMED;
        } else {
            worker->state = RESTS;
            front_outside_done(site->front, place, &worker->result);
            (void)front_turn(site->front, process_mono_ns(site->process, world->now_ns), world->now_ns);
        }
    }
}

/* ---- applications ---- */

static void begin_attempt(struct line *line, struct application *application)
{
    static const char *const awaited[] = {"++a", "++b", "++ab"};
    static const char *const enlists[] = {"TX.ENLIST a\n", "TX.ENLIST b\n", "TX.ENLIST a\nTX.ENLIST b\n"};
    uint64_t choice = random_below(&sites.random, 3);
    application->attempt = &run.attempts[run.count];
    application->awaited = awaited[choice];
    line_say(line, "TX.BEGIN LEASE 1500\nSET k%u 1\n%s", run.count++, enlists[choice]);
}

static void end_attempt(struct world *world, struct line *line, struct application *application)
{
    for (struct twin_row *row = application->attempt->rows; row < application->attempt->rows + NAMES; row++) {
        if (row->id[0] != '\0' && chance(world, 8)) {
            row->prepare_ns = world->now_ns +
                              random_between(&sites.random, 1, chance(world, 2) ? NS_PER_S / 10 : 3 * NS_PER_S);
            stragglers++;
        } else if (!chance(world, 16)) {
            prepare(world, row);
        }
    }
    application->awaited = chance(world, 16) ? "x" : "c";
    line_say(line, *application->awaited == 'c' ? "TX.COMMIT\n" : "TX.ABORT\n");
    if (chance(world, 16))
        line_close(line);
}

/* False: it gives up. */
static bool hear(struct world *world, struct line *line, struct application *application, const char *text)
{
    struct attempt *attempt = application->attempt;
    char kind = *application->awaited++;
    if (kind == 'c' && (text[0] == '+' || strncmp(text, "-ABORTED", 8) == 0))
        attempt->told = text[0];
    if (kind == 'c' || kind == 'x' || text[0] == '-')
        return text[0] != '-';
    if (kind != '+')
        assert_int_equal(sscanf(text, "$%*d %127s", attempt->rows[kind - 'a'].id), 1);
    if (*application->awaited == '\0')
        end_attempt(world, line, application);
    return true;
}

/* ---- judging ---- */

static void judge(struct world *world, bool exists)
{
    static const char *const states[] = {"not prepared", "prepared", "committed", "rolled back"};
    uint32_t number = run.audited++;
    const struct attempt *attempt = &run.attempts[number];
    const char *key = exists ? "exists" : "does not exist";
    for (const struct twin_row *row = attempt->rows; row < attempt->rows + NAMES; row++) {
        if (row->state == ROW_PREPARED)
            world_fail(world, "PREPARED", "%s is still prepared, and k%u %s", row->id, number, key);
        else if (row->id[0] != '\0' && exists != (row->state == ROW_COMMITTED))
            world_fail(world, "TOGETHER", "k%u %s, and %s is %s", number, key, row->id, states[row->state]);
        rolled_back += row->state == ROW_ABORTED;
    }
    if (attempt->told != '\0' && exists != (attempt->told == '+'))
        world_fail(world, "TOLD", "k%u %s, although its application was told otherwise", number, key);
    committed += exists;
    unheard += exists && attempt->told == '\0';
}

static void audit(struct line *line, struct application *application)
{
    if (run.auditor != NULL && line_is_open(run.auditor))
        return;
    run.auditor = line;
    for (uint32_t key = run.audited; key < run.count && application->audits < AUDITED_AT_ONCE; key++) {
        line_say(line, "EXISTS k%u\n", key);
        application->audits++;
    }
}

static bool hear_audit(struct world *world, struct application *application, const char *text)
{
    if (text[0] == ':')
        judge(world, text[1] == '1');
    return text[0] == ':' && --application->audits > 0;
}

static void serve(struct world *world, struct line *line)
{
    struct application *application = &run.applications[line->site->process->place][line->number];
    if (line->number == 0)
        database_turn(world);
    if (line->number < NAMES)
        work(world, line->site, line->number);
    for (char text[SITE_ANSWER_SIZE]; line_is_open(line) && line_hear(line, text);)
        if (application->audits > 0 ? !hear_audit(world, application, text) : !hear(world, line, application, text))
            line_close(line);
    if (line_connects(line)) {
        *application = (struct application){.awaited = ""};
        run.auditor = run.auditor == line ? NULL : run.auditor;
    }
    if (!line_is_open(line) || *application->awaited != '\0' || application->audits > 0)
        return;
    if (world->now_ns < HEAL_NS + NS_PER_S && run.count < ATTEMPTS_MAX)
        begin_attempt(line, application);
    else if (world->now_ns >= AUDIT_NS && run.audited < run.count && !process_is_shunned(line->site->process))
        audit(line, application);
}

/* ---- runs ---- */

static struct world_result run_with(struct world_options options, enum twin_flaw flaw)
{
    memset(&run, 0, sizeof run);
    run.flaw = flaw;
    run.primary = 1;
    options.heal_at_ns = HEAL_NS;
    options.time_ns = END_NS;
    struct world_result result = sites_run(options,
                                           (struct sites_plot){.serve = serve, .equip = equip, .restarts = true});
    if (!result.violated && run.audited < run.count)
        result = (struct world_result){.violated = true, .property = "PROGRESS", .sentence = "keys cannot be read"};
    return result;
}

static void a_row_and_a_key_change_together(void **state)
{
    (void)state;
    for (uint64_t seed = first_seed; seed <= last_seed; seed++)
        sites_expect_sound("world_participants_test", seed, run_with(sites_stormy(seed), TWIN_SOUND));
    print_message("%llu committed, %llu of them unheard; %llu rows rolled back, %llu prepared late\n",
                  (unsigned long long)committed, (unsigned long long)unheard, (unsigned long long)rolled_back,
                  (unsigned long long)stragglers);
    print_message("%llu answers withheld for the standby, %llu failovers, %llu switchovers\n",
                  (unsigned long long)unconfirmed, (unsigned long long)failovers, (unsigned long long)switchovers);
    assert_true(committed > 0 && rolled_back > 0 && stragglers > 0);
    assert_true(unconfirmed > 0 && failovers > 0 && switchovers > 0);
}

/* In these runs the last commit reaches the database about 9 s after the healing. */
static void a_commit_arrives_although_a_slow_leader_does_not_serve_the_name(void **state)
{
    static const uint64_t seeds[] = {712, 1058};
    (void)state;
    for (size_t i = 0; i < sizeof seeds / sizeof seeds[0]; i++)
        sites_expect_sound("world_participants_test", seeds[i], run_with(sites_stormy(seeds[i]), TWIN_SOUND));
}

/* A flaw shows only when the database's own faults give it a chance, so several seeds are tried. */
static void expect_found(enum twin_flaw flaw, const char *property)
{
    for (uint64_t seed = 1; seed <= FLAW_SEEDS; seed++) {
        struct world_options options = sites_calm();
        options.seed = seed;
        struct world_result result = run_with(options, flaw);
        if (result.violated && strcmp(result.property, property) == 0) {
            print_message("seed %llu: %s\n", (unsigned long long)seed, result.sentence);
            return;
        }
    }
    fail_msg("no run has found flaw %d", flaw);
}

static void a_participant_that_breaks_its_word_is_found(void **state)
{
    (void)state;
    expect_found(TWIN_ALWAYS_PREPARED, "TOGETHER");
    expect_found(TWIN_FORGETS, "TOGETHER");
    expect_found(TWIN_LISTS_NOTHING, "PREPARED");
}

static void a_participant_that_forgets_its_standby_is_found(void **state)
{
    (void)state;
    expect_found(TWIN_VOTES_UNREPLICATED, "TOGETHER");
    expect_found(TWIN_TRUSTS_CANCELLED_WAIT, "TOGETHER");
    expect_found(TWIN_TRUSTS_ABSENCE, "TOGETHER");
    expect_found(TWIN_STAYS_WITH_FORMER, "TOGETHER");
}

int main(int argc, char **argv)
{
    sites_take_seeds(argc, argv);
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_row_and_a_key_change_together),
        cmocka_unit_test(a_commit_arrives_although_a_slow_leader_does_not_serve_the_name),
        cmocka_unit_test(a_participant_that_breaks_its_word_is_found),
        cmocka_unit_test(a_participant_that_forgets_its_standby_is_found),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
