/* The inotify watches of the nodes. They only make the host's caches last longer. */
#ifndef HOMEFS_WATCHES_H
#define HOMEFS_WATCHES_H

#include "nodes.h"

/* The inotify instance, or -1 while there can be no watches. */
extern int watches_fd;

/* Creates the instance and starts watching. Call it before giving up root. `port` is the server's. */
void watches_open(unsigned port);

/* Gives up all watches until watches_start, and tells the host nothing. */
void watches_stop(void);
void watches_start(void);

/* Whether inotify can watch the node. This opens its descriptor. */
int watches_can_add(struct node *node);

/* Returns -1 if inotify refuses. The caller makes room first, and calls watches_touch afterwards. */
int watches_add(struct node *node);

/* Marks the node's watch as the most recently used one. */
void watches_touch(struct node *node);

/* Returns the node whose watch was used least recently, or NULL. */
struct node *watches_oldest(void);

int watches_have_room(void);

/* Whether the node's changes are reported, by its own watch or by that of its directory. */
int watches_cover(const struct node *node);

void watches_remove(struct node *node);

/* The list, by `by_watch`, that has the nodes of this inotify watch and some others. */
struct list *watches_near(int watch);

#endif
