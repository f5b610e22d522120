/* Sorted sets against a table of scores that is sorted for every question; and what that cannot say, by example. */
#include "base/test_seed.h"
#include "service/kv/wait/kv_wait_test.h"
#include "service/kv/types/zset/kv_zset.h"

enum { MEMBERS = 120, SCORES = 12, TEXT_SIZE = 4096 };

struct model {
    struct kv_test *test;
    struct random random;
    bool has[MEMBERS];
    double scores[MEMBERS];
    int sorted[MEMBERS], count;
};

__attribute__((format(printf, 2, 3))) static const char *run(struct kv_test *test, const char *format, ...)
{
    char line[TEXT_SIZE];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    return kv_test_run(test, line);
}

static void assert_count(const char *answer, int count)
{
    assert_int_equal(answer[0], ':');
    assert_int_equal(strtol(answer + 1, NULL, 10), count);
}

static int draw(struct model *model, int least, int most)
{
    return (int)random_between(&model->random, least, most);
}

static void model_sort(struct model *model)
{
    model->count = 0;
    for (int member = 0; member < MEMBERS; member++) {
        if (!model->has[member])
            continue;
        int at = model->count++;
        for (; at > 0 && model->scores[model->sorted[at - 1]] > model->scores[member]; at--)
            model->sorted[at] = model->sorted[at - 1];
        model->sorted[at] = member;
    }
}

static void assert_members(const struct model *model, const char *answer, const int *members, int count)
{
    char wanted[TEXT_SIZE], score[32];
    int size = sprintf(wanted, "*%d|", 2 * count);
    for (int i = 0; i < count; i++) {
        snprintf(score, sizeof score, "%g", model->scores[members[i]]);
        size += sprintf(wanted + size, "$3|%03d|,%s|", members[i], score);
    }
    assert_string_equal(answer, wanted);
}

static void step_member(struct model *model)
{
    int member = draw(model, 0, MEMBERS - 1);
    double score = draw(model, -SCORES, SCORES) / 16.0;
    bool had = model->has[member], raises = !had || score > model->scores[member];
    model->has[member] = true;
    switch (draw(model, 0, 5)) {
    case 0:
        assert_count(run(model->test, "ZREM z %03d", member), had);
        model->has[member] = false;
        break;
    case 1:
        assert_count(run(model->test, "ZADD z GT CH %g %03d", score, member), raises);
        score = raises ? score : model->scores[member];
        break;
    case 2:
        (void)run(model->test, "ZINCRBY z %g %03d", score, member);
        score += had ? model->scores[member] : 0;
        break;
    default:
        assert_count(run(model->test, "ZADD z %g %03d", score, member), !had);
    }
    model->scores[member] = score;
}

static void step_scores(struct model *model)
{
    double low = draw(model, -SCORES, SCORES) / 16.0, high = low + draw(model, -1, 5) / 16.0;
    int found[MEMBERS] = {0}, count = 0, offset = draw(model, 0, 3), limit = draw(model, -1, 9);
    for (int rank = model->count - 1; rank >= 0; rank--)
        if (model->scores[model->sorted[rank]] > low && model->scores[model->sorted[rank]] <= high)
            found[count++] = model->sorted[rank];
    assert_count(run(model->test, "ZCOUNT z (%g %g", low, high), count);
    int left = count > offset ? count - offset : 0;
    assert_members(model, run(model->test, "ZRANGE z %g (%g BYSCORE REV LIMIT %d %d WITHSCORES", high, low, offset, limit),
                   found + offset, limit >= 0 && limit < left ? limit : left);
    if (draw(model, 0, 40) > 0)
        return;
    assert_count(run(model->test, "ZREMRANGEBYSCORE z (%g %g", low, high), count);
    while (count > 0)
        model->has[found[--count]] = false;
}

static void step_ranks(struct model *model)
{
    int first = draw(model, -MEMBERS, MEMBERS), last = draw(model, -MEMBERS, MEMBERS), found[MEMBERS] = {0}, count = 0;
    for (int rank = 0; rank < model->count; rank++)
        if (rank >= first + (first < 0 ? model->count : 0) && rank <= last + (last < 0 ? model->count : 0))
            found[count++] = model->sorted[model->count - 1 - rank];
    assert_members(model, run(model->test, "ZREVRANGE z %d %d WITHSCORES", first, last), found, count);
    if (first < 0 || first >= model->count || model->count < 50)
        return;
    assert_count(run(model->test, "ZRANK z %03d", model->sorted[first]), first);
    assert_members(model, run(model->test, "ZPOPMIN z"), model->sorted, 1);
    model->has[model->sorted[0]] = false;
}

static void both_encodings_follow_the_model(void **state)
{
    (void)state;
    for (int packed_max = 20; packed_max <= MEMBERS; packed_max += MEMBERS - 20) {
        struct model model = {.test = kv_test_start()};
        random_seed(&model.random, test_seed("kv_zset_test"));
        (void)run(model.test, "CONFIGURE zset-max-listpack-entries %d", packed_max);
        for (int step = 0; step < 3000; step++) {
            step_member(&model);
            model_sort(&model);
            (step % 2 == 0 ? step_scores : step_ranks)(&model);
        }
        expect(model.test, "OBJECT ENCODING z", packed_max < MEMBERS ? "$8|skiplist|" : "$8|listpack|");
        kv_test_free(model.test);
    }
}

static void every_score_is_kept_exactly(void **state)
{
    (void)state;
    struct kv_test *test = kv_test_start();
    struct kv_value zset = kv_value_fresh(test->kv, TYPE_ZSET);
    struct random random;
    random_seed(&random, test_seed("kv_zset_test"));
    for (int round = 0; round < 20000; round++) {
        static const double divisors[] = {1, -1, 10, -100, 1000, 7, 1e300, -1e-300};
        double score = (double)(random_u64(&random) >> round / 8 % 64) / divisors[round % 8], kept = 0;
        (round % 3 == 0 ? kv_zset_index : kv_zset_pack)(&zset);
        assert_int_equal(kv_zset_put(&zset, span_string("m"), score), round == 0);
        assert_true(kv_zset_score(&zset, span_string("m"), &kept));
        assert_true(kept == score && kv_zset_at(&zset, 0).score == score);
    }
    kv_zset_pack(&zset);
    (void)kv_zset_put(&zset, span_string("m"), 12.5);
    assert_int_equal(items_at(&zset.items, 0).value.size, 2);
    kv_test_free(test);
}

static void what_is_refused_changes_nothing(void **state)
{
    (void)state;
    struct kv_test *test = kv_test_start();
    expect(test, "ZADD z inf a", ":1|");
    expect(test, "ZADD z 1 b nan c", "-" KV_ERROR_FLOAT "|");
    expect(test, "ZINCRBY z -inf a", "-ERR resulting score is not a number (NaN)|");
    expect(test, "ZADD z LT INCR 1 a", "_|");
    expect(test, "ZUNIONSTORE z 9223372036854775807 y", "-" KV_ERROR_SYNTAX "|");
    expect(test, "ZRANGE z -9223372036854775808 9223372036854775807 WITHSCORES", "*2|$1|a|,inf|");
    expect(test, "ZCOUNT z ( 1e999", ":1|");
    expect(test, "ZADD none XX 1 a", ":0|");
    expect(test, "EXISTS none", ":0|");
    kv_test_free(test);
}

static void equal_scores_are_ranged_by_bytes(void **state)
{
    (void)state;
    struct kv_test *test = kv_test_start();
    expect(test, "ZADD z 0 b -0 c 0 ab 0 a 0 \"\"", ":5|");
    expect(test, "ZLEXCOUNT z ( +", ":4|");
    expect(test, "ZREVRANGEBYLEX z [b (a", "*2|$1|b|$2|ab|");
    expect(test, "ZRANGESTORE z z [ab + BYLEX", ":3|");
    expect(test, "ZREMRANGEBYLEX z - (c", ":2|");
    expect(test, "ZSCAN z 0", "*2|$1|0|*2|$1|c|$1|0|");
    expect(test, "ZSCAN z 0 NOSCORES", "*2|$1|0|*1|$1|c|");
    kv_test_free(test);
}

static void sets_are_combined(void **state)
{
    (void)state;
    struct kv_test *test = kv_test_start();
    expect(test, "ZADD z 5 1 inf 2 7 a 8 b", ":4|");
    expect(test, "SADD s 1 2 3", ":3|");
    expect(test, "ZINTER 2 z s WEIGHTS 2 3 WITHSCORES", "*4|$1|1|,13|$1|2|,inf|");
    expect(test, "ZINTERCARD 2 z s LIMIT 1", ":1|");
    expect(test, "ZDIFF 2 z s", "*2|$1|a|$1|b|");
    expect(test, "ZDIFF 9 z x x x x x x x s", "*2|$1|a|$1|b|");
    expect(test, "ZUNIONSTORE s 2 z s WEIGHTS 0 -1 AGGREGATE MAX", ":5|");
    expect(test, "ZMSCORE s 2 3 x", "*3|,0|,-1|_|");
    expect(test, "OBJECT ENCODING s", "$8|listpack|");
    expect(test, "ZINTERSTORE s 2 z x", ":0|");
    expect(test, "EXISTS s", ":0|");
    kv_test_free(test);
}

static void waiters_are_served_as_they_came(void **state)
{
    (void)state;
    struct kv_test *test = kv_test_start();
    struct kv_waiters clients;
    kv_waiters_join(&clients, test);
    kv_waiters_ask(&clients, 1, "BZPOPMAX y z 0");
    kv_waiters_ask(&clients, 2, "BZMPOP 0 1 z MIN COUNT 5");
    kv_waiters_ask(&clients, 3, "BZPOPMIN z 0.01");
    expect(test, "ZADD z 1 a 2 b 3 c", ":3|");
    expect_later(&clients, 1, "*3|$1|z|$1|c|,3|");
    expect_later(&clients, 2, "*2|$1|z|*2|*2|$1|a|,1|*2|$1|b|,2|");
    expect_later(&clients, 3, "");
    kv_test_pass(test, 20);
    kv_test_tick(test);
    expect_later(&clients, 3, "*-1|");
    kv_test_free(test);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(both_encodings_follow_the_model),
        cmocka_unit_test(every_score_is_kept_exactly),
        cmocka_unit_test(what_is_refused_changes_nothing),
        cmocka_unit_test(equal_scores_are_ranged_by_bytes),
        cmocka_unit_test(sets_are_combined),
        cmocka_unit_test(waiters_are_served_as_they_came),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
