/* Makes sure that a task has reached a node by names that home still has. */
#ifndef HOMEFS_PATHS_H
#define HOMEFS_PATHS_H

#include "names.h"

/* These return whether the request gets ESTALE. */

/* For the last request of a call, such as an open. `other` may be NULL. A call that `creates` follows a failed lookup.
 */
int paths_refuse_call(uint32_t pid, struct node *node, struct node *other, int creates);

/* For the reading of a link, which any call can make. */
int paths_refuse_link(uint32_t pid, struct node *link);

/* For a failed lookup. `expired` is a name that the kernel may have been revalidating, or NULL. */
int paths_refuse_miss(uint32_t pid, struct node *directory, const char *text, const struct name *expired);

/* For the check that chdir(2) makes. */
int paths_refuse_entry(uint32_t pid, struct node *directory, uint32_t applied_serial);

/* Whether a task may have reached the node by an old name. */
int paths_are_doubtful(struct node *node);

/* Whether a task may be looking up a path again after a refusal. */
int paths_are_retried(void);

/* Notes that the task has looked up this name. */
void paths_note_lookup(uint32_t pid, const struct name *name);

/* Notes that the last request of the task's call gets ESTALE for another reason. */
void paths_note_refusal(uint32_t pid);

/* Notes that the task is not looking up a path. */
void paths_end(uint32_t pid);

#endif
