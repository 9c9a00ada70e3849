/* Reports a step of a start or of `shim criu` that has failed. */
#ifndef SHIM_FAILURE_H
#define SHIM_FAILURE_H

/* The descriptor that gets the report. */
extern int report_to;

/* Prints `failed STAGE ERRNO TEXT` and exits. */
_Noreturn void fail(const char *stage);

#endif
