using Google.Protobuf;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Peers;
using Kv.Gateway.Config;
using Kv.Gateway.Protos.Kvactorspb;

namespace Kv.Gateway.Ui;

/// <summary>A member and the metrics that it reported.</summary>
/// <param name="Figures">Null when the member did not reply in time, or runs a release without this request.</param>
internal sealed record MemberReport(ClusterMember Member, MemberFigures? Figures);

/// <summary>Collects the metrics of all members over the peer port, and serves the same request for them.</summary>
/// <param name="setup">The member.</param>
/// <param name="history">This member's metrics of the last hour.</param>
internal sealed class MemberReports(UiSetup setup, MetricsHistory history)
{
    /// <summary>Timeout for another member's reply.</summary>
    private static readonly TimeSpan _timeout = TimeSpan.FromMilliseconds(500);

    /// <summary>Maximum number of clients, and of watchers, in a report.</summary>
    private const int MaxEntries = 20;

    private readonly long _started = setup.Clock.GetTimestamp();

    /// <summary>Starts serving requests from other members.</summary>
    public void Serve() => setup.Node().Handlers.Serve(
        PeerRpc.Figures,
        async body => new PeerReply(KvError.None, (await OwnAsync(MemberFiguresRequest.Parser.ParseFrom(body.Span)).ConfigureAwait(false)).ToByteArray()));

    /// <summary>Queries all members in parallel; the reports are in ascending order of id.</summary>
    public Task<MemberReport[]> AskAsync(MemberFiguresRequest request)
    {
        var (node, body) = (setup.Node(), request.ToByteArray());
        return Task.WhenAll(node.PublishedState.Current.Members.All.Select(async member => new MemberReport(
            member,
            member.Id == node.Status.Self ? await OwnAsync(request).ConfigureAwait(false)
            : node.Peers.ConnectedSince(member.Id) is null ? null
            : await AskAsync(member.Id, body).ConfigureAwait(false))));
    }

    /// <summary>Asks all members for the authors of some revisions.</summary>
    public async Task<AuthorReport> FindAuthorsAsync(IEnumerable<long> revisions) =>
        new(await AskAsync(new MemberFiguresRequest { Authors = true, Revisions = { revisions } }).ConfigureAwait(false));

    private async Task<MemberFigures?> AskAsync(NodeId member, byte[] request)
    {
        var reply = await setup.Insight.AskAsync(member, PeerRpc.Figures, request, _timeout).ConfigureAwait(false);
        return reply.Error == KvError.None ? MemberFigures.Parser.ParseFrom(reply.Body.Span) : null;
    }

    /// <summary>Returns this member's own metrics.</summary>
    private async Task<MemberFigures> OwnAsync(MemberFiguresRequest request)
    {
        if (request.Authors)
        {
            return new MemberFigures { Authors = setup.Authors is { } authors ? MetricsMessages.Of(authors.Find(request.Revisions)) : null };
        }

        var (node, insight) = (setup.Node(), setup.Insight);
        var stats = node.PublishedState.Current.Kv.Stats;
        var figures = new MemberFigures
        {
            Version = HelpFormatter.OwnVersion,
            CommitIndex = node.Status.CommitIndex,
            AppliedIndex = node.Status.AppliedIndex,
            StalledMs = node.DiskWait.TotalMilliseconds,
            DbBytes = stats.SizeBytes,
            DbBytesInUse = stats.SizeInUseBytes,
            ResidentBytes = Environment.WorkingSet,
            UptimeMs = (long)setup.Clock.GetElapsedTime(_started).TotalMilliseconds,
            Backup = insight.Backup is { } backup ? MetricsMessages.Of(backup) : null,
            ContinuousBackup = insight.ContinuousBackup is { } continuous ? MetricsMessages.Of(continuous) : null,
            Akka = insight.FindAkkaCluster() is { } akka ? MetricsMessages.Of(akka) : null,
            Hour = request.Hour ? history.Copy() : null,
            Usage = request.Usage ? await UsageAsync().ConfigureAwait(false) : null,
        };
        var now = MonotonicTime.Now(setup.Clock);
        foreach (var member in node.Peers.Members)
        {
            if (node.Peers.LastMinute(member, now) is { } answers)
            {
                figures.Answers.Add(
                    new AnswerFigures { Member = member.Value, LongestMs = answers.Longest.TotalMilliseconds, LateSeconds = answers.LateSeconds });
            }
        }

        if (history.SyncP99Ms is { } sync)
        {
            figures.SyncP99Ms = sync;
        }

        if (node.Metrics.DiskFree.With("data").Value is > 0 and var free)
        {
            figures.DiskFreeBytes = (long)free;
        }

        return figures;
    }

    private async Task<UsageFigures> UsageAsync()
    {
        var usage = new UsageFigures();
        usage.Clients.AddRange(setup.Samples.Clients(MaxEntries).Select(MetricsMessages.Of));
        usage.Methods.AddRange(setup.Samples.Methods().Select(MetricsMessages.Of));
        usage.Watchers.AddRange((await setup.Watches.SlowestAsync(MaxEntries, setup.Clock).ConfigureAwait(false)).Select(MetricsMessages.Of));
        return usage;
    }
}
