/* The page that explores traces is part of the programs, so that they need no files beside them. */
#include "trace/diagram/diagram_page.h"

const unsigned char diagram_page_style[] = {
#embed "../../../web/viewer/viewer.css" suffix(, )
    0,
};
const size_t diagram_page_style_size = sizeof diagram_page_style - 1;

const unsigned char diagram_page_body[] = {
#embed "../../../web/viewer/page.html" suffix(, )
    0,
};
const size_t diagram_page_body_size = sizeof diagram_page_body - 1;

const unsigned char diagram_page_script[] = {
#embed "../../../web/viewer/trace.js" suffix(, )
#embed "../../../web/viewer/view.js" suffix(, )
#embed "../../../web/viewer/words.js" suffix(, )
#embed "../../../web/viewer/draw.js" suffix(, )
#embed "../../../web/viewer/map.js" suffix(, )
#embed "../../../web/viewer/panel.js" suffix(, )
#embed "../../../web/viewer/filters.js" suffix(, )
#embed "../../../web/viewer/main.js" suffix(, )
    0,
};
const size_t diagram_page_script_size = sizeof diagram_page_script - 1;
