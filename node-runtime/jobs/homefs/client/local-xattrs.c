/* Answers the requests for extended attributes that a file is known not to have. */
#include "local-xattrs.h"

#include <errno.h>
#include <string.h>

#include "kernel.h"

static int lacks_attribute(const char *name, uint8_t known)
{
	/* The kernel asks at each exec. File capabilities have no effect on a nosuid mount. */
	if (strcmp(name, "security.capability") == 0)
		return 1;
	/* ls asks for these. For any other name, home may have another error. */
	return (known & RIGHT_NO_XATTRS) &&
	       (strcmp(name, "security.selinux") == 0 || strcmp(name, "system.posix_acl_access") == 0 ||
	        strcmp(name, "system.posix_acl_default") == 0);
}

int local_xattrs_answer(unsigned volume, const struct fuse_in_header *head, uint8_t known)
{
	const struct fuse_getxattr_in *in = (const void *)(head + 1);
	if (head->opcode == FUSE_GETXATTR && lacks_attribute((const char *)(in + 1), known)) {
		kernel_reply(volume, head->unique, ENODATA, NULL, 0);
		return 1;
	}
	if (head->opcode != FUSE_LISTXATTR || !(known & RIGHT_NO_XATTRS))
		return 0;
	/* A call without a buffer gets the length of the list. */
	struct fuse_getxattr_out length = { 0 };
	kernel_reply(volume, head->unique, 0, &length, in->size == 0 ? sizeof length : 0);
	return 1;
}
