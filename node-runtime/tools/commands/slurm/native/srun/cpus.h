/* Shares a job's CPUs among its steps. */
#ifndef SRUN_CPUS_H
#define SRUN_CPUS_H

/* Keeps the job's other steps from starting, until the returned descriptor is closed. */
int gate_enter(void);

/* Takes `wanted` of the job's `total` CPUs until this process ends, or none. Call it inside the gate. */
int cpus_try_take(int wanted, int total);

#endif
