/* The part of a job's start that does not depend on its program. */
#ifndef SHIM_SANDBOX_H
#define SHIM_SANDBOX_H

#include "../spec.h"

/* Gives pid 1, which is in the job's other namespaces already, its network, host name and mounts. */
void sandbox_enter(const struct spec *spec);

/* Lets a sandbox that has waited for its job see all changes at home. Fails if they have removed one of its mounts. */
void sandbox_refresh(void);

/* Do not let the job inherit the agent's protection from the OOM killer. */
void reset_oom_score_adj(void);

/* Returns -1 for a job that uses this machine's network. */
int open_netns(const struct spec *spec);

/* Sets the pid of the next process or thread in the sandbox, as far as the kernel allows that. */
void sandbox_count_pids_from(pid_t first);

#endif
