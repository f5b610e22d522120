/* A user of Redis' ACL, as one text: what is stored, sent along with scripts, shown, and judged by.
 *
 * It has three lines about the user, then three for each selector, the user's own first. A space stands before each
 * word, and words are rules as ACL SETUSER takes them:
 *
 *      on nopass              flags
 *      #5e88… #a665…          SHA-256 of its passwords
 *      maxrate=100            limits, its consistency level, and last the rules for etcd's port (user_roles.h)
 *      ~app:* %R~shared:*     keys
 *      &news.*                channels
 *      -@all +@read -keys     commands: the last rule that covers one decides
 *
 * Commands stand by name, so a text means the same to a build that has more of them. All functions take any bytes. */
#ifndef LOCKSTEP_SERVICE_USERS_USER_H
#define LOCKSTEP_SERVICE_USERS_USER_H

#include "contract/text.h"
#include "service/commands.h"
#include "service/users/consistency_level.h"

enum {
    USER_NAME_SIZE_MAX = 256,
    USER_SIZE_MAX = 16 << 10,
    USER_RULES_MAX = 4096, /* in one command or line */
    USER_HASH_SIZE = 65,   /* with its # */
    USER_ERROR_SIZE = 768,
};

enum user_line { USER_FLAGS, USER_PASSWORDS, USER_LIMITS, USER_SELECTORS };
enum user_limit { USER_CONNECTIONS, USER_RATE, USER_REQUEST, USER_OUTPUT, USER_LIMIT_COUNT };

#define USER_DEFAULT "default"
#define USER_DEFAULT_TEXT " on nopass\n\n\n ~*\n &*\n +@all\n"

/* ---- user_text.c: reading. Those that are called `next` take something off the front; false at the end. ---- */

struct selector {
    struct span keys, channels, commands;
};

struct span user_take_line(struct span *text);
struct span user_line(struct span text, unsigned place);
struct span user_selectors(struct span text);
bool user_next_selector(struct span *selectors, struct selector *out);
bool user_next_word(struct span *line, struct span *out);
/* False: it does not begin with that, and stays as it is. */
bool user_take_prefix(struct span *text, const char *prefix);
bool user_has_flag(struct span text, const char *flag);

const char *user_limit_name(enum user_limit limit);
/* 0: none. */
uint64_t user_limit(struct span text, enum user_limit limit);
#define USER_CONSISTENCY "consistency="
struct consistency user_consistency(struct span text);

/* The rule that adds this password. */
void user_hash(struct span password, uint8_t out[USER_HASH_SIZE]);
/* Takes as long for a right beginning as for a wrong one. */
bool user_hashes_equal(const uint8_t *one, const uint8_t *other);
bool user_has_hash(struct span text, const uint8_t hash[USER_HASH_SIZE]);

enum key_right { MAY_READ = 1, MAY_WRITE = 2 };
/* Takes ~ or %RW~ off a rule and returns the rights that it gives; 0: it is no such rule. */
unsigned user_take_key_rights(struct span *rule);

/* Appends the beginning of any bytes, without those that would break a line. */
void user_quote(struct text *out, struct span word);

static inline struct span span_from(struct span bytes, size_t at)
{
    return at <= bytes.size && bytes.size > 0 ? span_of(bytes.data + at, bytes.size - at) : (struct span){0};
}

/* ---- user_rules.c: changing ---- */

struct user_draft {
    bool all_channels; /* acl-pubsub-default: what a new selector has */
    /* Does "+get" or "-client|id" name a command? NULL, or why not. Members of two builds might disagree on that, so
     * the service leaves it NULL. */
    const char *(*check_command)(struct span rule);
    bool before_redis_8;     /* the group is below LEVEL_REDIS_8, where members refuse "alldbs" */
    bool before_consistency; /* the same of LEVEL_CONSISTENCY and "consistency=" */
    bool before_roles;       /* and of LEVEL_MANY_USERS and the rules of user_roles.h */
    bool overflows;
    size_t size;
    uint8_t bytes[USER_SIZE_MAX];
};

/* NULL, or what is wrong with it. */
const char *user_name_check(struct span name);
/* From the text of a user; from an empty one, a new user who may do nothing. */
void user_draft_begin(struct user_draft *draft, struct span text);
/* A selector is one rule, a password its hash. NULL, or what is wrong; then the draft is of no use. */
const char *user_apply(struct user_draft *draft, struct span rule);
/* Appends the error of ACL SETUSER. */
void user_rule_error(struct text *out, struct span rule, const char *why);

/* ---- user_judge.c ---- */

struct user_names {
    struct span user, client;
};

/* A command without its (container's) name. */
struct user_request {
    const struct command_spec *spec;
    uint32_t argc;
    struct span encoded; /* the arguments, unless there is a function for them; 1 is the first */
    struct span (*argument)(const void *context, uint32_t place);
    const void *context;
    /* What ${username} and ${clientid} stand for in patterns of channels. NULL: they are plain text. */
    const struct user_names *names;
};

/* Where all selectors deny, the last of these is told. */
enum denial_kind { DENIED_NOTHING, DENIED_COMMAND, DENIED_KEY, DENIED_SORT, DENIED_CHANNEL, DENIED_LOGIN };

struct denial {
    enum denial_kind kind;
    uint32_t place;
    struct span object; /* the command, key, option or channel */
};

struct denial user_judge(struct span selectors, const struct user_request *request);
bool user_may_do_all(struct span selectors);
bool user_may_read(struct span selectors, struct span key);
/* For a command whose key the command table does not name: does one selector allow both the command, and that right
 * (MAY_READ or MAY_WRITE) on the key? */
bool user_may_use_key(struct span selectors, const struct command_spec *spec, unsigned right, struct span key);
/* A pattern must be one of the user's own, letter by letter. */
bool user_may_hear(struct span selectors, struct span channel, bool is_pattern);
/* Appends the sentence, without a code word. Only a `verbose` one names the key or channel. */
void user_explain(struct text *out, struct span name, const struct denial *denial, bool verbose);

#endif
