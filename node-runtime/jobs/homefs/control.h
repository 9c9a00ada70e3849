/* The local socket on which a server or client gets its volumes, and on which servers borrow each other's locks. */
#ifndef HOMEFS_CONTROL_H
#define HOMEFS_CONTROL_H

#include <limits.h>
#include <stddef.h>
#include <stdint.h>

struct control_message {
	/* The same user may borrow, and only root may do the rest. */
	enum {
		CONTROL_ADD_VOLUME,
		CONTROL_BORROW,
		CONTROL_REST,
		CONTROL_WAKE,
		CONTROL_LIST_WAITS,
		CONTROL_DECLARE,
		CONTROL_RESTRICT
	} type;
	uint8_t volume;
	uint32_t mount_id;
	uint64_t secret;
	char path[PATH_MAX];
};

/* Owns the message's descriptor, if any, and may store another in `fd` for the caller. Returns 0 or an errno. */
typedef int control_handler(const struct control_message *message, int *fd);

/* The name is abstract, so only processes in this network namespace reach it. Returns the descriptor to poll. */
int control_listen(const char *name, control_handler *handle);
void control_serve(void);

/* Sends and closes `fd` unless it is -1, and replaces it by the descriptor of the answer. Returns 0 or an errno. */
int control_call(const char *name, const struct control_message *message, int *fd);

/* Sends one message on any local socket, and with it `fd` unless that is -1. It closes `fd`. Returns 0 or an errno. */
int control_send(int socket, const void *bytes, size_t length, int fd);

/* Returns whether a message of this length has arrived. `fd` gets its descriptor, or -1. */
int control_receive(int socket, void *bytes, size_t length, int *fd);

#endif
