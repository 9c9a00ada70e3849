/* The opens of logs that wait for their deputies. `group` is the descriptor of fanotify. */
#ifndef LOG_GATE_OPENS_H
#define LOG_GATE_OPENS_H

/* Reads one event, and holds its open if that is a job's. */
void opens_take(int group, int max_fd);

/* Allows the opens whose logs have caught up or have taken too long. Returns the ms until the next timeout, or -1. */
int opens_release(int group);

#endif
