/* Commands that lockstep leaves out (front_absent.h). */
#include "front/resp/core/front_absent.h"

#include "front/resp/core/front_text.h"

#define NO_MODULE(name) "it belongs to the module " name ", and lockstep has no modules"

/* Names are separated by spaces. One that ends with a dot stands for all that begin with it. */
static const struct {
    const char *names, *reason;
} absent[] = {
    {"arcount ardel ardelrange arget argetrange argrep arinfo arinsert arlastitems arlen armget armset arnext arop "
     "arring arscan arseek arset",
     "lockstep has no arrays; a hash or a list may serve instead"},
    {"phdel phget phgetall phmget phmset phpathcount phpathdel phpathexists phpathscan phprefixes phscan phset",
     "lockstep has no path hashes"},
    {"vadd vcard vdim vemb vgetattr vinfo vismember vlinks vrandmember vrange vrem vsetattr vsim",
     "lockstep has no vector sets"},
    {"json.", NO_MODULE("for JSON")},
    {"ft.", NO_MODULE("for search")},
    {"ts.", NO_MODULE("for time series")},
    {"bf. cf. cms. topk. tdigest.", NO_MODULE("for probabilistic types")},
    {"backup", "lockstep backup saves a whole cluster, and lockstep export writes an RDB file"},
    {"hotkeys", "lockstep does not track hot keys; with an LFU policy, redis-cli --hotkeys finds them"},
    {"pfdebug pfselftest", "it serves the tests of Redis itself"},
    {"replconf", "no Redis can follow this server; lockstep export writes an RDB file"},
    {"restore-asking trimslots", "it serves Redis' migration of slots; lockstep shard splits and moves shards"},
};

static bool is_listed(const char *names, struct span name)
{
    for (const char *at = names; *at != '\0'; at += *at == ' ') {
        size_t size = strcspn(at, " ");
        char word[16] = {0};
        memcpy(word, at, size < sizeof word ? size : sizeof word - 1);
        bool is_prefix = at[size - 1] == '.' && name.size > size;
        if (front_same(is_prefix ? span_of(name.data, size) : name, word))
            return true;
        at += size;
    }
    return false;
}

const char *front_absent_reason(struct span name)
{
    for (size_t i = 0; i < sizeof absent / sizeof absent[0]; i++)
        if (is_listed(absent[i].names, name))
            return absent[i].reason;
    return NULL;
}

bool front_absent_category(struct span name)
{
    return is_listed("array json search timeseries bloom cuckoo cms topk tdigest", name);
}
