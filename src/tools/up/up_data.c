/* The data root of a local cluster (up_data.h). */
#include "tools/up/up_data.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tools/up/up_keys.h"
#include "host/real/disk_home.h"
#include "host/real/durable.h"
#include "host/real/mirror/side_files.h"
#include "host/real/private.h"
#include "host/real/stored_protocol.h"

enum { PATH_SIZE = 4096, LOCK_TRIES = 25, LOCK_PAUSE_US = 10000 };

static const char *const endings[] = {[UP_ROOT_USED] = "", [UP_ROOT_NEW] = " new", [UP_ROOT_RESTORED] = " restored"};

static void remove_node_directory(const char *path)
{
    DIR *directory = opendir(path);
    if (directory == NULL)
        return;
    for (struct dirent *entry = readdir(directory); entry != NULL; entry = readdir(directory))
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
            unlinkat(dirfd(directory), entry->d_name, 0);
    closedir(directory);
    rmdir(path);
}

/* Removes what an earlier `up` made there, and nothing else. */
static void remove_data(const char *root)
{
    char path[PATH_SIZE];
    static const char *const directories[] = {"node-", "gateway-", "keys/node-"};
    static const char *const logs[] = {"node-", "gateway-"};
    for (int id = 1; id <= UP_NODES_MAX + 1; id++) {
        for (size_t i = 0; i < sizeof directories / sizeof directories[0]; i++) {
            snprintf(path, sizeof path, "%s/%s%d", root, directories[i], id);
            remove_node_directory(path);
        }
        for (size_t i = 0; i < sizeof logs / sizeof logs[0]; i++) {
            snprintf(path, sizeof path, "%s/%s%d.log", root, logs[i], id);
            unlink(path);
        }
    }
    snprintf(path, sizeof path, "%s/keys", root);
    rmdir(path);
    snprintf(path, sizeof path, "%s/cluster", root);
    unlink(path);
}

static void remove_mirrors(const char *root)
{
    char path[PATH_SIZE];
    for (int id = 1; id <= UP_NODES_MAX; id++) {
        snprintf(path, sizeof path, "%s/node-%d", root, id);
        if (side_has_note(path))
            remove_node_directory(path);
    }
}

/* The number of nodes that the root was made for; 0: it is new; -1: it cannot be read, and errno is 0 if
 * its text is the reason. */
static int marker_read(const char *root, enum up_root *state)
{
    *state = UP_ROOT_NEW;
    char path[PATH_SIZE];
    snprintf(path, sizeof path, "%s/cluster", root);
    FILE *file = fopen(path, "r");
    if (file == NULL)
        return errno == ENOENT ? 0 : -1;
    int nodes = -1;
    char word[16] = "";
    if (fscanf(file, "nodes %d %15s", &nodes, word) < 1)
        nodes = -1;
    *state = strcmp(word, "new") == 0 ? UP_ROOT_NEW : strcmp(word, "restored") == 0 ? UP_ROOT_RESTORED : UP_ROOT_USED;
    fclose(file);
    errno = 0;
    return nodes;
}

bool up_data_mark(const char *root, int nodes, enum up_root state)
{
    char path[PATH_SIZE], text[64];
    snprintf(path, sizeof path, "%s/cluster", root);
    snprintf(text, sizeof text, "nodes %d%s\n", nodes, endings[state]);
    return durable_replace(path, span_string(text), PRIVATE_FILE_MODE);
}

bool up_data_is_unfinished(const char *root)
{
    char path[PATH_SIZE];
    enum up_root state;
    return snprintf(path, sizeof path, "%s/" UP_UNFINISHED_MARK, root) < PATH_SIZE && access(path, F_OK) == 0 &&
           marker_read(root, &state) == 0;
}

static bool refuse_unfinished(const char *command, const char *root)
{
    if (!up_data_is_unfinished(root))
        return false;
    fprintf(stderr, "lockstep %s: %s " UP_UNFINISHED_TEXT "\n", command, root);
    return true;
}

/* It may be the root itself, ROOT/node-N or ROOT/unfinished/node-N, and need not exist. */
static bool refuse_below_unfinished(const char *command, const char *data)
{
    char path[PATH_SIZE];
    snprintf(path, sizeof path, "%s", data);
    char *root = path;
    for (int above = 0; above <= 2; above++, root = dirname(root))
        if (refuse_unfinished(command, root))
            return true;
    return false;
}

bool up_data_suits_node(const char *command, const char *data)
{
    char path[PATH_SIZE];
    enum up_root state = UP_ROOT_NEW;
    snprintf(path, sizeof path, "%s/identity", data);
    if (access(path, F_OK) == 0)
        return true;
    if (refuse_below_unfinished(command, data))
        return false;
    int nodes = marker_read(data, &state);
    if (nodes <= 0)
        return true;
    bool restored = state == UP_ROOT_RESTORED;
    fprintf(stderr,
            "lockstep %s: %s%s holds the directories of a %scluster, and a node beside them has none of its data; give "
            "--data %s/node-%s\n",
            command, restored ? "" : "warning: ", data, restored ? "restored " : "", data,
            nodes == 1 ? "1" : "N with --id N and --peers, or start all with `lockstep up`");
    return !restored;
}

/* Waits a moment for a process that is just ending. A file that cannot be locked counts as free. */
static bool is_held(int file, int how)
{
    for (int i = 0; i < LOCK_TRIES; i++, usleep(LOCK_PAUSE_US))
        if (flock(file, how | LOCK_NB) == 0 || errno != EWOULDBLOCK)
            return false;
    return true;
}

/* The root stays locked until this process ends. False after a complaint. One that cannot be opened fails later. */
static bool take_root(const char *root)
{
    int directory = open(root, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (directory < 0 || !is_held(directory, LOCK_EX))
        return true;
    close(directory);
    fprintf(stderr,
            "lockstep up: %s is in use by another `lockstep up`; stop that first, or choose another --data and "
            "--port\n",
            root);
    return false;
}

/* Nodes may have been started by hand, or have their mirrors there. False after a complaint. */
static bool nothing_runs_in(const char *root)
{
    static const char *const kinds[] = {"node", "gateway"};
    for (int id = 1; id <= UP_NODES_MAX + 1; id++)
        for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
            char path[PATH_SIZE];
            snprintf(path, sizeof path, "%s/%s-%d/" DISK_LOCK_NAME, root, kinds[i], id);
            int lock = open(path, O_RDONLY | O_CLOEXEC);
            if (lock < 0)
                continue;
            bool held = is_held(lock, LOCK_SH);
            close(lock);
            if (held) {
                fprintf(stderr,
                        "lockstep up: %s/%s-%d is in use by a running %s, so --fresh removes nothing; stop it first\n",
                        root, kinds[i], id, kinds[i]);
                return false;
            }
        }
    return true;
}

/* The nodes would refuse it too, but a gateway that lacks its keys may be the first to fail. */
static bool refuse_other_protocol(const struct up_cluster *cluster, int nodes)
{
    char path[PATH_SIZE], stored[IDENTITY_TEXT_MAX];
    for (int id = 1; cluster->protocol != NULL && id <= nodes && id <= UP_NODES_MAX; id++) {
        snprintf(path, sizeof path, "%s/node-%d", cluster->data, id);
        if (!stored_protocol_differs(path, cluster->protocol, stored))
            continue;
        fprintf(stderr,
                "lockstep up: %s was written with the protocol %s, not %s; give --protocol %s, another --data, or "
                "--fresh to begin with empty data\n",
                cluster->data, stored, cluster->protocol, stored);
        return true;
    }
    return false;
}

bool up_data_prepare(struct up_cluster *cluster, bool fresh)
{
    if (mkdir(cluster->data, PRIVATE_FOLDER_MODE) == 0 ? !durable_sync_name(cluster->data) : errno != EEXIST) {
        fprintf(stderr, "lockstep up: cannot make the data directory %s: %s; choose another --data\n", cluster->data,
                strerror(errno));
        return false;
    }
    if (refuse_unfinished("up", cluster->data))
        return false;
    if (!take_root(cluster->data))
        return false;
    if (fresh && (!nothing_runs_in(cluster->data) || (cluster->mirror != NULL && !nothing_runs_in(cluster->mirror))))
        return false;
    if (fresh)
        remove_data(cluster->data);
    if (fresh && cluster->mirror != NULL)
        remove_mirrors(cluster->mirror);
    enum up_root state;
    int nodes = marker_read(cluster->data, &state);
    bool unused = state != UP_ROOT_USED;
    if (nodes < 0) {
        fprintf(stderr, "lockstep up: cannot read %s/cluster: %s; mend that, or choose another --data\n", cluster->data,
                errno != 0 ? strerror(errno) : "`lockstep up` has not written this file");
        return false;
    }
    if (refuse_other_protocol(cluster, nodes))
        return false;
    if (nodes != 0 && nodes != cluster->count) {
        fprintf(stderr,
                "lockstep up: %s holds a cluster of %d nodes, not %d; give --nodes %d, another --data, or --fresh to "
                "begin with empty data\n",
                cluster->data, nodes, cluster->count, nodes);
        return false;
    }
    char path[PATH_SIZE];
    snprintf(path, sizeof path, "%s/identity", cluster->data);
    if (access(path, F_OK) == 0)
        fprintf(stderr,
                "lockstep up: warning: %s is the data directory of a single node, and this cluster has none of its "
                "data; start that node with `lockstep server --data %s`\n",
                cluster->data, cluster->data);
    cluster->init = unused;
    if (nodes == 0 && !up_data_mark(cluster->data, cluster->count, UP_ROOT_NEW)) {
        fprintf(stderr, "lockstep up: cannot write in %s: %s\n", cluster->data, strerror(errno));
        return false;
    }
    char why[PATH_SIZE];
    /* Later, keys that are missing are lost, and new ones would make strangers of nodes that have promised something. */
    if (cluster->gateway && unused && !up_keys_make(cluster->data, up_process_count(cluster), why, sizeof why)) {
        fprintf(stderr, "lockstep up: %s\n", why);
        return false;
    }
    return true;
}
