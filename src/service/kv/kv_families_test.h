/* For tests: random commands of all families, and what they leave behind. */
#ifndef LOCKSTEP_SERVICE_KV_FAMILIES_TEST_H
#define LOCKSTEP_SERVICE_KV_FAMILIES_TEST_H

#include "service/kv/kv_test.h"
#include "service/kv/store/kv_coolable.h"

/* K: any key; k: one of the line's family; n: a small number; w: a word; W: many; P: many pairs of number and word. */
// clang-format off
static const char *const LINES[] = {
    "SET k w", "SET k w PX n", "SETRANGE k n w", "APPEND k w", "INCR k", "GET K", "SETBIT k n 1", "BITOP OR K k k",
    "BITFIELD k INCRBY i8 n n SET u4 n n", "GETEX k PX n", "MSETEX 2 k w K w PX n", "MSETEX 1 k w XX KEEPTTL",
    "INCREX k BYINT n UBOUND n SATURATE PX n", "DELEX K IFNE w", "DIGEST K", "SET k w IFDNE 0123456789abcdef",
    "BITOP ONE K k k", "BITOP DIFF K k k", NULL,
    "PFADD k W", "PFMERGE k k", "PFCOUNT k k", NULL,
    "RPUSH k W", "LPUSH k w", "LPOP k n", "LREM k 0 w", "LTRIM k n -2", "LSET k n w", "LINSERT k AFTER w w",
    "LMOVE k k LEFT RIGHT", "LRANGE k 0 n", "SORT K ALPHA STORE k", "LMPOP 2 k k RIGHT", NULL,
    "HSET k P", "HDEL k n n", "HINCRBY k n n", "HPEXPIRE k n FIELDS 3 n n n", "HPERSIST k FIELDS 1 n", "HGETALL k",
    "HSETEX k PX n FIELDS 1 n w", "HRANDFIELD k n", "HSCAN k 0", NULL,
    "SADD k W", "SADD k n n", "SREM k W", "SPOP k n", "SMOVE k k w", "SUNIONSTORE k k k", "SDIFFSTORE K k k",
    "SINTER k k", "SUNION k k", NULL,
    "ZADD k P", "ZINCRBY k n w", "ZREM k W", "ZPOPMAX k n", "ZREMRANGEBYSCORE k n n", "ZUNIONSTORE k 2 k K",
    "ZRANGESTORE K k 0 n", "ZDIFF 2 k k", "GEOADD k n n w", "GEOSEARCHSTORE k k FROMLONLAT n n BYRADIUS 2000 km",
    "GEOSEARCHSTORE k k BYPOLYGON 3 n n n n n n STOREDIST", "ZINTERSTORE k 2 k K AGGREGATE COUNT", NULL,
    "XADD k * P", "XADD k MAXLEN n * n w", "XGROUP CREATE k g 0 MKSTREAM", "XREADGROUP GROUP g n COUNT 2 STREAMS k >",
    "XAUTOCLAIM k g n 0 0", "XGROUP DELCONSUMER k g n", "XTRIM k MAXLEN ~ n", "XINFO STREAM k FULL",
    "XADD k IDMP n n * n w", "XADD k IDMPAUTO n ACKED MAXLEN n * n n", "XCFGSET k IDMP-DURATION 1 IDMP-MAXSIZE 2",
    "XREADGROUP GROUP g n CLAIM n COUNT 3 STREAMS k >", "XTRIM k MAXLEN n DELREF", "XADD k n n w",
    "XNACK k g FAIL IDS 3 n n n FORCE", "XACKDEL k g ACKED IDS 3 n n n", "XDELEX k DELREF IDS 2 n n",
    "XIDMPRECORD k n w n", NULL,
    "QUEUE.PUT k w", "QUEUE.PUT k w PRIORITY 3 DELAY n ATTEMPTS 1", "QUEUE.POLL k LEASE n", "QUEUE.POLL k DEAD LEASE n",
    "QUEUE.INFO k", NULL,
    "DEL K", "PEXPIRE K n", "EXPIRE K n", "PERSIST K", "RENAME K K", "COPY K K REPLACE", "MOVE K 1", "TOUCH K K",
    "DUMP K", "MEMORY USAGE K",
};
// clang-format on
enum { LINE_COUNT = sizeof LINES / sizeof LINES[0], FAMILIES = 8, LINE_SIZE = 128 << 10 };

static inline char *draw_word(char *at, char kind, size_t family, struct random *random)
{
    int number = (int)random_below(random, 40);
    if (kind == 'k' || kind == 'K')
        return at + sprintf(at, "%d:%d ", (int)(kind == 'k' ? family : random_below(random, FAMILIES)), number % 3);
    if (kind == 'n')
        return at + sprintf(at, "%d ", number);
    if (kind == 'w')
        return at + sprintf(at, "w%0*d ", number == 0 ? 2000 : number % 2 * 50, (int)random_below(random, 60));
    for (int i = 0; i <= number; i++)
        at = draw_word(kind == 'P' ? draw_word(at, 'n', family, random) : at, 'w', family, random);
    return at;
}

static inline const char *fill_in(const char *pattern, size_t family, struct random *random)
{
    static char line[LINE_SIZE];
    char *at = line;
    assert_non_null(kv_test_spec(pattern));
    for (const char *rest = pattern; *rest != '\0';) {
        struct span word = kv_test_word(&rest);
        if (word.size == 1 && strchr("KknwWP", word.data[0]) != NULL)
            at = draw_word(at, (char)word.data[0], family, random);
        else
            at += sprintf(at, "%.*s ", (int)word.size, (const char *)word.data);
    }
    return line;
}

static inline const char *draw_line(struct random *random)
{
    size_t choice = random_below(random, LINE_COUNT), family = 0;
    if (LINES[choice] == NULL)
        return random_chance(random, 1, 30) ? "FLUSHDB" : random_chance(random, 1, 5) ? "SWAPDB 0 1" : "DBSIZE";
    for (size_t i = 0; i < choice; i++)
        family += LINES[i] == NULL;
    return fill_in(LINES[choice], family, random);
}

/* Of keys, deadlines and values in the first databases: without versions and uses, which undoing leaves new. */
static inline uint64_t contents(struct kv *kv, uint32_t databases)
{
    uint64_t sum = 0, bytes = databases == KV_OWN ? kv->databases[KV_OWN]->bytes : 0, coolable = 0;
    for (uint32_t db = 0; db < databases; db++) {
        const struct table *table = kv->databases[db]->table;
        struct table_cursor cursor;
        kv_deadlines_check(&kv->databases[db]->deadlines);
        kv_table_seek(table, 0, &cursor);
        for (struct entry *entry; (entry = kv_table_next(table, &cursor)) != NULL;) {
            struct items row = entry_items(kv, entry);
            struct items_cursor items = items_from(&row, 0);
            items_check(&row);
            assert_false(entry->noted);
            bytes += kv_store_charge(kv, entry);
            if (db != KV_OWN)
                coolable += row.root != NULL ? coolable_of_row(items_count(&row), items_bytes(&row))
                                             : coolable_of_string(entry_value_size(entry));
            sum = hash_mix(sum + db, kv_table_hash(table, entry_key(entry)) + (uint64_t)entry_deadline_ms(entry));
            sum = hash_mix(sum, row.root != NULL ? entry->encoding : kv_table_hash(table, entry_string(kv, entry)));
            for (struct item item; items_next(&items, &item);)
                sum = hash_mix(sum + kv_table_hash(table, item.key), kv_table_hash(table, item.value));
        }
    }
    assert_int_equal(bytes, kv->bytes);
    assert_int_equal(coolable, kv->memory.coolable_bytes);
    return sum;
}

#endif
