/* Tells the open of a FIFO from any other use of its name. FUSE reports only the lookup. */
#ifndef HOMEFS_OPENING_TASKS_H
#define HOMEFS_OPENING_TASKS_H

#include <stdint.h>

/* Starts the process that answers task_is_opening, and ends with the client. Call it as root. */
void opening_tasks_start(void);

/* Implements `homefs opening-tasks`, which is that process. */
void opening_tasks_serve(char **args);

/* For a task that waits for the answer to a lookup. One that cannot be examined counts as opening. */
int task_is_opening(uint32_t task);

#endif
