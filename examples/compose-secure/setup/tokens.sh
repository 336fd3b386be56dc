# Waits for the cluster, and gives each client a connection file with a token of its own. A token that is still valid stays.
set -eu

# The first answer also marks the members' folders as founded. From then on, members without data never start an empty cluster.
deadline=$(($(date +%s) + 60))
until reason=$(muster token list 2>&1); do
  if [ "$(date +%s)" -ge "$deadline" ]; then
    echo "$reason" >&2
    echo 'The cluster does not serve. See why with: docker compose logs m1 m2 m3' >&2
    exit 1
  fi
  sleep 1
done

muster service add shop --if-missing --out shop/connection.json
muster service add billing --if-missing --out billing/connection.json
muster token add ambassador --role muster:discovery --if-missing --out ambassador/connection.json
muster token add traefik --role muster:discovery --if-missing --out traefik/connection.json
muster token add backup --role muster:backup --if-missing --out backup/connection.json
