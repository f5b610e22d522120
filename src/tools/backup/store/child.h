/* One run of another program, whose input and output are files in memory.
 *
 * A pipe would not do for the input: if this process were killed, the child would take what it has got for all. */
#ifndef LOCKSTEP_CLI_BACKUP_STORE_CHILD_H
#define LOCKSTEP_CLI_BACKUP_STORE_CHILD_H

#include <sys/types.h>

#include "base/buffer.h"

enum { CHILD_NOT_STARTED = 127 }; /* a status, as in a shell; its errors say why */

struct child {
    pid_t pid;
    int output, errors;
};

/* As fork, but the new process is killed when this one ends, and gets no signals from the terminal. */
pid_t child_fork(void);
/* `words` ends with NULL. `prepare` is called in the new process, to change its environment. */
struct child child_start(const char *const *words, void (*prepare)(void), struct span input);
/* False: it still runs. Else `status` is its exit status, or 128 and the number of its signal. */
bool child_has_ended(struct child *child, int *status);
/* Kills it if it still runs, and replaces the buffers' contents with what it has written. */
void child_end(struct child *child, struct buffer *output, struct buffer *errors);

/* An empty file in memory. */
int memory_file(void);
/* Replaces the buffer's contents with the file's, up to that size. */
void memory_file_read(int file, size_t size_max, struct buffer *out);

#endif
