/* The pages of the manual that a student needs beside an editor. The site carries them, since it is often handed on
 * without the rest of the manual. A page holds its Markdown, which web/lessons/markdown.js lays out. */
#ifndef LOCKSTEP_CLI_LESSONS_SITE_MANUAL_H
#define LOCKSTEP_CLI_LESSONS_SITE_MANUAL_H

#include <stdio.h>

/* In the order of site_manual_pages. */
enum { MANUAL_PROTOCOLS = 1, MANUAL_PROJECT = 2, MANUAL_SCENARIOS = 4 };

struct site_manual_page {
    const char *name; /* of its file, without the ending */
    const char *title;
    const unsigned char *markdown;
};

/* Ends with one that has no name. */
extern const struct site_manual_page site_manual_pages[];
extern const unsigned char manual_script[];

void site_manual_write_page(FILE *out, const struct site_manual_page *page);
/* A paragraph that links to these pages. They open in another tab, so that the editor stays. */
void site_manual_write_links(FILE *out, unsigned pages);

#endif
