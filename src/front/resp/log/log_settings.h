/* The settings of a node's log. The host owns them, and the front shows and changes them for CONFIG. */
#ifndef LOCKSTEP_FRONT_LOG_LOG_SETTINGS_H
#define LOCKSTEP_FRONT_LOG_LOG_SETTINGS_H

/* The words of each setting, in the order of its enum. */
#define LOG_LEVEL_WORDS "debug|verbose|notice|warning|nothing"
#define LOG_FORMAT_WORDS "text|json"

enum log_level { LOG_LEVEL_DEBUG, LOG_LEVEL_VERBOSE, LOG_LEVEL_NOTICE, LOG_LEVEL_WARNING, LOG_LEVEL_NOTHING };
enum log_format { LOG_FORMAT_TEXT, LOG_FORMAT_JSON };

struct log_settings {
    enum log_level level;
    enum log_format format;
};

#endif
