/* /livez, /readyz, /can-stop and /metrics. */
#include <string.h>

#include "tools/watch/can_stop.h"
#include "tools/watch/findings.h"
#include "tools/server/http/metrics.h"
#include "tools/server/http/pages.h"

struct check {
    const char *name;
    const char *failure; /* NULL: it holds */
};

/* In the form that Kubernetes and etcd have: each check is listed with ?verbose, or when one fails. */
static unsigned write_checks(struct page *page, const struct check *checks, size_t count)
{
    bool good = true, verbose = http_parameter(page->call, "verbose") != NULL;
    for (size_t i = 0; i < count; i++)
        good = good && checks[i].failure == NULL;
    for (size_t i = 0; i < count && (verbose || !good); i++) {
        if (checks[i].failure == NULL)
            fprintf(page->out, "[+]%s ok\n", checks[i].name);
        else
            fprintf(page->out, "[-]%s failed: %s\n", checks[i].name, checks[i].failure);
    }
    fputs(good ? "ok\n" : "failed\n", page->out);
    return good ? HTTP_STATUS_OK : HTTP_STATUS_SERVICE_UNAVAILABLE;
}

static json_t *own_findings(const struct page *page)
{
    json_t *nodes = json_pack("[O]", page->look.figures), *findings = findings_of(nodes);
    json_decref(nodes);
    return findings;
}

static const char *found(const json_t *findings, enum finding which)
{
    FOR_EACH (finding, findings)
        if (strcmp(figure_text(finding, .name), finding_name(which)) == 0)
            return figure_text(finding, .what);
    return NULL;
}

static const char *certificate_fault(const json_t *figures)
{
    const char *validity = figure_text(figures, .tls.certificate);
    if (strcmp(validity, "expired") == 0)
        return "the node's certificate or its CA has expired";
    return strcmp(validity, "not-yet-valid") == 0 ? "the node's certificate or its CA is not valid yet" : NULL;
}

/* A node that reads its data is alive: to restart it would not help. */
unsigned page_livez(struct page *page)
{
    return write_checks(page, &(struct check){"loop", page->look.outcome == LOOK_STALLED ? page_unseen(page) : NULL},
                        1);
}

/* A read in `default` says nothing of the other groups that a replica follows. */
static const char *unfilled_copy(const json_t *figures)
{
    FOR_EACH (group, figure_list(figures, .groups))
        if (strcmp(figure_text(group, .role), "replica") == 0 &&
            (!(figure_holds(group, .leader) || figure_holds(group, .last_leader)) || figure_holds(group, .adopting)))
            return "the replica has not caught up with one of its groups yet";
    return NULL;
}

/* The probe's read does not pass the front, which turns the clients away, and a node may be its own quorum. */
static const char *departure(const json_t *figures)
{
    if (figure_holds(figures, .superseded))
        return "its cluster is superseded, because a standby site was promoted";
    return figure_holds(figures, .leaves) ? "it leaves its cluster" : NULL;
}

unsigned page_readyz(struct page *page)
{
    if (page_unseen(page) != NULL)
        return write_checks(page, &(struct check){"loop", page_unseen(page)}, 1);
    char why[LOOKOUT_TEXT_SIZE];
    json_t *findings = own_findings(page);
    const char *learner = found(findings, FINDING_LEARNER);
    const struct check checks[] = {
        {"loop", NULL},
        {"linearizable_read", lookout_read(page->watch->lookout, why) ? NULL : why},
        {"disk", found(findings, FINDING_STALLED_DISK)},
        {"log", found(findings, FINDING_FULL_DIRECTORY)},
        {"staying", departure(page->look.figures)},
        {"vote", learner != NULL ? learner : found(findings, FINDING_NO_VOTE)},
        {"copies", unfilled_copy(page->look.figures)},
        {"certificate", certificate_fault(page->look.figures)},
    };
    unsigned status = write_checks(page, checks, sizeof checks / sizeof checks[0]);
    json_decref(findings);
    return status;
}

/* The probe has no login of its own, so the node logs in at the others in the way that it would join them. The
 * environment may only repeat the requirepass of the start, which CONFIG SET can have replaced. */
static struct cluster_login own_login(struct page *page)
{
    struct cluster_login process = cluster_login_of_process(0);
    const char *first = page->watch->options->password, *present = page->look.entrance.password;
    const char *password = process.password != NULL ? process.password : first;
    bool is_requirepass = password == first || (process.user == NULL && first != NULL && strcmp(password, first) == 0);
    return page_login(page, process.user, is_requirepass && present[0] != '\0' ? present : password);
}

unsigned page_can_stop(struct page *page)
{
    if (page_unseen(page) != NULL)
        return page_refuse(page, HTTP_STATUS_SERVICE_UNAVAILABLE, page_unseen(page));
    if (!page_wait_for_turn(&page->watch->surveys))
        return page_refuse(page, HTTP_STATUS_SERVICE_UNAVAILABLE, "too many requests ask this node at once: try again");
    char why[CLUSTER_WHY_SIZE];
    json_t *reasons;
    uint32_t node = figure_id(page->look.figures, .node);
    enum cluster_outcome outcome = can_stop_ask(own_login(page), page->look.entrance.address, node, &reasons, NULL,
                                                why);
    sem_post(&page->watch->surveys);
    if (outcome == CLUSTER_DENIED)
        fputs("the node cannot log in: put a user and password into its LOCKSTEP_CLI_USER and REDISCLI_AUTH\n",
              page->out);
    if (outcome != CLUSTER_OK)
        return page_refuse(page, HTTP_STATUS_SERVICE_UNAVAILABLE, why);
    can_stop_print(page->out, node, reasons);
    unsigned status = json_array_size(reasons) == 0 ? HTTP_STATUS_OK : HTTP_STATUS_SERVICE_UNAVAILABLE;
    json_decref(reasons);
    return status;
}

unsigned page_metrics(struct page *page)
{
    if (page_unseen(page) != NULL)
        return page_refuse(page, HTTP_STATUS_SERVICE_UNAVAILABLE, page_unseen(page));
    json_t *findings = own_findings(page);
    page->type = "text/plain; version=0.0.4; charset=utf-8";
    metrics_write(page->out, page->look.figures, findings);
    json_decref(findings);
    return HTTP_STATUS_OK;
}
