#!/bin/sh
# lua51.sh OBJECT HOOKS ARCHIVE...: the Lua 5.1 of scripts with its libraries, as one relocatable object.
#
# What it defines gets the prefix lua51_, since the laboratory's Lua 5.4 has the same names. Where the header HOOKS
# declares script_hook_NAME, Lua's files reach that in place of a NAME from outside themselves.
set -eu

object=$1
hooks=$(sed -n 's/.*script_hook_\([A-Za-z0-9_]*\)[(;].*/\1/p' "$2")
shift 2
for name in $hooks; do
    set -- "--wrap=$name" "$@"
done
for name in base table string math cjson bit; do
    set -- "--undefined=luaopen_$name" "$@"
done
"${LD:-ld.bfd}" -r -o "$object.whole" "$@"
# Only calls from one object file to another can be redirected. Without them scripts would get past their limits.
redirected=$("${NM:-nm}" --undefined-only "$object.whole" | awk '{ print $2 }')
for name in $hooks; do
    if [ "${name#lua}" != "$name" ] && ! echo "$redirected" | grep -qx "__wrap_$name"; then
        echo "lua51.sh: calls of $name cannot be redirected in this Lua 5.1, which was probably compiled as one file or" \
            "with link-time optimisation. Set LOCKSTEP_LUA51 to the source of Lua 5.1.5." >&2
        exit 1
    fi
done
{
    "${NM:-nm}" --extern-only --defined-only "$object.whole" | awk '{ print $3, "lua51_" $3 }'
    for name in $hooks; do
        echo "__wrap_$name script_hook_$name"
    done
} >"$object.names"
"${OBJCOPY:-objcopy}" --redefine-syms="$object.names" "$object.whole" "$object"
rm "$object.whole" "$object.names"
