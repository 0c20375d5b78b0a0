# What the scripts of the checkout agree on: where it is, how a build is configured, and how many
# compilers may run at once. Sourced, with set -euo pipefail in force.
# shellcheck shell=bash

# First, because the bash of macOS cannot run what follows.
if [[ "$(uname -s)" != Linux ]]; then
  echo "kvd needs Linux, and this is $(uname -s); use a virtual machine or a container" >&2
  exit 1
fi

root="$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)"

# All build folders and checkouts compile the same sources with the same flags: told to ignore which
# folder it is in, ccache compiles each once. Unity files name their sources by absolute paths, so
# another checkout hits only by the preprocessed text. CCACHE_DEPEND would switch that off.
export CCACHE_BASEDIR="$root" CCACHE_NOHASHDIR=1
export CCACHE_SLOPPINESS=pch_defines,time_macros  # Otherwise it skips users of precompiled headers.
export CCACHE_PCH_EXTSUM=1  # See deploy/precompile.

# The folder of the active environment of deploy/environment.yaml. Empty: the system's libraries.
# Other environments often have gRPC, but not the rest.
environment=""
if [[ -n "${CONDA_PREFIX:-}" ]] &&
  ls -d "$CONDA_PREFIX"/include/{grpcpp,rocksdb,CLI,prometheus} >/dev/null 2>&1; then
  environment="$CONDA_PREFIX"
  export CMAKE_PREFIX_PATH="$environment${CMAKE_PREFIX_PATH:+:$CMAKE_PREFIX_PATH}"
fi

# Where install-toolchain puts GCC and CMake. They are for the system's libraries, so an environment
# keeps its own.
toolchain="${XDG_DATA_HOME:-${HOME:-}/.local/share}/kvd/toolchain"
if [[ -z "$environment" && -d "$toolchain/bin" && "$PATH" != "$toolchain/bin:"* ]]; then
  PATH="$toolchain/bin:$PATH"
fi

# packages_of SECTION: the Debian packages below [SECTION] in packages.txt.
packages_of() {
  sed -n "/^\[$1\]/,/^\[/p" "$root/deploy/packages.txt" |
    sed -e 's/#.*//' -e '/^\[/d' -e 's/[[:space:]]//g' -e '/^$/d'
}

# In bytes. A container sees the memory of the whole machine in /proc, and its own limit in /sys.
available_memory() {
  local bytes limit file
  bytes=$(($(awk '/^MemAvailable/ { print $2 }' /proc/meminfo) * 1024))
  for file in /sys/fs/cgroup/memory.max /sys/fs/cgroup/memory/memory.limit_in_bytes; do
    [[ -r "$file" ]] || continue
    limit="$(<"$file")"
    if [[ "$limit" != max ]] && ((limit < bytes)); then bytes="$limit"; fi
  done
  echo "$bytes"
}

# One compiler per core, but no more than memory allows: a room that includes gRPC takes 2 GiB.
build_jobs() {
  local cores by_memory
  cores="$(nproc)"
  by_memory=$(($(available_memory) / 2 ** 31))
  ((by_memory >= 1)) || by_memory=1
  echo "$((cores < by_memory ? cores : by_memory))"
}

# configure PRESET FOLDER CMAKE-OPTION...: prepares build/FOLDER; speaks only if it fails. The sources
# in `edited`, one per line, are compiled alone.
configure() {
  local preset="$1" folder="$root/build/$2" wanted tools
  shift 2
  [[ -z "${KVD_WERROR:-}" ]] || set -- "-DKVD_WERROR=$KVD_WERROR" "$@"
  set -- "-DKVD_ASSERTIONS=${KVD_ASSERTIONS:-OFF}" "$@"
  # CMake would keep the compiler and the libraries that it found before.
  # shellcheck disable=SC2086  # CXX may have options.
  tools="$environment $(type -P ${CXX:-c++}; ${CXX:-c++} --version 2>&1 | sed -n 1p || echo none)"
  [[ "$(cat "$folder/environment" 2>/dev/null)" == "$tools" ]] ||
    rm -rf "$folder"/{CMakeCache.txt,CMakeFiles,configured}
  mkdir -p "$folder"
  echo "$tools" >"$folder/environment"
  # CMake takes longer than an edited source. The build runs it by itself if one of its files changes.
  wanted="$preset $* ${edited:-} $(<"$root/CMakePresets.json")"
  if [[ "$folder/configured" -nt "$folder/CMakeCache.txt" && "$(<"$folder/configured")" == "$wanted" ]]; then
    return
  fi
  rm -f "$folder/configured"
  echo "${edited:-}" >"$folder/edited.txt"
  if (cd "$root" && cmake --preset "$preset" -B "$folder" "$@") >"$folder/configure.log" 2>&1; then
    echo "$wanted" >"$folder/configured"
    return
  fi
  cat "$folder/configure.log" >&2
  echo "configuring build/${folder##*/} failed; see above. If a tool or a library is missing or too" \
    "old, install it (deploy/packages.txt has Debian's names), or see deploy/manual/reference/systems.md" >&2
  return 1
}

# build FOLDER TARGET...: builds the targets named, or everything.
build() {
  local folder="$root/build/$1"
  shift
  cmake --build "$folder" -j "$(build_jobs)" --target "${@:-all}"
}
