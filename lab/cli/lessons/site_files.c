/* The style and the script that every page of the lessons' site has. */
#include "lab/cli/lessons/site.h"

const unsigned char lesson_site_style[] = {
#embed "../../../web/lessons/lessons.css" suffix(, )
#embed "../../../web/lessons/paths.css" suffix(, )
    0,
};
const size_t lesson_site_style_size = sizeof lesson_site_style - 1;

const unsigned char lesson_site_script[] = {
#embed "../../../web/lessons/lessons.js" suffix(, )
#embed "../../../web/lessons/paths.js" suffix(, )
    0,
};
const size_t lesson_site_script_size = sizeof lesson_site_script - 1;
