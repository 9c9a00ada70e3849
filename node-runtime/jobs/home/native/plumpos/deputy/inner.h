/* `plumpos run` inside a job. If that outer job is at home and can stay there, the program becomes a job of its own. */
#ifndef PLUMPOS_INNER_H
#define PLUMPOS_INNER_H

/* Whether this process is inside a job. */
int inner_is_active(void);

/* The sockets of the agent and the relay. A job has no /run, and finds them in INNER_DIR. */
const char *inner_run_socket(void);
const char *inner_relay_socket(void);

/* Whether this member is the outer job's home, and the job has never left. The sockets are not reachable otherwise. */
int inner_has_sockets(void);

/* Whether the command or its script names /dev/shm, which an inner job would not share with the outer one. */
int inner_names_private_files(char **program);

/* Inside a job: waits until its writes are at home, and it sees all changes there. */
void inner_pass_barrier(void);

#endif
