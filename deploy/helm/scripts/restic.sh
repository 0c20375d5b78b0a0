# shellcheck shell=sh
missing="add it to the Secret that backup.restic.secret names"
: "${RESTIC_PASSWORD:?$missing}" "${AWS_ACCESS_KEY_ID:?$missing}" "${AWS_SECRET_ACCESS_KEY:?$missing}"
export RESTIC_CACHE_DIR=/tmp/cache
if [ -n "$CA_CERT" ]; then
  export SSL_CERT_FILE=/tmp/ca.pem
  printf '%s\n' "$CA_CERT" >"$SSL_CERT_FILE"
fi
