#!/usr/bin/env bash
# Cuts the power under a real member on a real ext4 (power-cuts.ts). Needs root, mkfs.ext4 and perl.
#
#     POWER_CUTS=100 TEST_SEED=1 bash tests/faults/power-cuts.sh
#
# Owns: the private namespaces in which a run lives. When it ends, however that comes, the kernel ends the member and takes away the
# mounts, the loop device and the image.
set -euo pipefail
cd "$(dirname "$0")/../.."
exec setpriv --pdeathsig KILL unshare --net --pid --mount --fork --kill-child --mount-proc \
  sh -c 'ip link set lo up && mount -t tmpfs tmpfs /run && exec "$@"' sh node_modules/.bin/node tests/faults/power-cuts.ts /run
