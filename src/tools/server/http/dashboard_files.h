/* The files of web/dashboard/. */
#ifndef LOCKSTEP_CLI_WATCH_DASHBOARD_FILES_H
#define LOCKSTEP_CLI_WATCH_DASHBOARD_FILES_H

#include <stddef.h>

extern const unsigned char dashboard_page[], dashboard_style[], dashboard_script[];
extern const size_t dashboard_page_size, dashboard_style_size, dashboard_script_size;

#endif
