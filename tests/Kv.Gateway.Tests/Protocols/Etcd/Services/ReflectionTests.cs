using Google.Protobuf.Reflection;
using Xunit;
using Alpha = Grpc.Reflection.V1Alpha;
using V1 = Grpc.Reflection.V1;

namespace Kv.Gateway.Tests.Services;

/// <summary>Tests gRPC reflection, by which grpcurl and others learn the services and their messages.</summary>
public sealed class ReflectionTests(NodeHost node) : IClassFixture<NodeHost>
{
    private static readonly string[] s_served =
    [
        "etcdserverpb.Auth", "etcdserverpb.Cluster", "etcdserverpb.KV", "etcdserverpb.Lease",
        "etcdserverpb.Maintenance", "etcdserverpb.Watch", "grpc.health.v1.Health",
        "kvactorspb.Takeover", "v3electionpb.Election", "v3lockpb.Lock",
    ];

    [Fact]
    public async Task The_services_are_listed_by_both_versions()
    {
        Assert.Equal(
            s_served, (await AskAsync(new() { ListServices = "" })).ListServicesResponse.Service.Select(static s => s.Name).Order(StringComparer.Ordinal));

        using var call = new Alpha.ServerReflection.ServerReflectionClient(node.Channel).ServerReflectionInfo();
        await call.RequestStream.WriteAsync(new() { ListServices = "" });
        Assert.True(await call.ResponseStream.MoveNext(CancellationToken.None).WaitAsync(ServiceHost.Patience));
        Assert.Equal(s_served, call.ResponseStream.Current.ListServicesResponse.Service.Select(static s => s.Name).Order(StringComparer.Ordinal));
    }

    [Theory]
    [InlineData("etcdserverpb.KV", "services.proto")]
    [InlineData("etcdserverpb.RangeRequest", "rpc.proto")]
    [InlineData("mvccpb.KeyValue", "kv.proto")]
    [InlineData("grpc.health.v1.Health", "health.proto")]
    public async Task A_symbol_finds_its_file_and_all_that_it_imports(string symbol, string file)
    {
        var files = (await AskAsync(new() { FileContainingSymbol = symbol })).FileDescriptorResponse.FileDescriptorProto.Select(
            FileDescriptorProto.Parser.ParseFrom).ToList();

        Assert.Contains(file, files.Select(static f => f.Name));
        Assert.Subset(files.Select(static f => f.Name).ToHashSet(), files.SelectMany(static f => f.Dependency).ToHashSet());
    }

    private async Task<V1.ServerReflectionResponse> AskAsync(V1.ServerReflectionRequest request)
    {
        using var call = new V1.ServerReflection.ServerReflectionClient(node.Channel).ServerReflectionInfo();
        await call.RequestStream.WriteAsync(request);
        Assert.True(await call.ResponseStream.MoveNext(CancellationToken.None).WaitAsync(ServiceHost.Patience));
        return call.ResponseStream.Current;
    }
}
