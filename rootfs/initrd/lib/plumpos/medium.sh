# Finds the CD or USB stick that has the same image id as this initrd.

# Loads a driver for every device that has a modalias. The kernel does not load them by itself.
coldplug() {
	has_drivers=1
	# Separate the aliases with NUL, because xargs would interpret the quotes in vendor names such as INT'L.
	find /sys/devices -name modalias -exec cat {} + 2>/dev/null | sort -u | tr '\n' '\0' | xargs -0 modprobe -a -q 2>/dev/null
}

# Lists the drives, the most likely first. A card reader that was empty when probed has size 0 until it is opened.
drives() {
	for pattern in 'sr*' 'sd*' 'vd*' 'nvme*n*' 'hd*' 'mmcblk*'; do
		for path in /sys/class/block/$pattern; do
			[ -e "$path" ] || continue
			if [ "$(cat "$path/size")" != 0 ] || [ "$(cat "$path/removable" 2>/dev/null)" = 1 ]; then echo "/dev/${path##*/}"; fi
		done
	done
}

source_is_ours() {
	cmp -s /source/plumpos/id /etc/plumpos/id && return 0
	[ -e /source/plumpos/id ] && other=$1
	return 1
}

# is_our_iso DEVICE|FILE [OPTIONS]: mounts it on /source, and leaves it mounted if it has our image id. The mount of an
# empty drive would print a kernel error, so a sector is read first.
is_our_iso() {
	dd if="$1" of=/dev/null bs=512 count=1 2>/dev/null || return 1
	mount -t iso9660 -o "ro,nosuid,nodev$2" "$1" /source 2>/dev/null || return 1
	source_is_ours "$drive" && return 0
	umount /source
	return 1
}

# fat_type DEVICE: prints vfat or exfat. A failed mount would print kernel errors, so the boot sector is read first.
fat_type() {
	dd if="$1" of=/run/plumpos/stick-sector bs=512 count=1 2>/dev/null || return
	case $(head -c 90 /run/plumpos/stick-sector | tr -dc 'A-Z0-9') in
		*EXFAT*) echo exfat ;;
		*FAT12* | *FAT16* | *FAT32*) echo vfat ;;
	esac
}

# is_our_stick DEVICE: succeeds if its FAT or exFAT file system has our files, or our ISO as a file. Neither driver
# writes to a file system that is mounted read-only. The agent recognises the stick by /run/plumpos/stick-sector.
is_our_stick() {
	type=$(fat_type "$1")
	[ -n "$type" ] && mount -t "$type" -o ro,nosuid,nodev "$1" /source 2>/dev/null || return 1
	searched="$searched $1 "
	source_is_ours "$1" && return 0
	mount --move /source /stick
	find /stick -type f -iname '*.iso' >/tmp/isos 2>/dev/null
	status=1
	while IFS= read -r file; do is_our_iso "$file" ,loop && status=0 && break; done </tmp/isos
	# The loop device keeps its own reference.
	umount -l /stick
	return $status
}

# may_be_stick DEVICE: a PC's own disks are searched only when nothing else has appeared for 10 s, and each only once.
may_be_stick() {
	case $searched in *" $1 "*) return 1 ;; esac
	case $(readlink -f "/sys/class/block/${1##*/}") in
		*/sr*) return 1 ;;
		*/usb* | */mmc*) return 0 ;;
	esac
	[ $tries -ge 40 ]
}

search_drives() {
	candidates=$(drives)
	for drive in $candidates; do is_our_iso "$drive" && medium=$drive && return; done
	for drive in $candidates; do may_be_stick "$drive" && is_our_stick "$drive" && medium=$drive && return; done
	rm -f /run/plumpos/stick-sector
	return 1
}

# Polls for the medium: a USB stick may take ten seconds to appear, and an old CD drive as long to spin up.
# The drive modules are loaded by name, because drives appear only after their controller's driver has loaded. A single
# pass over the modaliases would miss sr_mod.
find_medium() {
	modprobe -a -q isofs sr_mod sd_mod mmc_block usb_storage uas 2>/dev/null
	tries=0
	searched=
	while [ $tries -lt 120 ]; do
		[ $((tries % 8)) = 0 ] && coldplug
		search_drives && return
		[ $tries = 20 ] && say 'PlumpOS looks for the CD or USB stick it was started from ...'
		# Only the 32-bit image has this driver. It claims the standard IDE ports, so every other driver gets a turn first.
		[ $tries = 40 ] && modprobe -q pata_legacy 2>/dev/null
		tries=$((tries + 1))
		sleep 0.25
	done
	if [ -n "$other" ]; then
		fail "the PlumpOS medium in $other is another one than this machine was started from" \
			'Take the other PlumpOS medium out and switch the machine off and on.'
	fi
	fail 'no PlumpOS medium found' \
		'A USB stick must be written raw, or have FAT or exFAT. NTFS does not work.' \
		'Otherwise the medium was removed too early, or this kernel has no driver for' \
		'its controller. Boot from another port or drive, or from the network.'
}
