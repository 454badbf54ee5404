using System.Globalization;
using Kv.Actors.Bootstrap;
using Kv.Actors.ContinuousBackups;
using Kv.Actors.Node;
using Kv.Actors.State;
using Kv.Gateway.Config;
using Kv.Gateway.Diagnosis.Findings;
using Kv.Gateway.Hosting;
using Kv.Gateway.S3;
using Kv.Persistence.Io;

namespace Kv.Gateway.Commands.Recover;

/// <summary>The command <c>recover</c>: disaster recovery on a stopped member. It explains the consequences and asks for confirmation first.</summary>
/// <param name="options">The member's options.</param>
/// <param name="request">The parsed command line.</param>
/// <param name="input">Provides the confirmation.</param>
/// <param name="output">Receives all text.</param>
internal sealed class RecoverCommand(KvServerOptions options, RecoverArguments request, TextReader input, TextWriter output)
{
    private const string Bumped = "The revision is raised, so that watchers which have seen lost writes reload (--restore-bump-revision=false keeps it).",
        NotBumped = "Clients cannot detect that the revision goes back: restart all that watch or cache revisions, such as those of Kubernetes.";

    private const string Compacted = "The revision is raised and the history is compacted, so that all watchers reload. "
        + "The history does not fit into this member's memory, or another cluster has used its revisions here.";

    private const string EndedLeases = "Leases and sessions end after their TTL, and those without a TTL at once. "
        + "They cannot be renewed, so that their holders take their locks again.";

    private const string MayHaveLeader =
        "a member could not be asked, and may have a leader. Stop that member, or give this command the peer certificates that the members use.";

    private bool _hasDownloaded;

    private static HostServices Host { get; } = HostServices.Real with { OpenObjectStore = ObjectStores.Open };

    public static CommandDefinition Definition { get; } = new(
        "recover", "After a disaster: makes a stopped member continue alone, restores a backup, or puts earlier data back.", RecoverArguments.Usage,
        ParseAndRunAsync)
    {
        AsksForHelp = RecoverArguments.AsksForHelp,
    };

    private static Task<int> ParseAndRunAsync(IReadOnlyList<string> arguments, CommandContext context)
    {
        if (RecoverArguments.TryRead(arguments, out var parsed) is { } refused)
        {
            return context.RunServerActionAsync(refused);
        }

        var action = ConfigSources.Resolve(parsed.Flags, context.Environment, File.ReadAllText, ImagePaths.OfProcess);
        if (action is not ConfigResult.Run member)
        {
            return context.RunServerActionAsync(action);
        }

        return new RecoverCommand(member.Options, parsed, context.OpenInput(), context.Output).RunAsync();
    }

    /// <returns>The exit code: 1 if nothing was changed.</returns>
    private async Task<int> RunAsync()
    {
        MemberRecovery? recovery = null;
        try
        {
            recovery = new MemberRecovery([request.Hocon, options.HoconOverlay, options.HoconText], PhysicalDisk.Instance, TimeProvider.System);
            var step = request.PutBack switch
            {
                { } set => PutBackAsync(recovery, set),
                null when recovery.Restores => RestoreAsync(recovery),
                null => ContinueAloneAsync(recovery),
            };
            return await step.ConfigureAwait(false) ? 0 : 1;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            await output.WriteLineAsync(recovery is { HasBegun: true }
                ? $"the recovery is not complete: {failure.Message}. Run this command again. The previous data is kept (*.set-aside)"
                : $"nothing was changed: {failure.Message}").ConfigureAwait(false);
            return 1;
        }
        finally
        {
            recovery?.DeleteDownload();
            if (_hasDownloaded && new DirectoryInfo(ScratchDirectory.ForRestore(options.DataDir)) is { Exists: true } scratch)
            {
                scratch.Delete(recursive: true);
            }
        }
    }

    private static string Describe(StoreRoot state) =>
        string.Create(CultureInfo.InvariantCulture, $"revision {state.Kv.CurrentRevision}, {state.Kv.Stats.Keys} keys");

    private static string Lines(string start, IEnumerable<string> lines) => string.Concat(lines.Select(line => $"\n{start}{line}"));

    private static string HowToStart(MemberRecovery recovery) => recovery.IsReplica ? "without --replica" : "as usual";

    private static string EffectOnClients(MemberRecovery recovery)
    {
        var onWatchers = recovery switch
        {
            { CompactsHistory: true } => Compacted,
            { BumpsRevision: true } => Bumped,
            _ => NotBumped,
        };
        return $"{onWatchers}\n- {EndedLeases}";
    }

    private static string DescribeAge(MemberRecovery recovery)
    {
        if (!recovery.IsReplica)
        {
            return "";
        }

        if (recovery.FindCompleteTime() is not { } time)
        {
            return "\nWARNING: it is a replica, and the age of its data is unknown. It may never have caught up with the voters.";
        }

        var age = TimeProvider.System.GetUtcNow() - time;
        var ago = age < TimeSpan.Zero ? "in the future, so the clock was changed" : $"{Words.Time(age.TotalSeconds)} ago";
        return string.Create(
            CultureInfo.InvariantCulture, $"\nIt is a replica, and has every write until {time.UtcDateTime:s}Z ({ago}). Later writes may be lost.");
    }

    private async Task<bool> ContinueAloneAsync(MemberRecovery recovery)
    {
        var state = await ReadAsync(suffix: "").ConfigureAwait(false);
        recovery.UseCurrent(state);
        var unread = await recovery.ReadTimelinesAsync(Host).ConfigureAwait(false);
        var later = recovery.FindLaterBackup() is { } backup ? $"\nThere is {backup}. To continue with that instead, answer no and add --restore-from." : "";
        if (unread is not null)
        {
            later += $"\nWARNING: {unread}";
        }

        if (recovery.FindForcedMember() is { } forced)
        {
            later += $"\nWARNING: {forced} has already continued without this member. If it still runs, answer no and add this member to it: "
                + "otherwise there are two clusters that both take writes.";
        }

        var others = recovery.Others is { Count: > 0 } names ? $"the other members ({string.Join(", ", names)})" : "all other members";
        var emptyWarning = state.Kv.CurrentRevision > 1 ? "" : " No key was ever written here: if this member has lost its volume, answer no.";
        await output.WriteLineAsync($"""
            {options.DataDir} holds {Describe(state)}.{emptyWarning}{DescribeAge(recovery)}
            Its lineage is {MemberRecovery.LineageOf(state)}.{later}

            If you continue, {options.Name} becomes a cluster of one:
            - {others} are removed permanently. A removed member that is started with its old data stops.{Lines("    ", recovery.OtherLabels)}
            - Writes that only they have are lost. Before you continue, run this command on each of them that still has its disk, answer no,
              and choose the one with the highest revision. Do not choose a member that has started empty: it has a newer lineage, without the old keys.
            - {EffectOnClients(recovery)}

            """).ConfigureAwait(false);
        if (!await ConfirmLossAsync(recovery).ConfigureAwait(false))
        {
            return false;
        }

        var start = HowToStart(recovery);
        recovery.ForceNewCluster();
        await output.WriteLineAsync($"""
            The member is recovered.
            Start this member {start}: it then serves alone. Add the others as new members, on machines without data:
            etcdctl member add NAME --peer-urls=URL
            """).ConfigureAwait(false);
        return true;
    }

    private async Task<bool> RestoreAsync(MemberRecovery recovery)
    {
        var (state, content) = await TryReadAsync(suffix: "").ConfigureAwait(false);
        if (state is not null)
        {
            recovery.UseCurrent(state);
        }

        var reporter = new RestoreReporter(Host.Clock, output.WriteLine, output.WriteLine);
        var backup = await recovery.ReadBackupAsync(Host, BeginDownload, reporter).ConfigureAwait(false);
        var existingData = content is null ? "no data" : $"{content}: it is set aside (*.set-aside), and kvactors recover --put-back brings it back";
        await output.WriteLineAsync(string.Create(CultureInfo.InvariantCulture, $"""
            {backup.Path} holds revision {backup.Revision}, {backup.Keys} keys.{Lines("", backup.Warnings)}

            If you continue, this member restores it as the cluster {backup.Cluster}, with these members:{Lines("    ", backup.Members)}
            - Run this command with the same backup on each of them. Each must print this cluster id and these members.
            - All changes after revision {backup.Revision} are lost.
            - {options.DataDir} holds {existingData}.
            - {EffectOnClients(recovery)}

            """)).ConfigureAwait(false);

        // Without data there are no former peers. The members of the backup may be a production cluster that a drill must not contact.
        var confirming = state is null ? ConfirmAsync() : ConfirmLossAsync(recovery);
        if (!await confirming.ConfigureAwait(false))
        {
            return false;
        }

        var start = HowToStart(recovery);
        recovery.Restore();
        await output.WriteLineAsync($"""
            The member is restored.
            Start the members {start} once this is done on all of them. The cluster serves when a majority of them runs.
            """).ConfigureAwait(false);
        return true;
    }

    private void BeginDownload(string source)
    {
        _hasDownloaded = true;
        output.WriteLine($"Downloading {source}");
    }

    private async Task<bool> PutBackAsync(MemberRecovery recovery, int wanted)
    {
        if (recovery.TryEndInterrupted())
        {
            await output.WriteLineAsync("A command was interrupted, but the member's data is complete and in place. Start the member as usual.")
                .ConfigureAwait(false);
            return true;
        }

        var sets = recovery.ListSetAside();
        if (sets.Count == 0)
        {
            throw new InvalidDataException($"{options.DataDir} has no data that was set aside");
        }

        // The files of an interrupted command may be partly in the set and partly in use, so neither can be read.
        var withData = recovery.IsPuttingBack ? [sets[0].Number] : await DescribeSetsAsync(recovery, sets).ConfigureAwait(false);
        var number = wanted == RecoverArguments.Newest ? withData.LastOrDefault() : wanted;
        if (!withData.Contains(number))
        {
            throw new InvalidDataException(
                wanted == RecoverArguments.Newest ? "no set has data" : FormattableString.Invariant($"there is no set {number} with data"));
        }

        var choice = recovery.IsPuttingBack ? "a command was interrupted, and this set has the data to return to" : "--put-back=NUMBER chooses another";
        await output.WriteLineAsync(FormattableString.Invariant(
            $"\nIf you continue, set {number} is put back ({choice}), and the data in use is set aside. Nothing is deleted.\n")).ConfigureAwait(false);
        if (!await ConfirmAsync().ConfigureAwait(false))
        {
            return false;
        }

        await output.WriteLineAsync(recovery.PutBack(number)
            ? "The data is back. Start the member as usual, or save the data with kvactors --save-snapshot."
            : "The data is back, and kvactors --save-snapshot saves it. Another lineage has served since, so the member does not start as it is. "
                + "To serve this data, stop all members and run kvactors recover here.").ConfigureAwait(false);
        return true;
    }

    /// <summary>Prints the revision and lineage of each set and of the data in use.</summary>
    /// <returns>The numbers of the sets that have data.</returns>
    private async Task<List<int>> DescribeSetsAsync(MemberRecovery recovery, IReadOnlyList<(int Number, string Suffix)> sets)
    {
        var withData = new List<int>();
        foreach (var (set, suffix) in sets.Append((0, "")))
        {
            var (state, content) = await TryReadAsync(suffix).ConfigureAwait(false);
            var name = set == 0 ? "The data in use" : FormattableString.Invariant($"Set {set} (*{suffix})");
            var kind = recovery.IsUnusedRestore(set) ? "a restored backup of lineage" : "lineage";
            var lineage = state is null ? "" : $", {kind} {MemberRecovery.LineageOf(state)}";
            await output.WriteLineAsync($"{name}: {content ?? "no data"}{lineage}").ConfigureAwait(false);
            if (set > 0 && content is not null)
            {
                withData.Add(set);
            }
        }

        return withData;
    }

    /// <summary>Reads the current data, or a set that was set aside. Only the state's counts and members are usable: its files are closed.</summary>
    private Task<StoreRoot> ReadAsync(string suffix) =>
        StoppedMember.ReadAsync(
            options, new MemberCopy(Path.Combine(options.DataDir, "recover.data"), suffix), static node => Task.FromResult(node.PublishedState.Current));

    /// <returns>The state if it can be read, and a description unless there is no data.</returns>
    private async Task<(StoreRoot? State, string? Content)> TryReadAsync(string suffix)
    {
        try
        {
            var state = await ReadAsync(suffix).ConfigureAwait(false);
            return (state, Describe(state));
        }
        catch (DirectoryNotFoundException)
        {
            return default;
        }
        catch (Exception unreadable) when (unreadable is InvalidDataException or DamagedFileException or LostStateException)
        {
            return (null, $"data that cannot be read ({unreadable.Message})");
        }
    }

    /// <summary>Asks the former peers whether the cluster is really lost, and then asks for confirmation.</summary>
    /// <exception cref="InvalidDataException">One of them has a leader; or one could not be asked, and no operator decides.</exception>
    private async Task<bool> ConfirmLossAsync(MemberRecovery recovery)
    {
        await using var peers = new FormerPeers(recovery, TimeProvider.System);
        var reports = await peers.AskAsync().ConfigureAwait(false);
        if (reports.Count > 0)
        {
            var lines = Lines("    ", reports.Select(static report => report.Text));
            await output.WriteLineAsync($"The other members, as seen from here:{lines}\n").ConfigureAwait(false);
        }

        RefuseBesideLeader(recovery, reports);
        if (reports.Any(static report => report.State == PeerState.Unknown))
        {
            if (request.IsConfirmed)
            {
                throw new InvalidDataException($"{MayHaveLeader} If you are sure that it has none, run this command without --yes, and answer yes");
            }

            await output.WriteLineAsync($"WARNING: {MayHaveLeader}").ConfigureAwait(false);
        }

        if (!await ConfirmAsync().ConfigureAwait(false))
        {
            return false;
        }

        if (!request.IsConfirmed)                              // the question may have been open for long
        {
            RefuseBesideLeader(recovery, await peers.AskAsync().ConfigureAwait(false));
        }

        return true;
    }

    private static void RefuseBesideLeader(MemberRecovery recovery, IReadOnlyList<PeerReport> reports)
    {
        if (reports.FirstOrDefault(static report => report.State == PeerState.HasLeader) is not { } serving)
        {
            return;
        }

        var separate = recovery.Restores ? "restore into an empty data directory" : "start this member on other ports with --force-new-cluster";
        throw new InvalidDataException(
            $"{serving.Text}, so the cluster is not lost. A recovery would discard its newer writes, and stop its members. "
            + "Start this member as usual. If it does not catch up, check that the others can reach its peer URL, or replace it "
            + $"(etcdctl member remove, then member add). To give up their data, stop all members first. For a separate cluster, {separate}");
    }

    private async Task<bool> ConfirmAsync()
    {
        if (request.IsConfirmed)
        {
            return true;
        }

        await output.WriteAsync("Continue? Type yes: ").ConfigureAwait(false);
        if (string.Equals((await input.ReadLineAsync().ConfigureAwait(false))?.Trim(), "yes", StringComparison.OrdinalIgnoreCase))
        {
            return true;
        }

        await output.WriteLineAsync("nothing was changed (--yes answers the question in scripts)").ConfigureAwait(false);
        return false;
    }
}
