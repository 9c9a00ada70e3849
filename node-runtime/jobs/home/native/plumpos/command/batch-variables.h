/* The variables that `plumpos batch` sets for its deputies. Each is removed when it is read, so no job inherits it. */
#ifndef PLUMPOS_BATCH_VARIABLES_H
#define PLUMPOS_BATCH_VARIABLES_H

/* Returns the PID of the batch, or 0 outside one. This process then ends with the batch, even if that is killed. */
long batch_take_parent(void);

/* Returns the PID of the batch's previous try at this job, or 0. */
long batch_take_earlier_try(void);

/* Inside a job, returns 1 if the batch starts inner jobs and 0 if it starts processes. Returns -1 outside a batch. */
int batch_take_inner(void);

/* Returns whether the job may start only after the parent has confirmed that. */
int batch_take_confirmation(void);

/* Returns whether the batch may have a next command for the job. */
int batch_take_reuse(void);

#endif
