/* The part of the PMIx Standard's binary interface that the server uses. The library is the one of the user's MPI. */
#ifndef PMIX_SERVER_ABI_H
#define PMIX_SERVER_ABI_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

enum { PMIX_SUCCESS = 0, PMIX_OPERATION_SUCCEEDED = -157 };
enum { PMIX_STRING = 3, PMIX_UINT16 = 13, PMIX_UINT32 = 14, PMIX_INFO = 24, PMIX_DATA_ARRAY = 39, PMIX_PROC_RANK = 40 };

struct pmix_proc {
	char namespace[256];
	uint32_t rank;
};

struct pmix_array {
	uint16_t type;
	size_t size;
	void *items;
};

struct pmix_info {
	char key[512];
	uint32_t flags;
	struct {
		uint16_t type;
		union {
			/* x86 is little-endian, so this also holds a PMIX_UINT16. */
			uint32_t number;
			const void *pointer;
			char largest_member[24];
		};
	} value;
};

typedef void pmix_done(int status, void *context);
typedef void pmix_fence_done(int status, const char *data, size_t length, void *context, void (*release)(void *),
                             void *released);

struct pmix_module {
	int (*connected)(const struct pmix_proc *proc, void *object, pmix_done *done, void *context);
	int (*finalized)(const struct pmix_proc *proc, void *object, pmix_done *done, void *context);
	int (*aborted)(const struct pmix_proc *proc, void *object, int status, const char *message);
	int (*fence)(const struct pmix_proc *procs, size_t proc_count, const struct pmix_info *info, size_t info_count,
	             char *data, size_t length, pmix_fence_done *done, void *context);
	/* The library refuses the calls that are NULL. */
	void *unsupported[13];
	void (*log)(const struct pmix_proc *proc, const struct pmix_info *data, size_t count,
	            const struct pmix_info *directives, size_t directive_count, pmix_done *done, void *context);
	/* Each version of the standard adds calls. */
	void *later[128];
};

int PMIx_server_init(struct pmix_module *module, struct pmix_info *info, size_t count);
int PMIx_generate_regex(const char *hosts, char **map);
int PMIx_generate_ppn(const char *ranks, char **map);
/* Without `done`, these two wait for their result. */
int PMIx_server_register_nspace(const char *namespace, int local_count, struct pmix_info *info, size_t count,
                                pmix_done *done, void *context);
int PMIx_server_register_client(const struct pmix_proc *proc, uid_t uid, gid_t gid, void *object, pmix_done *done,
                                void *context);

#endif
