/* What all pictures of the laboratory share: the SVG's beginning with its style, and titles. */
#ifndef LOCKSTEP_LAB_DIAGRAM_DIAGRAM_FRAME_H
#define LOCKSTEP_LAB_DIAGRAM_DIAGRAM_FRAME_H

#include <stdio.h>

#include "base/bytes.h"

#define DIAGRAM_TITLE_CHARACTER_WIDTH 10.85
#define DIAGRAM_HEADING_CHARACTER_WIDTH 8.45

/* Up to the background. The caller ends it with </svg>. */
void diagram_begin_svg(FILE *out, double width, double height);
/* Lines of large letters from `top` down, of the class "title" or a heading's. Returns where they end. Without `out`
 * it only measures. */
double diagram_write_large(FILE *out, const char *class, struct span text, double x, double top, double width);

#endif
