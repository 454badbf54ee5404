using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Hosting;
using Akka.Streams;
using Akka.Streams.Dsl;
using Kv.Actors.Extensions;
using Kv.Actors.Model;
using Kv.Client;
using Kv.Client.Akka;
using Kv.Hosting;
using Kv.Simulation.Extensions;
using Microsoft.Extensions.Hosting;
using Xunit;

namespace Kv.Extensions.Examples.Tests;

/// <summary>The README's examples, which <c>ManualTests</c> compares with this file. Those that name the default port are compiled, but never run.</summary>
public sealed class ReadmeTests : KvExtensionTest
{
    [Fact]
    public void A_change_is_audited_despite_faults() => Simulate<Audit>(new KvScenario
    {
        Clients = members => members.CommitAsync(new KvTxn().IfMissing("config/color").Put("config/color", "red")),
        Always = state => state.Count(KeyRange.Prefix("audit/")) <= 1,
        Eventually = state => state.Count(KeyRange.Prefix("audit/")) == 1,
    });

    internal static void JoinCluster(IHostApplicationBuilder builder)
    {
        builder.Services.AddAkka("shop", akka => akka
            .WithClustering(new ClusterOptions { Roles = ["worker"] })
            .WithKvCluster("http://127.0.0.1:2379")
            .WithSingleton<Billing>("billing", Props.Create<Billing>(), new ClusterSingletonOptions { Role = "worker" }));
    }

    internal static async Task StreamAsync(ActorSystem system)
    {
        await using var kv = new KvClient("http://127.0.0.1:2379");
        await KvSource.Watch(kv, KvRange.Prefix("orders/"))
            .Where(change => change.Kind == KvSourceEventKind.Put)
            .Throttle(5, TimeSpan.FromSeconds(1), 1, ThrottleMode.Shaping)
            .RunForeach(order => Console.WriteLine($"{order.Key} = {order.Value}"), system);
    }

    [RunsOnLeader]
    public sealed class Audit : ReceiveActor
    {
        public Audit(KvContext kv)
        {
            ReceiveAsync<KvChanges>(c => kv.CommitAsync(new KvTxn().Put($"audit/{c.Revision}", string.Join(", ", c.Items))));
            kv.Subscribe(Self, KeyRange.Prefix("config/"), from: 1);
        }
    }

    public sealed class Billing : ReceiveActor;
}
