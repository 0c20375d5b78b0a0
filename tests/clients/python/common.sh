# shellcheck shell=bash disable=SC2034
# The paths of the scripts in this folder.
set -euo pipefail

here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$here/../../.." && pwd)
package=$root/client/python
out=$root/build/clients/python
python=$out/venv/bin/python
uv=$out/uv/bin/uv

export KVD_BIN=${KVD_BIN:-$root/build/release/bin/kvd}
export PYTHONPYCACHEPREFIX=$out/pycache
