# Without a default certificate, Traefik generates an RSA key before it applies each change.
tls:
  stores:
    default:
      defaultCertificate:
        certFile: default.pem
        keyFile: default-key.pem
