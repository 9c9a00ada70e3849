/* musl maps each large allocation anew, and its page faults cost more than copying the data. */
#include "buffers.h"

#include <malloc.h>
#include <stdlib.h>
#include <string.h>

#include "process.h"
#include "protocol.h"

enum { MIN_BYTES = 64 * 1024, MAX_BYTES = MAX_DATA + 8192, MAX_SPARES = 6 };

static void *spares[MAX_SPARES];
static unsigned count;

void *buffer_allocate(size_t bytes)
{
	if (bytes < MIN_BYTES || count == 0)
		return allocate(bytes);
	void *spare = spares[--count];
	size_t room = malloc_usable_size(spare);
	/* The limits on bytes under way must also limit the memory. */
	if (room >= bytes && room - bytes < MIN_BYTES)
		return memset(spare, 0, bytes);
	free(spare);
	return allocate(bytes);
}

void buffer_free(void *memory)
{
	size_t room = malloc_usable_size(memory);
	if (room >= MIN_BYTES && room <= MAX_BYTES && count < MAX_SPARES)
		spares[count++] = memory;
	else
		free(memory);
}
