#!/bin/sh
# render.sh SCENE.pov WIDTH HEIGHT STRIPS PICTURE.png: renders each strip of the picture as a job.
set -eu
export scene="$1" width="$2" height="$3" rows=$((($3 + $4 - 1) / $4))
work=$(mktemp -d "$PWD/strips.XXXXXX")
export work
trap 'rm -r "$work"' EXIT
trap 'exit 130' INT TERM

# POV-Ray leaves the other rows of the picture black, so each job cuts out its own.
# shellcheck disable=SC2016 # The job's shell expands the variables.
seq 0 "$rows" $((height - 1)) | plumpos batch 'top={}
  end=$((top + rows < height ? top + rows : height)) strip=$work/$(printf %05d $top)
  povray "+I\"$scene\"" +O- +FN +W$width +H$height +SR$((top + 1)) +ER$end +A +AM2 -J +WT1 -D \
    >"$strip.png" 2>"$strip.log" || { tail -n 8 "$strip.log" >&2; exit 1; }
  pngtopam "$strip.png" | pamcut -top $top -bottom $((end - 1)) >"$strip.ppm"'
pamcat -topbottom "$work"/*.ppm | pnmtopng >"$5"
