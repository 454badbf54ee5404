using Google.Protobuf;
using Kv.Actors.ContinuousBackup;
using Kv.Actors.Node;
using Kv.Actors.Watch;
using Kv.Gateway.Audit;
using Kv.Gateway.Protos.Kvactorspb;

namespace Kv.Gateway.Diagnosis;

/// <summary>Converts a member's metrics to the messages that it sends to other members.</summary>
internal static class MetricsMessages
{
    public static ContinuousBackupFigures Of(ContinuousBackupStatus backup)
    {
        var figures = new ContinuousBackupFigures
        {
            LagMs = (long)backup.Lag.TotalMilliseconds,
            Location = backup.Location,
            Error = backup.Error ?? "",
            Check = backup.Check,
            NotDeleted = backup.NotDeleted ?? "",
            Disagreements = { backup.Disagreements },
        };
        if (backup.Verified is { Position: var verified })
        {
            figures.Verified = new VerifiedFigures { AtMs = verified.Time, Revision = verified.Revision, AgeMs = (long)backup.VerifiedAge.TotalMilliseconds };
        }

        if (backup.Newest is { } newest)
        {
            (figures.AtMs, figures.Index) = (newest.Time, newest.Index);
        }

        return figures;
    }

    public static BackupFigures Of(BackupStatus backup)
    {
        var figures = new BackupFigures { Name = backup.Name ?? "", Error = backup.Error ?? "", NotDeleted = backup.NotDeleted ?? "" };
        if (backup.Revision is { } revision)
        {
            figures.Revision = revision;
        }

        if (backup.At is { } at)
        {
            figures.AtMs = at.ToUnixTimeMilliseconds();
        }

        if (backup.Bytes is { } bytes)
        {
            figures.Bytes = bytes;
        }

        return figures;
    }

    public static AkkaFigures Of(AkkaClusterReport akka)
    {
        var figures = new AkkaFigures { Address = akka.Address };
        figures.Nodes.AddRange(akka.Nodes.Select(static node =>
        {
            var one = new AkkaNodeFigures { Address = node.Address, State = node.State };
            one.Roles.AddRange(node.Roles);
            return one;
        }));
        figures.Singletons.AddRange(akka.Singletons);
        figures.Shards.AddRange(
            akka.Shards.Select(static shards => new AkkaShardFigures { Type = shards.Type, Shards = shards.Shards, Entities = shards.Entities }));
        return figures;
    }

    public static AuthorsFigures Of(IEnumerable<ChangeAuthor> authors) => new()
    {
        Known =
        {
            authors.Select(static author =>
                new AuthorFigures { Revision = author.Revision, User = author.User, Client = author.From, IsInferred = author.IsInferred }),
        },
    };

    public static ClientFigures Of(ClientCalls client) => new()
    {
        Client = client.Client,
        User = client.User ?? "",
        Agent = client.Agent,
        Connections = client.Connections,
        Calls = client.Calls,
        Writes = client.Writes,
        Reads = client.Reads,
    };

    public static MethodFigures Of(MethodCalls method)
    {
        var figures = new MethodFigures { Path = method.Path, Calls = method.Calls };
        figures.Times.AddRange(method.Times);
        return figures;
    }

    public static WatcherFigures Of((string Client, WatchBacklog Backlog) watcher) => new()
    {
        Client = watcher.Client,
        Key = ByteString.CopyFrom(watcher.Backlog.Keys?.Key ?? []),
        RangeEnd = ByteString.CopyFrom(watcher.Backlog.Keys?.End ?? []),
        BehindRevisions = watcher.Backlog.Revisions,
        QueuedBytes = watcher.Backlog.QueuedBytes,
    };
}
