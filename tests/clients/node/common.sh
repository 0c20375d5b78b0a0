# What the scripts of this folder share.
# shellcheck shell=bash disable=SC2034
set -euo pipefail

here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
root="$(cd "$here/../../.." && pwd)"
readonly here root package="$root/client/node" out="$root/build/clients/node"
export KVD_BIN="${KVD_BIN:-$root/build/release/bin/kvd}"
export PATH="$here/node_modules/.bin:$PATH"

# when_changed NAME COMMAND PATH...: runs the function COMMAND, unless the files are as at its last run.
when_changed() {
  local stamp="$out/$1.stamp" command="$2" sum
  shift 2
  sum="$(find "$@" -type f -print0 | sort -z | xargs -0 sha256sum | sha256sum)"
  [[ ! -f "$stamp" || "$(<"$stamp")" != "$sum" ]] || return 0
  mkdir -p "$out"
  rm -f "$stamp"
  "$command"
  echo "$sum" >"$stamp"
}

# Two releases of TypeScript are installed. The package's own compiles everything. That of this
# folder serves only typescript-eslint, which does not work with TypeScript 7 yet.
tsc() { "$package/node_modules/.bin/tsc" "$@"; }

npm_ci() { npm ci --ignore-scripts --prefer-offline --loglevel=error --prefix "$1" >&2; }

install_all() {
  npm_ci "$package"
  npm_ci "$here"
  ln -s ../../../../client/node "$here/node_modules/kvd-client"
}

install_tools() {
  [[ -d "$package/node_modules" && -d "$here/node_modules" ]] || rm -f "$out/install.stamp"
  when_changed install install_all {"$package","$here"}/package-lock.json
}
