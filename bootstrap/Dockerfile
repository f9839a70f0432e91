# quilt-swarm as an image: Debian slim, the program with its own runtime, and the programs that the manual's examples need.
#
#   docker build --tag quilt-swarm --file bootstrap/Dockerfile .
#   docker run --rm --init --network host --user "$(id -u):$(id -g)" --volume "$PWD:/work" quilt-swarm run first.yaml
#
# `--target full` adds Chromium, Selenium and ffmpeg. docs/operate/container-image.md has the other options.

ARG BUILD_IMAGE=node:26-bookworm-slim
ARG BASE_IMAGE=debian:bookworm-slim

FROM ${BUILD_IMAGE} AS build
WORKDIR /source
COPY . .
# A checkout is built here. The unpacked archive of `npm pack` is already built, and lacks only the addons.
RUN if [ -d tools ]; then npm ci; else npm install --omit=dev --ignore-scripts; fi
# The bundle has the build image's Node, the licenses and the SBOM, but not the compiler for scripts and plug-ins.
RUN npm start --silent -- bundle --out /bundle.tar.gz && mkdir /program && tar -xzf /bundle.tar.gz -C /program --no-same-owner \
  && cp -R dist/node_modules/esbuild node_modules/@esbuild /program/dist/node_modules \
  && chmod -R a+rX /program

FROM ${BASE_IMAGE} AS base
RUN apt-get update \
  && apt-get install --yes --no-install-recommends \
    ca-certificates curl git iproute2 libatomic1 libfaketime nftables openssh-client python3 redis-tools sip-tester \
  && rm -rf /var/lib/apt/lists/* \
  && useradd --uid 10001 --user-group --home-dir /tmp --no-create-home quilt-swarm \
  && install --directory --mode 1777 /work
# Without the first, Node trusts only its built-in certificate authorities. The second gives any user ID a home folder.
ENV NODE_USE_SYSTEM_CA=1 HOME=/tmp
WORKDIR /work
ENTRYPOINT ["quilt-swarm"]
CMD ["--help"]
RUN ln -s /opt/quilt-swarm/quilt-swarm /usr/local/bin/quilt-swarm

FROM base AS full
RUN apt-get update \
  && apt-get install --yes --no-install-recommends chromium-driver chromium-headless-shell ffmpeg python3-selenium \
  && rm -rf /var/lib/apt/lists/*
COPY --from=build /program /opt/quilt-swarm
USER 10001:10001

FROM base AS default
COPY --from=build /program /opt/quilt-swarm
# Kubernetes can verify `runAsNonRoot` only for a numeric ID.
USER 10001:10001
