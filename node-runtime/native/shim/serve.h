/* A job's pid 1 after the setup. It owns the job's stdio and serves it to the deputy. */
#ifndef SHIM_SERVE_H
#define SHIM_SERVE_H

#include <sys/types.h>

/* Runs until the deputy confirms that everything has arrived. Returns the job's exit status. */
int serve(pid_t program);

#endif
