# Assembles the root file system from read-only squashfs layers and a writable layer in RAM.

# The minimum RAM in addition to the kernel, and to the root if the boot loader loaded it. With less, the agent thrashes
# or the kernel panics: a 116 MB machine fails, and a 122 MB machine joins. A node needs more to run jobs; that figure
# is MIN_RAM_MB in node-runtime/common/model/manifest.ts, and the screen shows it.
MIN_KB=74000
# The RAM that a node needs to run well, in addition to the copy of its root.
RESERVE_KB=160000
NEEDS='PlumpOS needs a machine with at least 144 MB (240 MB when it starts by network).'
NETWORK_NEEDS='PlumpOS needs 240 MB when it starts by network (192 MB with plumpos.root=), 144 MB from CD or stick.'

REWRITE="Write the image again, best to another stick. 'plumpos inspect' verifies it."
WRONG_RAM='If other PCs boot from it, the RAM of this one may be faulty.'

# The figures of the 32-bit image are MIN_RAM_BY_ARCH in builder/plan/arch.ts.
use_32_bit_limits() {
	MIN_KB=28000
	RESERVE_KB=64000
	NEEDS='The 32-bit PlumpOS needs a machine with at least 48 MB (64 MB when it starts by network).'
	NETWORK_NEEDS=$NEEDS
}

memory_kb() {
	while read -r name kb _; do [ "$name" = "$1:" ] && echo "$kb" && return; done </proc/meminfo
}

check_memory() {
	# If the initrds do not fit into RAM, the kernel continues with what it could unpack. Its message depends on
	# CONFIG_BLK_DEV_RAM (see init/initramfs.c).
	if dmesg | grep -Eq '(Initramfs unpacking failed: |rootfs image is not initramfs \()write error'; then
		fail 'this machine has too little RAM for what its boot loader brought' "$NETWORK_NEEDS"
	fi
	loaded=$(du -sk /medium)
	kb=$(($(memory_kb MemTotal) - ${loaded%%[!0-9]*}))
	[ $kb -ge $MIN_KB ] && return
	fail "this machine has too little RAM: $((kb / 1024)) MB are left beside the kernel" "$NEEDS"
}

# The image's configuration contains the cluster secret, so only root may read the copy.
keep_configuration() {
	umask 077
	if [ -e $folder/config.json ]; then cat $folder/config.json >/run/plumpos/image.json; fi
	umask 022
}

# Copies the layers to RAM if they fit, and unmounts the medium so that it can be removed. plumpos.toram=0|1 overrides.
copy_to_ram() {
	[ "$folder" = /source/plumpos ] || return
	layers=$(ls $folder/root.squashfs $folder/modules-$kernel.squashfs $folder/addons.squashfs 2>/dev/null)
	size=$(du -kc $layers | tail -n 1)
	size=${size%%[!0-9]*}
	wish=$(argument plumpos.toram)
	if [ "$wish" = 0 ]; then return; fi
	if [ "$wish" != 1 ] && [ $(($(memory_kb MemAvailable) - size)) -lt $RESERVE_KB ]; then return; fi
	mkdir -p /ram
	mount -t tmpfs -o "size=$((size + 1024))k" tmpfs /ram
	cp $layers /ram/ || fail 'the medium is damaged: it cannot be read to its end' "$REWRITE"
	folder=/ram
	umount /source
	medium=
}

# squashfs has no checksums, and a wrong bit can change a program without any error.
verify_layers() {
	while read -r sum name; do
		[ "$(md5sum <"$folder/$name")" = "$sum  -" ] && continue
		case $folder in /ram | /source/*) fail "the medium is damaged: $name has wrong bytes" "$REWRITE" "$WRONG_RAM" ;; esac
		fail "the network boot files are damaged: $name has wrong bytes" \
			'Copy all of pxe/ to the boot server again, from one build.' "$WRONG_RAM"
	done </etc/plumpos/sums 2>/dev/null
}

# mount_squashfs FILE NAME: mounts FILE on /layers/NAME.
mount_squashfs() {
	[ -e "$1" ] || return 1
	mkdir -p "/layers/$2"
	mount -t squashfs -o ro,loop "$1" "/layers/$2"
}

mount_layers() {
	mount_squashfs $folder/root.squashfs root || fail 'the root of this image cannot be read' 'Write the medium again.'
	mount_squashfs $folder/modules-$kernel.squashfs modules ||
		fail "the modules of kernel '$kernel' cannot be read" 'Write the medium again.'
	lower=/layers/modules:/layers/root
	if [ -e $folder/addons.squashfs ]; then
		mount_squashfs $folder/addons.squashfs addons || fail 'the add-ons of this image cannot be read' 'Write the medium again.'
		lower=/layers/addons:$lower
	fi
	mkdir -p /layers/rw
	mount -t tmpfs -o mode=755 tmpfs /layers/rw
	mkdir /layers/rw/upper /layers/rw/work
	mount -t overlay -o "lowerdir=$lower,upperdir=/layers/rw/upper,workdir=/layers/rw/work" overlay /newroot ||
		fail 'the root cannot be put together' 'Does this kernel have overlayfs?'
	hand_over_medium
}

# The overlay and the loop devices keep their own references, so only a medium that is still in use stays visible.
hand_over_medium() {
	if [ -n "$medium" ]; then mount --move /source /newroot/cdrom; fi
	for mount in /layers/root /layers/modules /layers/addons /layers/rw /ram; do umount -l $mount 2>/dev/null; done
}
