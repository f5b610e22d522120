/* The library's options: structures of all releases become those of the host, and what the host says of its options is
 * said of the library's.
 *
 * The host's sentences name options as people type them, "--peer-listen"; a program has fields, so it is told of
 * options.peer_listen. This is done where sentences leave for the program: nothing below needs to know who runs it. */
#ifndef LOCKSTEP_HOST_REAL_LIBRARY_OPTIONS_H
#define LOCKSTEP_HOST_REAL_LIBRARY_OPTIONS_H

#include <stddef.h>

#include "host/real/host.h"
#include "lockstep.h"

/* Takes over a structure of any release, older or newer. 0, or LOCKSTEP_ERROR_INVALID with a sentence: nobody filled it
 * in, or it asks for something that this release does not know. */
int library_options_read(struct lockstep_options *out, const struct lockstep_options *given, char *why,
                         size_t why_size);

/* The same for any structure `name` that begins with its size, and had `size_first` bytes when it was first released.
 */
int library_options_widen(void *out, size_t out_size, const void *given, size_t size_first, const char *name, char *why,
                          size_t why_size);

/* All but the log. The texts are borrowed. 0, or LOCKSTEP_ERROR_INVALID with a sentence. */
int library_options_apply(struct host_options *out, const struct lockstep_options *options, char *why, size_t why_size);

/* Writes the sentence with the library's names. What stands between backticks is a command to be typed and stays. What
 * does not fit is cut. */
void library_options_name(char *out, size_t size, const char *sentence);

#endif
