/* The links in /mfs whose targets depend on the process that reads them. */
#ifndef MFS_LINKS_H
#define MFS_LINKS_H

#include "kernel.h"
#include "members.h"

/* The names of the links, and NULL. */
extern const char *const LINK_NAMES[];

/* Returns the member that a link or a member's number means for the caller, or NULL. */
const struct member *link_target(const struct kernel_request *request, const char *name);

/* Makes the member the caller's `selected`. Returns 0 or an errno. */
int select_member(const struct kernel_request *request, const struct member *member);

#endif
