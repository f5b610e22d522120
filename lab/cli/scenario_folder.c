#include "lab/cli/scenario_folder.h"

#include <dirent.h>
#include <stdio.h>
#include <string.h>

#include "tools/installed.h"

bool scenario_folder(char out[SCENARIO_PATH_SIZE])
{
    char path[INSTALLED_PATH_SIZE];
    return installed_find(INSTALLED_DATA, "scenarios", path) &&
           snprintf(out, SCENARIO_PATH_SIZE, "%s", path) < SCENARIO_PATH_SIZE;
}

bool scenario_named(const char *prefix, char out[SCENARIO_NAME_SIZE])
{
    char folder[SCENARIO_PATH_SIZE];
    DIR *directory = scenario_folder(folder) ? opendir(folder) : NULL;
    bool found = false;
    if (directory == NULL)
        return false;
    for (struct dirent *entry; (entry = readdir(directory)) != NULL;) {
        size_t length = strlen(entry->d_name);
        if (length <= 4 || strcmp(entry->d_name + length - 4, ".lua") != 0 ||
            strncmp(entry->d_name, prefix, strlen(prefix)) != 0)
            continue;
        entry->d_name[length - 4] = '\0';
        if (!found || strcmp(entry->d_name, out) < 0)
            snprintf(out, SCENARIO_NAME_SIZE, "%s", entry->d_name);
        found = true;
    }
    closedir(directory);
    return found;
}
