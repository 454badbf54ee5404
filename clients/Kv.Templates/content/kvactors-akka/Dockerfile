# The image has the published application with its own .NET runtime. Publishing outside the image uses your NuGet sources:
#
#   dotnet publish App --os linux --self-contained -o publish
#   docker build -t shop:1 .
FROM debian:13-slim
RUN apt-get update \
    && apt-get install -y --no-install-recommends ca-certificates libicu76 libssl3t64 libstdc++6 \
    && rm -rf /var/lib/apt/lists/*
WORKDIR /app
COPY publish/ .
USER 65532:65532
ENV Urls=http://+:8080
ENV NodeAddress=http://0.0.0.0:4053
EXPOSE 8080 4053
# Without a shell, so that the application gets SIGTERM and hands over its shards.
ENTRYPOINT ["./KvActors.Starter.App"]
