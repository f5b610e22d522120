/* Times of backups (backup_time.h). */
#include "tools/backup/backup_time.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>

struct time_text time_text(int64_t time_ns)
{
    struct time_text out;
    struct tm parts;
    time_t seconds = time_ns / NS_PER_S;
    size_t size = strftime(out.text, sizeof out.text, "%Y-%m-%dT%H:%M:%S", gmtime_r(&seconds, &parts));
    snprintf(out.text + size, sizeof out.text - size, ".%03dZ", (int)(time_ns % NS_PER_S / NS_PER_MS));
    return out;
}

static bool take_one_of(const char **at, const char *characters)
{
    bool found = **at != '\0' && strchr(characters, **at) != NULL;
    *at += found;
    return found;
}

static bool take_digits(const char **at, int count, int most, int *out)
{
    for (*out = 0; count > 0 && isdigit((unsigned char)**at); count--)
        *out = *out * 10 + *(*at)++ - '0';
    return count == 0 && *out <= most;
}

static int take_milliseconds(const char **at)
{
    int sum = 0;
    if (take_one_of(at, ".,"))
        for (int worth = 100; isdigit((unsigned char)**at); worth /= 10)
            sum += worth * (*(*at)++ - '0');
    return sum;
}

static bool take_date(const char **at, int64_t *seconds)
{
    struct tm parts = {0};
    if (!take_digits(at, 4, 9999, &parts.tm_year) || !take_one_of(at, "-") || !take_digits(at, 2, 12, &parts.tm_mon) ||
        !take_one_of(at, "-") || !take_digits(at, 2, 31, &parts.tm_mday) || !take_one_of(at, "Tt ") ||
        !take_digits(at, 2, 23, &parts.tm_hour) || !take_one_of(at, ":") || !take_digits(at, 2, 59, &parts.tm_min) ||
        (take_one_of(at, ":") && !take_digits(at, 2, 59, &parts.tm_sec)))
        return false;
    parts.tm_year -= 1900;
    int month = --parts.tm_mon;
    *seconds = timegm(&parts);
    return parts.tm_mon == month; /* else it has no such day */
}

static bool take_zone(const char *at, int64_t *seconds)
{
    int hours, minutes = 0;
    (void)take_one_of(&at, " ");
    if (strcasecmp(at, "Z") == 0 || strcasecmp(at, "UTC") == 0)
        return true;
    int sign = *at == '-' ? -1 : 1;
    if (!take_one_of(&at, "+-") || !take_digits(&at, 2, 23, &hours) ||
        ((take_one_of(&at, ":") || *at != '\0') && !take_digits(&at, 2, 59, &minutes)))
        return false;
    *seconds -= sign * (hours * 60 + minutes) * 60;
    return *at == '\0';
}

const char *time_take(void *field, const struct option *option, const char *value)
{
    static const char expected[] = "a time with its zone, such as 2027-01-31T14:05:09Z or '2027-01-31 15:05+01:00', or "
                                   "seconds since 1970";
    const char *at = value;
    int64_t seconds = 0;
    bool dated = strchr(value, '-') != NULL;
    (void)option;
    if (!dated) {
        char *end;
        seconds = strtoll(value + (*value == '@'), &end, 10);
        at = end;
    } else if (!take_date(&at, &seconds)) {
        return expected;
    }
    int milliseconds = take_milliseconds(&at);
    if ((dated ? !take_zone(at, &seconds) : *at != '\0') || seconds <= 0 || seconds >= INT64_MAX / NS_PER_S)
        return expected;
    *(int64_t *)field = seconds * NS_PER_S + (milliseconds + 1) * NS_PER_MS - 1;
    return NULL;
}

const char *age_take(void *field, const struct option *option, const char *value)
{
    static const struct {
        const char *name;
        int64_t seconds;
    } units[] = {{"s", 1}, {"min", 60}, {"h", 3600}, {"d", 86400}, {"w", 7 * 86400}};
    const int64_t seconds_max = 36500 * INT64_C(86400);
    char *end;
    long long count = strtoll(value, &end, 10);
    (void)option;
    for (size_t i = 0; i < sizeof units / sizeof *units && isdigit((unsigned char)*value); i++) {
        if (strcasecmp(end, units[i].name) == 0 && count > 0 && count <= seconds_max / units[i].seconds) {
            *(int64_t *)field = count * units[i].seconds * NS_PER_S;
            return NULL;
        }
    }
    return "a whole number with one of the units s, min, h, d and w, such as 12h or 30d, up to 36500d";
}
