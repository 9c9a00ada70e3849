/* ld.so asks the CPU for its levels once, and keeps them in `isa_1` of its struct cpu_features, one bit for each. */
#define _GNU_SOURCE
#include "levels.h"

#include "request.h"
#include "scans.h"
#include "trampolines.h"

/* `isa_1` is this far before `xsave_state_size`. glibc ignores the bit RAISED, which is for the next guard. */
enum { DISTANCE = 8, ALL_LEVELS = 0xf, RAISED = 1 << 30 };

static uint32_t bits_of(uint64_t traits)
{
	return (uint32_t)((traits & ISA_LEVELS) >> ISA_V2 << 1);
}

/* Returns the address of `isa_1`, or 0 if it is not recognised. Its value is 0 until ld.so has asked the CPU. */
static uint64_t read_levels(const struct process *process, uint32_t *value)
{
	struct loader loader;
	if (!(request.watched & ISA_LEVELS) || process_loader(process) == NULL || loader_find(process, &loader) < 0)
		return 0;
	uint64_t at = loader.trampolines[FOR_BINDING][WITH_XSAVE].size_variable - DISTANCE;
	if (process_read(process, at, value, sizeof *value) < 0)
		return 0;
	uint32_t levels = *value & ~(uint32_t)RAISED;
	return levels <= ALL_LEVELS && (levels & (levels + 1)) == 0 ? at : 0;
}

int levels_find_refused(const struct process *process, uint64_t start, uint64_t end, struct refused_file *file)
{
	if (!(request.watched & ISA_LEVELS))
		return 0;
	for (const struct mapping *its = process->mappings; its < process->mappings + process->count; its++) {
		uint32_t accepted = 0;
		if (!its->is_executable || its->inode == 0 || its->start >= end || its->end <= start)
			continue;
		uint64_t level = mapping_level(process, its) & request.watched;
		uint64_t levels_at = level == 0 ? 0 : read_levels(process, &accepted);
		if (levels_at == 0 || (accepted & bits_of(level)))
			continue;
		*file = (struct refused_file){ its->start, level };
		return 1;
	}
	return 0;
}

void levels_raise(const struct process *process)
{
	uint32_t value = 0, lacking = bits_of(request.watched);
	uint64_t at = read_levels(process, &value);
	if (at != 0 && value != 0 && (lacking & ~value))
		process_write(process, at, &(uint32_t){ value | lacking | RAISED }, sizeof value);
}

void levels_lower(const struct process *process)
{
	uint32_t value = 0;
	uint64_t at = read_levels(process, &value);
	if (at != 0 && (value & RAISED))
		process_write(process, at, &(uint32_t){ value & ~bits_of(request.watched) }, sizeof value);
}
