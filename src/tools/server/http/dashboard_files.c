/* The dashboard is part of the program, so that it needs no files beside it. */
#include "tools/server/http/dashboard_files.h"

const unsigned char dashboard_page[] = {
#embed "../../../../web/dashboard/dashboard.html" suffix(, )
    0,
};
const size_t dashboard_page_size = sizeof dashboard_page - 1;

const unsigned char dashboard_style[] = {
#embed "../../../../web/dashboard/dashboard.css" suffix(, )
    0,
};
const size_t dashboard_style_size = sizeof dashboard_style - 1;

const unsigned char dashboard_script[] = {
#embed "../../../../web/dashboard/dashboard.js" suffix(, )
    0,
};
const size_t dashboard_script_size = sizeof dashboard_script - 1;
