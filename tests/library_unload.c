/* library_unload LIBRARY DIRECTORY is a program with plugins: a thread loads liblockstep, runs a script and unloads it,
 * twice, and then ends. The memory for scripts is the thread's, and the library's code frees it at that end. */
#include <dlfcn.h>
#include <lockstep.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ROUNDS = 2 };

static void require(bool good, const char *what)
{
    if (good)
        return;
    fprintf(stderr, "library_unload: %s\n", what);
    exit(1);
}

static void find(void *library, const char *name, void *function)
{
    void *address = dlsym(library, name);
    require(address != NULL, name);
    memcpy(function, &address, sizeof address);
}

static void answered(void *done, int status, const char *reply, size_t size)
{
    require(status == LOCKSTEP_OK && size == 4 && memcmp(reply, ":1\r\n", size) == 0, "the script has failed");
    *(bool *)done = true;
}

static void run_script(void *library, const char *directory)
{
    __typeof__(lockstep_options_init_sized) *options_init;
    __typeof__(lockstep_open) *open_node;
    __typeof__(lockstep_execute) *execute;
    __typeof__(lockstep_poll) *poll_node;
    __typeof__(lockstep_close) *close_node;
    find(library, "lockstep_options_init_sized", &options_init);
    find(library, "lockstep_open", &open_node);
    find(library, "lockstep_execute", &execute);
    find(library, "lockstep_poll", &poll_node);
    find(library, "lockstep_close", &close_node);

    struct lockstep_options options;
    options_init(&options, sizeof options);
    options.data = directory;
    struct lockstep *node;
    char why[LOCKSTEP_WHY_SIZE];
    require(open_node(&options, &node, why, sizeof why) == LOCKSTEP_OK, why);
    static const char *const script[] = {"EVAL", "return 1", "0"};
    bool done = false;
    require(execute(node, 3, script, NULL, answered, &done) == LOCKSTEP_OK, "the script is refused");
    while (!done)
        require(poll_node(node, 100) >= 0, "the node has failed");
    close_node(node);
}

static void *work(void *context)
{
    char **argv = context;
    for (int round = 0; round < ROUNDS; round++) {
        void *library = dlopen(argv[1], RTLD_NOW);
        require(library != NULL, "the library cannot be loaded");
        run_script(library, argv[2]);
        require(dlclose(library) == 0, "dlclose has failed");
    }
    return NULL;
}

int main(int argc, char **argv)
{
    require(argc == 3, "usage: library_unload LIBRARY DIRECTORY");
    pthread_t thread;
    require(pthread_create(&thread, NULL, work, argv) == 0, "there is no thread");
    return pthread_join(thread, NULL);
}
