/* Choosing K of N sites (plan_sites.h). */
#include "lab/plan/plan_sites.h"

#include <math.h>

#include "base/error.h"

/* Sums that differ only by rounding count as equal. */
static bool is_cheaper(double cost, double than)
{
    return cost < than * (1 - 1e-12);
}

/* The cost with one more site. `nearest` has each client's distance without it, and `out` gets that with it. */
static double cost_with(const struct plan_sites *table, const double *nearest, uint32_t site, double *out)
{
    double cost = 0;
    for (uint32_t client = 0; client < table->client_count; client++) {
        double distance = table->distances[(size_t)client * table->site_count + site];
        out[client] = distance < nearest[client] ? distance : nearest[client];
        cost += table->demands[client] * out[client];
    }
    return cost;
}

/* So many rows of distances. In the first one no client has a site. */
static double *make_rows(const struct plan_sites *table, uint32_t count, struct heap *heap)
{
    double *rows = heap_alloc(heap, (size_t)count * table->client_count * sizeof *rows);
    for (uint32_t client = 0; rows != NULL && client < table->client_count; client++)
        rows[client] = INFINITY;
    return rows;
}

int plan_sites_greedy(const struct plan_sites *table, uint32_t k, struct heap *heap, struct plan_choice *out)
{
    bool chosen[PLAN_SITES_MAX] = {false};
    double *nearest = make_rows(table, 2, heap);
    if (nearest == NULL)
        return ERROR_NO_MEMORY;
    for (out->count = 0; out->count < k; out->count++) {
        uint32_t best = 0;
        double best_cost = INFINITY;
        for (uint32_t site = 0; site < table->site_count; site++) {
            double cost = chosen[site] ? INFINITY : cost_with(table, nearest, site, nearest + table->client_count);
            if (is_cheaper(cost, best_cost)) {
                best = site;
                best_cost = cost;
            }
        }
        chosen[best] = true;
        out->sites[out->count] = best;
        out->costs[out->count] = cost_with(table, nearest, best, nearest);
    }
    heap_free(heap, nearest);
    return OK;
}

int plan_sites_optimum(const struct plan_sites *table, uint32_t k, struct heap *heap, struct plan_choice *out)
{
    struct plan_choice trial = {.count = k};
    double *rows = make_rows(table, k + 1, heap), best_cost = INFINITY;
    if (rows == NULL)
        return ERROR_NO_MEMORY;
    /* Goes through the choices in lexical order. Row i + 1 has the distances with the first i + 1 sites. */
    for (uint32_t changed = 0;;) {
        for (uint32_t i = changed; i < k; i++) {
            double *row = rows + (size_t)i * table->client_count;
            trial.sites[i] = i > changed ? trial.sites[i - 1] + 1 : trial.sites[i];
            trial.costs[i] = cost_with(table, row, trial.sites[i], row + table->client_count);
        }
        if (is_cheaper(trial.costs[k - 1], best_cost)) {
            best_cost = trial.costs[k - 1];
            *out = trial;
        }
        for (changed = k; changed > 0 && trial.sites[changed - 1] == table->site_count - k + changed - 1;)
            changed--;
        if (changed == 0)
            break;
        trial.sites[--changed]++;
    }
    heap_free(heap, rows);
    return OK;
}

bool plan_sites_are_few(const struct plan_sites *table, uint32_t k)
{
    double rows = 1; /* that the search computes: N + 1 choose K */
    for (uint32_t i = 1; i <= k; i++)
        rows = rows * (table->site_count + 1 - k + i) / i;
    return rows * (table->client_count + 8) <= 5e8;
}
