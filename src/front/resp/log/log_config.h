/* The parameters loglevel and log-format of CONFIG, with the arguments of struct config_family. */
#ifndef LOCKSTEP_FRONT_LOG_LOG_CONFIG_H
#define LOCKSTEP_FRONT_LOG_LOG_CONFIG_H

#include "front/resp/settings/parameters.h"

void log_level_print(const struct front *front, struct buffer *out);
void log_format_print(const struct front *front, struct buffer *out);
bool log_level_set(struct front *front, struct span value, bool commit, char *why);
bool log_format_set(struct front *front, struct span value, bool commit, char *why);

#endif
