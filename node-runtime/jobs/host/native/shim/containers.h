/* Holds a task that makes a mount namespace, if its host asks for that. See jobs/host/guard/containers.ts. */
#ifndef SHIM_CONTAINERS_H
#define SHIM_CONTAINERS_H

#include <linux/seccomp.h>

/* Takes a reported unshare or clone. A held call gets no answer, and begins again when its job has moved. */
void containers_answer(int listener, const struct seccomp_notif *call);

#endif
