/* The ports that give etcd's keys away (exposure.h). */
#include "host/real/exposure.h"

#include "access/figure_writer.h"
#include "access/range_rights.h"
#include "front/resp/rights/front_secrets.h"
#include "host/real/host_internal.h"

/* It stands for the keys that are worth guarding. */
#define SECRET_KEY "/registry/secrets/"

enum { OPEN_REDIS = 1, OPEN_ETCD = 2, OPEN_PEER = 4 };

struct exposure {
    bool guards_etcd;
    unsigned open;
};

static struct host_front_options etcd_options(const struct real_host *host)
{
    for (uint32_t place = 1; front_kind_at(place) != NULL; place++)
        if (strcmp(front_kind_at(place)->name, "etcd") == 0)
            return host->options.fronts[place];
    return (struct host_front_options){.port = 0};
}

/* Figures are asked for often, so it resolves no name. One that is not localhost counts as remote. */
static bool is_remote(const char *listen)
{
    static const char *const local[] = {"127.", "[::1]:", "localhost:"};
    for (size_t i = 0; i < sizeof local / sizeof *local; i++)
        if (strncmp(listen, local[i], strlen(local[i])) == 0)
            return false;
    return listen[0] != '\0';
}

static bool may_read_by(struct span selectors, uint16_t op)
{
    return user_may_use_key(selectors, command_by_op(op), MAY_READ, span_string(SECRET_KEY));
}

/* With these commands a client reads all data, or gives itself the right to. */
static bool may_reach_keys(struct span selectors)
{
    static const uint16_t ops[] = {OP_BACKUP_STATE, OP_BACKUP_LOG, OP_REPAIR_TAIL, OP_REPAIR_BEGIN,
                                   OP_ACL_SETUSER,  OP_CONFIG_SET, OP_MEMBER_ADMIT};
    for (size_t i = 0; i < sizeof ops / sizeof *ops; i++)
        if (user_judge(selectors, &(struct user_request){.spec = command_by_op(ops[i])}).kind != DENIED_COMMAND)
            return true;
    return may_read_by(selectors, OP_NAME_LIST) || may_read_by(selectors, OP_GROUP_ASK);
}

/* Nothing is known before the cluster has confirmed the users. */
static struct exposure look(const struct real_host *host)
{
    const struct users *users = front_users(host->front);
    const struct tls_settings *tls = host->tls;
    struct exposure exposure = {.open = 0};
    if (!users->confirmed)
        return exposure;
    const struct host_front_options etcd = etcd_options(host);
    const struct known_user *anybody = users_demand_login(users) ? NULL : users_find(users, span_string(USER_DEFAULT));
    bool reads = anybody != NULL && !users_demand_etcd_login(users) && may_read_by(anybody->selectors, OP_GET),
         certifies = tls->auth_clients == TLS_YES;
    exposure.guards_etcd = (etcd.tls_port != 0 && certifies) || ((etcd.port != 0 || etcd.tls_port != 0) && !reads);
    if (anybody != NULL && (!range_is_locked(users) || range_is_root(anybody)) &&
        (tls->plain_port != 0 || (tls->port != 0 && !certifies)) && may_reach_keys(anybody->selectors))
        exposure.open |= OPEN_REDIS;
    if (reads && (etcd.port != 0 || (etcd.tls_port != 0 && !certifies)))
        exposure.open |= OPEN_ETCD;
    if (tls->cluster != TLS_YES && !host->options.protected_mode && is_remote(host->peer_listen) &&
        !front_demands_peer_secret(host->front))
        exposure.open |= OPEN_PEER;
    return exposure;
}

void exposure_tell(struct real_host *host)
{
    const struct exposure exposure = look(host);
    unsigned open = exposure.guards_etcd ? exposure.open : 0, news = open & ~host->exposure_told;
    host->exposure_told = open;
    if ((news & OPEN_REDIS) != 0)
        report(&host->report, REPORT_WARNING,
               "the etcd port demands a certificate or a login, but the Redis port demands neither: whoever reaches it "
               "can save a backup with all of etcd's keys. Take that right from the user default, or serve Redis only "
               "by TLS; `lockstep doctor` gives the commands");
    if ((news & OPEN_ETCD) != 0)
        report(&host->report, REPORT_WARNING,
               "--etcd-tls-port demands a certificate, but --etcd-port gives the same keys to anybody; leave "
               "--etcd-port out");
    if ((news & OPEN_PEER) != 0)
        report(&host->report, REPORT_WARNING,
               "the etcd port demands a certificate or a login, but the peer port %s demands neither: whoever reaches "
               "it can read all of etcd's keys. Set tls-cluster yes",
               host->peer_listen);
}

void exposure_print(const struct real_host *host, struct buffer *out)
{
    const struct exposure exposure = look(host);
    FIGURES_IN (out, .exposure) {
        figure_put(out, .exposure.guards_etcd, exposure.guards_etcd);
        figure_put(out, .exposure.redis_port, (exposure.open & OPEN_REDIS) != 0);
        figure_put(out, .exposure.etcd_port, (exposure.open & OPEN_ETCD) != 0);
        figure_put(out, .exposure.peer_port, (exposure.open & OPEN_PEER) != 0);
    }
}
