# shellcheck shell=sh
# Creates the accounts and starts the services that add-ons bring.

# add_accounts [ROOT]: applies the u, g and m lines of sysusers.d(5). A name that exists keeps its number, so the files
# in /etc, which come first, override those of Debian's packages.
add_accounts() {
	for file in "${1-}"/etc/sysusers.d/*.conf "${1-}"/usr/lib/sysusers.d/*.conf; do
		[ -f "$file" ] || continue
		{ tr -d '\r' <"$file"; echo; } | while read -r type name id _; do
			case $name in '' | *[!a-zA-Z0-9_-]*) continue ;; esac
			case $type in
				g) add_group "${1-}/etc" "$name" "$id" ;;
				u | u!) add_user "${1-}/etc" "$name" "${id%%:*}" ;;
				m) add_member "${1-}/etc" "$name" "$id" ;;
			esac
		done
	done
}

# number_for FILE WANTED: prints WANTED if it is a number that is free in FILE, or else a free system number.
number_for() {
	number=$2
	case $number in '' | *[!0-9]*) number=999 ;; esac
	next=998
	while grep -q "^[^:]*:[^:]*:$number:" "$1"; do
		number=$next
		next=$((next - 1))
	done
	echo "$number"
}

# add_group ETC NAME ID
add_group() {
	grep -q "^$2:" "$1/group" && return
	gid=$(number_for "$1/group" "$3")
	echo "$2:x:$gid:" >>"$1/group"
}

# add_user ETC NAME ID: the account has no password and no shell.
add_user() {
	grep -q "^$2:" "$1/passwd" && return
	uid=$(number_for "$1/passwd" "$3")
	add_group "$1" "$2" "$uid"
	echo "$2:x:$uid:$(grep "^$2:" "$1/group" | cut -d : -f 3)::/nonexistent:/bin/false" >>"$1/passwd"
}

# add_member ETC USER GROUP
add_member() {
	case $3 in '' | *[!a-zA-Z0-9_-]*) return ;; esac
	add_user "$1" "$2" -
	add_group "$1" "$3" -
	sed -i -e "/^$3:/s/[^:]\$/&,/" -e "/^$3:/s/\$/$2/" "$1/group"
}

# Lets init supervise each program in /etc/plumpos/services. The caller must then make init reload its table.
add_services() {
	for file in /etc/plumpos/services/*; do
		[ -f "$file" ] || continue
		case ${file##*/} in
			*[!a-zA-Z0-9_.+-]*) say "the service $file is not started: its name has unusual characters" ;;
			*) echo "::respawn:/usr/lib/plumpos/boot/service ${file##*/}" >>/etc/inittab ;;
		esac
	done
}
