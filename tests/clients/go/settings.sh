# shellcheck shell=bash disable=SC2034
# What the scripts of this folder share.

here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
root="$(cd "$here/../../.." && pwd)"
library="$root/client/go"
made="$root/build/clients/go"
module="$(sed -n 's/^module //p' "$library/go.mod")"
export KVD_BIN="${KVD_BIN:-$root/build/release/bin/kvd}"

# Compiling gRPC takes a minute of CPU, and each other set of flags compiles it again. So all that
# needs it uses these flags, except the benchmark. -trimpath shares the result between folders.
plain_flags="-trimpath -buildvcs=false -tags=grpcnotrace -gcflags=all=-dwarf=false -ldflags=-w"
export GOFLAGS="-race $plain_flags" GOWORK=off
export GORACE="halt_on_error=1 atexit_sleep_ms=0"

# The compiler and the linters spend much of their time on collecting garbage.
go() { GOGC=400 command go "$@"; }
