using Akka.Actor;
using Akka.Event;
using Kv.Actors.ContinuousBackups;
using Kv.Actors.Model;
using Kv.Actors.Peers;
using Kv.Actors.Requests;

namespace Kv.Actors.ContinuousBackup;

/// <summary>Exchanges reports with the other members, and logs where they disagree. Thread-safe.</summary>
/// <remarks>A member without a backup only answers, so a cluster without one sends nothing.</remarks>
/// <param name="source">Null on a member without a backup.</param>
/// <param name="uploader">Null on such a member too.</param>
internal sealed class BackupExchange(RunningCore node, PeerBackups peers, BackupSource? source, LogUploader? uploader)
{
    private readonly Lock _gate = new();
    private List<string> _logged = [];

    /// <summary>A sentence for each member that has another location or key than this one.</summary>
    public List<string> Disagreements => peers.FindDisagreements(CreateReport(), node.Setup.Member.PublishedState.Current.Members, Now);

    private MonotonicTime Now => MonotonicTime.Now(node.Setup.Shared.Clock);

    /// <summary>Begins to answer the other members.</summary>
    public void Serve() => node.Setup.Handlers.Serve(PeerRpc.BackupReport, body =>
    {
        Receive(body.Span);
        return Task.FromResult(new PeerReply(KvError.None, CreateReport().ToBytes()));
    });

    /// <summary>Sends this member's report to the members that it is connected to. Their answers are processed when they arrive.</summary>
    public void SendToAll()
    {
        var member = node.Setup.Member;
        var others = member.PublishedState.Current.Members.All.Where(other => other.Id != member.Status.Self);
        var report = CreateReport().ToBytes();
        foreach (var other in others.Where(other => member.Connected.ConnectedSince(other.Id) is not null))
        {
            _ = SendAsync(other.Id, report);
        }
    }

    /// <summary>A call that fails needs no handling: the next one follows soon, and without reports the members list the timeline.</summary>
    private async Task SendAsync(NodeId member, byte[] report)
    {
        var answer = node.Setup.Shared.Executor.Promise<PeerReply>();
        node.Actors.Peers.Tell(new PeerCommand.Call(member, PeerRpc.BackupReport, report, answer), ActorRefs.NoSender);
        var reply = await answer.Task.ConfigureAwait(false);
        if (reply.Error == KvError.None)
        {
            Receive(reply.Body.Span);
        }
    }

    private BackupReport CreateReport()
    {
        var self = node.Setup.Member.Status.Self.Value;
        if (source is null || uploader is null)
        {
            return new BackupReport(self, Location: "");
        }

        var tip = uploader.Tip;
        var check = source.Checks.Of(tip?.Timeline) is { Content: not null, IsWithdrawn: false } known ? known : null;
        return new BackupReport(self, source.Store.Location, source.Key, tip?.Timeline.ToString(), tip?.Base?.Name)
        {
            Uploads = [.. uploader.Uploads.Select(static log => new NeededObject(log.Name, log.Bytes))],
            CheckName = check?.Stored.Name,
            Check = check?.Content,
        };
    }

    private void Receive(ReadOnlySpan<byte> json)
    {
        if (BackupReport.TryParse(json) is not { } report)
        {
            return;
        }

        peers.Add(report, Now);
        AdoptCheck(report);
        LogChanges();
    }

    /// <summary>Makes all members report the same verified point without a request to the bucket.</summary>
    private void AdoptCheck(BackupReport report)
    {
        if (source is null || uploader?.Tip is not { } tip)
        {
            return;
        }

        var isSameTimeline = report.Location == source.Store.Location && report.Timeline == tip.Timeline.ToString();
        var isReadable = report.Key is { } key && source.HasKey(key);
        if (isSameTimeline && isReadable && report.Check is { } content && CheckObject.TryParse(report.CheckName ?? "") is { } stored)
        {
            source.Checks.Add(new KnownCheck(tip.Timeline, stored, content));
        }
    }

    private void LogChanges()
    {
        lock (_gate)
        {
            var current = Disagreements;
            foreach (var sentence in current.Except(_logged))
            {
                Logger().Warning("members disagree about the continuous backup. Give all of them the same --backup-to and the same key file: {0}", sentence);
            }

            if (current.Count == 0 && _logged.Count > 0)
            {
                Logger().Info("the members agree about the continuous backup again");
            }

            _logged = current;
        }
    }

    private ILoggingAdapter Logger() => node.Logger(nameof(BackupExchange));
}
