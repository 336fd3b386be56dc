# muster's image with the two scripts that set the cluster up.

FROM muster AS mount-points
WORKDIR /tmp
RUN mkdir -p secrets/muster-cluster && cd secrets && mkdir -m 700 shop billing ambassador traefik backup certificate \
    muster-cluster/admin muster-cluster/m1 muster-cluster/m2 muster-cluster/m3

FROM muster
# A new volume takes its owner from the folder that it is mounted on. So no container needs root to write the secrets.
COPY --from=mount-points --chown=1000:1000 /tmp/secrets /secrets
COPY --chown=1000:1000 *.sh /setup/
ENTRYPOINT ["sh"]
