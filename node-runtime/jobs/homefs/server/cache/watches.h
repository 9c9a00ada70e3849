/* The inotify watches of the nodes. They only make the host's caches last longer. */
#ifndef HOMEFS_WATCHES_H
#define HOMEFS_WATCHES_H

#include "nodes.h"

/* The inotify instance, and a descriptor that is readable when watches_review is due. Each may be -1. */
extern int watches_fd, watches_budget_fd;

void watches_start(void);

/* Gives up all watches, and tells the host nothing. */
void watches_stop(void);

/* Gives up the watches beyond this server's part of the budget. */
void watches_review(void);

/* Call it before each request. The watches that one request uses do not displace each other. */
void watches_begin_request(void);

/* Watches the node and the directories above it, if necessary in place of the least recently used ones. */
void watches_use(struct node *node);

/* Whether the node's changes are reported, by its own watch or by that of its directory. */
int watches_cover(const struct node *node);

void watches_remove(struct node *node);

/* The list, by `by_watch`, that has the nodes of this inotify watch and some others. */
struct list *watches_near(int watch);

#endif
