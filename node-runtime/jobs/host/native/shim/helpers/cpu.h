/* Reports what the CPU tells programs about itself. */
#ifndef SHIM_CPU_H
#define SHIM_CPU_H

/* Prints a `LEAF.SUBLEAF.REGISTER VALUE` line for each CPUID register of interest, then `xcr0 VALUE`, in hexadecimal. */
int cpu_print(void);

#endif
