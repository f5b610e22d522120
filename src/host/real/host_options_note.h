/* The file `options` of a data directory: the note that the front keeps of the node's options
 * (front/resp/settings/cluster_settings.h). */
#ifndef LOCKSTEP_HOST_REAL_HOST_OPTIONS_NOTE_H
#define LOCKSTEP_HOST_REAL_HOST_OPTIONS_NOTE_H

#include "front/resp/settings/cluster_settings.h"

#define OPTIONS_NOTE_FILE "options"

struct real_host;

/* Ask before the node is made, since that writes its identity. */
enum settings_past host_directory_past(const struct real_host *host);
/* Call it when the front has its settings and users. Returns 0, or an error with a sentence in `why`. */
int host_options_note_begin(struct real_host *host, enum settings_past past, char *why, size_t why_size);

#endif
