/* The style of the pictures, and their titles (diagram_frame.h). */
#include "lab/diagram/diagram_frame.h"

#include <string.h>

#include "trace/diagram/diagram_internal.h"

enum { HEADING_HEIGHT = 17, TITLE_HEIGHT = 22 };

void diagram_text(FILE *out, struct span text)
{
    for (size_t i = 0; i < text.size; i++) {
        switch (text.data[i]) {
        case '<':
            fputs("&lt;", out);
            break;
        case '>':
            fputs("&gt;", out);
            break;
        case '&':
            fputs("&amp;", out);
            break;
        case '"':
            fputs("&quot;", out);
            break;
        default:
            putc(text.data[i], out);
        }
    }
}

static void write_colours(FILE *out, bool dark)
{
    static const char rules[] =
        "text,.dot,.checkpoint{fill:$ink}.dim,.time,.vector,.plain,.is{fill:$dim}.back,.fold,.tentative{fill:$back}\n"
        ".line{stroke:$line}.hatch,.fold{stroke:$dim}.ask,.checkpoint{stroke:$ink}.bad,.back-arrow{stroke:$bad}\n"
        ".erase,.veil,.delivered{stroke:$back}.delivered,.delivery{fill:$m2}.recovery-line{stroke:$m2}.rule{stroke:$edge}\n"
        ".grave,.broken,.undone,.back-tip{fill:$bad}.fault,.markdot{fill:$warn}.cut{fill:$cut}\n"
        ".faulty,.cutlane,.held{fill:$lane}.clock{fill:$m4}\n";
    diagram_write_rules(out, rules, dark);
    for (int i = 0; i < DIAGRAM_COLOURS; i++) {
        char rule[128];
        snprintf(rule, sizeof rule, ".m%d{stroke:$m%d}.f%d,.t%d,.s%d{fill:$m%d}", i, i, i, i, i, i);
        diagram_write_rules(out, rule, dark);
    }
    putc('\n', out);
}

static void write_style(FILE *out)
{
    fputs("<style>\n"
          "text{font-size:13px;font-family:ui-monospace,SFMono-Regular,Menlo,Consolas,'DejaVu Sans Mono',monospace}\n"
          ".title,.heading,.head,.said,.grave,.fault,.role,.delivery,.clock{font-weight:600}\n"
          ".remark,.change{font-style:italic}\n"
          ".title{font-size:18px}.heading{font-size:14px}.head{font-size:16px;text-anchor:middle}\n"
          ".is{font-size:11px;text-anchor:middle}.time{text-anchor:end;font-size:11px}\n"
          ".line{stroke-width:1.5;fill:none}.fold{stroke-dasharray:2 4}.erase{stroke-width:12}\n"
          ".ask{stroke-width:1.4;fill:none}.state{opacity:.38}.broken{opacity:.14}.hatch{stroke-width:1.6}\n"
          ".arrow{stroke-width:1.4;fill:none}.again .arrow{stroke-dasharray:2 3}.lost .arrow{stroke-dasharray:5 3}\n"
          ".late{opacity:.55}.bad,.back-arrow{stroke-width:2;fill:none}.crash{stroke-width:3}\n"
          ".veil{stroke-width:14;stroke-opacity:.85}.across .veil{stroke-width:16;stroke-opacity:1}\n"
          ".checkpoint{stroke-width:1.5}.undone{opacity:.22}.layer{stroke-width:1.5;fill-opacity:.12}\n"
          ".recovery-line{stroke-width:3;fill:none;stroke-dasharray:8 4}\n"
          ".box{stroke-width:1.2;fill-opacity:.16}.hop{stroke-width:2;fill:none}.hollow{fill:none;stroke-width:2}\n"
          ".down{fill:url(#hatch);opacity:.55}.paused{fill:url(#hatch)}\n",
          out);
    write_colours(out, false);
    fputs("@media (prefers-color-scheme:dark){", out);
    write_colours(out, true);
    fputs("}\n</style>\n"
          "<defs><pattern id=\"hatch\" width=\"5\" height=\"5\" patternTransform=\"rotate(45)\" "
          "patternUnits=\"userSpaceOnUse\"><path class=\"hatch\" d=\"M0 0V5\"/></pattern></defs>\n",
          out);
}

double diagram_write_large(FILE *out, const char *class, struct span text, double x, double top, double width)
{
    bool title = strcmp(class, "title") == 0;
    double height = title ? TITLE_HEIGHT : HEADING_HEIGHT;
    struct diagram_pen pen = {
        .out = out,
        .x = x,
        .y = top + height - 5,
        .bare = true,
        .leading = height - DIAGRAM_TEXT_HEIGHT,
        .width = (size_t)(width / (title ? DIAGRAM_TITLE_CHARACTER_WIDTH : DIAGRAM_HEADING_CHARACTER_WIDTH))};
    diagram_write(&pen, class, text);
    return pen.y - height + 5;
}

void diagram_begin_svg(FILE *out, double width, double height)
{
    fprintf(out,
            "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 %.0f %.0f\" width=\"%.0f\" height=\"%.0f\">\n",
            width, height, width, height);
    write_style(out);
    fprintf(out, "<rect class=\"back\" width=\"%.0f\" height=\"%.0f\" rx=\"8\"/>\n", width, height);
}
