/* The files with which the lessons' pages run the laboratory. */
#include "lab/cli/lessons/site_runner.h"

const unsigned char runner_style[] = {
#embed "../../../web/lessons/runner.css" suffix(, )
    0,
};

const unsigned char runner_script[] = {
#embed "../../../web/lessons/runner.js" suffix(, )
    0,
};

const unsigned char runner_frame[] = {
#embed "../../../web/lessons/frame.html" suffix(, )
    0,
};

const unsigned char runner_frame_script[] = {
#embed "../../../web/lessons/frame.js" suffix(, )
    0,
};
