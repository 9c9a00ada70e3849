/* The messages of srun, in Slurm's form. */
#include "report.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "job-directory.h"

static char message[2048];

static void print_error(const char *format, va_list values)
{
	/* clang-tidy 14 loses track of va_start in every file but its first. */
	/* NOLINTNEXTLINE(clang-analyzer-valist.Uninitialized) */
	vsnprintf(message, sizeof message, format, values);
	/* One write keeps the line whole among the output of other steps. */
	dprintf(2, "srun: error: %s\n", message);
}

void report_error(const char *format, ...)
{
	va_list values;
	va_start(values, format);
	print_error(format, values);
	va_end(values);
}

void fail(const char *format, ...)
{
	va_list values;
	va_start(values, format);
	print_error(format, values);
	va_end(values);
	exit(1);
}

void refuse(const char *format, ...)
{
	va_list values;
	va_start(values, format);
	print_error(format, values);
	va_end(values);
	job_note_refusal(message);
	exit(1);
}

void *allocate(int count, unsigned long size)
{
	void *memory = calloc((size_t)count, size);
	if (memory == NULL)
		fail("there is not enough memory");
	return memory;
}
