/* Findings (findings.h), and those of a node's clock, certificate and honesty. */
#include "tools/watch/findings.h"

#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "tools/watch/quorums.h"
#include "tools/watch/remedies.h"
#include "tools/watch/survey.h"

enum { DAY_S = 86400, CERTIFICATE_DAYS = 14 };
enum { DRIFT_PPM_MAX = 500 };       /* NTP cannot correct a clock that drifts more */
enum { TIME_AHEAD_MS_MAX = 10000 }; /* a smaller lead of the agreed time is gone within two minutes */

#define FINDING_ROW(id, name, severity) {name, severity},
static const struct {
    const char *name, *severity;
} declared[] = {FINDINGS(FINDING_ROW)};

const char *finding_name(enum finding finding)
{
    return declared[finding].name;
}

const char *finding_severity(enum finding finding)
{
    return declared[finding].severity;
}

size_t findings_count_faults(const json_t *findings)
{
    size_t count = 0;
    FOR_EACH (finding, findings)
        count += strcmp(figure_text(finding, .severity), "hint") != 0;
    return count;
}

json_t *finding_add(const struct exam *exam, enum finding finding, uint32_t node, const char *format, ...)
{
    char text[4096];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    const char *end = strrchr(text, '\n'), *advice = end != NULL ? end + 1 : "";
    json_t *made = json_pack("{s:s, s:s, s:s, s:I, s:o, s:o, s:[], s:{}}", FIGURE_NAME(.name), declared[finding].name,
                             "kind", declared[finding].name, FIGURE_NAME(.severity), declared[finding].severity,
                             FIGURE_NAME(.node), (json_int_t)node, FIGURE_NAME(.what),
                             printable(text, end != NULL ? (size_t)(end - text) : strlen(text)), FIGURE_NAME(.advice),
                             printable_text(advice), FIGURE_NAME(.remedies), FIGURE_NAME(.variables));
    return json_array_append_new(exam->found, made) == 0 ? made : NULL;
}

/* Where no majority agrees, each node takes its own clock for right. */
static bool differs_from_most(const json_t *node)
{
    uint32_t peers = 0, differing = 0;
    FOR_EACH (peer, figure_list(node, .peers)) {
        peers += figure_holds(peer, .connected) && !figure_holds(peer, .gateway);
        differing += fabs(figure(peer, .clock_error_ms)) > 0;
    }
    return 2 * differing > peers;
}

static void look_at_clock(const struct exam *exam, const json_t *node, uint32_t id)
{
    /* A gateway has no majority to compare its clock with. One of level 6 may report the time since 1970. */
    double error_ms = figure_holds(node, .gateway) ? 0 : figure(node, .clock_error_ms);
    double drift_ppm = figure(node, .clock.drift_ppb) / 1000;
    struct phrase what = {"differs from most others by over a second, and no majority agrees"};
    if (fabs(error_ms) > 0)
        what = phrase_of("is %s %s the others'", amount_of_us(fabs(error_ms) * 1000).text,
                         error_ms > 0 ? "ahead of" : "behind");
    else if (fabs(drift_ppm) - figure(node, .clock.drift_error_ppb) / 1000 > DRIFT_PPM_MAX)
        what = phrase_of("runs %.0f ppm %s than the others', and is within %s of them", fabs(drift_ppm),
                         drift_ppm > 0 ? "faster" : "slower", amount_of_us(figure(node, .clock.bound_us)).text);
    else if (!differs_from_most(node))
        return;
    struct advice advice = {exam, finding_add(exam, FINDING_WRONG_CLOCK, id,
                                              "the clock of node %u %s\nRun chrony or systemd-timesyncd there. Keys "
                                              "expire by the clocks of a majority.",
                                              id, what.text)};
    remedy_begin(advice, "If one of them is installed");
    remedy_step(advice, id, "timedatectl set-ntp true");
}

/* Agreed time never goes back, so it stays ahead when wrong clocks have been corrected. All members would say the same,
 * so the largest lead is reported once. A node whose own clock is in doubt cannot judge it. */
static void look_at_agreed_time(const struct exam *exam)
{
    const json_t *witness = NULL, *furthest = NULL;
    double ahead_ms = TIME_AHEAD_MS_MAX;
    FOR_EACH (node, exam->nodes) {
        if (figure_holds(node, .gateway) || fabs(figure(node, .clock_error_ms)) > 0 || differs_from_most(node))
            continue;
        FOR_EACH (group, figure_list(node, .groups))
            if (figure(group, .time_ahead_ms) > ahead_ms) {
                ahead_ms = figure(group, .time_ahead_ms);
                witness = node;
                furthest = group;
            }
    }
    if (witness == NULL)
        return;
    (void)finding_add(
        exam, FINDING_WRONG_CLOCK, figure_id(witness, .node),
        "the agreed time of group %s is %s ahead of node %u's clock, so it runs slower, and times to "
        "live (EXPIRE) last a ninth too long\n"
        "If the clocks are behind, set them. Otherwise they were ahead earlier. The agreed time never "
        "goes back, and needs ten times that long to lose its lead. Deadlines that are given as a time of "
        "day (EXPIREAT) follow the clocks, once the cluster has level 12.",
        figure_text(furthest, .name), amount_of_us(ahead_ms * 1000).text, figure_id(witness, .node));
}

static void remedy_renew(struct advice advice, const json_t *node)
{
    uint32_t id = figure_id(node, .node);
    struct phrase name = phrase_of("%s-%u", figure_holds(node, .gateway) ? "gateway" : "node", id);
    const char *const files[][2] = {{"key", figure_text(node, .settings.tls_key_file)},
                                    {"crt", figure_text(node, .settings.tls_cert_file)}};
    if (files[0][1][0] == '\0')
        return;
    remedy_begin(advice, "If `lockstep certificates` made the certificate");
    remedy_step(advice, id, "lockstep certificates --dir \"$CA_DIRECTORY\" --renew %s", name.text);
    for (size_t i = 0; i < 2; i++) {
        struct phrase source = phrase_of("\"$CA_DIRECTORY\"/%s.%s", name.text, files[i][0]);
        struct phrase target = shell_word(files[i][1]);
        remedy_step(advice, id, "cmp -s %s %s || cp %s %s", source.text, target.text, source.text, target.text);
    }
    remedy_step(advice, id, "kill -HUP %.0f", figure(node, .pid));
}

static void look_at_certificate(const struct exam *exam, const json_t *node, uint32_t id)
{
    double left_s = figure(node, .info.tls_certificate_expires_in_seconds);
    const char *error = figure_text(node, .tls.reload_error);
    json_t *finding;
    if (error[0] != '\0')
        finding = finding_add(exam, FINDING_RELOAD_FAILED, id,
                              "node %u could not reload its certificates, and still uses the old ones: %s\n"
                              "Put a matching certificate and key in place. Until then the node may fail to restart.",
                              id, error);
    else if (left_s < CERTIFICATE_DAYS * DAY_S)
        finding = finding_add(exam, FINDING_CERTIFICATE, id,
                              "the certificate of node %u %s %.1f days%s\nReplace it, or its CA if that expires first. "
                              "This needs no restart.",
                              id, left_s > 0 ? "expires in" : "expired", fabs(left_s) / DAY_S,
                              left_s > 0 ? "" : " ago");
    else
        return;
    remedy_renew((struct advice){exam, finding}, node);
}

static void look_at_answers(const struct exam *exam, const json_t *gateway)
{
    FOR_EACH (peer, figure_list(gateway, .peers)) {
        uint32_t id = figure_id(peer, .node);
        if (!figure_holds(peer, .wrong_answers))
            continue;
        json_t *finding = finding_add(exam, FINDING_WRONG_ANSWERS, id,
                                      "node %u gave gateway %u %.0f answers that the others contradicted\n"
                                      "Take that machine for broken or taken over, and replace it.",
                                      id, figure_id(gateway, .node), figure(peer, .wrong_answers));
        remedy_replace((struct advice){exam, finding}, id, "To take the node out of service");
    }
}

static void look_at_promotion(const struct exam *exam, const json_t *node, uint32_t id)
{
    if (!figure_holds(node, .superseded))
        return;
    struct advice advice = {exam, finding_add(exam, FINDING_SUPERSEDED, id,
                                              "node %u refuses all reads and writes, because a standby site was "
                                              "promoted\nSend the clients to that site. Keep this node's directory, "
                                              "which may have writes that the new cluster lacks.",
                                              id)};
    remedy_begin(advice, "If the clients have moved");
    step_stop(advice, node);
}

static void look_at_rest(const struct exam *exam)
{
    FOR_EACH (node, exam->nodes) {
        look_at_clock(exam, node, figure_id(node, .node));
        look_at_certificate(exam, node, figure_id(node, .node));
        look_at_answers(exam, node);
    }
    look_at_agreed_time(exam);
    findings_of_disks(exam);
    findings_of_exposure(exam);
    findings_of_groups(exam);
    findings_of_members(exam);
    findings_of_import(exam);
    findings_of_memory(exam);
    findings_of_network(exam);
    findings_of_routes(exam);
    findings_of_shards(exam);
    findings_of_scrubbing(exam);
    findings_of_settings(exam);
    findings_of_tolerance(exam);
    findings_of_transactions(exam);
}

json_t *findings_of(const json_t *nodes)
{
    survey_complete(nodes);
    json_t *groups = groups_of(nodes), *sorted = json_array();
    const struct exam exam = {nodes, groups, json_array(), json_object()};
    FOR_EACH (node, nodes)
        look_at_promotion(&exam, node, figure_id(node, .node));
    if (json_array_size(exam.found) == 0) /* a superseded cluster is not to be mended */
        look_at_rest(&exam);
    for (size_t i = 0; i < FINDING_COUNT; i++)
        FOR_EACH (finding, exam.found)
            if (strcmp(figure_text(finding, .name), declared[i].name) == 0)
                json_array_append(sorted, finding);
    json_decref(exam.needing);
    json_decref(exam.found);
    json_decref(groups);
    return sorted;
}
