/* Inside a job, the commands of a batch have no deputy. This does the part of its work that the batch relies on. */
#ifndef PLUMPOS_BATCH_CHILD_H
#define PLUMPOS_BATCH_CHILD_H

/*
 * Forks, and copies the child's stdout and stderr to ours, so that no failed write goes unnoticed. Returns 0 in the
 * child, 1 in the parent once the child has ended with `wait_status`, or -1 with errno.
 */
int batch_child_fork(int *wait_status);

#endif
