/* What the clients of world_one_redis_test.c say. No reply here depends on the time or on chance.
 *
 * In a pattern, a|b is either word. $m is a stem, $n a small number, and $u a number that rises. $k is any key, and
 * each other letter is a key of that type. A key is a stem and the letter of its type. The elements of collections are
 * stems too, so that SORT's patterns and scripts find keys through the data. */
#ifndef LOCKSTEP_LAB_JUDGE_ONE_REDIS_WORDS_TESTING_H
#define LOCKSTEP_LAB_JUDGE_ONE_REDIS_WORDS_TESTING_H

static const char TYPES[] = "vlhszxp";
static const char *const stems[] = {"a:", "a:b:", "a:b:c", "a:{t}", "{t}", "b:", "b:{u}", "c"};
static const char *const prefixes[] = {"a:", "a:b:", "a:b:c", "a:{t}", "{t}", "b", "b:{u}", "a:v"};

#define SCRIPT(text) "\"" text "\" "
#define ADDS_SEVEN SCRIPT("return redis.call('INCRBY',KEYS[1],7)")
#define ADDS_SEVEN_SHA "361ff272b665cedc6d60a9bfcebf5381d93593b3 "

/* The replies to these commands have no order. */
static const char *const unordered[] = {"KEYS *", "KEYS a", "'KEYS'", "SCAN", "SUNION ", "SINTER ", "SDIFF "};

static const char *const reads[] = {
    "GET|STRLEN|BITCOUNT $v",
    "MGET|EXISTS|TOUCH $k $v $v",
    "TYPE|PEXPIRETIME $k",
    "LCS $v $v",
    "LRANGE $l 0 -1",
    "HGETALL $h",
    "SMEMBERS $s",
    "SUNION|SINTER|SDIFF $s $s",
    "SINTERCARD|SUNIONCARD|SDIFFCARD 2 $s $s",
    "ZUNION|ZINTER|ZDIFF 2 $z $z|$s WITHSCORES",
    "XREAD COUNT|MAXCOUNT 2 STREAMS $x $x 0 0",
    "SORT_RO $l|$s|$z BY *v GET # GET *v GET *h->a:",
    "EVAL_RO " SCRIPT("return {redis.call('GET',KEYS[1]),redis.call('LLEN',ARGV[1])}") "1 $v $l",
    "FCALL_RO look 1 $v",
    "DBSIZE",
    "KEYS *|a:*|a:b:*",
};

/* Each of these can take a token of ONCE. */
static const char *const writes[] = {
    "SET|APPEND|GETSET|INCRBY $v $n",
    "MSET|MSETNX $v $n $v $n",
    "BITOP OR $v $v $v",
    "PFADD $p $u",
    "PFMERGE|PFCOUNT $p $p",
    "DEL|UNLINK $k $k",
    "PEXPIREAT $k 1|9000000000000",
    "RENAME|RENAMENX|COPY $v $v",
    "RENAME $l $l",
    "RENAME $x $x",
    "COPY $h $h DB 0|1 REPLACE",
    "COPY $z $k",
    "MOVE $k 0|1",
    "LPUSH|RPUSH $l $m $m",
    "LMOVE $l $l LEFT RIGHT",
    "LMOVEM $l $l LEFT|RIGHT LEFT COUNT|EXACTLY $n OBO|BULK",
    "LMPOP 2 $l $l LEFT COUNT $n",
    "SORT $l|$s BY *v|*h->a: GET *v GET # STORE $l",
    "SORT $l BY *v LIMIT 0 3 STORE $l",
    "HSET|HINCRBY $h $m $n",
    "HPEXPIREAT $h 9000000000000 FIELDS 1 $m",
    "SADD $s $m $m",
    "SMOVE $s $s $m",
    "SUNIONSTORE|SINTERSTORE|SDIFFSTORE $s $s $s",
    "ZADD|ZINCRBY $z $n $m",
    "ZUNIONSTORE|ZINTERSTORE $z 2 $z $z|$s",
    "ZRANGESTORE $z $z 0 $n",
    "ZMPOP 2 $z $z MIN",
    "GEOADD $z $n $n $m",
    "XADD $x MAXLEN 3 $u-1 field $m",
    "XGROUP CREATE $x readers 0 MKSTREAM",
    "XREADGROUP GROUP readers one COUNT|MAXCOUNT 1 STREAMS $x $x > >",
    "PUBLISH news|a:news $u",
    "EVAL " SCRIPT("return {redis.call('INCR',KEYS[1]),redis.call('RPUSH',KEYS[2],ARGV[1])}") "2 $v $l $m",
    "EVAL " SCRIPT("redis.call('INCR',KEYS[1]) return redis.call('SADD',ARGV[1],ARGV[2])") "1 $v $s $m",
    "EVAL " SCRIPT("redis.call('INCR',ARGV[1]) return redis.pcall('INCR',ARGV[2])") "0 $v $k",
    "EVAL " SCRIPT("return redis.call('INCR',(redis.call('LPOP',KEYS[1]) or 'c')..'v')") "1 $l",
    "EVAL " SCRIPT("redis.call('INCR',KEYS[1]) redis.call('INCR',ARGV[1]) error('late')") "1 $v $v",
    "EVAL " SCRIPT("redis.call('INCR',KEYS[1]) redis.call('LPUSH',KEYS[2],'c')") "2 $v $k",
    "EVAL " SCRIPT("redis.call('INCR',KEYS[1]) return redis.call('SORT',KEYS[2],'BY','*v','GET','*v')") "2 $v $l",
    "EVAL " SCRIPT("redis.call('INCR',KEYS[1]) redis.call('SELECT',1) return redis.call('INCR',ARGV[1])") "1 $v $v",
    "EVAL " SCRIPT("redis.call('INCR',KEYS[1]) return {redis.call('DBSIZE'),#redis.call('KEYS','a*')}") "1 $v",
    "EVAL " SCRIPT("redis.call('PUBLISH',ARGV[1],ARGV[2]) redis.call('INCR',KEYS[1])") "1 $v news|a:news $u",
    "EVAL " SCRIPT("redis.call('PUBLISH','news',ARGV[2]) redis.call('INCR',ARGV[1])") "1 $v $v $u",
    "EVAL " SCRIPT("redis.call('INCR',KEYS[1]) return redis.call('PUBLISH','news',ARGV[1])") "1 $v $u",
    "EVALSHA " ADDS_SEVEN_SHA "1 $v",
    "FCALL add 1|2 $v $v",
    "FCALL add 0 $v",
};

#define LOAD_LIBRARY                                                                                                   \
    "FUNCTION LOAD REPLACE " SCRIPT(                                                                                   \
        "#!lua name=own\\nlocal version=$u "                                                                           \
        "redis.register_function('add',function(k,a) "                                                                 \
        "return {redis.call('INCRBY',k[1] or a[1],version),redis.call('INCR',k[2] or a[1])} end) "                     \
        "redis.register_function{function_name='look',flags={'no-writes'},"                                            \
        "callback=function(k) return {version,redis.call('GET',k[1])} end}")

static const char *const keyless_writes[] = {LOAD_LIBRARY, "FUNCTION DELETE own", "SWAPDB 0 1", "FLUSHDB|FLUSHALL"};

/* These are sent alone, and until they succeed. A script may stay known after a MULTI that loads it was refused, and
 * for the commands that follow a flush in its pipeline. */
static const char *const script_changes[] = {"SCRIPT LOAD " ADDS_SEVEN, "SCRIPT LOAD " ADDS_SEVEN, "SCRIPT FLUSH",
                                             LOAD_LIBRARY};

static const char *const blocking_pops[] = {
    "BLPOP $l %sl $l 3",
    "BLMOVE %sl $l LEFT LEFT 3",
    "BLMPOP 3 2 $l %sl RIGHT COUNT 2",
};

#define SHOW_KEYS                                                                                                      \
    SCRIPT("local how={string={'GET'},list={'LRANGE',0,-1},hash={'HGETALL'},set={'SMEMBERS'},none={'EXISTS'},"         \
           "zset={'ZRANGE',0,-1,'WITHSCORES'},stream={'XRANGE','-','+'}} local all={} "                                \
           "for i,k in ipairs(KEYS) do local h=how[redis.call('TYPE',k).ok] "                                          \
           "all[i]={k,redis.call('PEXPIRETIME',k),redis.call(h[1],k,unpack(h,2))} end return all")

#endif
