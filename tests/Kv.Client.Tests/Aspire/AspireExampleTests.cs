using Aspire.Hosting.Testing;
using Kv.Testing;
using Xunit;

namespace Kv.Client.Tests.Aspire;

[SystemTier(Suite.Dotnet)]
public sealed class AspireExampleTests
{
    /// <summary>Starts the example with Aspire's orchestrator: the server, and the processes that share it.</summary>
    [Fact]
    public async Task One_process_leads_and_another_deploys_under_a_lock()
    {
        using var patience = new CancellationTokenSource(TimeSpan.FromMinutes(3));
        var builder = await DistributedApplicationTestingBuilder.CreateAsync<Projects.Kv_Aspire_Example>(patience.Token);
        await using var application = await builder.BuildAsync(patience.Token);
        await application.StartAsync(patience.Token);
        await using var kv = new KvClient((await application.GetConnectionStringAsync("kv", patience.Token))!);

        var (isDeployed, candidates) = (false, new HashSet<KvBytes>());
        await foreach (var change in kv.WatchAsync(KvRange.All, new KvWatchOptions { FromRevision = 1 }, patience.Token))
        {
            isDeployed |= change.Key == "deployed";
            if (change.Key.ToString().StartsWith("billing/", StringComparison.Ordinal))
            {
                candidates.Add(change.Key);
            }

            if (isDeployed && candidates.Count == 2)             // a leader, and one that waits
            {
                break;
            }
        }
    }
}
