# Makes the folders of the members and the administrator, and a certificate for Traefik. What exists stays as it is.
set -eu

copy() { node -e 'fs.cpSync(process.argv[1], process.argv[2], { recursive: true })' "$1" "$2"; }

# One file in any of the four volumes is enough to stop this: new folders would be those of another cluster.
if ! ls muster-cluster/*/* >/dev/null 2>&1; then
  # muster init wants to create the folders itself, and these are mount points.
  muster init --dir /tmp/cluster m1=m1 m2=m2 m3=m3 >/dev/null
  copy /tmp/cluster muster-cluster
  echo 'Made the folders of a new cluster.'
fi

# Without a default certificate, Traefik generates an RSA key before it applies each change. Any will do, so its CA is thrown away.
if [ ! -e certificate/default.pem ]; then
  muster init --dir /tmp/placeholder traefik=localhost >/dev/null 2>&1
  copy /tmp/placeholder/traefik/server.pem certificate/default.pem
fi
