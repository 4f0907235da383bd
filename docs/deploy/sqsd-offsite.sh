#!/usr/bin/env bash
# Copies a directory of incremental backups to an rclone remote, so that no restore point there ever lacks its packs.
# Run it as the directory's owner. See "Off-site backups" in docs/operate/backup.md.
set -euo pipefail
export LC_ALL=C
umask 077

fail() {
	echo "sqsd-offsite: $*" >&2
	exit 1
}

[[ $# == 2 && $2 == *:* ]] || fail "usage: sqsd-offsite DIR REMOTE:PATH"
[[ -d $1 && -O $1 ]] || fail "$1 is not a directory that this user owns"
backups=$1 remote=${2%/}

# Each destination has its own state, so that a slow one does not hold up the others. A remote's name is unique only in its configuration.
state=$backups/.offsite/$(printf '%s\n' "${RCLONE_CONFIG:-}" "$remote" | sha256sum | cut -c -16)
snapshot=$state/snapshot

mkdir -p "$state"
exec 9>"$state/lock"
if ! flock -n 9; then
	echo "another copy to $remote is running"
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

# list_folder prints SIZE;NAME for each file. rclone exits with 3 if the folder does not exist yet.
list_folder() { rclone lsf --files-only --format sp "$remote/$1" || [[ $? == 3 ]]; }

# Up to release 0.6.0, the script recorded one folder for all destinations.
if [[ ! -s $state/folder && -s $backups/.offsite/folder ]]; then
	listing=$(list_folder "$(<"$backups/.offsite/folder")")
	[[ -z $listing ]] || mv "$backups/.offsite/folder" "$state/folder"
fi

folder='' listing=''
if [[ -s $state/folder ]]; then
	folder=$(<"$state/folder")
	listing=$(list_folder "$folder")
fi
copied=$(cut -d ';' -f 2- <<<"$listing" | sort)

# is_ours reports whether a downloaded point is in the directory under any name, or is an interrupted copy. A point ends in its checksum.
is_ours() { # file, name
	cmp -s -n "$(wc -c <"$1")" "$1" "$snapshot/$2" || grep -rqxF --exclude '*.pack' -e "$(tail -n 1 "$1")" "$snapshot"
}

# The directory must have the folder's newest point, or a later one. Otherwise it was emptied or rolled back, and the folder may be the
# last copy.
here=$(newest_point "$files") there=$(newest_point "$copied")
if [[ -n $there && ! ${here%%-*} > ${there%%-*} ]]; then
	rclone cat "$remote/$folder/$there" >"$state/newest"
	is_ours "$state/newest" "$there" || folder=''
	[[ -n $folder || -z $broken ]] || fail "no complete point is newer than the copy: check sqsd backups list $backups"
fi
if [[ -z $folder ]]; then
	folder=$(date -u +%Y%m%dT%H%M%SZ)-$$ listing='' copied=''
	echo "$folder" >"$state/folder"
	echo "sqsd-offsite: starting the new folder $remote/$folder" >&2
fi

upload() {
	rclone copy --checksum "$@" "$snapshot" "$remote/$folder"
	[[ $(ls -A "$snapshot") == "$files" ]] || fail "$backups was lost during the copy"
}

# A pack never changes, so one that rots here must not replace a complete copy. But some remotes keep what an interrupted upload wrote: a
# short file, or one with holes. So a pack is pending if its copy is missing or short, and stays pending until rclone succeeds.
find "$snapshot" -name '*.pack' -printf '%s;%f\n' |
	awk -F ';' 'NR == FNR { copied[$2] = $1; next } $1 > copied[$2] + 0 { print $2 }' <(echo "$listing") - >>"$state/pending"
sort -u -o "$state/pending" "$state/pending"
if [[ -s $state/pending ]]; then upload --files-from-raw "$state/pending"; fi
rm "$state/pending"
upload --exclude '*.pack' # also those that exist, because the name of a renamed point can be used again

[[ -z $broken ]] || fail "copied only the complete points, and deleted none: check sqsd backups list $backups"

# Unlike "rclone sync", this deletes nothing more if the directory vanishes now.
expired=$(comm -23 <(echo "$copied") <(echo "$files"))
for names in "$(sed '/\.pack$/d' <<<"$expired")" "$(sed '/\.pack$/!d' <<<"$expired")"; do
	if [[ -n $names ]]; then rclone delete --files-from-raw - "$remote/$folder" <<<"$names"; fi
done
echo "copied to $remote/$folder"
