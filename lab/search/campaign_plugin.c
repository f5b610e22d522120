/* Loading the plugin that opens the door to the other ranks. */
#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lab/search/campaign_ranks.h"

bool ranks_under_mpi(uint32_t *rank)
{
    const char *size = getenv("OMPI_COMM_WORLD_SIZE"), *own = getenv("OMPI_COMM_WORLD_RANK");
    *rank = own != NULL ? (uint32_t)strtoul(own, NULL, 10) : 0;
    return size != NULL;
}

bool ranks_load(struct ranks *out, const char *path, char *why, size_t why_size)
{
    /* Open MPI loads parts of its own, which look for its symbols. */
    void *plugin = dlopen(path, RTLD_NOW | RTLD_GLOBAL);
    if (plugin == NULL) {
        snprintf(why, why_size, "cannot load the plugin for Open MPI: %s", dlerror());
        return false;
    }
    ranks_plugin_open *open_door = NULL;
    void *symbol = dlsym(plugin, RANKS_PLUGIN_SYMBOL);
    memcpy(&open_door, &symbol, sizeof open_door); /* ISO C has no cast from an object to a function */
    if (symbol == NULL) {
        snprintf(why, why_size, "the plugin for Open MPI is not of this program: %s", dlerror());
        return false;
    }
    return open_door(RANKS_VERSION, out, why, why_size) == 0;
}
