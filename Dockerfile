# syntax=docker/dockerfile:1
# Builds a Kvorum image that accepts the same arguments and environment as Consul's image.
# Without arguments, it runs a dev agent.
#
#     docker build -t kvorum .
#     docker run --rm -p 8500:8500 kvorum
#     docker run --rm -e CONSUL_BIND_INTERFACE=eth0 kvorum agent -server -bootstrap -client=0.0.0.0

FROM node:24-slim AS build
WORKDIR /kvorum
COPY package.json package-lock.json .npmrc ./
RUN npm ci --ignore-scripts
COPY scripts/build ./scripts/build
COPY bin ./bin
COPY src ./src
RUN npm run build && node scripts/build/image-packages.mjs /image

# Not Alpine: LevelDB has prebuilt glibc binaries for every architecture, but musl for only one.
FROM node:24-slim
# Script checks and watches expect the tools in Consul's image. tini reaps orphaned processes.
RUN apt-get update \
  && apt-get install -y --no-install-recommends busybox-static ca-certificates curl jq tini \
  && rm -rf /var/lib/apt/lists/* \
  && for tool in ip nc nslookup wget; do ln -s /bin/busybox "/usr/local/bin/$tool"; done
# The user consul has the IDs of Consul's image and chart. A new volume inherits the mode of
# /consul/data, which lets a container that was started as any user write to it.
RUN groupadd --gid 999 kvorum && useradd --system --uid 999 --gid kvorum kvorum \
  && groupadd --non-unique --gid 1000 consul \
  && useradd --system --non-unique --uid 100 --gid consul consul \
  && install -d -o kvorum -g consul -m 775 /consul /consul/config \
  && install -d -m 1777 /consul/data
WORKDIR /kvorum
COPY --from=build /kvorum/package.json ./
COPY --from=build /image/node_modules ./node_modules
COPY --from=build /kvorum/dist ./dist
COPY bin ./bin
COPY packaging/docker/entrypoint.sh /usr/local/bin/docker-entrypoint.sh
COPY packaging/docker/kvorum.sh /usr/local/bin/kvorum
# These links keep scripts written for Consul's image working.
RUN ln -s kvorum /usr/local/bin/consul && ln -s /usr/local/bin/kvorum /bin/consul
VOLUME /consul/data
# Server RPC, LAN and WAN gossip, HTTP and DNS.
EXPOSE 8300 8301 8301/udp 8302 8302/udp 8500 8600 8600/udp
ENTRYPOINT ["tini", "-s", "--", "docker-entrypoint.sh"]
CMD ["agent", "-dev", "-client=0.0.0.0"]
