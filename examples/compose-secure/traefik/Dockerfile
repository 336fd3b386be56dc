# Traefik, and the local proxy through which it reads the cluster. Traefik's own image runs as root and has a package manager.

FROM traefik:v3.7 AS traefik

FROM muster
COPY --from=traefik /usr/local/bin/traefik /usr/local/bin/
COPY --from=traefik /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
COPY --chown=1000:1000 traefik.yaml certificate.yaml start.sh /etc/traefik/
HEALTHCHECK --interval=10s CMD ["traefik", "healthcheck"]
ENTRYPOINT ["sh", "/etc/traefik/start.sh"]
