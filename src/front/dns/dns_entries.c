/* From keys to entries (dns_entries.h). */
#include "front/dns/dns_entries.h"

#include <jansson.h>
#include <strings.h>

#include "access/users.h"
#include "base/array.h"
#include "front/dns/dns_message.h"
#include "service/names/names_answer.h"
#include "service/names/names_request.h"

enum { PAGE_KEYS = 16, USUAL_PRIORITY = 10, USUAL_WEIGHT = 100, TEXTS_SIZE_MAX = 1 << 20 };

void dns_entries_clear(struct dns_entries *entries)
{
    buffer_clear(&entries->texts);
    entries->count = 0;
    entries->exists = entries->cut = entries->failed = false;
}

void dns_entries_free(struct dns_entries *entries)
{
    heap_free(entries->texts.heap, entries->list);
    buffer_free(&entries->texts);
}

void dns_entries_add(struct dns_entries *entries, const struct dns_entry *entry)
{
    if (entries->count == DNS_ENTRIES_MAX)
        entries->cut = true;
    else if (array_reserve(entries->texts.heap, &entries->list, &entries->capacity, entries->count + 1))
        entries->list[entries->count++] = *entry;
    else
        entries->failed = true;
}

/* ---- values ---- */

static struct span text_of(const json_t *string)
{
    return span_of(json_string_value(string), json_string_length(string));
}

static uint32_t number_of(const json_t *object, const char *field, uint32_t usual, uint32_t most)
{
    const json_t *number = json_object_get(object, field);
    json_int_t value = json_is_integer(number) ? json_integer_value(number) : -1;
    return value < 0 ? usual : value > most ? most : (uint32_t)value;
}

static bool has_tag(const json_t *tags, struct span wanted)
{
    for (size_t i = 0; i < json_array_size(tags); i++) {
        struct span tag = text_of(json_array_get(tags, i));
        if (tag.size == wanted.size && strncasecmp((const char *)tag.data, (const char *)wanted.data, tag.size) == 0)
            return true;
    }
    return false;
}

static void read_entry(const json_t *object, const struct dns_name *owner, const struct dns_name *tags,
                       struct dns_entries *out)
{
    for (int i = 0; tags != NULL && dns_name_label(tags, i).size > 0; i++)
        if (!has_tag(json_object_get(object, "tags"), dns_name_label(tags, i)))
            return;
    struct span host = text_of(json_object_get(object, "host")), text = text_of(json_object_get(object, "text"));
    struct dns_entry entry = {.target = *owner,
                              .port = (uint16_t)number_of(object, "port", 0, UINT16_MAX),
                              .priority = (uint16_t)number_of(object, "priority", USUAL_PRIORITY, UINT16_MAX),
                              .weight = (uint16_t)number_of(object, "weight", USUAL_WEIGHT, UINT16_MAX),
                              .ttl = number_of(object, "ttl", 0, DNS_TTL_MAX),
                              .has_text = json_is_string(json_object_get(object, "text")),
                              .recursive = json_is_true(json_object_get(object, "recursive")),
                              .text_at = out->texts.size,
                              .text_size = text.size};
    if (!dns_address_read(host, &entry.address) && !dns_name_read(host, &entry.target))
        entry.target.size = 0;
    if (entry.target.size == 0 && !entry.has_text)
        return;
    if (out->texts.size + text.size > TEXTS_SIZE_MAX)
        out->cut = true;
    else if (text.size > 0 && !buffer_append(&out->texts, text.data, text.size))
        out->failed = true;
    else
        dns_entries_add(out, &entry);
}

void dns_entries_of_value(struct span value, const struct dns_name *owner, const struct dns_name *tags,
                          struct dns_entries *out)
{
    if (value.size == 0 || value.size > DNS_VALUE_SIZE_MAX)
        return;
    json_t *json = json_loadb((const char *)value.data, value.size, 0, NULL);
    if (json_is_object(json))
        read_entry(json, owner, tags, out);
    for (size_t i = 0; i < json_array_size(json); i++)
        read_entry(json_array_get(json, i), owner, tags, out);
    json_decref(json);
}

/* ---- keys ---- */

struct key {
    size_t size;
    uint8_t bytes[sizeof DNS_KEY_ROOT + DNS_NAME_SIZE_MAX + sizeof "/.ns"];
};

static void key_add(struct key *key, struct span part)
{
    memcpy(key->bytes + key->size, part.data, part.size);
    key->size += part.size;
}

static bool is_label(struct span part)
{
    for (size_t i = 0; i < part.size; i++)
        if (part.data[i] == '/' || part.data[i] == '.' || (part.data[i] >= 'A' && part.data[i] <= 'Z'))
            return false;
    return true;
}

/* The key of a name with a slash behind it. False: no key can have that name. */
static bool folder_of(const struct dns_name *name, struct key *out)
{
    out->size = 0;
    key_add(out, span_string(DNS_KEY_ROOT));
    for (int place = dns_name_depth(name, &(struct dns_name){.size = 1}); place-- > 0;) {
        struct span label = dns_name_label(name, place);
        if (!is_label(label))
            return false;
        key_add(out, label);
        key_add(out, span_string("/"));
    }
    return true;
}

/* The result points into `reply`, and is empty after a failure. */
static struct names_result read_range(const struct dns_keys *keys, struct span from, struct span end,
                                      struct buffer *reply, struct dns_entries *out)
{
    struct buffer command = {.heap = reply->heap};
    const struct names_range range = {.key = from, .end = end, .limit = PAGE_KEYS, .uncounted = true};
    struct names_answer answer;
    struct names_result result;
    buffer_clear(reply);
    bool read = names_compose_range(&command, &range) &&
                node_read_local(keys->access->node, keys->group, buffer_span(&command), reply) &&
                names_answer_open(buffer_span(reply), &answer) && answer.error == NAMES_OK &&
                names_take_result(&answer.rest, &result);
    buffer_free(&command);
    out->failed |= !read;
    return read ? result : (struct names_result){.kind = NAMES_RANGE};
}

static void read_key(const struct dns_keys *keys, struct span key, const struct dns_name *owner,
                     const struct dns_name *tags, struct dns_entries *out)
{
    struct buffer reply = {.heap = keys->access->heap};
    struct names_result result = read_range(keys, key, (struct span){0}, &reply, out);
    struct names_kv kv;
    if (names_take_kv(&result.kvs, &kv) && user_may_read(keys->selectors, key)) {
        out->exists = true;
        dns_entries_of_value(kv.value, owner, tags, out);
    }
    buffer_free(&reply);
}

void dns_entries_of_delegation(const struct dns_keys *keys, const struct dns_name *name, struct dns_entries *out)
{
    struct key key;
    if (!folder_of(name, &key))
        return;
    key_add(&key, span_string(".ns"));
    read_key(keys, span_of(key.bytes, key.size), name, NULL, out);
}

/* Reads one key below a name, and sets `next` to where the search goes on. The rest of a deeper folder is skipped. */
static void visit(const struct dns_keys *keys, const struct names_kv *kv, size_t folder_size,
                  const struct dns_name *name, const struct dns_name *tags, struct buffer *next,
                  struct dns_entries *out)
{
    struct span part = span_from(kv->key, folder_size);
    bool readable = user_may_read(keys->selectors, kv->key);
    const uint8_t *slash = readable && part.size > 0 ? memchr(part.data, '/', part.size) : NULL;
    buffer_clear(next);
    out->exists |= readable;
    out->failed |= !buffer_append(next, kv->key.data, slash != NULL ? (size_t)(slash - kv->key.data) : kv->key.size) ||
                   !buffer_append(next, &(uint8_t){slash != NULL ? '/' + 1 : 0}, 1);
    if (!readable || slash != NULL || span_equal(part, span_string(".ns")))
        return;
    struct dns_name owner = *name;
    if (is_label(part))
        (void)dns_name_prepend(&owner, part);
    dns_entries_of_value(kv->value, &owner, tags, out);
}

void dns_entries_of_name(const struct dns_keys *keys, const struct dns_name *name, const struct dns_name *tags,
                         struct dns_entries *out)
{
    struct key folder;
    if (!folder_of(name, &folder))
        return;
    read_key(keys, span_of(folder.bytes, folder.size - 1), name, tags, out);
    struct key end = folder;
    end.bytes[end.size - 1]++;
    struct buffer next = {.heap = keys->access->heap}, reply = next;
    out->failed |= !buffer_append(&next, folder.bytes, folder.size);
    uint32_t visited = 0;
    for (bool more = true; more && !out->failed && !out->cut;) {
        struct names_result page = read_range(keys, buffer_span(&next), span_of(end.bytes, end.size), &reply, out);
        for (struct names_kv kv; names_take_kv(&page.kvs, &kv); visited++)
            if (span_compare(kv.key, buffer_span(&next)) >= 0)
                visit(keys, &kv, folder.size, name, tags, &next, out);
        more = page.more;
        out->cut |= more && visited >= DNS_KEYS_VISITED_MAX;
    }
    out->visited += visited;
    buffer_free(&next);
    buffer_free(&reply);
}
