/* The process that keeps root beside a server or client, to create stand-ins and to signal their originals. */
#ifndef HOMEFS_STAND_IN_MAKER_H
#define HOMEFS_STAND_IN_MAKER_H

#include <stdint.h>

/* A hold on a stand-in: its PID in our namespace, and our ends of its pipes (stand-in.h). */
struct hold {
	uint32_t pid;
	int orders, signals, is_new;
};

/* Call it as root. */
void maker_start(const char *uid);

/* Implements `homefs stand-in-maker UID`, which is that process. */
void maker_serve(char **args);

/*
 * Holds the stand-in with this PID, and creates it if necessary. It is in the namespace of `init`, or in ours for 0.
 * Returns 0 or an errno, which is EEXIST if another process has the PID.
 */
int maker_hold(uint32_t init, uint32_t pid, int is_foreign, struct hold *hold);

/* The stand-in is gone on return, unless it has another holder. It then gets the signals of the mask. */
void maker_release(const struct hold *hold, uint64_t signals);

/* Sends the signals of the mask to a process of the user. Bit 0 stands for signal 1. */
void maker_signal(uint32_t pid, uint64_t signals);

/* Continues a stopped stand-in, which does not report that. */
void maker_continue(const struct hold *hold);

#endif
