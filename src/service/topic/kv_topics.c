/* Topics as own rows (kv_topics.h). */
#include "service/topic/kv_topics.h"

#include "service/directory/directory_bytes.h"
#include "service/kv/call/kv_value.h"

static const char by_name[] = "topics", by_prefix[] = "topic prefixes";

static struct items row_of(struct kv *kv, const char *name)
{
    return kv != NULL && kv_has_own_rows(kv) ? kv_value_own(kv, name).items : (struct items){0};
}

static struct topic topic_of_item(const char *row, struct item item)
{
    struct span other = item.value.size > 0 ? span_of(item.value.data + 1, item.value.size - 1) : item.value;
    return (struct topic){.name = row == by_name ? item.key : other,
                          .prefix = row == by_name ? other : item.key,
                          .manner = item.value.size > 0 ? item.value.data[0] : 0};
}

uint64_t kv_topic_count(struct kv *kv)
{
    struct items row = row_of(kv, by_name);
    return items_count(&row);
}

struct topic kv_topic_at(struct kv *kv, uint64_t rank)
{
    struct items row = row_of(kv, by_name);
    return topic_of_item(by_name, items_at(&row, rank));
}

bool kv_topic_named(struct kv *kv, struct span name, struct topic *out)
{
    struct items row = row_of(kv, by_name);
    struct item item;
    uint64_t rank;
    if (!items_search(&row, &(struct item_key){.tail = name}, &rank, &item))
        return false;
    *out = topic_of_item(by_name, item);
    return true;
}

static size_t common_size(struct span a, struct span b)
{
    size_t size = 0;
    while (size < a.size && size < b.size && a.data[size] == b.data[size])
        size++;
    return size;
}

/* A prefix of the channel that is not the last one before it is a prefix of that one too. */
bool kv_topic_of(struct kv *kv, struct span channel, struct topic *out)
{
    struct items row = row_of(kv, by_prefix);
    struct item item;
    uint64_t rank;
    while (!items_search(&row, &(struct item_key){.tail = channel}, &rank, &item)) {
        if (rank == 0)
            return false;
        channel.size = common_size(channel, items_at(&row, rank - 1).key);
    }
    *out = topic_of_item(by_prefix, item);
    return true;
}

static bool is_special(uint8_t byte)
{
    return byte == '*' || byte == '?' || byte == '[' || byte == '\\';
}

bool kv_topics_may_match(struct kv *kv, struct span pattern)
{
    struct span plain = {pattern.data, 0};
    while (plain.size < pattern.size && !is_special(pattern.data[plain.size]))
        plain.size++;
    struct items row = row_of(kv, by_prefix);
    uint64_t rank;
    (void)items_search(&row, &(struct item_key){.tail = plain}, &rank, NULL);
    return (rank < items_count(&row) && common_size(plain, items_at(&row, rank).key) == plain.size) ||
           kv_topic_of(kv, plain, &(struct topic){0});
}

/* ---- commands ---- */

static void put(struct kv *kv, const char *name, struct span key, uint8_t manner, struct span other)
{
    uint8_t value[1 + DIRECTORY_PREFIX_SIZE_MAX] = {manner};
    _Static_assert(DIRECTORY_TEXT_SIZE_MAX <= DIRECTORY_PREFIX_SIZE_MAX, "a name has room where a prefix has");
    memcpy(value + 1, other.data, other.size);
    struct kv_value row = kv_value_own(kv, name);
    uint64_t rank;
    (void)items_search(&row.items, &(struct item_key){.tail = key}, &rank, NULL);
    items_insert(kv_value_edit(&row), rank, &(struct item_key){.tail = key}, span_of(value, 1 + other.size));
    kv_value_done(&row, NULL);
}

static void take_out(struct kv *kv, const char *name, struct span key)
{
    struct kv_value row = kv_value_own(kv, name);
    uint64_t rank;
    if (items_search(&row.items, &(struct item_key){.tail = key}, &rank, NULL))
        items_erase(kv_value_edit(&row), rank, 1);
    kv_value_done(&row, NULL);
}

static bool is_name(struct span name)
{
    char text[DIRECTORY_TEXT_SIZE_MAX + 1] = {0};
    if (name.size == 0 || name.size >= sizeof text)
        return false;
    memcpy(text, name.data, name.size);
    return strlen(text) == name.size && directory_is_name(text);
}

static const char *refusal(struct kv *kv, struct span name, struct span prefix)
{
    struct topic other;
    if (kv->directory == NULL)
        return "ERR topics are kept by the group default";
    if (!is_name(name))
        return "ERR names are 1 to 31 letters, digits and any of - _ . +";
    if (span_equal(name, span_string("default")) || directory_find(kv->directory, name) != NULL ||
        kv_topic_named(kv, name, &other))
        return "ERR there is a group of that name already";
    if (prefix.size == 0 || prefix.size > DIRECTORY_PREFIX_SIZE_MAX)
        return "ERR the prefix of a topic is 1 to 32 bytes";
    if (kv_topic_of(kv, prefix, &other) && other.prefix.size == prefix.size)
        return "ERR another topic has that prefix";
    return kv_topic_count(kv) >= TOPICS_MAX ? "ERR a cluster has at most 100000 topics; drop one first" : NULL;
}

void kv_topic_create(struct kv_call *call)
{
    struct span name = kv_call_next(call), prefix = kv_call_next(call), manner = kv_call_next(call);
    if (kv_call_failed(call, manner.size != 1 ? KV_ERROR_SYNTAX : refusal(call->kv, name, prefix)))
        return;
    put(call->kv, by_name, name, manner.data[0], prefix);
    put(call->kv, by_prefix, prefix, manner.data[0], name);
    kv_call_ok(call);
}

void kv_topic_drop(struct kv_call *call)
{
    struct topic topic;
    struct span name = kv_call_next(call);
    if (kv_call_failed(call, kv_topic_named(call->kv, name, &topic) ? NULL : "ERR there is no topic of that name"))
        return;
    take_out(call->kv, by_prefix, topic.prefix);
    take_out(call->kv, by_name, name);
    kv_call_ok(call);
}
