/* Lists against a string whose letters are the elements; and the answers that such a model does not have. */
#include "service/kv/kv_test.h"

enum { LENGTH_MAX = 4000, STEPS = 4000 };

struct model {
    struct kv_test *test;
    uint64_t random;
    char letters[LENGTH_MAX + STEPS];
    int length;
    char line[64], answer[5 * (LENGTH_MAX + STEPS) + 16];
};

#define SET(text, ...) snprintf(text, sizeof text, __VA_ARGS__)

static int draw(struct model *model, int least, int most)
{
    model->random = hash_mix(model->random, 1);
    return least + (int)(model->random % (uint64_t)(most - least + 1));
}

static void put(struct model *model, int at, int letter)
{
    memmove(model->letters + at + 1, model->letters + at, (size_t)(model->length++ - at));
    model->letters[at] = (char)letter;
}

static char take(struct model *model, int at)
{
    char letter = model->letters[at];
    memmove(model->letters + at, model->letters + at + 1, (size_t)(--model->length - at));
    return letter;
}

static bool within(int at, int start, int stop, int length)
{
    return (start < 0 ? at - length : at) >= start && (stop < 0 ? at - length : at) <= stop;
}

static void push(struct model *model)
{
    int right = draw(model, 0, 1), letter = draw(model, 'a', 'z');
    put(model, right ? model->length : 0, letter);
    SET(model->line, "%cPUSH k %c", "LR"[right], letter);
    SET(model->answer, ":%d|", model->length);
}

static void pop_or_rotate(struct model *model)
{
    int right = draw(model, 0, 1);
    SET(model->line, "%cPOP k", "LR"[right]);
    SET(model->answer, "_|");
    if (model->length == 0)
        return;
    char letter = take(model, right ? model->length - 1 : 0);
    SET(model->answer, "$1|%c|", letter);
    if (draw(model, 0, 1))
        return;
    put(model, right ? 0 : model->length, letter);
    SET(model->line, "LMOVE k k %s", right ? "RIGHT LEFT" : "LEFT RIGHT");
}

static void insert(struct model *model)
{
    int after = draw(model, 0, 1), pivot = draw(model, 'a', 'z');
    const char *found = memchr(model->letters, pivot, (size_t)model->length);
    if (found != NULL)
        put(model, (int)(found - model->letters) + after, 'i');
    SET(model->line, "LINSERT k %s %c i", after ? "AFTER" : "BEFORE", pivot);
    SET(model->answer, ":%d|", found != NULL || model->length == 0 ? model->length : -1);
}

static void remove_some(struct model *model)
{
    int count = draw(model, -3, 3), letter = draw(model, 'a', 'z'), removed = 0;
    for (int passed = 0; passed < model->length && (count == 0 || removed < abs(count));) {
        int at = count < 0 ? model->length - 1 - passed : passed;
        if (model->letters[at] == letter)
            removed += take(model, at) != 0;
        else
            passed++;
    }
    SET(model->line, "LREM k %d %c", count, letter);
    SET(model->answer, ":%d|", removed);
}

static void trim(struct model *model)
{
    int start = draw(model, 0, 4) / 4, stop = draw(model, 0, 1) ? -1 : model->length - draw(model, 0, 2);
    for (int length = model->length, at = length - 1; at >= 0; at--)
        if (!within(at, start, stop, length))
            take(model, at);
    SET(model->line, "LTRIM k %d %d", start, stop);
    SET(model->answer, "+OK|");
}

static void range(struct model *model)
{
    int far = model->length + 2, start = draw(model, -far, far), stop = draw(model, -far, far), count = 0;
    for (int at = 0; at < model->length; at++)
        count += within(at, start, stop, model->length);
    char *end = model->answer + SET(model->answer, "*%d|", count);
    for (int at = 0; at < model->length; at++)
        if (within(at, start, stop, model->length))
            end += sprintf(end, "$1|%c|", model->letters[at]);
    SET(model->line, "LRANGE k %d %d", start, stop);
}

/* From a list of many blocks down to one that comes and goes. */
static void lists_follow_the_model(void **state)
{
    static void (*const steps[])(struct model *) = {push, pop_or_rotate, insert, remove_some, trim, range};
    struct model model = {.test = *state, .random = 1};
    for (int step = 0; step < LENGTH_MAX + STEPS; step++) {
        steps[step < LENGTH_MAX ? 0 : draw(&model, 0, 5)](&model);
        expect(model.test, model.line, model.answer);
        expect(model.test, "EXISTS k", model.length > 0 ? ":1|" : ":0|");
    }
}

static void positions_at_the_ends_of_the_integers(void **state)
{
    expect(*state, "RPUSH k a b a", ":3|");
    expect(*state, "LRANGE k -9223372036854775808 9223372036854775807", "*3|$1|a|$1|b|$1|a|");
    expect(*state, "LRANGE k 9223372036854775807 -9223372036854775808", "*0|");
    expect(*state, "LINDEX k -9223372036854775808", "_|");
    expect(*state, "LSET k -4 x", "-ERR index out of range|");
    expect(*state, "LPOS k a RANK -1 COUNT 0", "*2|:2|:0|");
    expect(*state, "LPOS k a RANK 2 MAXLEN 2", "_|");
    expect(*state, "LPOS k a RANK -9223372036854775807", "_|");
    expect(*state, "LMPOP 9223372036854775807 k LEFT", "-ERR syntax error|");
    expect(*state, "LSET k -1 \"\"", "+OK|");
    expect(*state, "LMPOP 2 none k RIGHT COUNT 9223372036854775807", "*2|$1|k|*3|$0||$1|b|$1|a|");
    expect(*state, "LPOP k 1", "*-1|");
    expect(*state, "LPUSHX k a", ":0|");
}

static void a_move_loses_neither_element_nor_deadline(void **state)
{
    expect(*state, "RPUSH k a", ":1|");
    expect(*state, "PEXPIRE k 50", ":1|");
    expect(*state, "SET string x", "+OK|");
    expect(*state, "RPOPLPUSH k string", "-" KV_ERROR_TYPE "|");
    expect(*state, "RPOPLPUSH k k", "$1|a|");
    expect(*state, "PTTL k", ":50|");
}

static void the_encoding_changes_back_at_half(void **state)
{
    expect(*state, "CONFIGURE list-max-listpack-size 4", "+OK|");
    expect(*state, "RPUSH k a b c d e", ":5|");
    expect(*state, "LTRIM k 0 2", "+OK|");
    expect(*state, "OBJECT ENCODING k", "$9|quicklist|");
    expect(*state, "LPOP k", "$1|a|");
    expect(*state, "OBJECT ENCODING k", "$8|listpack|");
}

static int set_up(void **state)
{
    *state = kv_test_start();
    return 0;
}

static int tear_down(void **state)
{
    kv_test_free(*state);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(lists_follow_the_model, set_up, tear_down),
        cmocka_unit_test_setup_teardown(positions_at_the_ends_of_the_integers, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_move_loses_neither_element_nor_deadline, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_encoding_changes_back_at_half, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
