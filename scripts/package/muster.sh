#!/bin/sh
# muster on the Node.js that came with it, wherever this folder is.
here=$(dirname "$(readlink -f "$0")")/..
exec "$here/lib/node" "$here/app/dist/bin/muster.js" "$@"
