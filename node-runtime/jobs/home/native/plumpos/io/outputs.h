/* Writes the job's output to the caller's descriptors. */
#ifndef PLUMPOS_OUTPUTS_H
#define PLUMPOS_OUTPUTS_H

#include "native/stream.h"
#include "local.h"

/* Whether the channel carries output of the program. */
int outputs_include(int channel);

/* Acts on the poll result of an output, and closes it at its end. */
void outputs_serve(int channel, short events, const struct local *local);

/* Returns the time in ms after which outputs_serve must be called even without an event, or -1. */
long outputs_timeout(void);

/* Keeps stderr open from now on, so that the agent's advice can follow the job's output. */
void outputs_keep_stderr(int keeps);

/* Reports once that output was lost. The job then cannot count as successful. */
void outputs_report_loss(int error, const unsigned char *path, size_t length);
int outputs_are_incomplete(void);
/* Whether a write has failed for lack of space. */
int outputs_lack_space(void);

/* Whether the job has needed a part of a program that was overwritten at home. */
int outputs_have_lost_program(void);

/* outputs_mark notes how much output has arrived, and outputs_reach_mark tells whether that much has been written. */
void outputs_mark(void);
int outputs_reach_mark(void);

#endif
