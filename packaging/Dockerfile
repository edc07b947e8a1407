# Build from the root of the repository: docker build -f packaging/Dockerfile -t pasc .
FROM rust:1.100-bookworm AS build
WORKDIR /src
COPY . .
RUN cargo build --release --locked --bin pasc --no-default-features --features lua && packaging/stamp target/release/pasc
RUN packaging/notices --no-default-features --features lua >THIRD-PARTY-NOTICES

FROM debian:bookworm-slim
COPY --from=build /src/target/release/pasc /usr/local/bin/pasc
COPY --from=build /src/LICENSE-* /src/THIRD-PARTY-NOTICES /usr/share/doc/pasc/
RUN install -d -o 10001 -g 10001 /data
USER 10001:10001
WORKDIR /data
VOLUME /data
ENTRYPOINT ["pasc"]
CMD ["--help"]
