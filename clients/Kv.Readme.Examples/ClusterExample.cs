using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Hosting;
using Kv.Hosting;
using Microsoft.Extensions.Hosting;

namespace Kv.Readme.Examples;

/// <summary>A node of an Akka cluster with one singleton. It needs the packages Kv.Hosting and Akka.Cluster.Hosting.</summary>
public static class ClusterExample
{
    /// <param name="builder">The application.</param>
    /// <param name="members">The client URLs of all members.</param>
    public static void Configure(IHostApplicationBuilder builder, string[] members)
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.Services.AddAkka("shop", akka => akka
            .WithClustering(new ClusterOptions { Roles = ["worker"] })
            .WithKvCluster(members)
            .WithSingleton<Billing>("billing", Props.Create<Billing>(), new ClusterSingletonOptions { Role = "worker" }));
    }
}

/// <summary>Answers each text with the address of its node.</summary>
public sealed class Billing : ReceiveActor
{
    public Billing() => Receive<string>(_ => Sender.Tell($"{Akka.Cluster.Cluster.Get(Context.System).SelfAddress}"));
}
