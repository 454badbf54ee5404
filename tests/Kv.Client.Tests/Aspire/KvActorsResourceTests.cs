using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Kv.Testing;
using Kv.Testing.Processes;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace Kv.Client.Tests.Aspire;

[SystemTier(Suite.Dotnet)]
public sealed class KvActorsResourceTests
{
    /// <summary>Starts the resource's process as Aspire's orchestrator would, on free ports.</summary>
    [Fact]
    public async Task The_resource_starts_a_server_that_its_connection_string_reaches()
    {
        var builder = DistributedApplication.CreateBuilder(new DistributedApplicationOptions { DisableDashboard = true });
        var data = Directory.CreateTempSubdirectory("kv-aspire-test-");
        var kv = builder.AddKvActors("kv", dataDirectory: data.FullName).WithEndpoint("client", Allocate).WithEndpoint("peer", Allocate);
        var configured = await ExecutionConfigurationBuilder.Create(kv.Resource).WithArgumentsConfig()
            .BuildAsync(builder.ExecutionContext, NullLogger.Instance, CancellationToken.None);
        IResourceWithConnectionString connection = kv.Resource;
        await using (BackgroundProcess.Start(
            kv.Resource.Command, configured.Arguments.Select(static argument => argument.Value),
            static line => TestContext.Current.TestOutputHelper?.WriteLine(line)))
        {
            await using var client = new KvClient(
                new KvClientOptions { Endpoints = [(await connection.GetConnectionStringAsync())!], Timeout = TimeSpan.FromMinutes(1) });
            await client.PutAsync("aspire", "works");            // retried until the server is up
        }

        data.Delete(recursive: true);
    }

    private static void Allocate(EndpointAnnotation endpoint)
    {
        var port = FreePorts.Next();
        endpoint.TargetPort = port;
        endpoint.AllocatedEndpoint = new AllocatedEndpoint(endpoint, "127.0.0.1", port);
    }
}
