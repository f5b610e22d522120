/* Certificates of a local cluster (up_tls.h). */
#include "tools/up/up_tls.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "admin/reach.h"
#include "tools/authority.h"

enum { NAME_SIZE = 24 };

static const char *name_of(const struct up_cluster *cluster, const struct up_node *node, char out[NAME_SIZE])
{
    if (node == NULL)
        return "client";
    snprintf(out, NAME_SIZE, "%s-%d", up_process_kind(cluster, node), (int)(node - cluster->nodes) + 1);
    return out;
}

void up_tls_paths(const struct up_cluster *cluster, const struct up_node *node, struct up_tls_paths *out)
{
    char text[NAME_SIZE];
    const char *name = name_of(cluster, node, text);
    snprintf(out->ca, PATH_MAX, "%s/tls/ca.crt", cluster->data);
    snprintf(out->certificate, PATH_MAX, "%s/tls/%s.crt", cluster->data, name);
    snprintf(out->key, PATH_MAX, "%s/tls/%s.key", cluster->data, name);
}

static bool issue_missing(const struct up_cluster *cluster)
{
    char directory[PATH_MAX], text[NAME_SIZE];
    struct authority authority;
    snprintf(directory, sizeof directory, "%s/tls", cluster->data);
    bool good = authority_open(&authority, directory);
    for (int i = 0, count = up_process_count(cluster); good && i <= count; i++) {
        const char *name = name_of(cluster, i < count ? &cluster->nodes[i] : NULL, text);
        if (authority.is_new || !authority_has(&authority, name))
            good = authority_issue(&authority, name, NULL, AUTHORITY_OWN_DAYS);
    }
    if (!good)
        fprintf(stderr, "lockstep up: %s\n", authority.why);
    authority_close(&authority);
    return good;
}

bool up_tls_prepare(const struct up_cluster *cluster)
{
    static struct up_tls_paths client;
    struct reach *reach = reach_of_process();
    *reach = (struct reach){.user = reach->user};
    if (!cluster->tls)
        return true;
    up_tls_paths(cluster, NULL, &client);
    reach->cacert = client.ca;
    reach->cert = client.certificate;
    reach->key = client.key;
    return issue_missing(cluster);
}

static void print_for_shell(const char *option, const char *path)
{
    printf(" %s ", option);
    for (const unsigned char *at = (const unsigned char *)path; *at != '\0'; at++)
        printf(*at > 127 || isalnum(*at) || strchr("/._-", *at) != NULL ? "%c" : "\\%c", *at);
}

void up_tls_print_options(const struct up_cluster *cluster)
{
    const struct reach *reach = reach_of_process();
    if (!cluster->tls)
        return;
    print_for_shell("--tls --cacert", reach->cacert);
    print_for_shell("--cert", reach->cert);
    print_for_shell("--key", reach->key);
}
