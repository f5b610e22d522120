/* The section Keyspace of INFO, which shards and cluster mode also make, from the figures of other groups. */
#include "base/hex.h"
#include "front/resp/core/front_internal.h"
#include "front/resp/core/front_text.h"

void front_database_add(struct database_figures *sum, const struct database_figures *part)
{
    sum->keys += part->keys;
    sum->expiring += part->expiring;
    if (part->expiring > 0)
        sum->left_ms +=
            (int64_t)((double)(part->left_ms - sum->left_ms) * ((double)part->expiring / (double)sum->expiring));
}

void front_print_keyspace(const struct service_figures *figures, struct buffer *out)
{
    front_print(out, "# Keyspace\r\n");
    for (uint32_t db = 0; db < KV_DATABASES; db++) {
        const struct database_figures *database = &figures->databases[db];
        if (database->keys > 0)
            front_print(out, "db%u:keys=%llu,expires=%llu,avg_ttl=%lld\r\n", db, (unsigned long long)database->keys,
                        (unsigned long long)database->expiring, (long long)database->left_ms);
    }
}

void front_reply_digest(struct buffer *reply, const uint8_t digest[KV_DIGEST_SIZE])
{
    char text[2 * KV_DIGEST_SIZE + 1] = {0};
    hex_write(text, span_of(digest, KV_DIGEST_SIZE));
    (void)reply_simple(reply, text);
}
