/* Requests a job from the agent, and reports how it ended. */
#ifndef PLUMPOS_ASK_H
#define PLUMPOS_ASK_H

#include "../common/text.h"

struct job {
	char id[16];
	char token[72];
	int pumped; /* bit N: forward descriptor N like a pipe, although it is a file */
	void (*on_wait)(void *context); /* called whenever the job has to wait in the queue; may be NULL */
	void *context;
};

enum { ASK_NO_AGENT = -2 };

/*
 * Returns 0 and the job, or an exit status after printing the reason. Returns ASK_NO_AGENT if no agent was reached
 * within a minute, or within two seconds without `keep_trying`.
 */
int ask_run(const struct text *request, struct job *job, int keep_trying);

/* Prints that there is no agent, and returns the exit status. */
int no_agent(void);

/* Reports the raw wait status to the agent. With `keep_trying`, retries for up to five minutes. */
void ask_ended(const struct job *job, int wait_status, int keep_trying);

/* Reports the status of a program whose background processes run on. The calling process becomes the job's deputy. */
void ask_outlived(const struct job *job, int wait_status);

/* Makes ask_ended do nothing, because another process has become the deputy. */
void ask_hand_over(void);

#endif
