#!/bin/sh
# encode.sh DIRECTORY: makes a .flac file beside each .wav file below DIRECTORY, unless it has one.
set -eu
[ -d "$1" ] || { echo "$1 is not a directory" >&2; exit 2; }

# A file gets its final name only when it is whole, so an interrupted run can simply be repeated.
find "$1" -type f -iname '*.wav' -print0 | plumpos batch -0 '
  [ -e {.}.flac ] || { flac --silent --best --verify --force -o {.}.part {} && mv {.}.part {.}.flac; }'
