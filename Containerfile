# SPDX-License-Identifier: MIT
# An image of the package that `make deb` has built; see docs/running/installing.md.
# It has the lab and the console unless `make deb` has said that they are left out.
# BASE must be the release of Debian that built it.
ARG BASE=docker.io/library/debian:13-slim
FROM $BASE AS installed

COPY decree_*.deb /tmp/
# The user has a fixed number, so that a volume fits every image. A base that has the dependencies needs no network.
RUN groupadd --gid 2379 decree \
    && useradd --uid 2379 --gid decree --home-dir /var/lib/decree --shell /usr/sbin/nologin decree \
    && install -d -o decree -g decree -m 700 /var/lib/decree \
    && set -- install -y --no-install-recommends systemd-standalone-sysusers /tmp/decree_*.deb \
    && { apt-get --simulate "$@" >/dev/null 2>&1 || apt-get update; } \
    && DEBIAN_FRONTEND=noninteractive apt-get "$@" \
    && for name in etcd etcdctl etcdutl; do ln -s /usr/bin/decree /usr/local/bin/$name; done \
    && apt-get clean \
    && rm -rf /tmp/decree_*.deb /var/lib/apt/lists/*

# `--target etcd` makes the image for kubeadm. Its pods name no user, and only root can read their keys and their data.
FROM installed AS etcd
EXPOSE 2379 2380
CMD ["etcd"]

FROM installed
USER 2379:2379
WORKDIR /var/lib/decree
VOLUME /var/lib/decree
EXPOSE 2379 2380
HEALTHCHECK --interval=10s --timeout=10s --start-period=60s CMD ["decree", "endpoint", "health"]
ENTRYPOINT ["decree"]
# The store has no users yet, so other containers reach it only after `serve --listen 0.0.0.0:2379`.
CMD ["serve"]
