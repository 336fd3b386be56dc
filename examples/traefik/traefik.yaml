entryPoints:
  web:
    address: 127.0.0.1:8000
providers:
  # By default Traefik takes a new configuration every two seconds at most.
  providersThrottleDuration: 100ms
  consulCatalog:
    endpoint:
      address: 127.0.0.1:2379
    watch: true
    defaultRule: PathPrefix(`/{{ .Name }}`)
    # A tag that sets routing rules could take another service's traffic.
    constraints: Tag(`public`) && !TagRegex(`(?i)traefik`)
  file:
    filename: certificate.yaml
    watch: false
global:
  checkNewVersion: false
  sendAnonymousUsage: false
