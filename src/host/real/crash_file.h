/* The file "crashes" of a data directory, which holds the notes of node/last_resort.h.
 *
 * The file is mapped into memory, so that marking an entry costs no system call and is still there when the process
 * has died. It is never synced, and a node that loses it loses nothing but a count.
 *
 * A process has crashed if it got a signal such as SIGSEGV or SIGABRT, which a handler notes in the file. The kernel
 * kills for lack of memory by SIGKILL, which has no handler; that is recognised by the kernel's count of such kills.
 * Signal handlers belong to the whole process, so the library uses this only if its program asks for it. */
#ifndef LOCKSTEP_HOST_REAL_CRASH_FILE_H
#define LOCKSTEP_HOST_REAL_CRASH_FILE_H

#include "node/last_resort.h"

#define CRASH_FILE_NAME "crashes"

struct crash_file {
    struct last_resort resort; /* for node_options.last_resort, when the file is open */
    struct crash_page *page;   /* NULL: it is not open */
    bool created;
};

/* Opens or creates the file, and counts the last process's death. The caller has set the wishes in `file->resort`.
 * With `directory` NULL the notes are in memory alone. False, with errno: the node has to do without. */
bool crash_file_open(struct crash_file *file, const char *directory);
/* Goes on in a file of another directory, or in memory if there can be none, so that the former disk can be unmounted.
 * Does nothing unless the file is open. */
void crash_file_move(struct crash_file *file, const char *directory);
/* After a start that was refused: leaves the directory with the files that it had. */
void crash_file_take_back(struct crash_file *file, const char *directory);
/* The process is about to end in the middle of whatever it executes, which then counts as a crash. */
void crash_file_note(struct crash_file *file);
void crash_file_close(struct crash_file *file);

/* Reads the notes of a node that is not running, and changes nothing. False: it has none. */
bool crash_file_read(const char *directory, struct crash_notes *out);

/* From now on a crash of this process is noted in all files that are open. `last_words` may be NULL; otherwise
 * the signal handler calls it with the loop's mark, if the loop is inside an entry. */
void crash_file_watch(void (*last_words)(uint32_t group, uint64_t index));

#endif
