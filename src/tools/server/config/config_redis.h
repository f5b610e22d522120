/* The directives of redis.conf and valkey.conf that are neither options of lockstep nor parameters of CONFIG SET.
 *
 * Each is one of three kinds. It means what it means in Redis, such as `bind` and `dir`. Or it has no effect here,
 * which the log notes. Or it is refused, because ignoring it would endanger data or security, or leave clients without
 * service. */
#ifndef LOCKSTEP_CLI_CONFIG_REDIS_H
#define LOCKSTEP_CLI_CONFIG_REDIS_H

#include "tools/server/config/config_file.h"
#include "host/real/host.h"

/* ---- config_redis.c: those that have a meaning ---- */

/* The lockstep option for which Redis has that name; otherwise the name itself. */
const char *config_redis_option_name(const char *name);
/* The line's value as the option takes it: Redis has other words for some, and its own base for relative paths. */
const char *config_redis_option_value(struct config_lines *lines, const struct config_line *line);
/* Is it a setting whose relative path begins at `dir`? */
bool config_redis_is_path(const char *name);

/* Takes a line, and records on it what was found. False: it is no directive of Redis. */
bool config_redis_take(struct config_lines *lines, struct config_line *line, struct host_options *host);
/* Makes `port` the port of host->listen, unless it is 0 or no port. */
void config_redis_apply_port(struct config_lines *lines, struct host_options *host);
/* Applies the directives that depend on other lines, once the file has been read. */
void config_redis_finish(struct config_lines *lines, struct host_options *host);
/* Applies those that depend on the final address, once the flags have been read too. */
void config_redis_announce(struct config_lines *lines, struct host_options *host);
/* The last line with that name that has no problem, or NULL. */
struct config_line *config_redis_last(const struct config_lines *lines, const char *name);

/* ---- config_redis_rest.c: those that are noted or refused ---- */

/* Why a setting that tunes Redis has no effect. */
#define CONFIG_REDIS_INTERNALS "lockstep does not have the internals of Redis that such settings tune"

/* Records on a line that it has no effect, or that it is refused. False: it is no directive of Redis. */
bool config_redis_judge(struct config_lines *lines, struct config_line *line);

/* ---- config_redis_data.c ---- */

/* Adds a problem if the data directory has Redis' files and none of lockstep: the node would look like a Redis that has
 * lost all its keys. */
void config_redis_check_data(struct config_lines *lines, const struct host_options *host);

#endif
