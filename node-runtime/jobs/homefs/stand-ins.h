/* Holds the stand-ins on this side for as long as their originals live. See docs/internals/pids.md. */
#ifndef HOMEFS_STAND_INS_H
#define HOMEFS_STAND_INS_H

#include "protocol.h"

/* Returns a descriptor that is readable when stand_ins_collect has work. */
int stand_ins_start(void);

/* Returns the note of a FRAME_PROCESS, and fills in its title. An invalid frame ends the process. */
const struct process_note *stand_ins_decode(const struct frame *frame, const void *payload,
                                            struct process_title *title);

/*
 * Makes a stand-in, unless the job has it. It is in the namespace of `init`, or in ours for 0.
 * Returns 0 or an errno, which is EUSERS if there are `max` stand-ins already.
 */
int stand_ins_add(const struct process_note *note, const struct process_title *title, uint32_t init, unsigned max);

/* Releases the stand-in that stand_ins_add has not been asked for the longest. */
void stand_ins_drop_oldest(void);

/* Applies a PROCESS_GONE or a PROCESS_RENAMED. */
void stand_ins_update(const struct process_note *note, const struct process_title *title);

/* Whether stand_ins_add has succeeded for this job and PID, and the original lives. */
int stand_ins_include(uint32_t job, uint32_t pid);

/* Passes on the signals that stand-ins have reported. */
void stand_ins_collect(void);

/* Passes on every signal that the job has sent so far. */
void stand_ins_flush(uint32_t job);

/* Returns the milliseconds until the next call, or -1. */
long stand_ins_check_if_due(void);

#endif
