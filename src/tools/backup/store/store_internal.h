/* What the files of store.h share. */
#ifndef LOCKSTEP_CLI_BACKUP_STORE_STORE_INTERNAL_H
#define LOCKSTEP_CLI_BACKUP_STORE_STORE_INTERNAL_H

#include <sys/types.h>

#include "tools/backup/store/object.h"
#include "tools/backup/store/rclone.h"
#include "tools/backup/store/store.h"

/* Filters of rclone: for all objects of a file, and for those in one of its folders. */
#define OBJECT_EXPRESSION "[0-9]{9}-[0-9a-f]{16}\\.(part|save)"
#define OBJECT_PATTERN "/{{[0-9]{6}/" OBJECT_EXPRESSION "}}"
#define FOLDER_PATTERN "/{{" OBJECT_EXPRESSION "}}"

/* Is that line of a file's listing one of its folders? */
static inline bool store_is_folder(const char *name)
{
    return strspn(name, "0123456789") == 6 && strcmp(name + 6, "/") == 0;
}

struct store {
    struct backup_medium medium; /* first, so that it stands for the store */
    struct rclone rclone;
    uint64_t writer; /* the claim of this process; 0: it has made none */
    uint64_t claim;  /* the highest in the last listing, */
    uint64_t floor;  /* and the highest floor */
    bool begun_file; /* this process has begun the newest file, and so has read all of it back */
    pid_t sweeper;   /* deletes the dropped files of a follower; 0: none was started */
};

static inline struct store *store_of(const struct backup_paths *paths)
{
    return (struct store *)paths->medium;
}

/* ---- the series (store.c) ---- */

/* The folder of that file, relative to the store's path. */
const char *store_folder_of(const struct backup_paths *paths);
/* Fails unless this process is still the writer. */
void store_require_claim(struct store *store);

/* ---- one file (store_read.c, store_write.c); those that take a form or a secret are as in medium.h ---- */

struct object_path {
    char text[sizeof(struct series_name) + sizeof(struct object_name)];
};
struct object_path store_path_of(const char *folder, struct object_id id);

/* What the listings show of a file. */
struct file_ends {
    uint64_t next_number; /* above all that there are */
    bool has_manifest;
    struct object_id manifest; /* the last one */
};
/* It lists the folders, and the last of them until one has a manifest. */
struct file_ends store_find_ends(struct store *store, const char *folder);
/* The object lasts until the next request. False: it is missing or damaged. */
bool store_get(const struct backup_paths *paths, struct object_id id, struct object *out);
/* An empty stream with that file's label and key. Fails unless the secret is the file's. NULL: its first object is
 * missing or damaged. */
struct packed *store_unlock(const struct backup_paths *paths, const struct secret *secret);
bool store_require_form(const struct backup_paths *paths, const struct backup_form *form);
void store_read(struct backup_reader *out, const struct backup_paths *paths, const struct secret *secret);
bool store_append(struct backup_writer *out, const struct backup_paths *paths, const struct backup_form *form,
                  bool may_decline);

#endif
