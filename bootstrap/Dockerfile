# quilt-swarm as an image: Debian slim, the program with its own runtime, and the tools that it calls.
#
#   docker build --tag quilt-swarm --file bootstrap/Dockerfile .
#   docker run --rm --init --network host --user "$(id -u):$(id -g)" --volume "$PWD:/work" quilt-swarm run first.yaml
#
# With --user, the run folders belong to you and not to root. docs/cloud.md has the options for `launch`.

FROM node:24-bookworm-slim AS build
WORKDIR /source
COPY . .
RUN npm ci --no-audit --no-fund
RUN npm start --silent -- bundle --out /bundle.tar.gz && mkdir /program && tar -xzf /bundle.tar.gz -C /program

FROM debian:bookworm-slim
# ssh is for `--on ssh:`, git for `--with NAME=FOLDER#REVISION`, and nft, ip and tc for the network faults of a scout.
RUN apt-get update \
  && apt-get install --yes --no-install-recommends ca-certificates git iproute2 nftables openssh-client \
  && rm -rf /var/lib/apt/lists/*
# Without this, Node trusts only its built-in certificate authorities and ignores those of the image.
ENV NODE_USE_SYSTEM_CA=1
COPY --from=build /program /opt/quilt-swarm
RUN ln -s /opt/quilt-swarm/quilt-swarm /usr/local/bin/quilt-swarm
WORKDIR /work
ENTRYPOINT ["quilt-swarm"]
CMD ["--help"]
