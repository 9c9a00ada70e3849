/* The ioctls with which the shim reaches the server of a job's files. See "Jobs" in docs/internals/files.md. */
#ifndef PLUMPOS_HOMEFS_CALLS_H
#define PLUMPOS_HOMEFS_CALLS_H

#include <errno.h>
#include <stdint.h>
#include <sys/ioctl.h>

enum homefs_action {
	/* The job's tasks are gone, so the server forgets the job after this answer. That also ends its fence. */
	HOMEFS_FORGET = 1,
	/* This copy of the job goes on, so its locks are no longer shared with another server. */
	HOMEFS_OWN_LOCKS = 2,
	/* The same as HOMEFS_FORGET, unless the job has mappable files. The caller flushes those and asks again. */
	HOMEFS_FORGET_IF_FLUSHED = 4,
	/* Only in the answer: the job shares a FIFO with another one on its host. */
	HOMEFS_SHARES_FIFO = 8,
	/* Only in the answer: the job has a note of any kind. */
	HOMEFS_HAS_NOTES = 16,
};

/* The errors of a job that no file system has caused. */
enum {
	/* Somebody else has changed the bytes that its mapping replaces, or their page if its host has no copy of that.
	 */
	HOMEFS_PAGE_CONFLICT = ENOTUNIQ,
	/* Home has given up this job, or one with which it shares mapped pages. */
	HOMEFS_GIVEN_UP = EOWNERDEAD,
	/* A note at home fails the job. Only its own PID 1 gets this. */
	HOMEFS_NOTED = EKEYREJECTED,
};

struct homefs_job {
	/* The job's id, or 0 for the caller's own job. The other fields are the answer. */
	uint32_t id, actions;
	/* The files that are open for reading and writing, and may therefore have dirty mappings. */
	uint32_t mappable_files, lock_holders;
	/* The errno and the file of the first write that failed after it was acknowledged. */
	uint32_t error;
	char path[1004];
};

/* What the server must know about a job in case a write of it fails. */
struct homefs_introduction {
	/* The id, and for a restored job the `error` and `path` that its last server has reported. */
	struct homefs_job job;
	/* The inode number of its stderr, or 0. */
	uint64_t stderr_inode;
	/* For a restored job: when it started, in milliseconds on home's wall clock. Otherwise it is 0. */
	uint64_t started_ms;
	/* Its $TMPDIR. An empty one stands for /tmp. */
	char temporary[512];
};

enum homefs_owner { HOMEFS_PROCESS, HOMEFS_OPEN_FILE, HOMEFS_FLOCK };

/* Lets another server of the same user borrow a holder's descriptor. A port of 0 stands for no holder. */
struct homefs_ticket {
	uint64_t secret;
	uint32_t port;
	/* All of the job's mappings of the file were made through the holder's open file, so they keep its locks. */
	uint32_t covers_mappings;
};

struct homefs_lock {
	/*
	 * The position among the locks that were set through this descriptor, or with a `job` among all its locks on
	 * the file. The other fields are the answer.
	 */
	uint32_t index, job;
	uint32_t owner, pid, type;
	/* Unless it has a descriptor, the next server could not tell when it ends. */
	uint32_t needs_descriptor;
	uint64_t start, end;
	struct homefs_ticket ticket;
};

/* Announces that the next lock through this descriptor belongs to the job, and is already held by the ticket's holder.
 */
struct homefs_adoption {
	uint32_t job, is_flock;
	struct homefs_ticket ticket;
};

/* A lock that lasts until the job's present mappings of this file are gone. */
struct homefs_mapped_lock {
	struct homefs_adoption adoption;
	uint32_t type, padding;
	uint64_t start, end;
};

/* A task's flock(2) on a directory, without LOCK_NB. The call never waits. The task has this PID on its host. */
struct homefs_directory_lock {
	uint32_t task, operation;
};

enum { MAX_MET_PIDS = 62 };

/* A job gets a stand-in for each of the PIDs that is alive at home. See docs/internals/pids.md. */
struct homefs_meeting {
	/* Root names a task of the job by its PID on the host. Home then gets stand-ins for the job's processes too. */
	uint32_t task;
	uint32_t count, pids[MAX_MET_PIDS];
};

#define HOMEFS_JOB _IOWR('p', 0xf0, struct homefs_job)
/* Fails with ENOENT after the last lock, and with EBUSY if the locks cannot leave this host. */
#define HOMEFS_LIST_LOCK _IOWR('p', 0xf1, struct homefs_lock)
#define HOMEFS_ADOPT _IOWR('p', 0xf2, struct homefs_adoption)
/* Each open file of the job counts as a mapping, unless this caller has made one of these calls through it. */
#define HOMEFS_LOCK_MAPPED _IOWR('p', 0xf3, struct homefs_mapped_lock)
#define HOMEFS_INTRODUCE _IOWR('p', 0xf4, struct homefs_introduction)
#define HOMEFS_LOCK_DIRECTORY _IOWR('p', 0xf5, struct homefs_directory_lock)
#define HOMEFS_MEET _IOWR('p', 0xf6, struct homefs_meeting)

static inline int is_homefs_call(uint32_t command)
{
	return command == (uint32_t)HOMEFS_JOB || command == (uint32_t)HOMEFS_LIST_LOCK ||
	       command == (uint32_t)HOMEFS_ADOPT || command == (uint32_t)HOMEFS_LOCK_MAPPED ||
	       command == (uint32_t)HOMEFS_INTRODUCE || command == (uint32_t)HOMEFS_LOCK_DIRECTORY ||
	       command == (uint32_t)HOMEFS_MEET;
}

/* FUSE does not tell OFD locks from POSIX locks. An F_OFD_GETLK of this byte shows the server the open file's id. */
#define HOMEFS_OPEN_FILE_PROBE 0x7f686f6d65667300LL

#endif
