using Akka.Event;
using Kv.Actors.ContinuousBackups;
using Kv.Actors.Membership;
using Kv.Actors.Peers;
using Kv.Actors.Settings;

namespace Kv.Actors.Bootstrap;

/// <summary>
/// Gathers the facts that only a member without data needs, from the backups and the other members. One method for each <see cref="StartStep"/>.
/// </summary>
internal sealed class FirstStartFacts(KvSettings settings, PeerQuestions peers, HostServices host, ILoggingAdapter log)
{
    /// <summary>Asks the other members. It remembers the members that backups and answers have named.</summary>
    public PeerQuestions Peers => peers;

    /// <summary>Reads the backup locations, and waits for as long as one cannot be read.</summary>
    /// <returns>Either their content, or the answer of a running cluster, which needs no backup.</returns>
    public async Task<(FoundBackups? Found, PeerMessage.MemberListResponse? Running)> FindEarlierBackupsAsync()
    {
        using var abandon = CancellationTokenSource.CreateLinkedTokenSource(host.Stopping);
        Task<FoundBackups>? reading = null;
        var reported = "";
        for (var round = 0; ; round++)
        {
            reading ??= BackupLocations.ReadAsync(host with { Stopping = abandon.Token }, settings);
            var reason = $"{settings.ContinuousBackup.To} has not answered yet";
            try
            {
                return (await reading.WaitAsync(peers.ListenTime, host.Clock).ConfigureAwait(false), null);
            }
            catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or TimeoutException)
            {
                (reading, reason) = failure is TimeoutException ? (reading, reason) : (null, failure.Message);
            }

            if (reason != reported || round % 10 == 0)
            {
                reported = reason;
                log.Warning("this member has no data, and does not start a new cluster before it has read its backups: {0}", reason);
            }

            if (await AskRunningClusterAsync().ConfigureAwait(false) is { } running)
            {
#pragma warning disable CA1849 // CancelAsync uses the thread pool, which a simulation cannot repeat
                abandon.Cancel();
#pragma warning restore CA1849
                await (reading ?? Task.CompletedTask).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                return (null, running);
            }

            host.Stopping.ThrowIfCancellationRequested();
        }
    }

    /// <summary>Finds the backup to restore. Later questions also go to its members.</summary>
    public async Task<DiskFacts.NamedBackup> ReadBackupAsync(FoundBackups earlier)
    {
        RestorePlan plan;
        try
        {
            plan = await FindBackupAsync().ConfigureAwait(false);
        }
        catch (Exception unusable) when (unusable is InvalidDataException or IOException or UnauthorizedAccessException)
        {
            return new DiskFacts.NamedBackup(null, unusable.Message);
        }

        peers.Add(plan.Members);
        return new DiskFacts.NamedBackup(plan.Beside(earlier.Timelines, settings), plan.WhyNotHere);
    }

    /// <summary>Waits until another member answers or this one may bootstrap. The wait is longer if there are signs that the cluster has run before.</summary>
    public async Task<PeerAnswers.BootstrapReply> WaitForOtherMembersAsync(MemberIdentity initial, bool hasServed, FoundBackups earlier)
    {
        var hasBackups = settings.RestoreFrom.Length == 0 && earlier.Newest is not null;
        var wait = new BootstrapWait(settings, peers, new ClusterSize(settings.Size, host, log), log);
        var (answer, identity) = await wait.RunAsync(initial, hasServed, hasBackups).ConfigureAwait(false);
        if (hasBackups && answer is not null && !MemberLists.IsRunning(answer) && !MemberLists.IsRestored(answer))
        {
            answer = await AskRunningClusterAsync().ConfigureAwait(false) ?? answer;        // the sender may lag behind the members that wrote the backup
        }

        return new PeerAnswers.BootstrapReply(answer, identity);
    }

    /// <summary>Asks for the member list of the cluster to join.</summary>
    public async Task<PeerAnswers.JoinReply> AskToJoinAsync()
    {
        var first = await peers.AskAsync(PeerQuestions.JoinTimeout).ConfigureAwait(false);
        var answer = await peers.PreferServingAsync(first).ConfigureAwait(false);
        if (answer is not null && NeedsMemberAdd(answer))
        {
            answer = await AskForNewerListAsync(answer).ConfigureAwait(false) ?? answer;
        }

        return new PeerAnswers.JoinReply(answer, [.. peers.Others.SelectMany(static other => other.PeerUrls)]);
    }

    private Task<PeerMessage.MemberListResponse?> AskRunningClusterAsync() => peers.AskAsync(
        peers.Question, static message => message is PeerMessage.MemberListResponse list && MemberLists.IsRunning(list), peers.ListenTime);

    /// <summary>Searches for the backup. It waits out an outage of the store only as long as no running cluster answers, which needs no backup.</summary>
    private async Task<RestorePlan> FindBackupAsync()
    {
        var outage = host.Executor.Promise();
        var reporter = new RestoreReporter(host.Clock, Waiting, line => log.Info("{0}", line));
        using var abandon = CancellationTokenSource.CreateLinkedTokenSource(host.Stopping);
        var search = RestorePlan.CreateAsync(host with { Stopping = abandon.Token }, settings, current: null, reporter);
        await Task.WhenAny(search, outage.Task).ConfigureAwait(false);
        while (!search.IsCompleted && !abandon.IsCancellationRequested)
        {
            var running = await AskRunningClusterAsync().ConfigureAwait(false);
            if (running is not null)
            {
#pragma warning disable CA1849 // CancelAsync uses the thread pool, which a simulation cannot repeat
                abandon.Cancel();
#pragma warning restore CA1849
            }
        }

        try
        {
            return await search.ConfigureAwait(false);
        }
        catch (OperationCanceledException abandoned) when (!host.Stopping.IsCancellationRequested)
        {
            throw new IOException($"{settings.RestoreFrom} is unavailable", abandoned);
        }

        void Waiting(string line)
        {
            log.Warning("{0}", line);
            outage.TrySetResult();
        }
    }

    /// <summary>Whether this list admits the member only after an operator has added it.</summary>
    private bool NeedsMemberAdd(PeerMessage.MemberListResponse answer) => MemberLists.FindSelf(answer, settings) is { } self
        ? InitialCluster.IsBootstrapped(self) && !settings.ManagesMembers
        : !settings.Size.IsGiven;

    /// <summary>Waits for a list to which this member was added after the given one, whose sender may not have applied <c>member add</c> yet.</summary>
    private Task<PeerMessage.MemberListResponse?> AskForNewerListAsync(PeerMessage.MemberListResponse earlier) => peers.AskAsync(
        peers.Question, message => message is PeerMessage.MemberListResponse list && MemberLists.AddsSelf(earlier, list, settings), peers.ListenTime);
}
