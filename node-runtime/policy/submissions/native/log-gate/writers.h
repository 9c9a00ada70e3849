/* The deputies that write logs, and how far each has caught up. `group` is the descriptor of fanotify. */
#ifndef LOG_GATE_WRITERS_H
#define LOG_GATE_WRITERS_H

#include <poll.h>
#include <stdint.h>
#include <sys/types.h>

enum { MAX_WRITERS = 4096 };

struct file_id {
	dev_t device;
	ino_t inode;
};

/* Accepts a deputy, and watches those of its stdout and stderr that are its user's own regular files. */
void writers_accept(int group, int listener, int max_fd);

/* writers_poll fills in one poll entry per writer and returns their number. writers_read acts on the results. */
int writers_poll(struct pollfd *fds);
void writers_read(int group, const struct pollfd *fds);

/* Asks the writers of the log to catch up, and returns the ticket of that request. */
uint64_t writers_ask(struct file_id log);

/*
 * Returns whether no writer of the log has to be waited for. After `is_overdue`, nobody waits for the missing ones
 * until they answer again or the agent expects them, so a silent host delays only one open.
 */
int writers_have_answered(struct file_id log, uint64_t ticket, int is_overdue);

#endif
