# Two-stage network boot: fetches the root over HTTP or TFTP once a NIC has an address. This is faster and needs 30 to
# 60 MB less RAM than having the boot loader load everything.

# fetch_root URL: downloads the image id and the listed files (root, add-ons, configuration) into /fetched.
fetch_root() {
	modules=/medium/plumpos/modules-$kernel.squashfs
	[ -e "$modules" ] || fail 'plumpos.root= needs the initrd modules.cpio of this kernel' \
		'Name it beside initrd.img in the boot loader.'
	mkdir -p /netmodules /fetched
	mount -t squashfs -o ro,loop "$modules" /netmodules || fail "the initrd modules.cpio cannot be read" 'Copy pxe/ again.'
	rm -rf /lib/modules
	ln -s /netmodules/lib/modules /lib/modules
	modprobe -a -q af_packet virtio_net 2>/dev/null
	find_server "$1"
	say "PlumpOS fetches its root from $1 ..."
	fetch_listed "$1"
	mv "$modules" /fetched/
	ifconfig "$nic" 0.0.0.0 down
	umount -l /netmodules
}

# fetch_listed URL: downloads every listed file, or fails. Missing add-ons or a missing secret would be noticed late.
fetch_listed() {
	fetch_file "$1" files || fail "$1 has no list of its files" 'Copy the folder plumpos/ of pxe/ there again, whole.'
	for name in $(cat /fetched/files); do
		fetch_file "$1" "$name" || fail "$name cannot be fetched from $1" 'Is there RAM enough, and the file?'
	done
}

# fetch_file URL NAME [SECONDS]: downloads one file over HTTP or TFTP. A failed download leaves no partial file.
fetch_file() {
	case $1 in
		tftp://*)
			rest=${1#tftp://}
			host=${rest%%/*}
			folder=${rest#"$host"}
			${3:+timeout $3} tftp -g -b 1428 -l "/fetched/$2" -r "${folder#/}/$2" "${host%%:*}"
			;;
		*) ${3:+timeout $3} wget -q -O "/fetched/$2" "$1/$2" ;;
	esac 2>/dev/null && return 0
	rm -f "/fetched/$2"
	return 1
}

# find_server URL: sets nic to a NIC through which URL has this image's id. The boot fails after 30 rounds.
find_server() {
	problem='no network card got an address, so the root cannot be fetched'
	advice='Check the cable and the DHCP server.'
	rounds=0
	while [ $rounds -lt 30 ]; do
		# A USB NIC appears seconds after the driver of its controller has loaded.
		coldplug
		for path in /sys/class/net/*; do
			nic=${path##*/}
			[ "$nic" = lo ] && continue
			ifconfig "$nic" up 2>/dev/null
			[ "$(cat "$path/carrier" 2>/dev/null)" = 1 ] || continue
			udhcpc -i "$nic" -n -q -t 3 -T 2 -s /lib/plumpos/lease >/dev/null 2>&1 || continue
			has_our_id "$1" && return
			# This may be another network, whose address and default route would misdirect the next NIC's packets.
			ifconfig "$nic" 0.0.0.0
		done
		[ $rounds = 5 ] && say "PlumpOS keeps trying: $problem" "$advice"
		rounds=$((rounds + 1))
		sleep 1
	done
	fail "$problem" "$advice"
}

# has_our_id URL: sets problem and advice if it fails. A wrong id stays the problem when another NIC gets no answer.
has_our_id() {
	if fetch_file "$1" id 10; then
		cmp -s /fetched/id /etc/plumpos/id && return
		has_answered=1
		problem="$1 has no root for this kernel and initrd"
		advice='Let kernel, initrd and root come from the same build.'
	elif [ -z "$has_answered" ]; then
		problem="$nic got an address, but $1/id cannot be fetched"
		advice='Check the cable to that server, that it still runs, and its firewall.'
	fi
	return 1
}
