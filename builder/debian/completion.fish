# The candidates come from the completion for bash. Without any, fish completes file names.
function __plumpos_candidates
    set -l current (commandline -ct)
    set -g __plumpos_found (/usr/share/plumpos/complete (commandline -opc) "$current")
    set -q __plumpos_found[1]
end

complete -c plumpos -n __plumpos_candidates -f -a '$__plumpos_found'
