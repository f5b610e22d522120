/* Tokens end on time, and no change to one goes unnoticed. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "front/etcd/auth/token.h"

enum { NOW_NS = 1000, LIFE_NS = 300 };
static struct known_user user;
static struct known_user *known[] = {&user};
static struct users users = {.list = known, .count = 1};
static struct tokens maker, judger; /* two nodes */
static char token[TOKEN_SIZE_MAX + 1];
static char record[] = "\0\0\0\0\0\0\0\0" USER_DEFAULT_TEXT; /* with its birth */

/* The user "default" with requirepass, or with NULL without it. */
static void require(const char *password)
{
    user = (struct known_user){
        .name = span_string(USER_DEFAULT), .text = span_string(record + USERS_VERSION_SIZE), .all = &users};
    users.has_password = password != NULL;
    if (password != NULL)
        user_hash(span_string(password), users.password_hash);
}

static bool make(const char *password)
{
    return token_make(&maker, &users, user.name, span_string(password), NOW_NS, token);
}

static enum token_verdict judge(int64_t wall_ns)
{
    struct known_user *named;
    return token_judge(&judger, &users, span_string(token), wall_ns, &named);
}

static void start_maker(uint64_t secret)
{
    maker = (struct tokens){.secret = {1, secret}, .life_ns = LIFE_NS};
}

static int begin(void **state)
{
    (void)state;
    start_maker(2);
    judger = (struct tokens){.secret = {7, 8}};
    token_take_signers(&judger, token_signer(&maker));
    return 0;
}

static void a_token_ends_with_its_time_or_its_password(void **state)
{
    (void)state;
    char password[600] = "";
    for (size_t size = 0; size < sizeof password; size++) {
        memset(password, 0x80, size);
        require(password);
        assert_true(!make("wrong") && make(password));
        assert_int_equal(judge(NOW_NS + LIFE_NS - 1), TOKEN_VALID);
        assert_int_equal(judge(NOW_NS + LIFE_NS), TOKEN_EXPIRED);
        require("another");
        assert_int_equal(judge(NOW_NS), TOKEN_FALSE);
    }
    require(NULL);
    assert_true(make("any"));
    assert_int_equal(judge(NOW_NS), TOKEN_VALID);
    require("");
    assert_int_equal(judge(NOW_NS), TOKEN_FALSE);
}

static void a_new_user_of_the_same_name_and_password_inherits_no_token(void **state)
{
    (void)state;
    require("secret");
    assert_true(make("secret"));
    assert_int_equal(judge(NOW_NS), TOKEN_VALID);
    store_u64((uint8_t *)record, users_birth(user.text) + 2);
    assert_int_equal(judge(NOW_NS), TOKEN_FALSE);
    assert_true(make("secret"));
    assert_int_equal(judge(NOW_NS), TOKEN_VALID);
}

static void a_token_stays_revoked_when_its_user_is_turned_back_on(void **state)
{
    (void)state;
    static const char again[] = "\0\0\0\0\0\0\0\0 since=12,12" USER_DEFAULT_TEXT;
    const char *passwords[] = {"secret", NULL};
    for (int i = 0; i < 2; i++) {
        require(passwords[i]);
        assert_true(make("secret") && judge(NOW_NS) == TOKEN_VALID);
        user.text = span_string(again + USERS_VERSION_SIZE);
        assert_int_equal(judge(NOW_NS), TOKEN_FALSE);
        assert_true(make("secret") && judge(NOW_NS) == TOKEN_VALID);
    }
}

static void a_token_stays_revoked_when_requirepass_is_changed_back(void **state)
{
    (void)state;
    require("secret");
    assert_true(make("secret") && judge(NOW_NS) == TOKEN_VALID);
    users.password_since = 99;
    assert_int_equal(judge(NOW_NS), TOKEN_FALSE);
    users.password_since = 0;
}

static void a_token_that_is_changed_or_cut_is_false(void **state)
{
    (void)state;
    uint8_t bytes[TOKEN_SIZE_MAX];
    size_t size;
    require("secret");
    assert_true(make("secret") && judge(NOW_NS) == TOKEN_VALID && base64_decode(span_string(token), bytes, &size));
    for (size_t bit = 0; bit < 8 * size; bit++) {
        bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
        base64_encode(span_of(bytes, size), token);
        assert_int_equal(judge(NOW_NS), TOKEN_FALSE);
        bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
        base64_encode(span_of(bytes, bit / 8), token);
        assert_int_equal(judge(NOW_NS), TOKEN_FALSE);
    }
}

static void tokens_differ_and_follow_from_their_maker(void **state)
{
    (void)state;
    char first[sizeof token];
    require("secret");
    assert_true(make("secret"));
    memcpy(first, token, sizeof token);
    assert_true(make("secret") && strcmp(first, token) != 0);
    start_maker(2);
    assert_true(make("secret") && strcmp(first, token) == 0);
    start_maker(3);
    assert_true(make("secret") && strcmp(first, token) != 0);
}

/* So all that follows from the password is a signature of its hash. */
static void tokens_for_two_passwords_differ_only_in_the_signature(void **state)
{
    (void)state;
    enum { SIGNATURE_SIZE = 64 };
    const char *passwords[] = {"short", "a password that is much longer than the other one, and longer than a hash"};
    uint8_t bytes[2][TOKEN_SIZE_MAX];
    size_t sizes[2];
    for (int i = 0; i < 2; i++) {
        start_maker(2);
        require(passwords[i]);
        assert_true(make(passwords[i]) && base64_decode(span_string(token), bytes[i], &sizes[i]));
    }
    assert_int_equal(sizes[0], sizes[1]);
    assert_memory_equal(bytes[0], bytes[1], sizes[0] - SIGNATURE_SIZE);
}

/* The forger has the hash, and the public key of a node. */
static void only_a_listed_signer_makes_tokens(void **state)
{
    (void)state;
    struct tokens *forger = &maker;
    uint8_t listed[NAMES_SIGNER_SIZE];
    memcpy(listed, token_signer(&maker).data, sizeof listed);
    require("secret");
    start_maker(3);
    assert_true(make("secret") && token_lacks_signer(&judger, span_string(token)));
    assert_int_equal(judge(NOW_NS), TOKEN_FALSE);
    memcpy(forger->public_key, listed, sizeof listed);
    assert_true(make("secret") && !token_lacks_signer(&judger, span_string(token)));
    assert_int_equal(judge(NOW_NS), TOKEN_FALSE);
}

static void a_token_in_use_outlasts_a_crowd_of_others(void **state)
{
    (void)state;
    char steady[sizeof token];
    struct known_user *named;
    require("p");
    assert_true(make("p"));
    memcpy(steady, token, sizeof token);
    judger.life_ns = LIFE_NS;
    int64_t now_ns = NOW_NS;
    for (int i = 0; i < 5; i++)
        assert_int_equal(judge(now_ns += LIFE_NS - 1), TOKEN_VALID);
    for (int i = 0; i < 2 * TOKEN_USE_SETS * TOKEN_USE_WAYS; i++) {
        assert_true(token_make(&maker, &users, user.name, span_string("p"), now_ns, token));
        assert_int_equal(judge(now_ns + 1), TOKEN_VALID);
    }
    assert_int_equal(token_judge(&judger, &users, span_string(steady), now_ns += 2, &named), TOKEN_VALID);
    assert_int_equal(token_judge(&judger, &users, span_string(steady), now_ns + LIFE_NS, &named), TOKEN_EXPIRED);
}

static void a_use_is_offered_until_it_is_heard_and_prolongs_the_token_elsewhere(void **state)
{
    (void)state;
    alignas(64) static uint8_t memory[1 << 16];
    struct buffer offer = {.heap = heap_init(memory, sizeof memory)};
    struct known_user *named;
    uint64_t id;
    require("p");
    judger.life_ns = LIFE_NS;
    assert_true(make("p") && judge(NOW_NS + LIFE_NS / 4) == TOKEN_VALID && !judger.has_news);
    assert_true(judge(NOW_NS + LIFE_NS / 2) == TOKEN_VALID && judger.has_news);
    for (int attempt = 0; attempt < 2; attempt++) {
        buffer_clear(&offer);
        assert_true(token_offer_uses(&judger, &offer) && offer.size == 16);
    }
    token_offer_was_heard(&judger);
    assert_false(judger.has_news);

    const int64_t end_ns = (int64_t)load_u64(offer.data + 8);
    assert_int_equal(end_ns, NOW_NS + LIFE_NS / 2 + LIFE_NS);
    assert_true(token_seems_ended(&maker, span_string(token), end_ns - 1, &id) && id == load_u64(offer.data));
    token_take_end(&maker, span_string(token), end_ns, end_ns - 1);
    assert_int_equal(token_judge(&maker, &users, span_string(token), end_ns, &named), TOKEN_EXPIRED);
    assert_int_equal(token_judge(&maker, &users, span_string(token), end_ns - 1, &named), TOKEN_VALID);

    /* A use while an offer is under way stays news. */
    assert_true(token_offer_uses(&maker, &offer));
    assert_int_equal(token_judge(&maker, &users, span_string(token), end_ns + LIFE_NS / 2, &named), TOKEN_VALID);
    token_offer_was_heard(&maker);
    assert_true(maker.has_news);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_use_is_offered_until_it_is_heard_and_prolongs_the_token_elsewhere, begin),
        cmocka_unit_test_setup(a_new_user_of_the_same_name_and_password_inherits_no_token, begin),
        cmocka_unit_test_setup(a_token_stays_revoked_when_its_user_is_turned_back_on, begin),
        cmocka_unit_test_setup(a_token_in_use_outlasts_a_crowd_of_others, begin),
        cmocka_unit_test_setup(a_token_ends_with_its_time_or_its_password, begin),
        cmocka_unit_test_setup(a_token_stays_revoked_when_requirepass_is_changed_back, begin),
        cmocka_unit_test_setup(a_token_that_is_changed_or_cut_is_false, begin),
        cmocka_unit_test_setup(tokens_differ_and_follow_from_their_maker, begin),
        cmocka_unit_test_setup(tokens_for_two_passwords_differ_only_in_the_signature, begin),
        cmocka_unit_test_setup(only_a_listed_signer_makes_tokens, begin)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
