/* The files and directories that the host has open. */
#ifndef HOMEFS_HANDLES_H
#define HOMEFS_HANDLES_H

#include "request.h"

struct handle {
	struct node *node;
	int fd;
	/* `access` is O_RDONLY, O_WRONLY or O_RDWR. `caches` is for a directory. */
	int access, appends, caches;
	/* The job and the task that have opened the file, and the time of that on the monotonic clock. */
	uint32_t job;
	long long opened_at;
	/* The errno of a write that the host had already acknowledged. Every later write, close and fsync gets it. */
	int error;
	/* Home has given up its job. */
	uint8_t is_given_up;
	/* Its job has been killed, and one of that job's changes has been refused since. */
	uint8_t is_killed;
	/* Its open has created the file. */
	uint8_t has_created;
	/* For appends.c: it has appended, and the errno with which the record of that has failed. */
	uint8_t has_appended;
	int unrecorded_error;
	/* It belongs to a mapping that keeps locks (mapped-locks.h). */
	uint8_t keeps_locks;
	/* The PID of the last shim that has called through it, and has thus seen a descriptor of it. */
	uint32_t seen_by;
	/* What directories.c has read ahead, or NULL. */
	struct listing_batch *batch;
};

operation handles_open, handles_create, handles_create_unnamed;

/* Returns NULL unless this is a handle of the server for the node. */
struct handle *handle_of(const struct node *node, uint64_t id);

/* Returns the node's next handle, or NULL. `previous` is NULL for the first. */
struct handle *handles_next(const struct node *node, struct handle *previous);

/* The same for the handles that are open for reading and writing. */
struct handle *handles_next_mappable(const struct node *node, struct handle *previous);

/* The same for the handles of a job, whatever their nodes are. */
struct handle *handles_next_of_job(uint32_t job, struct handle *previous);

unsigned handles_count_mappable(uint32_t job);
uint64_t handle_id(const struct handle *handle);
/* Makes the job's writes fail for as long as its handles are open. */
void handles_give_up(uint32_t job);
void handles_mark_killed(uint32_t job);

/* This may free the node. */
void handle_close(struct handle *handle);

/* Returns a new descriptor for reading through a handle of the server or of the client, or -1 with errno. */
int handle_duplicate(struct node *node, uint64_t id);

#endif
