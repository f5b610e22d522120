#!/bin/sh
# browser_pack.sh OUT MODULE GLUE WORKER LICENCE...: the laboratory for browsers as one script.
#
# A page from the file system can neither fetch a file nor start a worker from one, but it can load a script. So this
# one carries the module, compressed and in base64, and a function whose text is the worker (web/lessons/runner.js).
set -eu

out=$1
module=$2
glue=$3
worker=$4
shift 4
{
    echo '// The laboratory of lockstep, compiled to WebAssembly. It has the MIT licence. Those of its libraries follow it.'
    echo 'globalThis.lockstepLaboratory = {worker: function () {'
    cat "$glue" "$worker"
    printf '}, binary: "'
    gzip -9n <"$module" | base64 -w0
    echo '"};'
    tail -v -n +1 "$@" | tr -d '\r' | sed 's|/debian/copyright|/copyright|; s|^==> .*/\([^/]*\)/[^/]* <==$|==> \1 <==|; s|^|// |'
} >"$out.new"
mv "$out.new" "$out"
