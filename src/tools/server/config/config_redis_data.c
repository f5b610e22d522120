/* Recognises a data directory that is still Redis' (config_redis.h). */
#include <dirent.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "tools/server/config/config_redis.h"
#include "tools/words.h"
#include "host/real/socket.h"

/* Returns the path, or NULL if there is no such file. */
static const char *existing(struct config_lines *lines, const char *directory, const char *name)
{
    const char *path = config_text(lines, "%s/%s", directory, name);
    return name[0] != '\0' && access(path, F_OK) == 0 ? path : NULL;
}

static const char *named_by(struct config_lines *lines, const char *directory, const char *directive, const char *usual)
{
    const struct config_line *line = config_redis_last(lines, directive);
    return existing(lines, directory, line != NULL ? line->value : usual);
}

/* Redis may have been given the file's name on its command line. */
static const char *any_file_of_redis(struct config_lines *lines, const char *directory)
{
    const char *found = NULL;
    DIR *listing = opendir(directory);
    for (const struct dirent *entry; listing != NULL && found == NULL && (entry = readdir(listing)) != NULL;)
        if (words_end_with(entry->d_name, ".rdb") || words_end_with(entry->d_name, ".aof"))
            found = existing(lines, directory, entry->d_name);
    if (listing != NULL)
        closedir(listing);
    return found;
}

/* What Redis would load with this configuration, or else whatever it has left there. NULL: there is nothing. */
static const char *data_of_redis(struct config_lines *lines, const char *directory)
{
    const char *dump = named_by(lines, directory, "dbfilename", "dump.rdb");
    const char *log = named_by(lines, directory, "appenddirname", "appendonlydir");
    if (log == NULL)
        log = named_by(lines, directory, "appendfilename", "appendonly.aof");
    const struct config_line *appends = config_redis_last(lines, "appendonly");
    if (log != NULL && dump != NULL && appends == NULL)
        return directory; /* Either may be left over from the past, and the import chooses the newer one. */
    if (log != NULL && (dump == NULL || strcasecmp(appends->value, "yes") == 0))
        return log;
    return dump != NULL ? dump : any_file_of_redis(lines, directory);
}

static const char *for_shell(struct config_lines *lines, const char *word)
{
    char quoted[2 * PATH_MAX];
    return config_text(lines, "%s", words_for_shell(word, quoted, sizeof quoted));
}

/* The options with which a command on this machine reaches the node. */
static const char *reach_of_node(struct config_lines *lines, const struct host_options *host)
{
    char name[SOCKET_HOST_SIZE_MAX] = "127.0.0.1", port[SOCKET_PORT_SIZE_MAX] = "7001";
    (void)socket_address_fault(host->listen, name, port);
    const char *const *tls = host->tls;
    bool encrypted = tls[TLS_PLAIN_PORT] != NULL && strcmp(tls[TLS_PLAIN_PORT], "0") == 0 && tls[TLS_PORT] != NULL;
    const char *near = strcmp(name, "0.0.0.0") == 0 ? "127.0.0.1" : strcmp(name, "::") == 0 ? "::1" : name;
    const char *address = config_text(lines, strchr(near, ':') != NULL ? "[%s]:%s" : "%s:%s", near,
                                      encrypted ? tls[TLS_PORT] : port);
    return config_text(lines, "-a %s%s", for_shell(lines, address), encrypted ? " --tls" : "");
}

void config_redis_check_data(struct config_lines *lines, const struct host_options *host)
{
    char directory[PATH_MAX];
    if (host->gateway || host->data == NULL || realpath(host->data, directory) == NULL ||
        existing(lines, directory, "identity") != NULL)
        return;
    const char *found = data_of_redis(lines, directory);
    if (found == NULL)
        return;
    config_lines_add_problem(
        lines, config_text(lines,
                           "the data directory %s has files of Redis and no data of lockstep, so the node would "
                           "start without those keys. Give the node an empty directory with --data or a line "
                           "`data DIR`, start it, and then run `lockstep import %s %s`",
                           directory, for_shell(lines, found), reach_of_node(lines, host)));
}
