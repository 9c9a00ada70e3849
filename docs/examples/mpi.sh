#!/bin/sh
# mpi.sh [MPIRUN-OPTION…] PROGRAM [ARGUMENT…]: starts one rank per CPU of this PC and of each member that takes guests.
set -eu
cpus=$(plumpos all -- nproc)
hosts=$(echo "$cpus" | sort | sed 's/^/job-/; s/ //' | paste -s -d ,)

exec mpirun --host "$hosts" --bind-to none --leave-session-attached \
  --mca plm_rsh_agent 'plumpos rsh' --mca plm_rsh_no_tree_spawn 1 "$@"
