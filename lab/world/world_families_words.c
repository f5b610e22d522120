/* What the clients of WORKLOAD_ALL say (world_families.h). Keys are named after their types. */
#include "lab/world/world_families.h"

const char *families_choices(char name)
{
    static const char *const choices[128] = {
        ['k'] = "v|n|l|L|h|s|S|z|Z|x|g|p|q|moved",
        ['m'] = "1|2|3|70000|a|b|c|d",
        ['n'] = "1|2|3|5",
        ['i'] = "-3|-1|0|1|4",
        ['f'] = "0|1|-2|0.1|1e12",
        ['d'] = "-70.5|0.001|13.36|38.1|85",
        ['t'] = "1|40|300|900|9000000000|9000000000", /* ms; none ends while the members are compared at the end */
        ['w'] = "0.01|0.2|0.5|0.9",
    };
    return choices[name & 127];
}

#define LIST " " FAMILIES_CHECKED "list"
#define SET " " FAMILIES_CHECKED "set"
#define ZSET " " FAMILIES_CHECKED "zset"
#define STREAM " " FAMILIES_CHECKED "stream"

/* A script that is undone: the price of that LCS, which is asked beforehand, is over the budget. */
#define UNDONE(deed) "EVAL redis.call('SETRANGE','long',16000,'x');" deed ";redis.call('LCS','long','long') 1"

/* Elements are taken a little more often than put, so that clients often wait. */
const struct world_form families_forms[] = {
    {"LPUSH" LIST " $u", "lpush", "n", false},
    {"RPUSH" LIST " $u", "rpush", "n", false},
    {"EVAL return(redis.call('LPUSH',KEYS[1],ARGV[1])) 1" LIST " $u", "lpush", "n", false},
    {"EVAL return(redis.call('RPUSH',KEYS[1],ARGV[1])) 1" LIST " $u", "rpush", "n", false},
    {UNDONE("redis.call('LPOP',KEYS[1])") LIST, NULL, NULL, false},
    {"LPOP" LIST, "lpop", "t", false},
    {"RPOP" LIST, "rpop", "t", false},
    {"BLPOP" LIST " $w", "blpop", "-t", false},
    {"BRPOP none" LIST " $w", "brpop", "-t", false},
    {"BLMOVE" LIST " taken LEFT LEFT $w", "blpop", "t", false},
    {"LLEN" LIST, "llen", "n", true},
    {"LRANGE" LIST " 0 -1", "lrange", "*t", true},
    {"SADD" SET " $m", "sadd", "n", false},
    {"SREM" SET " $m", "srem", "n", false},
    {"SISMEMBER" SET " $m", "sismember", "n", true},
    {"SCARD" SET, "scard", "n", true},
    {"SMEMBERS" SET, "smembers", "*t", true},
    {"ZADD" ZSET " $f $m", "zadd", "n", false},
    {"ZADD" ZSET " NX $f $u", "zadd", "n", false},
    {"EVAL return(redis.call('ZADD',KEYS[1],unpack(ARGV))) 1" ZSET " $n $m", "zadd", "n", false},
    {"ZADD" ZSET " CH $n $u", "zadd", "n", false},
    {"ZREM" ZSET " $m", "zrem", "n", false},
    {"ZPOPMIN" ZSET, "zpopmin", "tn", false},
    {"ZMPOP 1" ZSET " MAX", "zpopmax", "-tn", false},
    {"BZPOPMIN" ZSET " $w", "bzpopmin", "-tn", false},
    {"BZPOPMAX" ZSET " $w", "bzpopmax", "-tn", false},
    {"ZSCORE" ZSET " $m", "zscore", "n", true},
    {"ZCARD" ZSET, "zcard", "n", true},
    {"ZRANGE" ZSET " 0 -1 WITHSCORES", "zrange", "*tn", true},
    {"XADD" STREAM " * field $u", "xadd", "t", false},
    {"XADD" STREAM " * other $u", "xadd", "t", false},
    {"XADD" STREAM " IDMP producer $u * field $u", "xadd", "t", false},
    {"XGROUP CREATE" STREAM " group 0 MKSTREAM", NULL, NULL, false},
    {"XREADGROUP GROUP group one COUNT 1 STREAMS" STREAM " >", "xreadgroup", "---t", false},
    {"XREADGROUP GROUP group two COUNT 1 BLOCK 800 STREAMS" STREAM " >", "xreadgroup", "---t", false},
    {"XLEN" STREAM, "xlen", "n", true},
    {"XRANGE" STREAM " - +", "xrange", "*--t", true},
};

const char *const families_commands[] = {
    /* strings, bitmaps, HyperLogLog */
    "SET v|n $m PX $t",
    "SET $u $b PX $t",
    "MSET v $u n $n",
    "APPEND|GETSET|SETNX v $u",
    "INCRBY|INCRBYFLOAT n $i",
    "GETEX v PX $t",
    "SETRANGE|SETBIT v 3|700 1",
    "BITFIELD v INCRBY i5 $n $i",
    "BITOP AND|XOR v v n",
    "PFADD p|P $u $m",
    "PFCOUNT|PFMERGE p P",
    "PFCOUNT p",
    /* keys and databases */
    "PEXPIRE $k $t",
    "DEL|UNLINK|PERSIST|TOUCH|PTTL|DUMP $k",
    "RENAME|RENAMENX $k moved",
    "COPY $k moved DB $n REPLACE",
    "MOVE $k $n",
    "SWAPDB 2 3",
    "RANDOMKEY|DBSIZE",
    "SCAN 0",
    "SORT l|s|z ALPHA LIMIT 0 5 STORE L",
    /* lists */
    "LPUSH|RPUSH l|L $m $m",
    "RPUSH l $b $b $b $b",
    "LPOP|RPOP l|L $n",
    "LSET|LREM l $i $m",
    "LINSERT l BEFORE|AFTER $m $u",
    "LTRIM l|L $n -1",
    "BLMOVE l|L l|L LEFT RIGHT $w",
    "BLMPOP $w 2 L l RIGHT COUNT $n",
    /* hashes */
    "HSET h $m $n $m $n $m $n",
    "HSET h $u $b $m $b",
    "HINCRBY|HINCRBYFLOAT|HSETNX h $m $i",
    "HDEL h $m",
    "HPEXPIRE h $t FIELDS 2 $m $m",
    "HSETEX h PX $t FIELDS 1 $m $n",
    "HPERSIST|HGETDEL h FIELDS 1 $m",
    "HRANDFIELD h $i",
    /* sets */
    "SADD s|S $n $i $m",
    "SADD S $b $b $u",
    "SREM s|S $m",
    "SPOP|SRANDMEMBER s|S $n",
    "SMOVE s S $m",
    "SUNIONSTORE|SINTERSTORE|SDIFFSTORE s|S s S",
    /* sorted sets, places */
    "ZADD z|Z GT|CH $f $m $f $m",
    "ZADD Z $f $b $f $b",
    "ZINCRBY z $f $m",
    "ZREMRANGEBYRANK|ZREMRANGEBYSCORE z|Z $i $n",
    "ZUNIONSTORE|ZINTERSTORE z|Z 2 z Z|s WEIGHTS $f $f",
    "ZRANGESTORE z Z $i -1",
    "BZMPOP $w 2 z Z MIN COUNT $n",
    "GEOADD g $d $d $m $d $d $m",
    "GEOSEARCHSTORE z g FROMLONLAT $d $d BYRADIUS 9000 km STOREDIST",
    /* streams */
    "XADD x * $m $b",
    "XADD x MAXLEN ~|= $n * $m $u",
    "XGROUP CREATE x group 0 MKSTREAM",
    "XGROUP CREATECONSUMER|DELCONSUMER x group $n",
    "XREADGROUP GROUP group $n BLOCK 300 STREAMS x >|0",
    "XREAD BLOCK 300 STREAMS x $",
    "XAUTOCLAIM x group $n 100 0",
    "XREADGROUP GROUP group $n CLAIM $t BLOCK 300 STREAMS x >",
    "XADD x IDMP $m $n KEEPREF|DELREF|ACKED MAXLEN $n * $m $u",
    "XADD x IDMPAUTO $m * $m $n",
    "XCFGSET x IDMP-DURATION|IDMP-MAXSIZE $n",
    /* queues */
    "QUEUE.PUT q $b PRIORITY $n ATTEMPTS $n",
    "QUEUE.PUT q $u DELAY $t",
    "QUEUE.GET q LEASE $t WAIT 300",
    "QUEUE.GET|QUEUE.NOTIFY q DEAD WAIT 300",
    "EVAL redis.call(ARGV[1],'q',redis.call('QUEUE.POLL','q')[1]) 0 QUEUE.ACK|QUEUE.NACK|QUEUE.EXTEND",
    /* scripts that store what could differ between members */
    "EVAL redis.call('SET','v',math.random()..redis.call('TIME')[2]..tostring({})) 0",
    "EVAL redis.call('SET','v',select(2,next{[{}]=1,[{}]=2})..cjson.encode{a=1,b=2,[ARGV[1]]=3}) 0 $u",
    "EVAL redis.call('SET','v',cjson.encode{redis.call('RANDOMKEY'),redis.call('SRANDMEMBER','s')}) 0",
    "EVAL redis.call('RESTORE','moved',0,redis.call('DUMP',KEYS[1]),'REPLACE') 1 $k",
    "EVAL redis.call('XACK','x','group',redis.call('XRANGE','x','-','+')[1][1]) 0",
    "EVAL redis.call('XNACK','x','group',ARGV[1],'FORCE','IDS',1,redis.call('XRANGE','x','-','+')[1][1]) 0 SILENT|FATAL",
    "EVAL redis.call('XACKDEL','x','group',ARGV[1],'IDS',1,redis.call('XRANGE','x','-','+')[1][1]) 0 ACKED|DELREF",
    "EVAL redis.call('XDELEX','x',ARGV[1],'IDS',1,redis.call('XREVRANGE','x','+','-')[1][1]) 0 KEEPREF|DELREF|ACKED",
    "EVAL redis.call('LPUSH','l',ARGV[1]);error('half') 0 $u",
    (UNDONE("redis.pcall('RENAME',KEYS[1],'v')") " $k"),
    "EVALSHA 82143c3bee4e7326885466df2c31469ba2cdd9fe 0",
    "FCALL count 1 n",
    "PUBLISH|SPUBLISH news $u",
};

const char *const families_controls[] = {
    "SCRIPT LOAD return(redis.call('INCR','n'))",
    ("FUNCTION LOAD REPLACE #!lua\tname=world\n"
    "redis.register_function('count',function(keys)return(redis.call('INCR',keys[1]))end)"),
    "SCRIPT|FUNCTION FLUSH",
    "CONFIG SET hash-max-listpack-entries|set-max-intset-entries|zset-max-listpack-entries $n",
    "CONFIG SET list-max-listpack-size|stream-node-max-entries|hll-sparse-max-bytes $n",
    "CONFIG SET notify-keyspace-events KEA|Ex",
    "CONFIG SET maxmemory-policy noeviction|volatile-lru|volatile-lfu|volatile-random|volatile-ttl",
};

const size_t families_form_count = sizeof families_forms / sizeof families_forms[0];
const size_t families_command_count = sizeof families_commands / sizeof families_commands[0];
const size_t families_control_count = sizeof families_controls / sizeof families_controls[0];
