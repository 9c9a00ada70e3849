/* Finds what has changed at home, and invalidates it on the host. */
#ifndef HOMEFS_CHANGES_H
#define HOMEFS_CHANGES_H

#include "names.h"

/* Whether the host's kernel knows EXPIRE_ONLY. */
extern int host_can_expire;

/* Sends the invalidations for all events so far, except for those of the node that the host has just changed itself. */
void changes_read(struct node *own);
/* The same after the host has only closed the node. An event for a write is then from a change at home. */
void changes_read_close(struct node *node);

/* Invalidates the name if it no longer stands for its node. This frees a missing name that now exists. */
void changes_check_name(struct name *name);
void changes_check_children(struct node *directory);

/* For a node of which the host may have missed a change. */
void changes_check_at_barrier(struct node *node);

/* Runs the checks of rechecks.h that are due. Returns the time until the next one in ms, or -1. */
int changes_check_open_files(void);

/* Sends the invalidations for the writes that other-writers.h has found. */
void changes_read_other_writers(void);

void changes_gain_watch(struct node *node);
void changes_lose_watch(struct node *node);

/* Checks the nodes that changes_check_at_barrier has listed, or only those in and above installed software. */
void changes_check_unsure(int only_installed);

#endif
