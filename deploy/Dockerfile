# An image of Synod. Build it in the unpacked archive for Linux:
#   docker build -f deploy/Dockerfile -t synod .
# It needs glibc 2.34 or later, libstdc++, sh and flock from its base.
ARG BASE=debian:bookworm-slim
FROM ${BASE}

COPY bin /opt/synod/bin
COPY lib /opt/synod/lib
COPY LICENSE PACKAGES.txt /opt/synod/
RUN install -d -o 10001 -g 10001 -m 700 /var/lib/synod /var/backups/synod
# The archive may have been unpacked with a strict umask.
RUN find /opt/synod ! -perm -o=r -exec chmod a+rX {} +

ENV PATH=/opt/synod/bin:/usr/local/bin:/usr/bin:/bin
# With etcd's prefix these are only defaults: flags, SYNOD_ variables and a configuration file all override them.
ENV ETCD_DATA_DIR=/var/lib/synod/data \
    ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379 \
    ETCD_LISTEN_METRICS_URLS=http://0.0.0.0:2381

# A number, so that Kubernetes can tell that it is not root.
USER 10001:10001
# Nothing else is written, so the container can run with --read-only. /tmp is for copies of the store, and must not
# be in memory.
VOLUME ["/var/lib/synod", "/tmp"]
# Clients, members, and metrics with health checks.
EXPOSE 2379 2380 2381

# This port needs no certificate or password.
HEALTHCHECK --interval=10s --timeout=15s --start-period=5m \
    CMD ["/opt/synod/lib/node/bin/node", "-e", "http.get('http://127.0.0.1:2381/readyz', (r) => process.exit(r.statusCode === 200 ? 0 : 1))"]

ENTRYPOINT ["synod"]
CMD ["serve"]
