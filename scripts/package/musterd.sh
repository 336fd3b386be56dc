#!/bin/sh
# musterd on the Node.js that came with it, wherever this folder is.
here=$(dirname "$(readlink -f "$0")")/..
# Saves musterd from starting Node.js a second time to raise the limit of its heap. A limit that the user chose comes first.
case $NODE_OPTIONS in
  *max[-_]old[-_]space[-_]size* | *max[-_]heap[-_]size*) heap= ;;
  *) heap=--max-old-space-size-percentage=80 ;;
esac
# One heap of malloc for all threads saves memory.
export MALLOC_ARENA_MAX="${MALLOC_ARENA_MAX:-1}"
exec "$here/lib/node" $heap "$here/app/dist/bin/musterd.js" "$@"
