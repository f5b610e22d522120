#!/bin/sh
# test: long computes unsanitized after=build_browser timeout=900 --module
# test: long online unsanitized after=build_browser timeout=900 --pages
# The laboratory in a browser. With --module it must give what the native program gives, for every lesson, exercise and
# protocol. With --pages the site is used in Chromium and Firefox, which leaves screenshots in the build directory.
#
# puppeteer-core (tests/browser/package.json and its lock file) is installed there at the first run.
# Exit status 77: it cannot run here, and why.
set -eu

program=${LOCKSTEP_PROGRAM:?}
here="$LOCKSTEP_SOURCE/tests/browser"
module="$LOCKSTEP_BUILD/presets/browser/laboratory.js"
work="$LOCKSTEP_BUILD/browser-test"
sites=$(mktemp -d)
trap 'rm -rf "$sites"' EXIT

skip() {
    echo "browser_test: skipped: $1"
    exit 77
}

if [ "$1" = --module ]; then
    "$program" lessons --html "$sites"
    node --expose-gc "$here/module_test.mjs" "$module" "$sites"
    exit
fi

for tool in chromium firefox-esr npm; do
    command -v $tool >/dev/null 2>&1 || skip "there is no $tool"
done
mkdir -p "$work"
if ! cmp -s "$here/package-lock.json" "$work/package-lock.json" || [ ! -d "$work/node_modules/puppeteer-core" ]; then
    cp "$here/package.json" "$here/package-lock.json" "$work/"
    npm ci --prefix "$work" --no-audit --no-fund --ignore-scripts >"$work/npm.log" 2>&1 ||
        { rm -f "$work/package-lock.json"; skip "npm cannot install puppeteer-core: $(tail -1 "$work/npm.log")"; }
fi
"$program" lessons raft-figure-8 --html "$sites/with" --module "$module"
"$program" lessons raft-figure-8 --html "$sites/without"
if "$program" lessons raft-figure-8 --html "$sites/wrong" --module "$0" 2>"$sites/refusal"; then
    echo "browser_test: any file is taken for the module"
    exit 1
fi
grep -q 'is not the laboratory.js' "$sites/refusal"
# As `make install` leaves it, among the program's own files.
mkdir -p "$sites/prefix/libexec/lockstep" "$sites/prefix/share/lockstep"
cp "$LOCKSTEP_BUILD/lockstep-lab" "$sites/prefix/libexec/lockstep/"
ln -s "$module" "$LOCKSTEP_SOURCE/scenarios" "$sites/prefix/share/lockstep/"
"$sites/prefix/libexec/lockstep/lockstep-lab" lessons raft-figure-8 --html "$sites/installed"
cmp "$module" "$sites/installed/laboratory.js"
for browser in chromium firefox; do
    LOCKSTEP_BROWSER_MODULES="$work" node "$here/pages_test.mjs" $browser "$sites/with" "$sites/without" "$work"
done
