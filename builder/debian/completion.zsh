#compdef plumpos
# The candidates come from the completion for bash. Without any, zsh completes file names.
local -a candidates
candidates=(${(f)"$(/usr/share/plumpos/complete "${(@Q)words[1,CURRENT-1]}" "$PREFIX")"})
if (( $#candidates )); then compadd -a candidates; else _default; fi
