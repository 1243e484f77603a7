# One member: docker build -t conclave . && docker run -p 127.0.0.1:2379:2379 conclave
# Pass flags after the image name, or as ETCD_* or CONCLAVE_* variables. For three members, see docker-compose.yml.
FROM debian:bookworm-slim AS build
WORKDIR /src
COPY scripts/install-deps scripts/packages.txt scripts/
RUN scripts/install-deps --build
COPY --from=mambaorg/micromamba:2 /bin/micromamba /usr/local/bin/
COPY docker/install-toolchain docker/
RUN docker/install-toolchain
# Copy only the programs' sources, so that other changes do not invalidate the build cache.
COPY CMakeLists.txt CMakePresets.json ./
COPY cmake cmake
COPY api api
COPY base base
COPY server server
COPY sdk sdk
COPY conclavectl conclavectl
RUN cmake --preset release -DCONCLAVE_PRODUCTS_ONLY=ON -DCONCLAVE_CONSOLE=ON -DCMAKE_UNITY_BUILD=ON \
    -DCMAKE_INSTALL_RPATH=/usr/local/lib/conclave \
 && cmake --build build --target conclave conclavectl --parallel "$(nproc)"
COPY docker/runtime-packages docker/
# The programs need newer runtime libraries than Debian's.
RUN cmake --install build --component server --strip --prefix /out \
 && cmake --install build --component ctl --strip --prefix /out \
 && install -D --strip -m 644 -t /out/lib/conclave /opt/toolchain/gcc/lib/libstdc++.so.6 /opt/toolchain/gcc/lib/libgcc_s.so.1 \
 && install -D -m 644 -t /out/share/doc/gcc-runtime /opt/toolchain/gcc/share/licenses/libstdc++/* /usr/share/common-licenses/GPL-3 \
 && docker/runtime-packages /out/bin/* > /out/packages

FROM debian:bookworm-slim
COPY --from=build /out/packages /tmp/packages
# New volumes inherit the owner and mode of these directories. An arbitrary user ID, as on OpenShift, has group 0.
# The Compose service "recover" mounts the data volumes below /members.
RUN apt-get update -qq \
 && xargs apt-get install -y -qq --no-install-recommends ca-certificates curl openssl < /tmp/packages \
 && rm -rf /tmp/packages /var/lib/apt/lists/* /var/cache/apt /var/log/* \
 && useradd --system --uid 2379 --user-group --no-create-home --home-dir /var/lib/conclave conclave \
 && install -d -o conclave -g 0 -m 770 /var/lib/conclave /var/lib/conclave-bootstrap /var/backups/conclave \
    /members/conclave1 /members/conclave2 /members/conclave3
COPY docker/healthcheck /usr/local/bin/conclave-healthcheck
COPY docker/restore /usr/local/bin/conclave-restore
COPY docker/compose-member /usr/local/bin/conclave-compose-member
COPY docker/compose-recover /usr/local/bin/conclave-compose-recover
COPY docker/secure-setup /usr/local/bin/conclave-secure-setup
COPY docker/kubernetes-recover /usr/local/bin/conclave-kubernetes-recover
COPY docker/kubernetes-setup /usr/local/bin/conclave-kubernetes-setup
COPY --from=build /out/share/ /usr/local/share/
COPY --from=build /out/lib/ /usr/local/lib/
COPY --from=build /out/bin/ /usr/local/bin/
# ETCD_* variables have the lowest precedence, so a flag or either kind of variable can override these defaults.
ENV ETCD_DATA_DIR=/var/lib/conclave \
    ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379 \
    ETCD_ADVERTISE_CLIENT_URLS=http://localhost:2379 \
    ETCD_LISTEN_PEER_URLS=http://0.0.0.0:2380
USER 2379
VOLUME /var/lib/conclave
EXPOSE 2379 2380
HEALTHCHECK --interval=5s --timeout=8s --start-period=10s --retries=3 CMD ["conclave-healthcheck"]
ENTRYPOINT ["conclave"]
