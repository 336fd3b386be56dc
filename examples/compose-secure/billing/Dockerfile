# A Node.js service, which `muster run` starts, configures and registers.

FROM node:26-bookworm-slim
WORKDIR /app
# Docker's CIS benchmark wants no package manager and no setuid program in an image.
RUN rm -f /usr/local/bin/npm /usr/local/bin/npx /usr/bin/apt* /usr/bin/dpkg* /usr/sbin/dpkg* && \
    find / -xdev -type f -perm /6000 -exec chmod a-s {} +
COPY --from=muster /opt/muster /opt/muster
COPY --chown=1000:1000 billing.mjs ./
# The user who owns the token.
USER 1000:1000
HEALTHCHECK --interval=10s CMD ["node", "-e", "fetch('http://127.0.0.1:8080/health').then(({ ok }) => process.exit(ok ? 0 : 1))"]
ENTRYPOINT ["/opt/muster/bin/muster", "run", "billing", "--port", "8080", "--check", "/health", "--tag", "public", "--"]
CMD ["node", "billing.mjs"]
