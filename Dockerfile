# The image contains only the sqsd binary and its licences.
#
#   docker build -t sqsd .
#   docker run -p 127.0.0.1:9324:9324 -p 127.0.0.1:9320:9320 -v sqsd:/data -e SQSD_OPEN_ACCESS=true sqsd
#
# SQSD_OPEN_ACCESS serves clients without authentication; SQSD_ACCESS=enforce requires it. The server does not start without a choice.
FROM golang:1.26 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
ENV CGO_ENABLED=0 GOFLAGS=-trimpath
RUN go build -o /out/sqsd ./cmd/sqsd && mkdir /out/data && go run ./cmd/internal/licenses /out/sqsd >/out/THIRD_PARTY_LICENSES

# Releases build this stage without Docker: see cmd/internal/image.
FROM scratch
COPY --from=build /out/sqsd /src/LICENSE /out/THIRD_PARTY_LICENSES /
COPY --from=build --chown=65532:65532 /out/data /data
USER 65532:65532
ENV SQSD_DATA_DIR=/data SQSD_LISTEN=0.0.0.0:9324
VOLUME /data
EXPOSE 9324 9320
HEALTHCHECK --start-period=30s CMD ["/sqsd", "health"]
ENTRYPOINT ["/sqsd"]
CMD ["--admin-listen", "0.0.0.0:9320"]
