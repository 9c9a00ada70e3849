/* Requests a job from the agent, and asks about its progress. */
#ifndef PLUMPOS_ASK_H
#define PLUMPOS_ASK_H

#include "native/stream.h"
#include "native/text.h"
#include <stdint.h>

/* A job that `plumpos resume` continues. */
struct resumed {
	int is_set;
	char stdio[4]; /* for each of its descriptors 0 to 2: p for a pipe, t for its terminal, - for anything else */
	int files;     /* the number of its inherited files above 2 */
	int screen;    /* takes the output of its terminal if we have none, or -1 */
	int outputs[3]; /* the files in which its stdout and stderr continue, or 0 */
	uint64_t delivered[CHANNEL_SCREEN + 1]; /* the output that its previous deputy has written */
};

struct job {
	char id[16];
	char token[72];
	int can_rewind; /* the job may be resumed from a checkpoint or started again */
	struct resumed resumed;
	void (*on_wait)(void *context); /* called whenever the job has to wait in the queue; may be NULL */
	void *context;
};

enum { ASK_NO_AGENT = -2 };

/* Each checkpoint and each migration of a job begins with a higher generation. */
struct generations {
	long long saved; /* of its newest whole checkpoint, or 0 */
	long long last;  /* the highest so far */
};

/*
 * Returns 0 and the job, or an exit status after printing the reason. Returns ASK_NO_AGENT if no agent was reached
 * within a minute, or within two seconds without `keep_trying`. With a job, all signals are blocked afterwards.
 */
int ask_run(const struct text *request, struct job *job, int keep_trying);

/*
 * Sends the run request for the job's next command. Returns whether home has agreed. If the answer is lost, this asks
 * again until the descriptor `interrupt` is readable, because home would otherwise take that command for done.
 */
int ask_next(const struct text *request, int interrupt);

/* Asks home to keep the job that this process is in, so that it can start inner jobs. Returns whether home agrees. */
int ask_to_be_outer(void);

/* Sends the text of the configuration file. Returns the agent's allocated answer, or NULL. */
char *ask_defaults(const char *text, size_t *length);

/* Prints that there is no agent, and returns the exit status. */
int no_agent(void);

/* Returns -1 if the agent does not answer within a second. */
int ask_generations(const struct job *job, struct generations *generations);

/* Reports how much output was written before the job was stopped at a checkpoint. */
void ask_delivered(const struct job *job);

/* Lists the signals that the job has not got yet, with bit 0 for signal 1. Returns -1 if the agent does not answer. */
int ask_late_signals(const struct job *job, uint64_t signals);

/* Passes on the reason for which the deputy fails the job. Returns -1 if the agent does not answer. */
int ask_refused(const struct job *job, const char *text);

#endif
