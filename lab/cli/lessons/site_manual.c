/* The manual's pages on the site (site_manual.h). */
#include "lab/cli/lessons/site_manual.h"

#include "lab/cli/lessons/html.h"

static const unsigned char protocols[] = {
#embed "../../../docs/laboratory/own-protocol.md" suffix(, )
    0,
};

static const unsigned char project[] = {
#embed "../../../exercises/raft/raft.md" suffix(, )
    0,
};

static const unsigned char scenarios[] = {
#embed "../../../docs/laboratory/scenarios.md" suffix(, )
    0,
};

const unsigned char manual_script[] = {
#embed "../../../web/lessons/markdown.js" suffix(, )
    0,
};

const struct site_manual_page site_manual_pages[] = {
    {"own-protocol", "How to write a protocol", protocols},
    {"raft", "The task of the term project", project},
    {"scenarios", "The language of scripts", scenarios},
    {0},
};

void site_manual_write_page(FILE *out, const struct site_manual_page *page)
{
    fputs("<nav class=\"above\"><a href=\"../index.html\">All lessons</a>\n", out);
    for (const struct site_manual_page *at = site_manual_pages; at->name != NULL; at++)
        if (at != page)
            fprintf(out, "<a href=\"%s.html\">%s</a>\n", at->name, at->title);
    write_text(out, "</nav>\n<pre id=\"markdown\">", (const char *)page->markdown, "</pre>\n");
    fputs("<script src=\"markdown.js\"></script>\n", out);
}

void site_manual_write_links(FILE *out, unsigned pages)
{
    fputs("<nav class=\"manual\">", out);
    for (unsigned i = 0; site_manual_pages[i].name != NULL; i++)
        if ((pages >> i & 1) != 0)
            fprintf(out, "<a href=\"../manual/%s.html\" target=\"_blank\">%s</a>\n", site_manual_pages[i].name,
                    site_manual_pages[i].title);
    fputs("</nav>\n", out);
}
