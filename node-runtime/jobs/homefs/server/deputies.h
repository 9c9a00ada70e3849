/* Learns that a job's deputy was killed, without waiting for the agent. See docs/internals/fences.md. */
#ifndef HOMEFS_DEPUTIES_H
#define HOMEFS_DEPUTIES_H

#include <stdint.h>

/* Call it as root. jobs/home/deputy-links.ts fills the directory `deputies` in this one. */
void deputies_open(const char *parent);

/* Returns its PID, or 0 for a job that the directory does not list. */
uint32_t deputy_of(uint32_t job);

/* Identifies the job's present command. It is the job's id until the job runs a next one. */
uint32_t command_of(uint32_t job);

enum { DEPUTY_TEXT_BYTES = 64 };

/* Gives the name of the file that records the job's appends. Returns -1 unless the job belongs to a detached sweep. */
int deputy_record_name(uint32_t job, char name[DEPUTY_TEXT_BYTES]);

/* False for a job that the directory does not list. */
int deputy_is_gone(uint32_t job);

/* Whether the job exists and has a live deputy. */
int deputy_runs(uint32_t job);

#endif
