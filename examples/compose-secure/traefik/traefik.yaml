# Traefik publishes each service with the tag `public` as NAME.localhost.
entryPoints:
  web:
    address: :8000
  # For the container's health check.
  traefik:
    address: 127.0.0.1:8080
ping: {}
providers:
  # By default Traefik applies changes at most every two seconds.
  providersThrottleDuration: 100ms
  consulCatalog:
    endpoint:
      address: 127.0.0.1:8500
    watch: true
    defaultRule: Host(`{{ .Name }}.localhost`)
    # A tag that sets routing rules could take another service's traffic.
    constraints: Tag(`public`) && !TagRegex(`(?i)traefik`)
  file:
    filename: /etc/traefik/certificate.yaml
    watch: false
global:
  checkNewVersion: false
  sendAnonymousUsage: false
