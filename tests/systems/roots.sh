# Fresh Debians below build/systems, and commands inside them. Sourced after deploy/common.sh. Needs root.
# shellcheck shell=bash

readonly systems="${root:?}/build/systems"

# bare_root CODENAME FOLDER: replaces the folder with a Debian that has only its essential packages.
bare_root() {
  local debian="$systems/$1" folder="$2"
  mkdir -p "$(dirname "$folder")"
  [[ -d "$debian" ]] || python3 -B "$root/tests/harness/debian_root.py" "$1" "$debian"
  rm -rf "$folder"
  cp -a "$debian" "$folder"
  mkdir "$folder/kvd" "$folder/tmp/home"
}

# in_root FOLDER COMMAND UNSHARE-OPTION...: runs a line of bash in that root's /kvd, with an empty
# environment. The mounts are gone when it ends, and so are its processes.
in_root() {
  # shellcheck disable=SC2016
  unshare --mount --pid --fork --kill-child "${@:3}" bash -ec '
    [[ -n "$(ip link show lo up)" ]] || ip link set lo up
    mount --bind "$0" "$0"
    cd "$0"
    mount -t proc proc proc && mount --rbind /sys sys && mount --rbind /dev dev
    mount --move . /
    chroot . env -i -C /kvd HOME=/tmp/home PATH=/usr/sbin:/usr/bin bash -euc "$1"' \
    "$1" "$2" </dev/null
}
