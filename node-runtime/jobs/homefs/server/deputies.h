/* Learns that a job's deputy was killed, without waiting for the agent. See docs/internals/fences.md. */
#ifndef HOMEFS_DEPUTIES_H
#define HOMEFS_DEPUTIES_H

#include <stdint.h>

/* Call it as root. jobs/home/deputy-links.ts fills the directory `deputies` in this one. */
void deputies_open(const char *parent);

/* False for a job that the directory does not list. */
int deputy_is_gone(uint32_t job);

/* Whether the job exists and has a live deputy. */
int deputy_runs(uint32_t job);

/* Whether a copy of the job may have home's files open without a server. */
int deputy_has_copy_at_home(uint32_t job);

#endif
