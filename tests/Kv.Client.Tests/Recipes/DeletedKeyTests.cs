using System.Threading.Channels;
using Kv.Client.Locks;
using Kv.Client.Recipes;
using Kv.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Xunit;

namespace Kv.Client.Tests.Recipes;

/// <summary>An operator deletes the key of a holder, whose lease lives on.</summary>
[SystemTier(Suite.Core)]
public sealed class DeletedKeyTests(SharedServers servers)
{
    [Theory, EachServer]
    public async Task Every_kind_of_holder_is_told_and_its_neighbours_are_not(ServerKind kind)
    {
        await using var kv = await servers.ConnectAsync(kind);
        var locks = new KvLockProvider(kv);
        await using var kept = await locks.CreateSemaphore("freed/slots", 2).AcquireAsync();
        await using var slot = await locks.CreateSemaphore("freed/slots", 2).AcquireAsync();
        await using var mutex = await locks.CreateLock("freed/mutex").AcquireAsync();
        await using var reader = await locks.CreateReaderWriterLock("freed/book").AcquireReadLockAsync();
        await using var member = await new KvGroup(kv, "freed/group").JoinAsync("a");

        foreach (var held in (KvLockHandle[])[slot, mutex, reader])
        {
            await kv.DeleteAsync(held.Key);
            await Eventually.HoldsAsync(() => held.HandleLostToken.IsCancellationRequested);
            Assert.False(held.IsHeld);
        }

        await kv.DeleteAsync(member.Key);
        await Eventually.HoldsAsync(() => member.Lost.IsCancellationRequested);
        Assert.True(kept.IsHeld);
        await kept.DisposeAsync();
        Assert.False(kept.HandleLostToken.IsCancellationRequested);
    }

    [Fact]
    public async Task A_leader_stops_its_work_and_campaigns_again()
    {
        var url = await servers.UrlAsync(ServerKind.KvActors);
        var terms = Channel.CreateUnbounded<KvLockHandle>();
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddSingleton(terms).AddKvClient(options => options.Endpoints = [url]).AddLeaderElected<Leader>("freed/leader");
        using var host = builder.Build();
        await host.StartAsync();
        var first = await terms.Reader.ReadAsync().AsTask().WaitAsync(Eventually.Limit);

        await host.Services.GetRequiredService<KvClient>().DeleteAsync(first.Key);

        var second = await terms.Reader.ReadAsync().AsTask().WaitAsync(Eventually.Limit);
        Assert.True(second.FencingToken > first.FencingToken);
        await host.StopAsync();
    }

    private sealed class Leader(Channel<KvLockHandle> terms) : IKvLeaderElected
    {
        public async Task LeadAsync(KvLockHandle leadership, CancellationToken cancellationToken)
        {
            await terms.Writer.WriteAsync(leadership, cancellationToken);
            await new TaskCompletionSource().Task.WaitAsync(cancellationToken);
        }
    }
}
