#!/usr/bin/env bash
# Copies a directory of incremental backups to an rclone remote, so that every restore point there is complete at every moment.
# Run it as the directory's owner. See docs/offsite-backups.md.
set -euo pipefail
export LC_ALL=C
umask 077

fail() {
	echo "sqsd-offsite: $*" >&2
	exit 1
}

[[ $# == 2 && $2 == *:* ]] || fail "usage: sqsd-offsite DIR REMOTE:PATH"
[[ -d $1 && -O $1 ]] || fail "$1 is not a directory that this user owns"
backups=$1 remote=${2%/} state=$1/.offsite snapshot=$1/.offsite/snapshot

mkdir -p "$state"
exec 9>"$state/lock"
if ! flock -n 9; then
	echo "another copy is running"
	exit 0
fi

# Hard links keep the files for as long as the copy takes, without delaying a backup or a prune.
link_files() {
	find "$backups/" -maxdepth 1 -type f ! -name '.sqsd-*' ! -name '*.jsonl' ! -name '*.jsonl.*' "$@" -exec ln -t "$snapshot" {} +
}

# A point is written after its packs, so linking the points first misses no pack.
take_snapshot() { rm -rf "$snapshot" && mkdir "$snapshot" && link_files ! -name '*.pack' && link_files -name '*.pack'; }

is_complete() { sqsd backups list "$snapshot" >/dev/null; }

trap 'rm -rf "$snapshot"' EXIT
broken=''
# The first attempt also fails if a prune deletes a file before it is linked. The second leaves out the points that are really broken.
if ! { take_snapshot && is_complete; } 2>/dev/null; then
	take_snapshot
	broken=$(sqsd backups list -o json "$snapshot" 2>/dev/null | awk -F '"' '$2 == "file" { file = $4 } $2 == "problem" { print file }') || true
	xargs -r -d '\n' rm -- < <(printf %s "$broken")
	is_complete || fail "nothing was copied: check sqsd backups list $backups"
fi
rm -f "$snapshot"/.sqsd-*
files=$(ls -A "$snapshot")

newest_point() { sed -E '/^[0-9]{8}-[0-9]{8}T[0-9]{6}Z\.point$/!d' <<<"$1" | tail -n 1; }

folder='' copied=''
if [[ -s $state/folder ]]; then
	folder=$(<"$state/folder")
	copied=$(rclone lsf --files-only "$remote/$folder" | sort) || [[ $? == 3 ]] # the folder does not exist yet
fi

# The directory must have the folder's newest point, under any name, or a later one. Otherwise it was emptied or rolled back, and the
# folder may be the last copy.
here=$(newest_point "$files") there=$(newest_point "$copied")
if [[ -n $there && ! ${here%%-*} > ${there%%-*} ]]; then
	checksum=$(rclone cat "$remote/$folder/$there" | tail -n 1)
	grep -rqxF --exclude '*.pack' -e "$checksum" "$snapshot" || folder=''
	[[ -n $folder || -z $broken ]] || fail "no complete point is newer than the copy: check sqsd backups list $backups"
fi
if [[ -z $folder ]]; then
	folder=$(date -u +%Y%m%dT%H%M%SZ)-$$ copied=''
	echo "$folder" >"$state/folder"
	echo "sqsd-offsite: starting the new folder $remote/$folder" >&2
fi

upload() {
	rclone copy "$@" "$snapshot" "$remote/$folder"
	[[ $(ls -A "$snapshot") == "$files" ]] || fail "$backups was lost during the copy"
}

upload --include '*.pack' --ignore-existing # a pack never changes, so one that rots here must not replace its copy
upload --exclude '*.pack' --checksum        # the name of a renamed point can be used again

[[ -z $broken ]] || fail "copied only the complete points, and deleted none: check sqsd backups list $backups"

# Unlike "rclone sync", this deletes nothing more if the directory vanishes now.
expired=$(comm -23 <(echo "$copied") <(echo "$files"))
for names in "$(sed '/\.pack$/d' <<<"$expired")" "$(sed '/\.pack$/!d' <<<"$expired")"; do
	if [[ -n $names ]]; then rclone delete --files-from-raw - "$remote/$folder" <<<"$names"; fi
done
echo "copied to $remote/$folder"
