/* What the server and the client have in common as processes. */
#ifndef HOMEFS_PROCESS_H
#define HOMEFS_PROCESS_H

#include <netinet/in.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

/* The number of close_range(2), which not every C library has. */
enum { CLOSE_RANGE = 436 };

/* Prints the message and exits with 1. */
void die(const char *format, ...) __attribute__((noreturn, format(printf, 1, 2)));

/* Returns zeroed memory, or ends the process. */
void *allocate(size_t bytes);

struct account {
	uid_t uid;
	gid_t gid, *groups;
	size_t group_count;
};

/* Ends the process unless the text is a number up to `max`. */
unsigned number_of(const char *text, long long max);

/* Parses `UID,GID,GROUP…`, and changes the text. */
struct account account_of(char *text);

/* Sets the process's oom_score_adj, gives up root, and keeps the account's other processes from tracing it. */
void become(const struct account *account, const char *oom_score);

/* Jobs lose their files with such a process, so the OOM killer must spare it. */
#define OOM_PROTECTED "-1000"

/* Runs `homefs COMMAND [ARGUMENT]`, which keeps root. Returns a socket for messages, whose other end is its stdin. */
int start_helper(const char *command, const char *argument);

/* Comes as close to the wanted limit as it may. */
void raise_descriptor_limit(unsigned wanted);

/* Prints `ready PID PORT`, and returns once the agent has recorded that and answered with a byte on stdout. */
void announce(unsigned port);

/* Returns the number in a file of /proc/sys, or 0. */
unsigned read_setting(const char *path);

void fill_randomly(void *bytes, size_t length);

/* Its time does not depend on the bytes. */
int are_equal_secrets(const void *one, const void *other, size_t length);

/* Returns the first port of the range on which the socket can listen, or -1 with errno. */
int listen_on_free_port(int fd, struct sockaddr_in6 address, int first, int last);

/* Maps a file of root that the user's servers share. Only its first `allocated` bytes may be used. NULL on failure. */
void *map_shared_file(const char *path, size_t bytes, size_t allocated, int *fd);

/* Unlike stat(2), this asks no file system, which may hang. Returns 0 for a descriptor of -1. */
unsigned mount_id_of(int fd);

/* Never returns 0. */
uint64_t random_id(void);

void start_thread(void *(*run)(void *), void *argument);

#endif
