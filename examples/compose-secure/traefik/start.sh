# Runs Traefik and its proxy. If either fails, so does the container, and Docker starts both again.
#
# The proxy adds a token to every request, so it listens only on loopback. A second container could share that, but a restart of the first
# would leave it without a network.

trap 'exit 1' USR1
{
  musterd --proxy readonly --proxy-connection /run/token/connection.json --listen-client-urls http://127.0.0.1:8500
  kill -USR1 $$
} &

traefik &
traefik=$!
trap 'kill $traefik; wait $traefik; exit $?' TERM
wait $traefik
