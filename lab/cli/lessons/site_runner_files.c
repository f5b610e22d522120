/* The files with which the lessons' pages run the laboratory. */
#include "lab/cli/lessons/site_runner.h"

const unsigned char runner_style[] = {
#embed "../../../web/lessons/runner.css" suffix(, )
    0,
};

const unsigned char runner_script[] = {
#embed "../../../web/lessons/editor.js" suffix(, )
#embed "../../../web/lessons/versions.js" suffix(, )
#embed "../../../web/lessons/link.js" suffix(, )
#embed "../../../web/lessons/job.js" suffix(, )
#embed "../../../web/lessons/results.js" suffix(, )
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

const unsigned char runner_own_checks[] = {
#embed "../../../web/lessons/own_checks.lua" suffix(, )
    0,
};
