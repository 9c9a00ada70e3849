/* Tells the deputy of the job's named semaphores and abstract sockets, which no other job can see. */
#ifndef SHIM_PRIVATE_NAMES_H
#define SHIM_PRIVATE_NAMES_H

#include "native/stream.h"

/* Returns the milliseconds until the next search is due. */
int private_names_timeout(void);

/* Searches if that is due or the job has ended. Returns whether all names have been sent. */
int private_names_send(struct stream *deputy, int has_ended);

/* Whether the job has had any name. */
int private_names_exist(void);

/* Call it when a next program has started. */
void private_names_restart(void);

/* Call it for each new connection. */
void private_names_send_again(void);

#endif
