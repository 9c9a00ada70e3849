// System calls whose structures differ between architectures, or that JavaScript cannot make itself.
// Like the C library, they return -1 and set errno when they fail.
#pragma once
#include <stdint.h>

/** Calls fstatat(2) and stores the fields in the order of `Stats` in ../node/fs-stats.ts. */
int engine_stat(int directory, const char *path, int flags, double *fields);

/** Calls statfs(2) and stores type, block size, blocks, free blocks, available blocks, files and free files. */
int engine_statfs(const char *path, double *fields);

/** Switches a terminal to raw mode, or restores the mode that it had before. */
int engine_raw_mode(int fd, int raw);

/** Stores the four bytes of a host's IPv4 address. Returns the result of getaddrinfo(3). */
int engine_lookup(const char *name, uint8_t *address);

/** Reads a clock of clock_gettime(2). */
int64_t engine_microseconds(int clock);

/** Writes the signal's number to `fd` whenever it arrives. With an `fd` of -1, it restores the default action. */
int engine_catch(int signal, int fd);

struct spawn_options {
	int32_t new_session;
	/** -1 keeps the present one. */
	int32_t uid, gid;
	int32_t fd_count;
	/** The descriptors that become the child's 0, 1, 2 and so on, or -1 for one that stays closed. */
	int32_t fds[];
};

/** Starts a program with default signal actions and returns its PID. `cwd` may be NULL. */
int engine_spawn(const char *file, char **argv, char **envp, const char *cwd, struct spawn_options *options);
