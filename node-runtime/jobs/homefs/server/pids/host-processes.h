/* Takes the host's notes about its jobs' processes, and about the signals that they have sent to stand-ins. */
#ifndef HOMEFS_HOST_PROCESSES_H
#define HOMEFS_HOST_PROCESSES_H

#include "../../protocol.h"

void host_processes_receive(const struct frame *frame, const void *payload);

#endif
