#!/bin/bash -p
# muster on the Node.js that came with it, wherever this folder is.
# Not sh: Debian's drops variables with a dot or a dash in their names, which `muster register` and `muster env` must pass on.
here=$(dirname "$(readlink -f "$0")")/..
exec "$here/lib/node" "$here/app/dist/bin/muster.js" "$@"
