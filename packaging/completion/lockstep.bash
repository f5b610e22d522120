# Completion of lockstep's command line in bash. The program itself says what could stand there; else it is a file.
_lockstep()
{
    local IFS=$'\n' word=${COMP_WORDS[COMP_CWORD]} words=() at
    for at in "${COMP_WORDS[@]:1:COMP_CWORD}"; do
        [ "$at" = = ] || words+=("$at") # bash takes --output=json for three words
    done
    [ "$word" != = ] || { word=; words+=(""); }
    mapfile -t COMPREPLY < <(compgen -W "$("$1" complete "${words[@]}" 2>/dev/null | cut -f 1)" -- "$word")
}
complete -o bashdefault -o default -F _lockstep lockstep
