/* Divides a quarter of the user's inotify instances and watches among all of her servers. */
#ifndef HOMEFS_WATCH_BUDGET_H
#define HOMEFS_WATCH_BUDGET_H

/* Returns a descriptor that is readable when another server has joined, or -1 if this one may have no instance. */
int budget_join(void);

/* Gives back the instance and all shares. */
void budget_leave(void);

/* Reads the limit and counts the servers again. Returns how many watches this server may keep. */
unsigned budget_review(void);

/* Takes or gives back shares, so that they suffice for this many watches. Returns whether they do. */
int budget_cover(unsigned watches);

#endif
