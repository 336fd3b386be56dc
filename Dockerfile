# Two stages: the first compiles, the second holds what runs and nothing else. `npm run image` makes the same image without Docker.
#
# With a private registry or CA, pass their files to the build as secrets, which stay out of the image:
#   docker build --secret id=npmrc,src=$HOME/.npmrc --secret id=ca,src=/etc/ssl/certs/ca-certificates.crt .
# The npmrc finds the CA certificates at /run/secrets/ca.

FROM node:26-bookworm-slim AS build
# For /opt/muster, the folder that runs in any image (docs/own-image.md). So the build needs Debian's packages as well as npm's.
RUN apt-get update && apt-get install --yes --no-install-recommends gcc patchelf && rm -rf /var/lib/apt/lists
WORKDIR /build
COPY package.json package-lock.json .npmrc ./
# Without install scripts: the native parts come prebuilt, and the image brings the Node.js that contributors get pinned.
RUN --mount=type=secret,id=npmrc,target=/root/.npmrc --mount=type=secret,id=ca \
    npm ci --ignore-scripts --no-audit --no-fund
COPY LICENSE tsconfig.json tsconfig.build.json ./
COPY scripts scripts
COPY console console
COPY bin bin
COPY src src
RUN PATH="$PWD/node_modules/.bin:$PATH" node scripts/build.mjs && node scripts/image.ts --tree /image

FROM scratch
# In this order: the first is the same from release to release, so an upgrade fetches the second alone.
COPY --from=build /image/system /
COPY --from=build /image/muster /
COPY --from=build --chown=1000:1000 /image/user /
LABEL org.opencontainers.image.title=muster \
      org.opencontainers.image.description="A distributed key-value store for service discovery that speaks the etcd v2 API" \
      org.opencontainers.image.version=2.0.0 \
      org.opencontainers.image.licenses=Apache-2.0
# The second line has defaults as ETCD_ variables, so that whatever you say by flag or by either kind of variable comes before them.
ENV PATH=/usr/local/bin:/usr/bin:/bin NODE_ENV=production
ENV ETCD_DATA_DIR=/data \
    ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379 \
    ETCD_ADVERTISE_CLIENT_URLS=http://localhost:2379 \
    ETCD_LISTEN_PEER_URLS=http://0.0.0.0:2380 \
    ETCD_LOG_FORMAT=json
WORKDIR /app
USER 1000:1000
VOLUME /data
EXPOSE 2379 2380
STOPSIGNAL SIGTERM
# Reads the variables, not the flags: move the client port by variable, or override this with `muster healthcheck --url …`.
HEALTHCHECK --interval=10s --timeout=5s --start-period=15s --retries=3 CMD ["muster", "healthcheck"]
ENTRYPOINT ["musterd"]
