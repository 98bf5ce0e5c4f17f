# From the top of the repository: docker build -f packaging/Dockerfile -t troupe .

FROM debian:12-slim AS build
WORKDIR /src
COPY script/setup script/
COPY script/without-services script/without-services/
RUN script/setup --package && script/setup --only ca-certificates
COPY --from=mambaorg/micromamba:2 /bin/micromamba /usr/local/bin/
COPY packaging/toolchain packaging/
RUN packaging/toolchain /opt/toolchain
ENV PATH=/opt/toolchain/bin:$PATH
COPY . .
RUN script/build package tarball \
 && mkdir /opt/troupe && tar -xf build/package/troupe-*.tar.gz -C /opt/troupe --strip-components=1

FROM debian:13-slim
# The user `default` administers only from loopback. So the image brings redis-cli, for docker exec.
RUN apt-get update && apt-get install -y --no-install-recommends redis-tools && rm -rf /var/lib/apt/lists/*
COPY --from=build /opt/troupe /opt/troupe
RUN groupadd --gid 10001 troupe && useradd --uid 10001 --gid 10001 --home-dir /var/lib/troupe troupe \
 && install -d -o troupe -g troupe /var/lib/troupe
ENV PATH=/opt/troupe/bin:/usr/bin:/bin
USER 10001:10001
WORKDIR /var/lib/troupe
VOLUME /var/lib/troupe
EXPOSE 6379 7100 8080
ENTRYPOINT ["troupe"]
# A single node. It starts only with a password (TROUPE_REQUIREPASS), or with TROUPE_INSECURE=true.
# Variables and a config file override these flags. [::] is IPv6 and IPv4, or IPv4 on a kernel without IPv6.
CMD ["node", "--as-defaults", "--id=1", "--peers=1=127.0.0.1:7100", "--client=[::]:6379", "--data=/var/lib/troupe"]
