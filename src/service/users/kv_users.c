/* The users as items of an own row: name, record (kv_users.h). From LEVEL_MANY_USERS on, another row lists the latest
 * changes, as a version and a name each, so that a front need not read all users after each. */
#include "service/kv/call/kv_answer.h"
#include "service/kv/call/kv_value.h"
#include "service/users/kv_users.h"

#include "service/kv/store/kv_row.h"
#include "service/users/kv_secrets.h"
#include "service/users/user_roles.h"
#include "service/users/user_since.h"
#include "service/users/user_trace.h"

bool users_append(struct buffer *list, struct span name, struct span text)
{
    uint8_t head[ARGUMENT_HEADER_SIZE + USERS_VERSION_SIZE] = {0};
    store_u32(head, (uint32_t)(USERS_VERSION_SIZE + text.size));
    return command_argument(list, name) && buffer_append(list, head, sizeof head) &&
           buffer_append(list, text.data, text.size);
}

uint32_t users_count(struct span list)
{
    uint32_t count = 0;
    bool has_default = false;
    for (struct span last = span_string(""), name, text; list.size > 0; last = name, count++) {
        if (!users_next(&list, &name, &text) || (user_name_check(name) != NULL && !users_is_trace(name)) ||
            text.size > USER_STORED_SIZE_MAX || user_rules(text).size > USER_SIZE_MAX || span_compare(last, name) >= 0)
            return 0;
        has_default |= span_equal(name, span_string(USER_DEFAULT));
    }
    return has_default ? count : 0;
}

uint64_t kv_users_version(void *self)
{
    struct kv *kv = self;
    if (!kv_has_own_rows(kv)) /* fronts ask in every turn */
        return 0;
    struct kv_value row = kv_value_own(kv, "users-version");
    return items_count(&row.items) > 0 ? item_key_number(items_at(&row.items, 0).key, 0, USERS_VERSION_SIZE) : 0;
}

static bool takes_many(const struct kv *kv)
{
    return kv->level == 0 || kv->level >= LEVEL_MANY_USERS;
}

static bool revokes_for_good(const struct kv *kv)
{
    return kv->level == 0 || kv->level >= LEVEL_REVOCATION;
}

static struct item_key version_key(uint64_t version)
{
    struct item_key key = {0};
    item_key_add(&key, version, USERS_VERSION_SIZE);
    return key;
}

/* It keeps about as many changes as there are users. An empty name forgets all earlier ones. */
static void note_change(const struct kv_value *users, struct span name)
{
    enum { CHANGES_MIN = 64 };
    if (!takes_many(users->kv))
        return;
    struct kv_value changes = kv_value_own(users->kv, "users-changes");
    struct item_key key = version_key(kv_users_version(users->kv) + 1);
    uint64_t rank, count = items_count(&changes.items),
                   kept = name.size > 0 ? CHANGES_MIN + items_count(&users->items) : 0;
    key.tail = name;
    if (count > kept)
        items_erase(kv_value_edit(&changes), 0, count - kept);
    if (!items_search(&changes.items, &key, &rank, NULL))
        items_insert(kv_value_edit(&changes), rank, &key, span_string(""));
    kv_value_done(&changes, NULL);
}

void kv_users_changed(struct kv_value *users)
{
    kv_value_done(users, NULL);
    struct item_key version = version_key(kv_users_version(users->kv) + 1);
    struct kv_value row = kv_value_own(users->kv, "users-version");
    items_clear(kv_value_edit(&row));
    items_insert(kv_value_edit(&row), 0, &version, span_string(""));
    kv_value_done(&row, NULL);
}

static struct span record_of(const struct kv_value *users, struct span name)
{
    struct item user;
    uint64_t rank;
    return items_search(&users->items, &(struct item_key){.tail = name}, &rank, &user) ? user.value : (struct span){0};
}

struct span kv_users_text(const struct kv_value *users, struct span name)
{
    struct span text = user_rules(span_from(record_of(users, name), USERS_VERSION_SIZE));
    return text.size == 0 && span_equal(name, span_string(USER_DEFAULT)) ? span_string(USER_DEFAULT_TEXT) : text;
}

/* False: it was not there. */
static bool erase(struct kv_value *users, struct span name)
{
    uint64_t rank;
    if (!items_search(&users->items, &(struct item_key){.tail = name}, &rank, NULL))
        return false;
    items_erase(kv_value_edit(users), rank, 1);
    note_change(users, name);
    return true;
}

/* Removes the trace of an earlier user of that name, which counts as a user without passwords. */
static bool changes_kind(struct kv_value *users, struct span name, struct span text)
{
    uint8_t room[USER_NAME_SIZE_MAX];
    if (!revokes_for_good(users->kv) || span_equal(name, span_string(USER_DEFAULT)) || users_is_trace(name))
        return false;
    struct span old = span_from(record_of(users, name), USERS_VERSION_SIZE);
    if (old.size == 0)
        return erase(users, users_trace_name(name, room)) && user_has_passwords(text);
    return user_has_changed_kind(old) || user_has_passwords(old) != user_has_passwords(text);
}

/* `text` has at most USER_SIZE_MAX bytes. Who is there already keeps its birth, and "default" has always been there. */
static void put(struct kv_value *users, struct span name, struct span text)
{
    struct item_key key = {.tail = name};
    struct item old;
    uint64_t rank;
    bool has_changed_kind = changes_kind(users, name, text);
    bool there = items_search(&users->items, &key, &rank, &old) && old.value.size >= USERS_VERSION_SIZE;
    uint64_t version = kv_users_version(users->kv);
    uint8_t record[USERS_VERSION_SIZE + USER_STORED_SIZE_MAX];
    struct text since = text_begin((char *)record + USERS_VERSION_SIZE, USER_SINCE_SIZE_MAX);
    store_u64(record, there ? load_u64(old.value.data) : span_equal(name, span_string(USER_DEFAULT)) ? 0 : version);
    if ((there || has_changed_kind) && takes_many(users->kv))
        user_write_since(&since, there ? span_from(old.value, USERS_VERSION_SIZE) : text, text, version,
                         has_changed_kind);
    size_t head_size = USERS_VERSION_SIZE + since.length;
    memcpy(record + head_size, text.data, text.size);
    if (there)
        items_assign(kv_value_edit(users), rank, span_of(record, head_size + text.size));
    else
        items_insert(kv_value_edit(users), rank, &key, span_of(record, head_size + text.size));
}

static size_t list_size_without(const struct kv_value *users, struct span name)
{
    size_t size = 0;
    struct items_cursor cursor = items_from(&users->items, 0);
    for (struct item user; items_next(&cursor, &user);)
        size += span_equal(user.key, name) ? 0 : 2 * ARGUMENT_HEADER_SIZE + user.key.size + user.value.size;
    return size;
}

/* A row counts a little more for an item than a list does. */
static bool has_room(const struct kv_value *users, struct span name, struct span text)
{
    if (!takes_many(users->kv))
        return list_size_without(users, name) + users_listed_size(name, text) <= USERS_FEW_BYTES;
    uint64_t listed = items_bytes(&users->items) + 2 * ARGUMENT_HEADER_SIZE * items_count(&users->items);
    return USERS_VERSION_SIZE + text.size <= record_of(users, name).size ||
           listed + users_listed_size(name, text) <= USERS_BYTES_MAX;
}

bool kv_users_store(struct kv_call *call, struct kv_value *users, struct span name, struct span text)
{
    if (!has_room(users, name, text))
        return !kv_call_failed(call, takes_many(call->kv) ? "ERR " USERS_TOO_LARGE
                                                          : "ERR all users together would be over the limit of 1 MiB");
    if (items_count(&users->items) == 0)
        put(users, span_string(USER_DEFAULT), span_string(USER_DEFAULT_TEXT));
    put(users, name, text);
    note_change(users, name);
    return true;
}

/* Where "default" needs a password, a user that has always had one gains nothing by being unknown. So clusters that
 * make and delete many such users collect no traces. */
static bool leaves_trace(const struct kv_value *users, struct span name)
{
    if (!revokes_for_good(users->kv))
        return false;
    struct span text = span_from(record_of(users, name), USERS_VERSION_SIZE);
    struct span anybody = kv_users_text(users, span_string(USER_DEFAULT));
    return text.size > 0 && !users_is_trace(name) && !user_take_prefix(&name, ROLES_USER) &&
           (!user_has_passwords(text) || user_has_changed_kind(text) ||
            (user_has_flag(anybody, "on") && user_has_flag(anybody, "nopass") && !kv_has_password(users->kv)));
}

/* A trace is smaller than its user, so there is room. */
bool kv_users_remove(struct kv_value *users, struct span name)
{
    uint8_t room[USER_NAME_SIZE_MAX];
    if (leaves_trace(users, name)) {
        struct span trace = users_trace_name(name, room);
        put(users, trace, span_string(TRACE_TEXT));
        note_change(users, trace);
    }
    return erase(users, name);
}

/* False: they are not all listed. The oldest version there may have lost some of its changes. */
static bool find_changes(const struct kv_value *changes, struct span asked, uint64_t version, uint64_t *rank)
{
    if (asked.size != USERS_VERSION_SIZE + 1 || !takes_many(changes->kv) || load_u64(asked.data) > version)
        return false;
    struct item_key next = version_key(load_u64(asked.data) + 1);
    (void)items_search(&changes->items, &next, rank, NULL);
    return *rank > 0 || load_u64(asked.data) == version;
}

static void answer_argument(struct kv_call *call, struct span bytes)
{
    uint8_t size[ARGUMENT_HEADER_SIZE];
    store_u32(size, (uint32_t)bytes.size);
    kv_answer_append(call, span_of(size, sizeof size));
    kv_answer_append(call, bytes);
}

/* Of what was answered since that position. It may be too large to be built elsewhere first. */
static void make_bulk(struct kv_call *call, size_t begin)
{
    char digits[NUMBER_INTEGER_SIZE_MAX];
    size_t end = kv_answer_position(call);
    kv_work(call->kv, 4 + (end - begin) / KV_BYTES_A_STEP);
    (void)reply_append(call->reply, span_string("$"));
    (void)reply_append(call->reply, span_of(digits, number_print_u64(digits, end - begin)));
    (void)reply_append(call->reply, span_string("\r\n"));
    kv_answer_insert_head(call, begin, end);
    (void)reply_append(call->reply, span_string("\r\n"));
}

void kv_users(struct kv_call *call)
{
    uint8_t version[USERS_VERSION_SIZE];
    store_u64(version, kv_users_version(call->kv));
    struct kv_value users = kv_value_own(call->kv, "users"), changes = kv_value_own(call->kv, "users-changes");
    struct span asked = kv_call_next(call);
    uint64_t rank = 0;
    bool known = span_equal(asked, span_of(version, sizeof version));
    bool only_changes = find_changes(&changes, asked, load_u64(version), &rank);
    if (call->read) /* the limit for a client's answer would keep a node from learning its users */
        kv_answer_build_everywhere(call);
    size_t begin = kv_answer_position(call);
    kv_answer_append(call, span_of(version, sizeof version));
    if (!known && kv_password_record(call->kv).size > 0) {
        answer_argument(call, span_string(PASSWORD_ENTRY));
        answer_argument(call, kv_password_record(call->kv));
    }
    if (only_changes)
        answer_argument(call, span_string(""));
    struct items_cursor cursor = only_changes ? items_from(&changes.items, rank) : items_from(&users.items, 0);
    for (struct item item; !known && items_next(&cursor, &item);) {
        struct span name = span_from(item.key, only_changes ? USERS_VERSION_SIZE : 0);
        answer_argument(call, name);
        answer_argument(call, only_changes ? record_of(&users, name) : item.value);
    }
    make_bulk(call, begin);
}

/* False after an answered error. `reset` takes rights away, so it must not unlock etcd's keys. */
static bool apply_rules(struct kv_call *call, struct user_draft *draft, bool of_default)
{
    while (kv_call_more(call)) {
        struct span rule = kv_call_next(call);
        bool keeps_lock = revokes_for_good(call->kv) && command_word_is(rule, "reset") &&
                          roles_have(span_of(draft->bytes, draft->size), ROLES_LOGIN, (struct span){0});
        const char *why = user_apply(draft, rule);
        if (why == NULL && keeps_lock)
            why = user_apply(draft, span_string(ROLES_LOGIN));
        if (why == NULL || (of_default && kv_password_is_named(call->kv, rule)))
            continue;
        char error[USER_ERROR_SIZE];
        struct text line = text_begin(error, sizeof error);
        user_rule_error(&line, rule, why);
        return !kv_call_failed(call, error);
    }
    return true;
}

void kv_users_set(struct kv_call *call)
{
    struct user_draft draft = {.all_channels = kv_argument_is(kv_call_next(call), "allchannels"),
                               .before_redis_8 = !kv_has_redis_8(call->kv),
                               .before_roles = !takes_many(call->kv),
                               .before_consistency = call->kv->level != 0 && call->kv->level < LEVEL_CONSISTENCY};
    struct span name = kv_call_next(call);
    if (kv_call_failed(call, user_name_check(name) != NULL || call->argc - 2 > USER_RULES_MAX ? KV_ERROR_SYNTAX : NULL))
        return;
    struct kv_value users = kv_value_own(call->kv, "users");
    user_draft_begin(&draft, kv_users_text(&users, name));
    struct span rules = call->rest;
    bool of_default = span_equal(name, span_string(USER_DEFAULT));
    if (!apply_rules(call, &draft, of_default) || !kv_users_store(call, &users, name, span_of(draft.bytes, draft.size)))
        return;
    if (of_default)
        kv_password_follow_rules(call->kv, rules, span_of(draft.bytes, draft.size));
    kv_users_changed(&users);
    kv_call_ok(call);
}

void kv_users_delete(struct kv_call *call)
{
    for (struct span rest = call->rest, name; argument_next(&rest, &name);) {
        if (span_equal(name, span_string(USER_DEFAULT))) {
            kv_call_error(call, "ERR The 'default' user cannot be removed");
            return;
        }
    }
    struct kv_value users = kv_value_own(call->kv, "users");
    int64_t count = 0;
    while (kv_call_more(call)) {
        struct span name = kv_call_next(call);
        if (!kv_users_remove(&users, name))
            continue;
        count++;
        if (revokes_for_good(call->kv))
            kv_roles_withdraw(call, &users, name);
    }
    if (count > 0)
        kv_users_changed(&users);
    kv_call_count(call, count);
}

/* Removes the users between two names. An empty name stands for an end of the list. Traces stay. */
static void remove_between(struct kv_value *users, struct span after, struct span before)
{
    uint8_t room[USER_NAME_SIZE_MAX];
    for (;;) {
        uint64_t rank;
        bool is_there = items_search(&users->items, &(struct item_key){.tail = after}, &rank, NULL);
        if (rank + is_there == items_count(&users->items))
            return;
        struct span name = items_at(&users->items, rank + is_there).key;
        if (name.size > sizeof room || (before.size > 0 && span_compare(name, before) >= 0))
            return;
        after = span_of(memcpy(room, name.data, name.size), name.size);
        if (!users_is_trace(after))
            (void)kv_users_remove(users, after);
    }
}

void kv_users_load(struct kv_call *call)
{
    struct span list = kv_call_next(call);
    bool is_list = users_count(list) > 0 && list.size <= (takes_many(call->kv) ? USERS_BYTES_MAX : USERS_FEW_BYTES);
    if (kv_call_failed(call, is_list ? NULL : "ERR malformed list of users"))
        return;
    struct kv_value users = kv_value_own(call->kv, "users");
    struct span last = span_string("");
    for (struct span name, text; users_next(&list, &name, &text); last = name) {
        put(&users, name, user_rules(text));
        remove_between(&users, last, name);
    }
    remove_between(&users, last, span_string(""));
    note_change(&users, (struct span){0});
    kv_users_changed(&users);
    kv_call_ok(call);
}

void kv_users_seed(struct kv_call *call)
{
    if (kv_users_version(call->kv) == 0 ||
        (kv_password_record(call->kv).size > 0 && kv_row_count(call->kv, "users") == 0))
        kv_users_load(call);
    else
        kv_call_null(call);
}
