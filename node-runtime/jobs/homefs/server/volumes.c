/* Accepts the file systems that the server offers, and refuses those that a host must never reach. */
#define _GNU_SOURCE
#include "volumes.h"

#include <errno.h>
#include <stdint.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "covered.h"

struct volume volumes[MAX_VOLUMES];

/* The magic numbers of statfs(2). */
static const uint32_t RELIABLE_TYPES[] = {
	0xef53,     /* ext2, ext3, ext4 */
	0x58465342, /* xfs */
	0x9123683e, /* btrfs */
	0xca451a4e, /* bcachefs */
	0xf2f52010, /* f2fs */
	0x3153464a, /* jfs */
	0x52654973, /* reiserfs */
	0x2fc12fc1, /* zfs */
	0x01021994, /* tmpfs */
	0x794c7630, /* overlay */
	0x73717368, /* squashfs */
	0xe0f5e1e2, /* erofs */
	0x9660,     /* iso9660 */
	0,
};
/* These are local too, but their times do not show every change. */
static const uint32_t FOREIGN_TYPES[] = {
	0x4d44,     /* vfat */
	0x2011bab0, /* exfat */
	0x7366746e, /* ntfs3 */
	0x15013346, /* udf */
	0,
};
static const uint32_t STACKED_TYPES[] = {
	0x6969,     /* nfs */
	0x65735546, /* fuse */
	0xff534d42, /* cifs */
	0xfe534d42, /* smb2 */
	0xf15f,     /* ecryptfs */
	0x01021997, /* 9p */
	0x00c36400, /* ceph */
	0,
};

/* ext4, xfs and btrfs. */
static const uint32_t DATING_TYPES[] = { 0xef53, 0x58465342, 0x9123683e, 0 }, EXT4_TYPES[] = { 0xef53, 0 };

static int has_type(int root, const uint32_t *types)
{
	struct statfs state;
	if (fstatfs(root, &state) < 0)
		return 0;
	while (*types != 0 && *types != (uint32_t)state.f_type)
		types++;
	return *types != 0;
}

/* /dev and /run have the type of any other tmpfs, and may be mounted at other paths too. */
static int is_mounted_at(int root, const char *directory)
{
	struct stat own, other, top;
	if (fstat(root, &own) < 0 || stat(directory, &other) < 0 || stat("/", &top) < 0)
		return 1;
	return own.st_dev == other.st_dev && other.st_dev != top.st_dev;
}

static int refusal(unsigned volume, int root)
{
	if (volumes[volume].path != NULL)
		return EEXIST;
	if (!has_type(root, RELIABLE_TYPES) && !has_type(root, FOREIGN_TYPES) && !has_type(root, STACKED_TYPES))
		return EMEDIUMTYPE;
	return is_mounted_at(root, "/dev") || is_mounted_at(root, "/run") ? EXDEV : 0;
}

int volume_add(unsigned volume, int root, unsigned mount_id, const char *path)
{
	int error = refusal(volume, root);
	if (error == 0)
		error = covered_add_volume(volume, mount_id, path);
	if (error == 0 && (volumes[volume].path = strdup(path)) == NULL)
		error = ENOMEM;
	if (error != 0) {
		close(root);
		return error;
	}
	volumes[volume].has_reliable_times = (uint8_t)has_type(root, RELIABLE_TYPES);
	volumes[volume].is_local = volumes[volume].has_reliable_times || has_type(root, FOREIGN_TYPES);
	volumes[volume].dates_mapped_writes = (uint8_t)has_type(root, DATING_TYPES);
	volumes[volume].is_ext4 = (uint8_t)has_type(root, EXT4_TYPES);
	return 0;
}
