/* The messages of srun, in Slurm's form. */
#ifndef SRUN_REPORT_H
#define SRUN_REPORT_H

void report_error(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Reports the error and exits with 1. */
_Noreturn void fail(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Like fail(), for work that is now missing. The job can then no longer end as COMPLETED. */
_Noreturn void refuse(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Like calloc(3), but exits if there is no memory. */
void *allocate(int count, unsigned long size);

#endif
