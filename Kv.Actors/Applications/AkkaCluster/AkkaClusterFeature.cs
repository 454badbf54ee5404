using Akka.Actor;
using Kv.Actors.Extensions;
using Kv.Actors.Node;
using Kv.Actors.Requests;
using Kv.Actors.Settings;

namespace Kv.Actors.AkkaCluster;

/// <summary>Connects an actor system in the Akka cluster to this member's store: the member's own system, or an application's.</summary>
/// <param name="parts">Describes the member's own actor system in the Akka cluster; null if it has none.</param>
/// <param name="extensions">Runs the extensions in that system.</param>
/// <param name="attach">Called with each new actor system, before its extensions start.</param>
internal sealed class AkkaClusterFeature(RunningCore node, AkkaClusterParts? parts, ExtensionHost extensions, Action<ActorSystem> attach) : NodeFeature
{
    private AkkaClusterHost? _host;

    /// <summary>The actor system in the Akka cluster; null if there is none, and while it is being replaced.</summary>
    public ActorSystem? System => _host?.System ?? node.Setup.Host.Akka?.System;

    /// <inheritdoc/>
    public override void Start()
    {
        var setup = node.Setup;
        if (RuntimeBuild.LoadsCode && parts is not null)
        {
            var store = new MemberClusterStore(extensions.Services);
            _host = new AkkaClusterHost(parts, store, MemberPacer.Create(setup, node.System), setup.Shared.Clock, node.Logger(nameof(AkkaClusterHost)));
        }

        setup.Host.Akka?.Policy.Pacer = MemberPacer.Create(setup, node.System);
    }

    /// <inheritdoc/>
    public override void AfterPublish()
    {
        node.Setup.Host.Akka?.Policy.Store.TrySetResult(new MemberClusterStore(extensions.Services));
        _host?.Start(cluster =>
        {
            attach(cluster);
            extensions.StartIn(cluster);
        });
    }

    /// <summary>Leaves the Akka cluster.</summary>
    public override Task StopAsync() => _host?.StopAsync() ?? Task.CompletedTask;

    /// <summary>Describes the Akka cluster as this member sees it; null if it is in none.</summary>
    public AkkaClusterReport? Report()
    {
        if (!RuntimeBuild.LoadsCode || (System ?? (node.Setup.HasExtensionRemoting ? node.System : null)) is not { } system)
        {
            return null;
        }

        var report = AkkaClusterReport.Of(system);
        var onLeader = extensions.Types.Where(static type => type.RunsOnLeader).Select(static type => type.Name);
        return node.Setup.Member.Status.Raft.IsLeader ? report with { Singletons = [.. report.Singletons, .. onLeader] } : report;
    }
}
