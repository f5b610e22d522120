/* Parameters of CONFIG come in families, each of which numbers its own from 0. The replicated settings are one. */
#ifndef LOCKSTEP_FRONT_RESP_SETTINGS_PARAMETERS_H
#define LOCKSTEP_FRONT_RESP_SETTINGS_PARAMETERS_H

#include "front/resp/core/front_internal.h"

enum { WHY_SIZE_MAX = 256, VALUE_SIZE_MAX = PASSWORD_SIZE_MAX + 1 };
#define CONFIG_IMMUTABLE "can't set immutable config"

struct config_family {
    /* NULL behind the last. Only the host's family needs a front for it. */
    const char *(*name)(const struct front *front, uint32_t place);
    void (*print)(struct front *front, uint32_t place, struct buffer *out);
    /* Checks a value, and takes it if `commit`. False: `why` (WHY_SIZE_MAX bytes) says why not. */
    bool (*set)(struct front *front, uint32_t place, struct span value, bool commit, char *why);
};

extern const struct config_family config_shared; /* replicated: kv_setting.h */

/* Adds the shared parameter of that place to a choice. */
bool front_settings_choose(struct shared_settings *settings, uint32_t place, struct span value, char *why);
/* Appends OP_CONFIGURE of those that are chosen. */
bool front_settings_encode(const struct shared_settings *settings, struct buffer *out);
/* All of them, as this node's copy of `default` has them; without one, as it last heard. */
struct shared_settings front_settings_now(struct front *front);
/* Chooses the settings in an answer to OP_SETTINGS. False: it is an error. */
bool front_settings_read(struct span answer, struct shared_settings *out);
/* Appends a value as CONFIG GET shows it. */
void front_settings_print(uint32_t setting, int64_t value, struct buffer *out);

/* Has that CONFIG SET only known names and right values? */
bool front_config_is_valid(const struct front_call *call);
/* Is it a faultless CONFIG SET that names replicated settings? */
bool front_config_is_shared(const struct front_call *call);
/* Appends the service's part of such a command. */
bool front_config_encode(const struct front_call *call, struct buffer *out);

#endif
